package scenarios

import (
	"context"
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/member"
	"github.com/groupkit/groupkit/member/membertest"
)

// afterLongOutage runs a test on a leader with an uncommitted record, whose broker has been down for longer than
// its session timeout.
func afterLongOutage(t *testing.T, opts []kgo.Opt, test func(*testing.T, *membertest.Kafka, *membertest.Member)) {
	const session = 10 * time.Second
	membertest.Test(t, func(t *testing.T, k *membertest.Kafka) {
		k.CreateTopic("t", 1)
		k.Fake().ControlKey(int16(kmsg.JoinGroup), func(r kmsg.Request) (kmsg.Response, error, bool) {
			r.(*kmsg.JoinGroupRequest).SessionTimeoutMillis *= 10 // kfake restarts no session after an outage
			return nil, nil, false
		})
		opts = append(opts, kgo.SessionTimeout(session), kgo.HeartbeatInterval(time.Second))
		cfg := member.Config{Group: "g", Topics: []string{"t"}, CommitInterval: time.Hour, Client: opts}
		m := k.Start(cfg, func(context.Context, []*kgo.Record) error { return nil })
		for range 2 {
			k.Produce("t", "a")
			time.Sleep(session)
		}
		k.Refuse()
		time.Sleep(session)
		if h := m.Health(); h.State != member.HealthFenced || m.Leading() {
			t.Errorf("got the health %q and Leading %t after a session, want fenced and false", h, m.Leading())
		}
		time.Sleep(session / 2)
		test(t, k, m)
	})
}

func TestHeartbeatRetriesKeepThePartitions(t *testing.T) {
	afterLongOutage(t, nil, func(t *testing.T, k *membertest.Kafka, m *membertest.Member) {
		k.Recover()
		k.Produce("t", "b")
		time.Sleep(time.Minute)
		lost := slices.ContainsFunc(m.Events(), func(e member.Event) bool { return e.Kind == member.EventLost })
		if handled := len(m.Handled()); lost || handled != 3 || !m.Leading() {
			t.Errorf("got a loss: %t, %d deliveries and Leading %t; want false, 3 and true", lost, handled, m.Leading())
		}
	})
}

func TestHeartbeatRetriesDoNotDelayAShutdown(t *testing.T) {
	for limit, opts := range map[time.Duration][]kgo.Opt{
		time.Second:      {kgo.InstanceID("i")},
		20 * time.Second: nil, // it retries its LeaveGroup
	} {
		afterLongOutage(t, opts, func(t *testing.T, _ *membertest.Kafka, m *membertest.Member) {
			began := time.Now()
			err := m.Stop()
			if took := time.Since(began); took > limit || !errors.Is(err, member.ErrUncommitted) {
				t.Errorf("got %v after %s, want ErrUncommitted within %s", err, took, limit)
			}
		})
	}
}
