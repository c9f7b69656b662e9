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

// awaitsJoin checks that an event and Health report why the member cannot join, and that it joins after fix.
func awaitsJoin(t *testing.T, r *running, want string, fix func()) error {
	t.Helper()
	e := r.await(t, member.EventWaiting)
	if !strings.Contains(e.Err.Error(), want) {
		t.Errorf("the member waits with %v, want an error containing %q", e.Err, want)
	}
	if h := r.Health(); h.State != member.HealthJoining || h.Err == nil || !strings.Contains(h.Err.Error(), want) || h.Ready() {
		t.Errorf("health is %v, want joining with %q", h, want)
	}
	fix()
	eventually(t, "the member joins", func() bool { return r.Health().Ready() })
	if h := r.Health(); h.Err != nil {
		t.Errorf("health after joining is %v, want no error", h)
	}
	return e.Err
}

func TestAMemberReportsThatItsTopicDoesNotExist(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		cluster := fakeCluster(t, 1)
		r := startRun(t, cluster, func(cfg *member.Config) { cfg.Topics = []string{"later"} }, ignore, kgo.MetadataMinAge(10*time.Millisecond))
		err := awaitsJoin(t, r, `topic "later" does not exist`, func() {
			if _, err := kadm.NewClient(r.Client()).CreateTopic(t.Context(), 1, 1, nil, "later"); err != nil {
				t.Fatal(err)
			}
		})
		if !errors.Is(err, kerr.UnknownTopicOrPartition) {
			t.Errorf("got %v, want UNKNOWN_TOPIC_OR_PARTITION", err)
		}
		if n := len(r.all(member.EventWaiting)); n != 1 {
			t.Errorf("got %d Waiting events, want 1", n)
		}
	})
}

func TestAMemberReportsUnreachableBrokersAndJoinsLater(t *testing.T) {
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
					t.Errorf("got %v, want ECONNREFUSED", waits)
				}
				if err := r.Close(context.Background()); err != nil { // before the cluster
					t.Error(err)
				}
			})
		})
	}
}

// The error names the member's protocols, the group's protocol and the remedy.
func TestAMemberReportsAProtocolMismatch(t *testing.T) {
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
			t.Fatalf("health is %s, want joining with INCONSISTENT_GROUP_PROTOCOL", health)
		}
		for _, part := range []string{`do not offer "balanced"`, `they use "cooperative-sticky"`, "Protocol.Name"} {
			if !strings.Contains(health.Err.Error(), part) {
				t.Errorf("health is %s, want it to contain %s", health, part)
			}
		}
		for _, e := range m.Events() {
			if e.Kind == member.EventLost && !strings.Contains(e.Err.Error(), `they use "cooperative-sticky"`) {
				t.Errorf("the event has the error %v, want it to name the group's protocol", e.Err)
			}
		}
	})
}

// A new cluster has no coordinator until it has created __consumer_offsets.
func TestAMemberReportsThatTheGroupHasNoCoordinatorYet(t *testing.T) {
	membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
		kafka.CreateTopic("t", 1)
		fault := kafka.Fake().Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.FindCoordinator}, Err: kerr.CoordinatorNotAvailable, Count: -1})
		m := kafka.Start(member.Config{Group: "g", Topics: []string{"t"}}, ignore)
		time.Sleep(10 * time.Second)
		if health := m.Health(); health.Ready() || health.Err == nil || !strings.Contains(health.Err.Error(), "__consumer_offsets") {
			t.Errorf("health is %s, want unready with an error about __consumer_offsets", health)
		}
		fault.Remove()
		time.Sleep(10 * time.Second)
		if health := m.Health(); !health.Ready() {
			t.Errorf("health 10 s later is %s, want ready", health)
		}
	})
}

// Alerts match "err" in logs, so a graceful shutdown must not log it.
func TestAGracefulShutdownOfALeaderLogsNoError(t *testing.T) {
	membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
		kafka.CreateTopic("t", 1)
		var log bytes.Buffer
		m := kafka.Start(member.Config{Group: "g", Topics: []string{"t"}, HooksConfig: member.HooksConfig{Logger: slog.New(slog.NewTextHandler(&log, nil))}}, ignore)
		time.Sleep(5 * time.Second)
		if err := m.Stop(); err != nil {
			t.Error(err)
		}
		if text := log.String(); strings.Contains(text, "err=") || !strings.Contains(text, `reason="the member was closed"`) {
			t.Errorf("got this log, want a reason and no err:\n%s", text)
		}
	})
}

func TestALeaderExplainsARejectedSyncGroupByItsSize(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		cluster := fakeCluster(t, 4)
		cluster.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.SyncGroup}, Err: kerr.UnknownServerError, Count: 1})
		m := startMember(t, cluster, member.HooksConfig{
			Protocols: []member.Protocol{{Assignor: assign.Balanced{}}},
			Traits:    member.Traits{Labels: map[string]string{"long": strings.Repeat("x", 10_000)}},
		})
		settledOwners(t, 4, m)
		// The client may have joined and been evicted before Attach, so only the Elected event has its ID.
		lost, id := m.all(member.EventLost), m.all(member.EventElected)[0].Member
		if len(lost) != 1 || !errors.Is(lost[0].Err, kerr.UnknownServerError) || !strings.Contains(lost[0].Err.Error(), "max.message.bytes") ||
			!strings.Contains(lost[0].Err.Error(), "member "+id+" takes 100") {
			t.Errorf("got %+v, want one event that names max.message.bytes and the size of member %s", lost, id)
		}
	})
}
