package members

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/internal/kgox"
	"github.com/groupkit/groupkit/internal/memberbytes"
	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
	"github.com/groupkit/groupkit/member"
	"github.com/groupkit/groupkit/member/membertest"
)

// commitFrom commits offset 1, with the metadata that a member writes in the named cluster.
func commitFrom(t *testing.T, kafka *membertest.Kafka, cluster string, tp kgox.TopicPartition) {
	admin := kadm.NewClient(newClient(t, kafka))
	metadata, err := admin.Metadata(t.Context(), tp.Topic)
	must(t, err)
	at := memberbytes.TopicOffset{Cluster: cluster, TopicID: metadata.Topics[tp.Topic].ID, Offset: 1}
	if cluster == "this" {
		at.Cluster = metadata.Cluster
	}
	text := memberbytes.OffsetMetadata("m").WithFence(0).WithTopicID(at)
	if tp.Partition == 0 {
		text = text.WithPartitions(2)
	}
	var offsets kadm.Offsets
	offsets.Add(kadm.Offset{Topic: tp.Topic, Partition: tp.Partition, At: 1, LeaderEpoch: -1, Metadata: string(text)})
	must(t, admin.CommitAllOffsets(t.Context(), "g", offsets))
}

func atEnd(topics ...string) member.Config {
	cfg := member.Config{Group: "g", Topics: topics, Client: []kgo.Opt{kgo.ConsumeStartOffset(kgo.NewOffset().AtEnd())}}
	cfg.Logger = slog.New(slog.DiscardHandler)
	return cfg
}

// fillTopics creates the topics t and u, with one record in each of their two partitions.
func fillTopics(t *testing.T, kafka *membertest.Kafka) {
	producer := newClient(t, kafka, kgo.RecordPartitioner(kgo.ManualPartitioner()))
	for _, topic := range []string{"t", "u"} {
		kafka.CreateTopic(topic, 2)
		must(t, producer.ProduceSync(t.Context(), &kgo.Record{Topic: topic}, &kgo.Record{Topic: topic, Partition: 1}).FirstErr())
	}
}

func handledPartitions(members ...*membertest.Member) (names []string) {
	for _, m := range members {
		for _, r := range m.Handled() {
			names = append(names, fmt.Sprint(r.Topic, r.Partition))
		}
	}
	slices.Sort(names)
	return names
}

func accept(context.Context, []*kgo.Record) error { return nil }

func TestMirrorStartsAtTheFirstRecordWithoutACopiedCommit(t *testing.T) {
	t0, t1, u0 := kgox.TP("t", 0), kgox.TP("t", 1), kgox.TP("u", 0)
	for name, c := range map[string]struct {
		commits map[kgox.TopicPartition]string // their clusters
		want    []string
	}{
		"partition 0 was copied":       {map[kgox.TopicPartition]string{t0: "source"}, []string{"t1", "u0", "u1"}},
		"partition 0 was empty":        {map[kgox.TopicPartition]string{t1: "source"}, []string{"t0", "u0", "u1"}},
		"another topic has run here":   {map[kgox.TopicPartition]string{t1: "source", u0: "this"}, []string{"t0"}},
		"a topic is added long after":  {map[kgox.TopicPartition]string{t0: "this", t1: "source"}, nil},
		"offsets were deleted at home": {map[kgox.TopicPartition]string{t1: "this"}, nil},
		"a new group":                  {nil, nil},
	} {
		t.Run(name, func(t *testing.T) {
			membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
				fillTopics(t, kafka)
				for tp, cluster := range c.commits {
					commitFrom(t, kafka, cluster, tp)
				}
				m := kafka.Start(atEnd("t", "u"), accept)
				time.Sleep(10 * time.Second)
				if got := handledPartitions(m); !slices.Equal(got, c.want) {
					t.Errorf("got records of %q, want %q", got, c.want)
				}
			})
		})
	}
}

func TestMirrorIsNoticedAlthoughAnotherMemberHasReplacedTheCopiedCommit(t *testing.T) {
	membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
		fillTopics(t, kafka)
		commitFrom(t, kafka, "source", kgox.TP("t", 1))
		slow := atEnd("u")
		slow.Client = append(slow.Client, kgo.OnOffsetsFetched(func(context.Context, *kgo.Client, *kmsg.OffsetFetchResponse) error {
			time.Sleep(20 * time.Second)
			return nil
		}))
		m := kafka.Start(slow, accept)
		time.Sleep(2 * time.Second)
		must(t, newClient(t, kafka, kgo.RecordPartitioner(kgo.ManualPartitioner())).ProduceSync(t.Context(), &kgo.Record{Topic: "t", Partition: 1}).FirstErr())
		kafka.Start(atEnd("t"), accept)
		time.Sleep(2 * time.Minute)
		if got, want := handledPartitions(m), []string{"u0", "u1"}; !slices.Equal(got, want) {
			t.Errorf("got records of %q, want %q", got, want)
		}
	})
}

func TestMirrorIsNoticedByARunningMember(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		f := kafkatest.NewFailover(t, kfake.SeedTopics(1, "t"))
		cfg := atEnd("t")
		cfg.Client = f.Client(cfg.Client...)
		m, err := member.New(cfg)
		must(t, err)
		var handled atomic.Int64
		var running sync.WaitGroup
		t.Cleanup(running.Wait)
		running.Go(func() {
			_ = m.RunUntil(t.Context(), func(_ context.Context, records []*kgo.Record) error {
				handled.Add(int64(len(records)))
				return nil
			})
		})
		time.Sleep(10 * time.Second)

		must(t, f.Mirror.NewClient(t).ProduceSync(t.Context(), &kgo.Record{Topic: "t"}).FirstErr())
		f.Switch()
		f.Source.Refuse()
		time.Sleep(time.Minute)
		if got := handled.Load(); got != 1 {
			t.Errorf("got %d records of the mirror, want 1", got)
		}
	})
}
