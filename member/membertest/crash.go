package membertest

import (
	"context"
	"log/slog"
	"net"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/internal/kgox"
)

// Crash stops the member as if its process had been killed. It sends neither a
// commit nor a LeaveGroup request, so its partitions and its Lead move only after
// the session timeout (45 s by default), and uncommitted records are redelivered.
//
// A test cannot kill goroutines, so Crash cancels the contexts of the handlers and
// of Lead, and waits for them to return. Their cleanup code still runs, and a
// PartitionHandler is closed as after a lost partition. The member logs nothing
// more. Ignore the error that Stop and Wait return afterwards.
func (m *Member) Crash() {
	m.crashed.Store(true)
	for _, hook := range kgox.Value[[]kgo.Hook](m.Client(), kgo.WithHooks) {
		if crasher, ok := hook.(interface{ CrashMember() }); ok {
			crasher.CrashMember()
		}
	}
	_ = m.Stop()
}

// dial connects the member to the cluster.
func (m *Member) dial(ctx context.Context, network, address string) (net.Conn, error) {
	conn, err := m.kafka.cluster.Dial(ctx, network, address)
	if err != nil {
		return nil, err
	}
	return openAfterCrash{conn, &m.crashed}, nil
}

// An openAfterCrash is a connection whose broker does not notice a crash. kfake starts a member's session timer only
// if it can send the JoinGroup or SyncGroup response, so it would never evict a member that crashed in a rebalance.
type openAfterCrash struct {
	net.Conn
	crashed *atomic.Bool
}

// Close implements net.Conn. After a crash it only ends the calls in progress, and the cluster closes the connection.
func (c openAfterCrash) Close() error {
	if c.crashed.Load() {
		return c.SetDeadline(time.Now())
	}
	return c.Conn.Close()
}

// logUntilCrash hides the warnings that Crash itself causes, which would look like faults of the test.
type logUntilCrash struct {
	slog.Handler
	crashed *atomic.Bool
}

// Enabled implements slog.Handler.
func (l logUntilCrash) Enabled(ctx context.Context, level slog.Level) bool {
	return !l.crashed.Load() && l.Handler.Enabled(ctx, level)
}

// WithAttrs implements slog.Handler.
func (l logUntilCrash) WithAttrs(attrs []slog.Attr) slog.Handler {
	return logUntilCrash{l.Handler.WithAttrs(attrs), l.crashed}
}

// WithGroup implements slog.Handler.
func (l logUntilCrash) WithGroup(name string) slog.Handler {
	return logUntilCrash{l.Handler.WithGroup(name), l.crashed}
}
