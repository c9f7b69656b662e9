package scenarios

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
	"github.com/groupkit/groupkit/internal/testutil/randomtest"
	"github.com/groupkit/groupkit/internal/testutil/scrambletest"
	"github.com/groupkit/groupkit/internal/testutil/slowtest"
	"github.com/groupkit/groupkit/member"
	"github.com/groupkit/groupkit/member/membertest"
)

// The planner's tests cover the assignor, Weights and OnPlan. This one covers what members send to the leader.
func TestEventsAndConfigsShareNoMemoryWithTheMember(t *testing.T) {
	slowtest.SkipIfShort(t)
	// run returns the group that the leader's assignor received last.
	run := func(r *rand.Rand, partitions int, eager, careless bool) (result string) {
		membertest.Test(t, func(t *testing.T, k *membertest.Kafka) {
			k.CreateTopic("t", partitions)
			var mu sync.Mutex
			var seen string
			byName := assign.New("by-name", func(g assign.Group) (assign.Plan, error) {
				slices.SortFunc(g.Members, func(a, b assign.Member) int { return strings.Compare(a.Labels["name"], b.Labels["name"]) })
				plan := assign.NewPlan(g)
				for p := range partitions {
					plan.Give(g.Members[p%len(g.Members)].ID, "t", int32(p))
				}
				mu.Lock()
				defer mu.Unlock()
				seen = fmt.Sprintln(g.Topics)
				for _, m := range g.Members {
					seen += fmt.Sprintln(m.Topics, m.Labels, string(m.Data), m.Owned)
				}
				return plan, nil
			})
			var members []*membertest.Member
			for _, name := range []string{"a", "b", "c"} {
				cfg := member.Config{Group: "g", Topics: []string{"t"}, HooksConfig: member.HooksConfig{
					Protocols: []member.Protocol{{Assignor: byName, Eager: eager}},
					Traits:    member.Traits{Labels: map[string]string{"name": name}},
					Classes:   map[string]string{"t": "class"},
					JoinData:  func() []byte { return []byte(name) },
				}}
				if careless {
					cfg.OnEvent = func(e member.Event) { scrambletest.Scramble(r, &e) }
				}
				m := k.Start(cfg, func(context.Context, []*kgo.Record) error { return nil })
				if careless {
					scrambletest.Scramble(r, &cfg)
				}
				members = append(members, m)
				time.Sleep(12 * time.Second)
			}
			members[0].Replan("to see what the members own")
			time.Sleep(12 * time.Second)
			mu.Lock()
			defer mu.Unlock()
			result = seen
		})
		return result
	}
	for r := range randomtest.Cases(t, 2) {
		r, partitions := randomtest.Shared(r), 3+r.IntN(6)
		for _, eager := range []bool{false, true} {
			if got, want := run(r, partitions, eager, true), run(r, partitions, eager, false); got != want {
				t.Errorf("eager %t: the leader got\n%swant\n%s", eager, got, want)
			}
		}
	}
}

func TestTheLoopOverLeadersMayModifyThePayload(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		a := stand(t, fakeCluster(t, 1), member.ElectionConfig{Payload: []byte("a")})
		agree(t, "a", a)
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		var got []string
		for leader := range a.Leaders(ctx) {
			got = append(got, string(leader.Payload))
			copy(leader.Payload, "b")
			if err := a.SetPayload(leader.Payload); err != nil {
				t.Fatal(err)
			}
		}
		if want := []string{"a", "b"}; !slices.Equal(got, want) {
			t.Errorf("got payloads %q, want %q", got, want)
		}
	})
}
