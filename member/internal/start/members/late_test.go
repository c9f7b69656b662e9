package members

import (
	"context"
	"log/slog"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/member"
	"github.com/groupkit/groupkit/member/membertest"
)

func startAt(kafka *membertest.Kafka, offset kgo.Offset, opts ...kgo.Opt) *membertest.Member {
	cfg := member.Config{Group: "g", Topics: []string{"t"}, Client: append(opts, kgo.ConsumeStartOffset(offset))}
	cfg.Logger = slog.New(slog.DiscardHandler)
	return kafka.Start(cfg, func(context.Context, []*kgo.Record) error { return nil })
}

// fail makes the requests with a key fail for a time.
func fail(kafka *membertest.Kafka, key kmsg.Key, err *kerr.Error, d time.Duration) {
	fault := kafka.Fake().Fault(kfake.Fault{Keys: []kmsg.Key{key}, Err: err, Count: -1})
	time.AfterFunc(d, fault.Remove)
}

func committedAt(kafka *membertest.Kafka, partition int32) int64 {
	if info := kafka.Fake().GroupInfo("g"); info != nil {
		if commit, ok := info.Commits["t"][partition]; ok {
			return commit.Offset
		}
	}
	return missing
}

func TestLateStartKeepsTheRecordsOfTheOutage(t *testing.T) {
	membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
		kafka.CreateTopic("t", 1)
		kafka.Produce("t", "old")
		fail(kafka, kmsg.ListOffsets, kerr.NotLeaderForPartition, 8*time.Second)
		m := startAt(kafka, offsets["end"])
		time.Sleep(6 * time.Second)
		kafka.Produce("t", "new")
		time.Sleep(time.Minute)
		if handled := m.Handled(); len(handled) != 1 || handled[0].Offset != 1 {
			t.Errorf("got %d records from offset %d, want only offset 1", len(handled), firstOffset(handled))
		}
	})
}

func TestLateStartIsCommittedBeforeTheMemberIsReady(t *testing.T) {
	for start, want := range map[string]int64{"end": 30, "end-3": 27, "lookback": 19, "time of 500": 30} {
		for key, err := range map[kmsg.Key]*kerr.Error{
			kmsg.OffsetFetch: kerr.CoordinatorLoadInProgress, kmsg.ListOffsets: kerr.NotLeaderForPartition, kmsg.OffsetCommit: kerr.CoordinatorLoadInProgress,
		} {
			t.Run(start+"/"+key.Name(), func(t *testing.T) {
				membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
					kafka.CreateTopic("t", 1)
					kafka.ProduceRecords(records(0, 30)...)
					fail(kafka, key, err, 8*time.Second)
					m := startAt(kafka, offsets[start])
					m.PauseAll()
					for began := time.Now(); !m.Health().Ready() && time.Since(began) < time.Minute; {
						time.Sleep(5 * time.Millisecond)
					}
					if got := committedAt(kafka, 0); got != want || !m.Health().Ready() {
						t.Errorf("got the commit %d and the health %q, want %d and ready", got, m.Health(), want)
					}
				})
			})
		}
	}
}

func TestLateStartOfANewPartitionIsItsFirstRecordAndKeepsTheMemberReady(t *testing.T) {
	membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
		kafka.CreateTopic("t", 1)
		m := startAt(kafka, offsets["end"], kgo.MetadataMaxAge(10*time.Second))
		time.Sleep(time.Minute)

		fail(kafka, kmsg.ListOffsets, kerr.NotLeaderForPartition, 25*time.Second)
		client := newClient(t, kafka, kgo.RecordPartitioner(kgo.ManualPartitioner()))
		_, err := kadm.NewClient(client).CreatePartitions(t.Context(), 1, "t")
		must(t, err)
		must(t, client.ProduceSync(t.Context(), &kgo.Record{Topic: "t", Partition: 1, Timestamp: timestampOf(0)}).FirstErr())
		time.Sleep(20 * time.Second)
		if h := m.Health(); h.Owned != 2 || !h.Ready() {
			t.Errorf("got the health %q, want ready with 2 partitions", h)
		}
		time.Sleep(time.Minute)
		if got := len(m.Handled()); got != 1 {
			t.Errorf("got %d records, want 1", got)
		}
	})
}
