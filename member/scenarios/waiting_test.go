package scenarios

import (
	"errors"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/internal/testutil/capture"
	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
	"github.com/groupkit/groupkit/member"
	"github.com/groupkit/groupkit/member/membertest"
)

func TestAMemberReportsThatItsTopicDoesNotExist(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		cluster := fakeCluster(t, 1)
		r := startRun(t, cluster, func(cfg *member.Config) { cfg.Topics = []string{"later"} }, ignore, kgo.MetadataMinAge(10*time.Millisecond))
		const want = `topic "later" does not exist`
		if err := r.await(t, member.EventWaiting).Err; !errors.Is(err, kerr.UnknownTopicOrPartition) || !strings.Contains(err.Error(), want) {
			t.Errorf("the member waits with %v, want UNKNOWN_TOPIC_OR_PARTITION and %q", err, want)
		}
		if h := r.Health(); h.State != member.HealthJoining || h.Err == nil || !strings.Contains(h.Err.Error(), want) || h.Ready() {
			t.Errorf("health is %v, want joining with %q", h, want)
		}
		if _, err := kadm.NewClient(r.Client()).CreateTopic(t.Context(), 1, 1, nil, "later"); err != nil {
			t.Fatal(err)
		}
		eventually(t, "the member joins", func() bool { return r.Health().Ready() })
		if h := r.Health(); h.Err != nil {
			t.Errorf("health after joining is %v, want no error", h)
		}
		if n := len(r.all(member.EventWaiting)); n != 1 {
			t.Errorf("got %d Waiting events, want 1", n)
		}
	})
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

// Alerts match "err" in logs, so a graceful shutdown must not log it.
func TestAGracefulShutdownOfALeaderLogsNoError(t *testing.T) {
	membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
		kafka.CreateTopic("t", 1)
		var log capture.Log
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
