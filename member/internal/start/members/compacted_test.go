package members

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
	"github.com/groupkit/groupkit/member/membertest"
)

func TestCompactedLogIsNotSkippedByAStartAtATime(t *testing.T) {
	after := func(offset int64) kgo.Offset { return kgo.NewOffset().AfterMilli(timestampOf(offset).UnixMilli()) }
	for name, c := range map[string]struct {
		start kgo.Offset
		want  int
	}{
		"a time in the emptied segment": {after(5), 30},
		"a lookback into that segment":  {kgo.LookbackOffset(25 * time.Second), 30},
		"a later time":                  {after(20), 10},
		"a time after all records":      {after(40), 0},
	} {
		t.Run(name, func(t *testing.T) {
			membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
				kafka.CreateTopic("t", 1)
				kafka.ProduceRecords(records(0, 30)...)
				kafkatest.EmptySegment(kafka.Fake(), timestampOf(10))
				m := startAt(kafka, c.start)
				time.Sleep(time.Minute)
				if got := len(m.Handled()); got != c.want || committedAt(kafka, 0) != 30 {
					t.Errorf("got %d records and the commit %d, want %d and 30", got, committedAt(kafka, 0), c.want)
				}
			})
		})
	}
}

// kgo would take the end when the leader returns, and the next live record would settle that start.
func TestCompactedLogIsNotSkippedAfterALeadersOutage(t *testing.T) {
	for outage := 4 * time.Second; outage < 20*time.Second; outage += 3 * time.Second {
		membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
			kafka.CreateTopic("t", 1)
			kafka.ProduceRecords(records(0, 30)...)
			fail(kafka, kmsg.ListOffsets, kerr.NotLeaderForPartition, outage)
			time.AfterFunc(outage, func() { kafkatest.EmptySegment(kafka.Fake(), timestampOf(10)) })
			m := startAt(kafka, kgo.NewOffset().AfterMilli(timestampOf(5).UnixMilli()), kgo.MetadataMinAge(100*time.Millisecond))
			const live = 300
			for range live {
				kafka.Produce("t", "live")
				time.Sleep(100 * time.Millisecond)
			}
			m.WaitCommitted()
			if handled := m.Handled(); firstOffset(handled) > 5 || len(handled) < 25+live {
				t.Errorf("after an outage of %v: got %d records from offset %d, want all from offset 5 on", outage, len(handled), firstOffset(handled))
			}
		})
	}
}
