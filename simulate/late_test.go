package simulate

import (
	"context"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/member"
)

// A follower's JoinGroup response arrives 8 s late, long after the leader has synced. The coordinator counts the
// follower's session from when it sent that response.

func TestAnElectedLeaderWhoseJoinGroupWasLate(t *testing.T) {
	simulate(t, Setup{}, func(t *T, c *Cluster) {
		c.Host("a").Elect("e", member.ElectionConfig{Observer: true})
		time.Sleep(10 * time.Second)

		late, joins := c.Host("b"), 0
		late.Elect("e", member.ElectionConfig{Priority: 5, OnEvent: func(e member.Event) {
			switch e.Kind {
			case member.EventJoining:
				if joins++; joins == 2 { // the first JoinGroup only returns the member ID
					late.Down.Hold(8 * time.Second)
				}
			case member.EventLeading:
				late.Cut(time.Minute)
			}
		}})
		time.Sleep(10 * time.Second)
		c.Host("c").Elect("e", member.ElectionConfig{})
		time.Sleep(30 * time.Second)
		c.terms.wantTakeover("b", "c", t.began)
	})
}

func TestAFollowerWhoseJoinGroupWasLate(t *testing.T) {
	simulate(t, Setup{}, func(t *T, c *Cluster) {
		cfg := member.Config{Client: []kgo.Opt{kgo.SessionTimeout(10 * time.Second), kgo.HeartbeatInterval(time.Second)}}
		c.Produce("t", 100*time.Millisecond)
		c.Host("a").Join(cfg, nil)
		time.Sleep(10 * time.Second)

		late, joins := c.Host("b"), 0
		cfg.OnEvent = func(e member.Event) {
			if e.Kind == member.EventJoining {
				if joins++; joins == 3 { // the member ID, the rebalance that revokes, the rebalance that assigns
					late.Down.Hold(8 * time.Second)
				}
			}
		}
		late.Join(cfg, func(ctx context.Context, _ []*kgo.Record) error {
			late.Cut(time.Minute)
			<-ctx.Done()
			return ctx.Err()
		})
		time.Sleep(time.Minute)
		c.handling.wantTakeover("b", "a", t.began)
	})
}

// A commit hangs on a connection that the client abandons, and arrives after later commits. Kafka keeps the last
// to arrive.
func TestACommitThatWasOvertaken(t *testing.T) {
	for name, then := range map[string]func(*Member){
		"and no record follows": func(*Member) { time.Sleep(time.Minute) },
		"and the member leaves": func(m *Member) { m.host.closed(m.Close) },
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, Setup{Topics: map[string]int32{"t": 1}}, func(t *T, c *Cluster) {
				c.CheckCommits()
				stop := c.Produce("t", time.Second)
				a := c.Host("a").Join(member.Config{}, nil)
				time.Sleep(time.Minute)
				a.host.DelayCommit(100 * time.Second)
				time.Sleep(30 * time.Second)
				stop()
				time.Sleep(71 * time.Second)
				end := c.PartitionInfos("t")[0].HighWatermark
				if c.ledger.committed("g", "t", 0) == end {
					t.Fatalf("no commit was overtaken, want the delayed commit to arrive last")
				}
				then(a)
				if at := c.ledger.committed("g", "t", 0); at != end {
					t.Errorf("got the committed offset %d, want %d", at, end)
				}
			})
		})
	}
}
