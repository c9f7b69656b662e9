package act_test

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/inspect/act"
	"github.com/groupkit/groupkit/inspect/predict"
	"github.com/groupkit/groupkit/internal/memberbytes"
	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
	"github.com/groupkit/groupkit/member"
)

// limitBatches fails the test if a request would make a coordinator write more than its limit of 1 MiB.
func limitBatches(t *testing.T, fake *kafkatest.Cluster) {
	fake.Control(func(req kmsg.Request) (kmsg.Response, error, bool) {
		size := 0
		switch req := req.(type) {
		case *kmsg.OffsetCommitRequest:
			for _, topic := range req.Topics {
				for _, p := range topic.Partitions {
					size += len(req.Group) + len(memberbytes.OffsetMetadataOf(p.Metadata))
				}
			}
		case *kmsg.OffsetDeleteRequest:
			for _, topic := range req.Topics {
				size += len(req.Group) * len(topic.Partitions)
			}
		}
		if size > 1<<20 {
			t.Errorf("got a %s request for a batch of %d bytes, want at most 1 MiB", kmsg.NameForKey(req.Key()), size)
		}
		return nil, nil, false
	})
}

func TestResetOfALargeGroupIsSplit(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		const partitions = 300
		group := strings.Repeat("g", 4000) // every record repeats the name
		fake := kafkatest.NewCluster(t, kfake.SeedTopics(partitions, "orders"))
		limitBatches(t, fake)
		actor := act.New(fake.NewClient(t))
		var saved act.SavedOffsets
		plan, _ := actor.PlanReset(t.Context(), group, act.ToStart(), inOrders(predict.AllPartitions))
		answer, err := actor.Reset(t.Context(), plan, func(s act.SavedOffsets) error { saved = s; return nil })
		if err != nil || !answer.Data.Done || len(answer.Data.Partitions) != partitions {
			t.Fatalf("got %v and %d errors, want a reset of %d partitions", err, len(answer.Errors), partitions)
		}
		plan, _ = actor.PlanUndo(t.Context(), saved)
		if answer, err = actor.Reset(t.Context(), plan, nil); err != nil || !answer.Data.Done {
			t.Errorf("undo: got %v and %d errors, want all offsets deleted", err, len(answer.Errors))
		}
	})
}

func TestResetOfALargeRunningGroupIsSplit(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		const partitions = 300
		g := newLiveGroup(t, member.Config{})
		if err := g.fake.CreateTopic("wide", partitions, nil); err != nil {
			t.Fatal(err)
		}
		limitBatches(t, g.fake)
		saved := act.SavedOffsets{Group: "workers"}
		for partition := range int32(partitions) {
			saved.Offsets = append(saved.Offsets, act.SavedOffset{
				TopicPartition: predict.TopicPartition{Topic: "wide", Partition: partition},
				Commit:         &act.Commit{LeaderEpoch: -1, Metadata: strings.Repeat("m", 4000) + " groupkit.partitions=2"},
			})
		}
		actor := act.New(g.client)
		plan, _ := actor.PlanUndo(t.Context(), saved)
		plan, _ = actor.PlanLive(t.Context(), plan)
		if answer, err := actor.ResetLive(t.Context(), plan, nil); err != nil || !answer.Data.Done {
			t.Errorf("got %v and %d errors, want a completed reset", err, len(answer.Errors))
		}
	})
}
