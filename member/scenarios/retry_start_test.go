package scenarios

import (
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/internal/testutil/slowtest"
	"github.com/groupkit/groupkit/member"
	"github.com/groupkit/groupkit/member/membertest"
)

func TestRetryTopicsStartWhereSpringKafkaStopped(t *testing.T) {
	slowtest.SkipIfShort(t)
	const topic, springGroup = "t-retry-1000", "g-retry-1000"
	for name, c := range map[string]struct {
		commits map[string]int64 // by group
		fault   *kerr.Error
		times   int
		want    []string
	}{
		"under its own group":     {commits: map[string]int64{springGroup: 1}, want: []string{"1", "2"}},
		"after the takeover":      {commits: map[string]int64{springGroup: 1, "g": 2}, want: []string{"2"}},
		"coordinator unavailable": {commits: map[string]int64{springGroup: 1}, fault: kerr.CoordinatorLoadInProgress, times: 40, want: []string{"1", "2"}},
	} {
		t.Run(name, func(t *testing.T) {
			membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
				kafka.CreateTopic("t", 1)
				kafka.CreateTopic(topic, 1)
				for _, value := range []string{"0", "1", "2"} {
					kafka.ProduceRecords(bySpring(topic, "g", value, 2, time.Now()))
				}
				for group, at := range c.commits {
					var offsets kadm.Offsets
					offsets.AddOffset(topic, 0, at, -1)
					if err := kadm.NewClient(clientOf(t, kafka)).CommitAllOffsets(t.Context(), group, offsets); err != nil {
						t.Fatal(err)
					}
				}
				if c.fault != nil {
					kafka.Fake().Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.OffsetFetch}, Group: springGroup, Err: c.fault, Count: c.times})
				}
				m := kafka.Start(member.Config{Group: "g", Topics: []string{"t"}, RetryDelays: []time.Duration{time.Second}, RetrySuffix: "-retry"}, rejectX)
				time.Sleep(3 * time.Minute)
				if got := values(m.Handled()); !slices.Equal(got, c.want) {
					t.Errorf("handled %q, want %q", got, c.want)
				}
			})
		})
	}
}
