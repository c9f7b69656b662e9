package explaintest

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"time"

	"github.com/groupkit/groupkit/inspect/explain"
	"github.com/groupkit/groupkit/internal/testutil/capture"
)

// A Log is the JSON log of one member's process.
type Log struct{ capture.Log }

// Logger returns a logger that writes to l.
func (l *Log) Logger() *slog.Logger { return slog.New(slog.NewJSONHandler(l, nil)) }

// NewLog adds the log of a process to the group.
func (g *Group) NewLog() *Log {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.logs = append(g.logs, &Log{})
	return g.logs[len(g.logs)-1]
}

// Logs returns the logs of all processes that were ever started.
func (g *Group) Logs() []*Log {
	g.mu.Lock()
	defer g.mu.Unlock()
	return slices.Clone(g.logs)
}

// ReadLogs parses all logs. It is a value for inspect.Explaining.Said.
func (g *Group) ReadLogs(_ context.Context, since time.Time) (all []explain.Observation, err error) {
	for _, l := range g.Logs() {
		parsed, err := explain.ReadMemberEvents(strings.NewReader(l.String()), g.Name, since)
		if err != nil {
			return nil, err
		}
		if parsed.Skipped > 0 {
			return nil, fmt.Errorf("%d lines of this log were skipped, want none:\n%s", parsed.Skipped, l)
		}
		all = append(all, parsed.Said...)
	}
	return all, nil
}

// errorLogger logs the group errors of a plain kgo client.
type errorLogger struct {
	logger          *slog.Logger
	group, clientID string
}

func (l errorLogger) OnGroupManageError(err error) {
	l.logger.Warn("lost", "group", l.group, "clientId", l.clientID, "err", err)
}
