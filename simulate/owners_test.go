package simulate

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/groupkit/groupkit/internal/memberbytes"
	"github.com/groupkit/groupkit/member"
)

// A static replacement keeps the generation. As in every scenario, each Start must get a higher token.
func TestStaticReplacementsGetHigherTokens(t *testing.T) {
	for _, protocol := range []member.GroupProtocol{member.ClassicProtocol, member.ConsumerProtocol} {
		t.Run(protocol.String(), func(t *testing.T) {
			simulate(t, Setup{}, func(t *T, c *Cluster) { // without records, so only tokens are committed
				c.Host("other").JoinPartitions(member.Config{GroupProtocol: protocol}, Stateful{})
				time.Sleep(time.Minute)
				generations := map[int32]bool{}
				for i := range 4 {
					h := c.Host(fmt.Sprint("m", i))
					m := h.JoinPartitions(member.Config{GroupProtocol: protocol, Client: []kgo.Opt{kgo.InstanceID("i")}}, Stateful{})
					time.Sleep(time.Minute)
					wantStarted(t, c, h.Name, 2)
					_, generation := m.Client().GroupMetadata()
					generations[generation] = true
					if i%2 == 1 && protocol == member.ClassicProtocol { // KIP-848 admits no replacement before a crashed member expires
						h.Kill()
					}
					shut(t, m)
				}
				if len(generations) != 1 {
					t.Errorf("the replacements had the generations %v, want all the same", generations)
				}
			})
		})
	}
}

// The commit of a token hangs on a connection that the client abandons, and arrives after that of a higher one.
// The member must restore the higher token, or a static replacement would get it again.
func TestATokenThatWasOvertaken(t *testing.T) {
	simulate(t, Setup{Topics: map[string]int32{"t": 1}}, func(t *T, c *Cluster) {
		cfg, h := member.Config{Client: []kgo.Opt{kgo.InstanceID("i")}}, c.Host("a")
		starts := 0
		a := h.JoinPartitions(cfg, Stateful{Start: func(context.Context, member.Partition) (int64, error) {
			if starts++; starts == 1 {
				h.DelayCommit(100 * time.Second) // which delays the token of the second Start
			}
			if starts <= 2 {
				return 0, errors.New("the database is down")
			}
			return member.Committed, nil
		}})
		admin := c.Host("administrator").Client(kgo.MaxVersions(kversion.V4_0_0())) // responses have topic names
		defer admin.Close()
		await(t, "a lower token overwrites that of the handler", func() (bool, string) {
			time.Sleep(time.Second)
			offsets, _ := kadm.NewClient(admin).FetchOffsets(t.Context(), "g")
			stored, handlers := memberbytes.OffsetMetadata(offsets["t"][0].Metadata).Owner(), c.owners.of("a")
			return len(handlers) > 0 && stored < handlers[len(handlers)-1].Token, fmt.Sprint(stored, handlers)
		})
		time.Sleep(35 * time.Second)
		h.Kill()
		shut(t, a)
		c.Host("b").JoinPartitions(cfg, Stateful{})
		time.Sleep(time.Minute)
		wantStarted(t, c, "b", 1)
	})
}

// The commit of an earlier owner overwrites a token that is ahead of the clock, so the next owner repeats that token.
func TestFencingTokenThatWasOverwrittenIsReplacedAfterStaleToken(t *testing.T) {
	simulate(t, Setup{Topics: map[string]int32{"t": 1}}, func(t *T, c *Cluster) {
		c.CheckCommits()
		c.owners.allowed = func(_, who, _ string) bool { return who == "earlier" }
		earlier := c.Host("earlier").Client(kgo.MaxVersions(kversion.V4_0_0())) // requests have topic names
		defer earlier.Close()
		ahead := time.Now().Add(24 * time.Hour).UnixMicro()
		commitEarlierToken := func() {
			var offsets kadm.Offsets
			offsets.Add(kadm.Offset{Topic: "t", LeaderEpoch: -1, Metadata: string(memberbytes.OffsetMetadata("earlier").WithOwner(ahead))})
			if err := kadm.NewClient(earlier).CommitAllOffsets(t.Context(), "g", offsets); err != nil {
				t.Fatal(err)
			}
		}

		commitEarlierToken()
		a := c.Host("a").JoinPartitions(member.Config{}, Stateful{})
		time.Sleep(time.Minute)
		shut(t, a)
		commitEarlierToken()
		c.Host("b").JoinPartitions(member.Config{}, Stateful{})
		time.Sleep(time.Minute)

		wantStarted(t, c, "b", 1)
		token := c.owners.of("b")[0].Token
		if token != ahead+2 || c.owners.excused != 1 {
			t.Errorf("got the token %d after %d stale ones, want %d after 1", token, c.owners.excused, ahead+2)
		}
	})
}

// A Handle ignores its context while its partition moves. Its Close waits for it, and commits nothing.
func TestAnAbandonedHandleIsClosedWhenItReturns(t *testing.T) {
	simulate(t, Setup{Topics: map[string]int32{"t": 2}}, func(t *T, c *Cluster) {
		c.CheckCommits()
		c.Produce("t", time.Second)
		var hangs atomic.Bool
		release := make(chan struct{})
		a := c.Host("a").JoinPartitions(member.Config{}, Stateful{Handle: func(context.Context, []*kgo.Record) error {
			if hangs.Load() {
				<-release
			}
			return nil
		}})
		time.Sleep(time.Minute)
		hangs.Store(true)
		time.Sleep(5 * time.Second)
		c.Host("b").JoinPartitions(member.Config{}, Stateful{})
		time.Sleep(time.Minute)
		c.handling.wantTakeover("a", "b", t.began)
		if abandoned, open := a.Events(member.EventAbandoned), c.owners.unclosed(); len(abandoned) != 1 || len(open) != 3 {
			t.Errorf("got %d abandoned and %d open handlers while Handle hangs, want 1 and 3", len(abandoned), len(open))
		}

		close(release) // a commit would now rewind b's, which CheckCommits reports
		time.Sleep(time.Minute)
		closed := c.owners.find(func(h HandlerLife) bool { return !h.Closed.IsZero() })
		if len(closed) != 1 || !closed[0].Canceled || !errors.Is(closed[0].Cause, member.ErrRevoked) {
			t.Errorf("got the closed handlers %+v, want one, with ErrRevoked and a canceled context", closed)
		}
	})
}

// wantStarted fails the scenario unless a host has opened exactly that many handlers, and started each.
func wantStarted(t *T, c *Cluster, host string, want int) {
	t.Helper()
	handlers, started := c.owners.of(host), 0
	var seen []string
	for _, h := range handlers {
		if seen = append(seen, h.Partition.String()); !h.Started.IsZero() {
			started++
		}
	}
	if len(handlers) != want || started != want {
		t.Errorf("%s opened %s and started %d handlers, want %d of both", host, strings.Join(seen, " "), started, want)
	}
}
