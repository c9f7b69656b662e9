package members

import (
	"context"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/member"
	"github.com/groupkit/groupkit/member/membertest"
)

// commitFirstEpoch writes 10 records, and 90 more under another leader. The group then commits an offset with the first
// leader's epoch.
func commitFirstEpoch(t *testing.T, kafka *membertest.Kafka, offset int64, metadata string) {
	kafka.CreateTopic("t", 1)
	kafka.ProduceRecords(records(0, 10)...)
	fake := kafka.Fake()
	first := fake.PartitionInfo("t", 0).Epoch
	must(t, fake.MoveTopicPartition("t", 0, (fake.LeaderFor("t", 0)+1)%int32(len(fake.ListenAddrs()))))
	kafka.ProduceRecords(records(10, 100)...)
	var commits kadm.Offsets
	commits.Add(kadm.Offset{Topic: "t", At: offset, LeaderEpoch: first, Metadata: metadata})
	must(t, kadm.NewClient(newClient(t, kafka)).CommitAllOffsets(t.Context(), "g", commits))
}

// takeovers return the offset of the first record that a new consumer of the group gets.
var takeovers = map[string]func(*testing.T, *membertest.Kafka, ...kgo.Opt) int64{
	"Member": func(_ *testing.T, kafka *membertest.Kafka, opts ...kgo.Opt) int64 {
		m := startAt(kafka, offsets["end"], opts...)
		time.Sleep(time.Minute)
		return firstOffset(m.Handled())
	},
	"Hooks": func(t *testing.T, kafka *membertest.Kafka, opts ...kgo.Opt) int64 {
		hooks, err := member.NewHooks(member.HooksConfig{Protocols: []member.Protocol{{Assignor: assign.CooperativeSticky()}}, Logger: slog.New(slog.DiscardHandler)})
		must(t, err)
		opts = append(opts, kgo.ConsumerGroup("g"), kgo.ConsumeTopics("t"))
		client, err := hooks.NewClient(append(kafka.Client(), opts...)...)
		must(t, err)
		defer client.Close()
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		return firstOffset(pollRecords(ctx, client))
	},
}

func TestEpochOfACommitIsIgnoredOnlyWithoutMetadataAndWithinTheLog(t *testing.T) {
	withoutEpochs := kgo.AdjustFetchOffsetsFn(func(_ context.Context, offsets map[string]map[int32]kgo.Offset) (map[string]map[int32]kgo.Offset, error) {
		offsets["t"][0] = offsets["t"][0].WithEpoch(-1)
		return offsets, nil
	})
	for name, c := range map[string]struct {
		offset   int64
		metadata string
		outage   time.Duration // of ListOffsets
		opts     []kgo.Opt
		want     int64
	}{
		"sarama":                          {offset: 90, want: 90},
		"sarama while the leader is down": {offset: 90, outage: 20 * time.Second, want: 90},
		"sarama with metadata, adjusted":  {offset: 90, metadata: "mine", opts: []kgo.Opt{withoutEpochs}, want: 90},
		"a truncation after kgo":          {offset: 90, metadata: "kgo-1", want: 10},
		"a truncation past the end":       {offset: 150, want: 10},
	} {
		for consumer, takeOver := range takeovers {
			t.Run(name+"/"+consumer, func(t *testing.T) {
				membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
					commitFirstEpoch(t, kafka, c.offset, c.metadata)
					fail(kafka, kmsg.ListOffsets, kerr.NotLeaderForPartition, c.outage)
					if got := takeOver(t, kafka, c.opts...); got != c.want {
						t.Errorf("got the first offset %d, want %d", got, c.want)
					}
				})
			})
		}
	}
}

// A leader stores its token with a commit, even before it has handled a record.
func TestEpochOfSaramaIsNotCommittedWithOurMetadata(t *testing.T) {
	membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
		commitFirstEpoch(t, kafka, 100, "")
		var epochs []int32
		kafka.Fake().ControlKey(kmsg.OffsetCommit.Int16(), func(req kmsg.Request) (kmsg.Response, error, bool) {
			kafka.Fake().KeepControl()
			for _, topic := range req.(*kmsg.OffsetCommitRequest).Topics {
				if p := topic.Partitions[0]; p.LeaderEpoch >= 0 {
					epochs = append(epochs, p.LeaderEpoch)
				}
			}
			return nil, nil, false
		})
		cfg := member.Config{Group: "g", Topics: []string{"t"}, Lead: func(ctx context.Context, _ member.Term) error {
			<-ctx.Done()
			return nil
		}}
		m := kafka.Start(cfg, func(context.Context, []*kgo.Record) error { return nil })
		time.Sleep(time.Minute)
		stored, err := kadm.NewClient(newClient(t, kafka)).FetchOffsets(t.Context(), "g")
		must(t, err)
		if metadata := stored["t"][0].Metadata; !strings.Contains(metadata, "groupkit.fence=") || len(epochs) > 0 || len(m.Handled()) > 0 {
			t.Errorf("got the metadata %q, commits with the epochs %v and %d records, want a token and nothing else", metadata, epochs, len(m.Handled()))
		}
	})
}

func TestEpochRuleKeepsTheUsersCallbackForFetchedOffsets(t *testing.T) {
	for consumer, takeOver := range takeovers {
		membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
			commitFirstEpoch(t, kafka, 90, "")
			fetched := make(chan int64, 10)
			takeOver(t, kafka, kgo.OnOffsetsFetched(func(_ context.Context, _ *kgo.Client, resp *kmsg.OffsetFetchResponse) error {
				fetched <- resp.Groups[0].Topics[0].Partitions[0].Offset
				return nil
			}))
			if len(fetched) != 1 || <-fetched != 90 {
				t.Errorf("%s: want one call with the offset 90", consumer)
			}
		})
	}
}
