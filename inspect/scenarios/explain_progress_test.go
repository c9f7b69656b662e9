package scenarios

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/inspect"
	"github.com/groupkit/groupkit/inspect/explain"
	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
)

// A record arrives every two seconds, from the given time on, and polling starts at 21 s.
func TestExplainDoesNotTrustTimestamps(t *testing.T) {
	t.Parallel()
	for _, test := range []struct {
		name        string
		skew, start time.Duration
		want        explain.Cause
		warns       bool
	}{
		{"old records arrive just before the end", -time.Hour, 25 * time.Second, explain.Fine, false},
		{"old records wait briefly", -time.Hour, 20 * time.Second, explain.Unexplained, true},
		{"old records wait for long", -time.Hour, 0, explain.Stalled, true},
		{"records from the future wait for long", time.Hour / 2, 0, explain.Stalled, true},
	} {
		t.Run(test.name, func(t *testing.T) {
			kafkatest.InVirtualTime(t, func(t *testing.T) {
				fake := newFake(t, kfake.SeedTopics(1, "orders"), kfake.SeedTopics(50, offsetsTopic))
				commit(t, fake, "workers", "orders", 0)
				joinGroup(t, fake, "workers", 1, kgo.DisableAutoCommit()).PauseFetchTopics("orders")
				producer, done := newClient(t, fake), make(chan struct{})
				defer func() { <-done }()
				go func() {
					defer close(done)
					time.Sleep(test.start)
					for at := test.start; at < 30*time.Second; at += 2 * time.Second {
						if err := producer.ProduceSync(t.Context(), &kgo.Record{Topic: "orders", Timestamp: time.Now().Add(test.skew)}).FirstErr(); err != nil {
							t.Error(err)
						}
						time.Sleep(2 * time.Second)
					}
				}()
				time.Sleep(21 * time.Second)
				answer, err := inspect.New(newClient(t, fake)).Explain(t.Context(), "workers", inspect.Explaining{Limits: explain.Limits{StallAfter: 15 * time.Second}})
				v, warned := answer.Data.Verdicts[0], slices.Contains(codes(answer.Warnings), inspect.CodeClockSkew)
				if err != nil || v.Cause != test.want || warned != test.warns {
					t.Errorf("got %v, %+v and the warnings %v, want %s and CLOCK_SKEW: %t", err, v, answer.Warnings, test.want, test.warns)
				}
			})
		})
	}
}

func TestExplainDoubtsARetryThatIsDueAfterItsDelay(t *testing.T) {
	t.Parallel()
	for topic, doubts := range map[string]bool{"orders-retry-90000": false, "orders-retry-1000": true} { // both are due in 90 s
		kafkatest.InVirtualTime(t, func(t *testing.T) {
			answer, err := inspect.New(newClient(t, waitInRetryTopic(t, topic, true))).Explain(t.Context(), "workers", inspect.Explaining{})
			if got := slices.ContainsFunc(answer.Data.Unknown, func(s string) bool { return strings.Contains(s, topic) }); err != nil || got != doubts {
				t.Errorf("got %v and the unknowns %q, want %s among them: %t", err, answer.Data.Unknown, topic, doubts)
			}
		})
	}
}
