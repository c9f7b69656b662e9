package act_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/inspect"
	"github.com/groupkit/groupkit/inspect/act"
	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
)

// Injects each fault into each request of an election. Elect must return in
// time, retry only a few times, and never report an election that may have run
// as rejected.
func TestElectWithFaultyBrokers(t *testing.T) {
	t.Parallel()
	const allowed = 10 * time.Second
	for _, key := range []kmsg.Key{kmsg.Metadata, kmsg.DescribeTopicPartitions, kmsg.ElectLeaders} {
		for _, how := range kafkatest.Faults() {
			t.Run(fmt.Sprintf("%s at %s", how, key.Name()), func(t *testing.T) {
				t.Parallel()
				kafkatest.InVirtualTime(t, func(t *testing.T) {
					fake, elected := newFake(t, grant)
					m := &kafkatest.Misbehaving{Network: fake.Dial, Key: key, Fault: how}
					m.Begin()
					client := fake.NewClient(t, kgo.Dialer(m.Dial))
					ctx, cancel := context.WithTimeout(t.Context(), allowed)
					defer cancel()
					began := time.Now()
					answer, err := act.New(client).Elect(ctx, act.Preferred(), orders(0)...)
					if took := time.Since(began); took > allowed {
						t.Errorf("Elect took %v, want at most %v", took, allowed)
					}
					if how == kafkatest.AnswersLate {
						if err != nil || len(answer.Data) != 1 || !answer.Data[0].Done || answer.Data[0].To == nil || *answer.Data[0].To != 0 {
							t.Errorf("got %v, %+v, want broker 0 elected", err, answer)
						}
						return
					}
					problem, ok := errors.AsType[inspect.Problem](err)
					if !ok || problem.Message == "" || len(answer.Errors) == 0 {
						t.Fatalf("got %v, %+v, want a Problem that is also in Errors", err, answer)
					}
					t.Log(problem.Code, problem.Message)
					if key == kmsg.ElectLeaders {
						if len(answer.Data) != 1 || answer.Data[0].Done || answer.Data[0].Result != act.ResultUnknown || !strings.Contains(problem.Message, "the election may still have run") && !strings.Contains(problem.Message, "the outcome is unknown") {
							t.Errorf("got %q, %+v, want an unknown outcome", problem.Message, answer.Data)
						}
					} else if n := elected.Load(); n > 0 {
						t.Errorf("got %d ElectLeaders requests after a failed preview, want 0", n)
					}
					if hits := m.Hits(); hits > 20 {
						t.Errorf("got %d requests, want at most 20", hits)
					}
				})
			})
		}
	}
}
