package scenarios

import (
	"context"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/member"
	"github.com/groupkit/groupkit/member/membertest"
)

// Stored fencing tokens are read before a partition's first commit and before a term begins. A coordinator
// that always responds slowly delays both, but blocks neither.
func TestASlowCoordinatorBlocksNeitherCommitsNorTerms(t *testing.T) {
	membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
		kafka.CreateTopic("t", 1)
		kafka.Produce("t", "a", "b")
		fake := kafka.Fake()
		fake.ControlKey(int16(kmsg.OffsetFetch), func(kmsg.Request) (kmsg.Response, error, bool) {
			fake.KeepControl()
			fake.SleepControl(func() { time.Sleep(8 * time.Second) })
			return nil, nil, false
		})
		leads := make(chan member.Term, 1)
		m := kafka.Start(member.Config{
			Group: "g", Topics: []string{"t"},
			HooksConfig: member.HooksConfig{Lead: func(ctx context.Context, term member.Term) error {
				leads <- term
				<-ctx.Done()
				return nil
			}},
		}, ignore)
		time.Sleep(5 * time.Minute)
		if len(leads) != 1 {
			t.Errorf("Lead was called %d times, want once", len(leads))
		}
		if at := kafka.Committed("g", "t"); at[0] != 2 {
			t.Errorf("committed %d, want 2", at[0])
		}
		if n := count(m.Events(), member.EventCommitFailed); n > 0 {
			t.Errorf("%d commits failed, want none", n)
		}
	})
}
