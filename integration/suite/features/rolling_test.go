package features

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/integration/cluster"
	"github.com/groupkit/groupkit/integration/internal/harness"
	"github.com/groupkit/groupkit/member"
)

// The test moves a group between an eager and a cooperative protocol under live traffic. Each
// member restarts once to offer both protocols, and once to offer only the new one. One member is a
// Java consumer with our protocol names. The simulation covers groups of only groupkit members.
func TestAGroupChangesItsProtocolByRollingRestart(t *testing.T) {
	cluster.Full(t)
	t.Parallel()
	eager := member.Protocol{Assignor: assign.Range(), Name: "ranged", Eager: true} // it ignores current owners
	cooperative := member.Protocol{Assignor: assign.Balanced{}, Name: "balanced"}
	for name, path := range map[string][2]member.Protocol{
		"eager to cooperative": {eager, cooperative},
		"cooperative to eager": {cooperative, eager},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			changesProtocol(t, path[0], path[1])
		})
	}
}

func changesProtocol(t *testing.T, old, next member.Protocol) {
	const size, partitions = 3, 6
	c := cluster.Shared(t)
	topic, group := harness.NewTopic(t, c, partitions), harness.UniqueName(t, "group")
	admin := kadm.NewClient(harness.NewClient(t, c))
	b := harness.NewRecordLog()
	b.Before = func(ctx context.Context, _ *kgo.Record) error { // keeps records in flight most of the time
		select {
		case <-time.After(50 * time.Millisecond):
		case <-ctx.Done():
		}
		return ctx.Err()
	}
	var ours []*harness.Runner
	var peers []*javaConsumer
	// A seat is a member across its restarts.
	type seat struct {
		stop  func()
		owned func() int
	}
	start := func(java bool, offered ...member.Protocol) seat {
		if java {
			var names []string
			for _, p := range offered {
				names = append(names, p.Name)
			}
			j := startJava(t, c, group, topic, names...).(*javaConsumer)
			peers = append(peers, j)
			return seat{j.stop, func() int { return len(j.partitions()) }}
		}
		r := harness.StartRunner(t, c, group, topic, b, func(cfg *member.Config) {
			cfg.Protocols = offered
		})
		ours = append(ours, r)
		return seat{func() { r.MustClose(t) }, func() int { return r.Health().Owned }}
	}
	isJava := func(i int) bool { return i == size-1 }
	seats := make([]seat, size)
	even := func(seats []seat) {
		t.Helper()
		harness.Eventually(t, "all members own the same number of partitions", func() (bool, string) {
			var owned []int
			for _, s := range seats {
				owned = append(owned, s.owned())
			}
			return !slices.ContainsFunc(owned, func(n int) bool { return n != partitions/len(seats) }), fmt.Sprint(owned)
		})
	}
	for i := range seats {
		seats[i] = start(isJava(i), old)
	}
	even(seats)
	if got := protocolOf(t, admin, group); got != old.Name {
		t.Fatalf("got the initial protocol %q, want %q", got, old.Name)
	}
	written := startPacedWriter(t, c, topic, 10*time.Millisecond)
	for _, offered := range [][]member.Protocol{{next, old}, {next}} {
		for i := range seats {
			seats[i].stop()
			even(slices.Concat(seats[:i], seats[i+1:])) // so that partitions move when it rejoins
			seats[i] = start(isJava(i), offered...)
			even(seats)
		}
		if got := protocolOf(t, admin, group); got != next.Name {
			t.Errorf("all members offer %q, but the group uses %q", next.Name, got)
		}
	}
	records := written()
	handled := func() map[string]int {
		all := b.Counts()
		for _, j := range peers {
			for value, n := range j.values() {
				all[value] += n
			}
		}
		return all
	}
	harness.Eventually(t, fmt.Sprintf("all %d records are handled", records), func() (bool, string) {
		n := len(handled())
		return n == records, fmt.Sprint(n)
	})
	for _, s := range seats {
		s.stop()
	}
	twice := 0
	for _, n := range handled() {
		if n > 1 {
			twice++
		}
	}
	var all []tenure
	for _, r := range ours {
		all = append(all, tenuresOf(r)...)
	}
	for _, j := range peers {
		all = append(all, j.tenures()...)
	}
	noTwoOwners(t, all)
	t.Logf("%d records, %d redelivered; %d ownership changes", records, twice, len(all))
}

// The test moves a group from range to cooperative-sticky and back, with a member of another
// client, and with either as the leader. librdkafka cannot offer both protocols, so it restarts
// once per change.
func TestAGroupWithOtherClientsChangesItsProtocolByRollingRestart(t *testing.T) {
	cluster.Full(t)
	t.Parallel()
	const partitions, records = 6, 60
	type step struct {
		offers []string
		want   string
	}
	for _, client := range []struct {
		name  string
		start peerStarter
		steps []step
	}{
		{"java", startJava, []step{{[]string{"cooperative-sticky", "range"}, "cooperative-sticky"}, {[]string{"range"}, "range"}}},
		{"sarama", startSarama, []step{{[]string{"cooperative-sticky", "range"}, "cooperative-sticky"}, {[]string{"range"}, "range"}}},
		{"librdkafka", startKcat, []step{{[]string{"cooperative-sticky"}, "cooperative-sticky"}, {[]string{"range"}, "range"}}},
	} {
		for _, weLead := range []bool{true, false} {
			t.Run(fmt.Sprintf("%s/led by us first %v", client.name, weLead), func(t *testing.T) {
				t.Parallel()
				c := cluster.Shared(t)
				topic, group := harness.NewTopic(t, c, partitions), harness.UniqueName(t, "group")
				admin := kadm.NewClient(harness.NewClient(t, c))
				ours := func() *hooked {
					return startHooked(t, c, group, []string{topic}, withProtocols("cooperative-sticky", "range"))
				}
				var us *hooked
				var other peer
				if weLead {
					us = ours()
					us.awaitLeading(t)
					other = client.start(t, c, group, topic, "range")
				} else {
					other = client.start(t, c, group, topic, "range")
					awaitEven(t, topic, partitions, nil, other)
					us = ours()
				}
				awaitEven(t, topic, partitions, []*hooked{us}, other)
				if got := protocolOf(t, admin, group); got != "range" || us.hooks.Leading() != weLead {
					t.Errorf("got the initial protocol %q and leading=%v, want range and %v", got, us.hooks.Leading(), weLead)
				}
				others, produced := []peer{other}, records
				checkHandledOnce(t, c, topic, 0, records, []*hooked{us}, others...)
				for _, step := range client.steps {
					other.stop()
					other = client.start(t, c, group, topic, step.offers...)
					others = append(others, other)
					awaitEven(t, topic, partitions, []*hooked{us}, other)
					if got := protocolOf(t, admin, group); got != step.want || !us.hooks.Leading() {
						t.Errorf("offering %v: got the protocol %q and leading=%v, want %q and true", step.offers, got, us.hooks.Leading(), step.want)
					}
					checkHandledOnce(t, c, topic, produced, records, []*hooked{us}, others...)
					produced += records
				}
				checkNoIsolation(t, us)
			})
		}
	}
}
