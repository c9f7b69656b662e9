package scenarios

import (
	"context"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/internal/testutil/slowtest"
	"github.com/groupkit/groupkit/member"
	"github.com/groupkit/groupkit/member/membertest"
)

func TestPendingRetriesOutliveTheirMember(t *testing.T) {
	slowtest.SkipIfShort(t)
	for name, c := range map[string]struct {
		delay    time.Duration
		suffix   string
		protocol member.GroupProtocol
	}{
		"another delay":           {5 * time.Minute, "", member.ClassicProtocol},
		"another suffix":          {6 * time.Minute, ".again", member.ClassicProtocol},
		"another suffix, KIP-848": {6 * time.Minute, ".again", member.ConsumerProtocol},
	} {
		t.Run(name, func(t *testing.T) {
			membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
				kafka.CreateTopic("t", 2)
				var retried, early atomic.Int32
				failOnce := member.Each(func(_ context.Context, r *kgo.Record) error {
					if r.Partition >= 0 {
						return errBad
					}
					retried.Add(1)
					if time.Since(r.Timestamp) < c.delay {
						early.Add(1)
					}
					return nil
				})
				cfg := member.Config{Group: "g", Topics: []string{"t"}, RetryDelays: []time.Duration{6 * time.Minute}, GroupProtocol: c.protocol}
				stable := kafka.Start(cfg, failOnce)
				time.Sleep(20 * time.Second)
				cfg.RetryDelays, cfg.RetrySuffix = []time.Duration{c.delay}, c.suffix
				canary := kafka.Start(cfg, failOnce)
				time.Sleep(time.Minute)
				kafka.ProduceRecords(&kgo.Record{Topic: "t", Partition: 0}, &kgo.Record{Topic: "t", Partition: 1})
				time.Sleep(5 * time.Second)
				if err := canary.Stop(); err != nil {
					t.Fatal(err)
				}
				time.Sleep(7 * time.Minute)
				if retried.Load() != 2 || early.Load() > 0 {
					t.Errorf("got %d retries, %d of them early, want 2 after their delay", retried.Load(), early.Load())
				}
				if health := stable.Health(); health.Err != nil {
					t.Errorf("got Health %q, want no error", health)
				}
			})
		})
	}
}

func TestFailedRecordsWaitForATopicThatKeepsThem(t *testing.T) {
	slowtest.SkipIfShort(t)
	for _, c := range []struct {
		topic, name, wrong, right string
		delays                    []time.Duration
		decisions                 int32
	}{
		{"dead", "cleanup.policy", "compact", "delete", nil, 1},
		{"t-g-retry-3600000", "retention.ms", "600000", "-1", []time.Duration{time.Hour}, 0},
	} {
		t.Run(c.name, func(t *testing.T) {
			membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
				kafka.CreateTopic("t", 2)
				if err := kafka.Fake().CreateTopic(c.topic, 1, map[string]string{c.name: c.wrong}); err != nil {
					t.Fatal(err)
				}
				var decisions atomic.Int32
				cfg := member.Config{Group: "g", Topics: []string{"t"}, RetryDelays: c.delays, Attempts: 1, Concurrency: 1}
				if c.delays == nil {
					cfg.DeadLetterTopic = c.topic
				}
				cfg.OnFailure = func(context.Context, member.Failure) member.Decision {
					decisions.Add(1)
					return member.DeadLetter
				}
				m := kafka.Start(cfg, rejectX)
				time.Sleep(10 * time.Second)
				if health := m.Health(); !health.Ready() || !strings.Contains(fmt.Sprint(health.Err), c.name) {
					t.Errorf("got Health %q before any failure, want it ready and %s named", health, c.name)
				}

				kafka.ProduceRecords(&kgo.Record{Topic: "t", Partition: 0, Key: []byte("k"), Value: []byte("x")})
				time.Sleep(time.Second)
				kafka.ProduceRecords(&kgo.Record{Topic: "t", Partition: 1, Value: []byte("a")})
				time.Sleep(3 * time.Minute)
				if got := kafka.Committed("g", "t"); got[0] != 0 || got[1] != 1 || len(kafka.Records(c.topic)) > 0 {
					t.Errorf("got the commits %v and %d written records, want only the good record committed, and none written", got, len(kafka.Records(c.topic)))
				}
				if health := m.Health(); len(health.Stalled) != 1 || !strings.Contains(fmt.Sprint(health.Err), c.name) || decisions.Load() != c.decisions {
					t.Errorf("got Health %q after %d calls of OnFailure, want a partition stalled by %s after %d", health, decisions.Load(), c.name, c.decisions)
				}

				began := time.Now()
				if err := m.Stop(); err != nil || time.Since(began) > 5*time.Second {
					t.Errorf("got %v from a shutdown of %s, want nil at once", err, time.Since(began))
				}
				m = kafka.Start(cfg, rejectX)
				time.Sleep(time.Minute)
				if _, err := newAdmin(t, kafka).AlterTopicConfigs(t.Context(), []kadm.AlterConfig{{Name: c.name, Value: &c.right}}, c.topic); err != nil {
					t.Fatal(err)
				}
				kafka.ProduceRecords(&kgo.Record{Topic: "t", Partition: 1, Value: []byte("b")}) // so that the new member has finished a record
				time.Sleep(20 * time.Second)
				if got := kafka.Committed("g", "t"); got[0] != 1 || len(kafka.Records(c.topic)) != 1 || m.Health().Err != nil {
					t.Errorf("got the commits %v and Health %q after the fix, want the record written and committed, and no error", got, m.Health())
				}
			})
		})
	}
}
