package member_test

import (
	"bytes"
	"context"
	"errors"
	"log/slog"
	"net"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
	"github.com/groupkit/groupkit/member"
	"github.com/groupkit/groupkit/member/membertest"
)

// awaitsJoin holds a member to telling why it waits, by event and health, and to joining
// once that is not so any more.
func awaitsJoin(t *testing.T, r *running, says string, mend func()) error {
	t.Helper()
	e := r.await(t, member.EventWaiting)
	if !strings.Contains(e.Err.Error(), says) {
		t.Errorf("it waits for %v; want it to say %q", e.Err, says)
	}
	if h := r.Health(); h.State != member.HealthJoining || h.Err == nil || !strings.Contains(h.Err.Error(), says) || h.Ready() {
		t.Errorf("health is %v", h)
	}
	mend()
	eventually(t, "it joins", func() bool { return r.Health().Ready() })
	if h := r.Health(); h.Err != nil {
		t.Errorf("in the group its health is %v", h)
	}
	return e.Err
}

func TestAMemberTellsThatItsTopicDoesNotExist(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		cluster := fakeCluster(t, 1)
		r := startRun(t, cluster, func(cfg *member.Config) { cfg.Topics = []string{"later"} }, ignore, kgo.MetadataMinAge(10*time.Millisecond))
		err := awaitsJoin(t, r, `topic "later" does not exist`, func() {
			if _, err := kadm.NewClient(r.Client()).CreateTopic(t.Context(), 1, 1, nil, "later"); err != nil {
				t.Fatal(err)
			}
		})
		if !errors.Is(err, kerr.UnknownTopicOrPartition) {
			t.Errorf("got %v", err)
		}
		if n := len(r.all(member.EventWaiting)); n != 1 {
			t.Errorf("the same was told %d times", n)
		}
	})
}

func TestAMemberTellsThatNoBrokerAnswersAndJoinsWhenOneDoes(t *testing.T) {
	for _, protocol := range []member.GroupProtocol{member.ClassicProtocol, member.ConsumerProtocol} {
		t.Run(protocol.String(), func(t *testing.T) {
			kafkatest.InVirtualTime(t, func(t *testing.T) {
				cluster := fakeCluster(t, 1)
				var up atomic.Bool
				dial := func(ctx context.Context, network, address string) (net.Conn, error) {
					if !up.Load() {
						return nil, &net.OpError{Op: "dial", Net: network, Err: syscall.ECONNREFUSED}
					}
					return cluster.Dial(ctx, network, address)
				}
				r := startRun(t, cluster, func(cfg *member.Config) { cfg.GroupProtocol, cfg.Protocols = protocol, nil }, ignore, kgo.Dialer(dial), kgo.MetadataMinAge(10*time.Millisecond))
				waits := awaitsJoin(t, r, "no broker responds; check the seed brokers", func() { up.Store(true) })
				if !errors.Is(waits, syscall.ECONNREFUSED) {
					t.Errorf("got %v", waits)
				}
				if err := r.Close(context.Background()); err != nil { // before the cluster
					t.Error(err)
				}
			})
		})
	}
}

// A member whose protocol the others do not offer says what it offers, what they use, and what to do.
func TestAMemberThatOffersAnotherProtocolSaysWhatTheOthersUse(t *testing.T) {
	membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
		kafka.CreateTopic("t", 1)
		plain, err := kgo.NewClient(append(kafka.Client(), kgo.ConsumerGroup("g"), kgo.ConsumeTopics("t"))...)
		if err != nil {
			t.Fatal(err)
		}
		defer plain.Close()
		time.Sleep(5 * time.Second)
		m := kafka.Start(member.Config{Group: "g", Topics: []string{"t"}, HooksConfig: member.HooksConfig{Protocols: []member.Protocol{{Assignor: assign.Balanced{}}}}}, ignore)
		time.Sleep(5 * time.Second)
		health := m.Health()
		if health.State != member.HealthJoining || !errors.Is(health.Err, kerr.InconsistentGroupProtocol) {
			t.Fatalf("health is %s", health)
		}
		for _, part := range []string{`do not offer "balanced"`, `they use "cooperative-sticky"`, "Protocol.Name"} {
			if !strings.Contains(health.Err.Error(), part) {
				t.Errorf("health does not say %s: %s", part, health)
			}
		}
		for _, e := range m.Events() {
			if e.Kind == member.EventLost && !strings.Contains(e.Err.Error(), `they use "cooperative-sticky"`) {
				t.Errorf("the event says: %v", e.Err)
			}
		}
	})
}

// While a new cluster makes the topic that coordinators need, health says so.
func TestAMemberSaysThatTheGroupHasNoCoordinatorYet(t *testing.T) {
	membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
		kafka.CreateTopic("t", 1)
		making := kafka.Fake().Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.FindCoordinator}, Err: kerr.CoordinatorNotAvailable, Count: -1})
		m := kafka.Start(member.Config{Group: "g", Topics: []string{"t"}}, ignore)
		time.Sleep(10 * time.Second)
		if health := m.Health(); health.Ready() || health.Err == nil || !strings.Contains(health.Err.Error(), "__consumer_offsets") {
			t.Errorf("health is %s", health)
		}
		making.Remove()
		time.Sleep(10 * time.Second)
		if health := m.Health(); !health.Ready() {
			t.Errorf("10 s later health is %s", health)
		}
	})
}

// The log of a leader that is closed in order has no "err", on which people alert.
func TestALeaderThatIsClosedInOrderLogsNoError(t *testing.T) {
	membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
		kafka.CreateTopic("t", 1)
		var log bytes.Buffer
		m := kafka.Start(member.Config{Group: "g", Topics: []string{"t"}, HooksConfig: member.HooksConfig{Logger: slog.New(slog.NewTextHandler(&log, nil))}}, ignore)
		time.Sleep(5 * time.Second)
		if err := m.Stop(); err != nil {
			t.Error(err)
		}
		if text := log.String(); strings.Contains(text, "err=") || !strings.Contains(text, `reason="the member was closed"`) {
			t.Errorf("the log says:\n%s", text)
		}
	})
}

func TestALeaderWhosePlanIsRefusedTellsWhatItTakes(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		cluster := fakeCluster(t, 4)
		cluster.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.SyncGroup}, Err: kerr.UnknownServerError, Count: 1})
		m := startMember(t, cluster, member.HooksConfig{
			Protocols: []member.Protocol{{Assignor: assign.Balanced{}}},
			Traits:    member.Traits{Labels: map[string]string{"long": strings.Repeat("x", 10_000)}},
		})
		settledOwners(t, 4, m)
		// The client may have joined, and lost its place, before it was attached: only the round
		// has its id then.
		lost, id := m.all(member.EventLost), m.all(member.EventElected)[0].Member
		if len(lost) != 1 || !errors.Is(lost[0].Err, kerr.UnknownServerError) || !strings.Contains(lost[0].Err.Error(), "max.message.bytes") ||
			!strings.Contains(lost[0].Err.Error(), "member "+id+" takes 100") {
			t.Errorf("got %+v", lost)
		}
	})
}
