package classic

import (
	"cmp"
	"errors"
	"log/slog"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/internal/kgox"
	"github.com/groupkit/groupkit/member/internal/xsync"
)

// A framework may create several consumers from the options of one Group. kgo does not tell a balancer which client
// calls it, so each consumer's rebalances end the term of the other. The Group can only report that.

var errShared = errors.New("several open consumers were created from the same Hooks.Opts, so Lead may run nowhere; " +
	"create and attach separate Hooks for each consuming client")

// sharing tracks the clients that were created with the options of a Group without an Owner. The Group's lock guards it.
type sharing struct {
	// clients have a consumer group. Only their options and contexts may be read, because other
	// methods race with the rest of kgo.NewClient.
	clients []*kgo.Client
	// overlapped means that two of them took part in one rebalance. That reveals a consumer that added its topics
	// later, whose options are those of an admin client.
	overlapped bool
	warnings   xsync.Throttle
}

// dropClosed forgets the clients that were closed, or whose context was canceled.
func (s *sharing) dropClosed() {
	before := len(s.clients)
	s.clients = slices.DeleteFunc(s.clients, isClosed)
	if len(s.clients) < before {
		s.overlapped = false
	}
}

// isPossible reports whether several open clients have a consumer group.
func (s *sharing) isPossible() bool {
	s.dropClosed()
	return len(s.clients) > 1
}

// noteSync records a SyncGroup response, and reports whether several open clients are consumers. A single client
// joins before each SyncGroup, so a response without a JoinGroup since the last one is another client's.
func (s *sharing) noteSync(attached *kgo.Client, hasJoined bool) (isShared bool) {
	if !s.isPossible() {
		return false
	}
	if !hasJoined {
		s.overlapped = true
	}
	consumers := 0
	for _, client := range s.clients {
		if hasTopics(client) || client == attached {
			consumers++
		}
	}
	return s.overlapped || consumers > 1
}

// onlyConsumer returns the client that takes part in the group, or nil if there is none or it could be one of several.
func (s *sharing) onlyConsumer() *kgo.Client {
	s.dropClosed()
	consumers := slices.Clone(s.clients)
	if len(consumers) > 1 {
		consumers = slices.DeleteFunc(consumers, func(client *kgo.Client) bool { return !hasTopics(client) })
	}
	if len(consumers) != 1 {
		return nil
	}
	return consumers[0]
}

func hasTopics(client *kgo.Client) bool {
	return len(kgox.Value[[]string](client, kgo.ConsumeTopics)) > 0
}

func isClosed(client *kgo.Client) bool { return client.Context().Err() != nil }

// warnShared logs errShared, unless it has done so recently.
func (g *Group) warnShared() {
	g.mu.Lock()
	isDue := g.sharing.isPossible() && g.sharing.warnings.Allow(errShared)
	if !isDue {
		g.mu.Unlock()
		return
	}
	client := cmp.Or(g.client, g.sharing.clients[0])
	g.mu.Unlock()
	g.events.Warn(errShared.Error(), slog.String("group", kgox.SettingsOf(client).Group))
}
