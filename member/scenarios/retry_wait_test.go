package scenarios

import (
	"context"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/internal/testutil/slowtest"
	"github.com/groupkit/groupkit/member"
	"github.com/groupkit/groupkit/member/membertest"
)

// A due time from a host whose clock is ahead must not delay the records after it.
func TestAClockThatIsAheadBlocksNoRetryTopic(t *testing.T) {
	membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
		kafka.CreateTopic("t", 1)
		kafka.CreateTopic("t-g-retry-10000", 1)
		ahead := bySpring("t-g-retry-10000", "g", "ahead", 2, time.Now().Add(3*time.Hour+10*time.Second))
		ahead.Timestamp = time.Now().Add(3 * time.Hour)
		kafka.ProduceRecords(ahead, bySpring("t-g-retry-10000", "g", "right", 2, time.Now().Add(10*time.Second)))
		var failures []member.Failure
		m := kafka.Start(postponing(&failures), rejectX)
		time.Sleep(8 * time.Second)
		if n := len(m.Handled()); n != 0 {
			t.Errorf("%d records were handled early, want none", n)
		}
		time.Sleep(10 * time.Second)
		if n := len(m.Handled()); n != 2 {
			t.Errorf("%d records were handled after the delay, want 2", n)
		}
	})
}

// Otherwise the group would have permanent lag there, and nobody could tell when no retry is pending.
func TestRetryRecordsOfOtherGroupsAreCommitted(t *testing.T) {
	membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
		kafka.CreateTopic("t", 1)
		kafka.CreateTopic("t-retry-1000", 1)
		kafka.Start(member.Config{Group: "g", Topics: []string{"t"}, RetryDelays: []time.Duration{time.Second}, RetrySuffix: "-retry"}, rejectX)
		time.Sleep(time.Minute)
		var others []*kgo.Record
		for range 3 {
			others = append(others, bySpring("t-retry-1000", "other", "not ours", 2, time.Now()))
		}
		kafka.ProduceRecords(others...)
		time.Sleep(time.Minute)
		if at := kafka.Committed("g", "t-retry-1000")[0]; at != 3 {
			t.Errorf("committed %d, want 3", at)
		}
	})
}

// Each delay is longer than StallTimeout, and there is only one Concurrency slot.
func TestARetryDelayIsNoStallAndYieldsToSeekPauseAndClose(t *testing.T) {
	slowtest.SkipIfShort(t)
	for _, order := range []member.Order{member.ByPartition, member.ByKey} {
		membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
			kafka.CreateTopic("t", 1)
			kafka.CreateTopic("t-g-retry-600000", 1)
			now := time.Now()
			big := func(value string, due time.Duration) *kgo.Record {
				r := bySpring("t-g-retry-600000", "g", value, 2, now.Add(due))
				r.Key = make([]byte, 300<<10)
				return r
			}
			kafka.ProduceRecords(big("0", 0), big("1", 0), big("2", 5*time.Minute), big("3", 5*time.Minute), big("4", 9*time.Minute), big("5", 9*time.Minute), big("6", 10*time.Minute))
			m := kafka.Start(member.Config{Group: "g", Topics: []string{"t"}, RetryDelays: []time.Duration{10 * time.Minute}, Order: order, Concurrency: 1, BufferBytes: 1 << 20, StallTimeout: 5 * time.Second},
				member.Each(func(context.Context, *kgo.Record) error { time.Sleep(time.Second); return nil }))
			time.Sleep(time.Minute)
			if got := len(m.Handled()); got != 2 {
				t.Errorf("order %d: %d were handled at first, want 2", order, got)
			}
			if err := m.Seek("t-g-retry-600000", 0, 1); err != nil {
				t.Error(err)
			}
			time.Sleep(time.Minute)
			if got := len(m.Handled()); got != 3 {
				t.Errorf("order %d: %d were handled after Seek, want 3", order, got)
			}
			m.Pause("t-g-retry-600000", 0)
			time.Sleep(5 * time.Minute)
			if got := len(m.Handled()); got != 3 {
				t.Errorf("order %d: %d were handled during the pause, want 3", order, got)
			}
			m.Resume("t-g-retry-600000", 0)
			time.Sleep(time.Minute)
			if got := len(m.Handled()); got != 5 {
				t.Errorf("order %d: %d were handled after Resume, want 5", order, got)
			}
			began := time.Now()
			if err := m.Close(context.Background()); err != nil || time.Since(began) > time.Second {
				t.Errorf("order %d: Close took %s and returned %v, want at most 1s and nil", order, time.Since(began), err)
			}
			if n := count(m.Events(), member.EventStalled); n > 0 {
				t.Errorf("order %d: got %d stalls, want none", order, n)
			}
			again := kafka.Start(member.Config{Group: "g", Topics: []string{"t"}, RetryDelays: []time.Duration{10 * time.Minute}, Order: order, BufferBytes: 1 << 20, StallTimeout: 5 * time.Second}, rejectX)
			time.Sleep(5 * time.Minute)
			if got := values(again.Handled()); len(got) != 3 {
				t.Errorf("order %d: the next member handled %q, want 3", order, got)
			}
		})
	}
}
