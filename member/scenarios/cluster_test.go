package scenarios

import (
	"context"
	"fmt"
	"net"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/internal/testutil/capture"
	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
	"github.com/groupkit/groupkit/member"
	"github.com/groupkit/groupkit/member/internal/events"
)

// fakeCluster starts an in-memory cluster with the topic "t", for tests in virtual time.
func fakeCluster(t *testing.T, partitions int32) *kafkatest.Cluster {
	t.Helper()
	return kafkatest.NewCluster(t, kfake.SeedTopics(partitions, "t"), kfake.GroupMinSessionTimeout(100*time.Millisecond))
}

// rareFetches makes a test that idles for minutes cheaper: each empty fetch takes real time.
var rareFetches = kgo.FetchMaxWait(5 * time.Second)

// eventually waits until cond holds, for two minutes of virtual time, which exceeds every timeout in the
// tests. Each check runs while all other goroutines are blocked.
func eventually(t *testing.T, what string, cond func() bool) {
	t.Helper()
	for began := time.Now(); !cond(); time.Sleep(5 * time.Millisecond) {
		if time.Since(began) > 2*time.Minute {
			t.Fatalf("timed out waiting until %s", what)
		}
	}
}

// refuse is a dialer for clients that need no broker.
func refuse(_ context.Context, network, _ string) (net.Conn, error) {
	return nil, &net.OpError{Op: "dial", Net: network, Err: syscall.ECONNREFUSED}
}

// recorder keeps the events of one member.
type recorder struct {
	events capture.Events[member.Event]
}

func (r *recorder) add(e member.Event) {
	r.events.Add(e)
}

// checkStates checks that the events form a chain of allowed transitions that ends in StateClosed.
func (r *recorder) checkStates(t *testing.T) {
	t.Helper()
	state := member.StateJoining
	for i, e := range r.events.All() {
		if e.From != state || e.State != e.From && !events.CanChange(events.State(e.From), events.State(e.State)) {
			t.Errorf("event %d (%s) changes the state from %s to %s, want an allowed transition from %s", i, e.Kind, e.From, e.State, state)
		}
		state = e.State
	}
	if state != member.StateClosed {
		t.Errorf("the final state is %s, want closed", state)
	}
}

// kinds lists the kinds of all events, in order.
func (r *recorder) kinds() []member.EventKind {
	var kinds []member.EventKind
	for _, e := range r.events.All() {
		kinds = append(kinds, e.Kind)
	}
	return kinds
}

func (r *recorder) all(kind member.EventKind) []member.Event {
	return r.events.Where(func(e member.Event) bool { return e.Kind == kind })
}

// assigned returns the member's latest assignment, and whether it has received one.
func (r *recorder) assigned() ([]assign.TopicPartitions, bool) {
	all := r.all(member.EventAssigned)
	if len(all) == 0 {
		return nil, false
	}
	return all[len(all)-1].Assigned, true
}

type testMember struct {
	*recorder
	hooks  *member.Hooks
	client *kgo.Client
	close  func()
}

// newMember creates hooks and a client, but does not attach them.
func newMember(t *testing.T, cluster *kafkatest.Cluster, cfg member.HooksConfig, opts ...kgo.Opt) *testMember {
	t.Helper()
	m := &testMember{recorder: &recorder{}}
	onEvent := cfg.OnEvent
	cfg.OnEvent = func(e member.Event) {
		m.add(e)
		if onEvent != nil {
			onEvent(e)
		}
	}
	if cfg.Protocols == nil {
		cfg.Protocols = []member.Protocol{{Assignor: assign.Balanced{}}}
	}
	hooks, err := member.NewHooks(cfg)
	if err != nil {
		t.Fatal(err)
	}
	client, err := kgo.NewClient(append(append(hooks.Opts(),
		kgo.SeedBrokers(cluster.ListenAddrs()...), kgo.Dialer(cluster.Dial), kgo.ConsumerGroup("g"), kgo.ConsumeTopics("t"),
		kgo.HeartbeatInterval(time.Second), kgo.SessionTimeout(6*time.Second), kgo.RebalanceTimeout(10*time.Second),
	), opts...)...)
	if err != nil {
		t.Fatal(err)
	}
	m.hooks, m.client = hooks, client
	m.close = sync.OnceFunc(func() { hooks.Close(); client.CloseAllowingRebalance() })
	t.Cleanup(func() {
		m.close()
		m.checkStates(t)
		if t.Failed() {
			for _, e := range m.events.All() {
				t.Logf("%s %s gen %d %s (%s) %v %v", e.Time.Format("04:05.000"), e.Member, e.Generation, e.Kind, e.State, e.Assigned, e.Err)
			}
		}
	})
	return m
}

func startMember(t *testing.T, cluster *kafkatest.Cluster, cfg member.HooksConfig, opts ...kgo.Opt) *testMember {
	t.Helper()
	m := newMember(t, cluster, cfg, opts...)
	if err := m.hooks.Attach(m.client); err != nil {
		t.Fatal(err)
	}
	return m
}

// settledOwners waits until each partition has exactly one owner, and returns the owner's index by partition.
func settledOwners(t *testing.T, partitions int, members ...*testMember) map[int32]int {
	t.Helper()
	var owners map[int32]int
	eventually(t, fmt.Sprintf("%d members own each of %d partitions exactly once", len(members), partitions), func() bool {
		owners = make(map[int32]int)
		for i, m := range members {
			assigned, ok := m.assigned()
			if !ok {
				return false
			}
			for _, tp := range assigned {
				for _, p := range tp.Partitions {
					if _, twice := owners[p]; twice {
						return false
					}
					owners[p] = i
				}
			}
		}
		return len(owners) == partitions
	})
	return owners
}

// produce writes the given number of records to each partition of "t".
func produce(t *testing.T, cluster *kafkatest.Cluster, partitions, records int) {
	t.Helper()
	client, err := kgo.NewClient(kgo.SeedBrokers(cluster.ListenAddrs()...), kgo.Dialer(cluster.Dial), kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.DefaultProduceTopic("t"))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	for i := range records {
		// One batch per record, so that they can be fetched separately.
		var all []*kgo.Record
		for p := range partitions {
			all = append(all, &kgo.Record{Partition: int32(p), Value: fmt.Appendf(nil, "%d/%d", p, i)})
		}
		if err := client.ProduceSync(t.Context(), all...).FirstErr(); err != nil {
			t.Fatal(err)
		}
	}
}
