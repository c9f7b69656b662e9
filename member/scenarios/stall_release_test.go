package scenarios

import (
	"context"
	"errors"
	"log/slog"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/internal/testutil/slowtest"
	"github.com/groupkit/groupkit/member"
	"github.com/groupkit/groupkit/member/membertest"
)

func hangUntilCanceled(ctx context.Context, _ []*kgo.Record) error {
	<-ctx.Done()
	return ctx.Err()
}

func acceptRecords(context.Context, []*kgo.Record) error { return nil }

func TestStallReleaseMovesThePartitionOfAHandlerThatHonorsItsContext(t *testing.T) {
	slowtest.SkipIfShort(t)
	membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
		kafka.CreateTopic("t", 4)
		cfg := member.Config{Group: "g", Topics: []string{"t"}, StallTimeout: 30 * time.Second, OnStall: member.StallRelease}
		cfg.Logger = slog.New(slog.DiscardHandler)
		healthy := kafka.Start(cfg, acceptRecords)
		sick := kafka.Start(cfg, hangUntilCanceled)
		time.Sleep(20 * time.Second)
		kafka.ProduceRecords(&kgo.Record{Topic: "t", Partition: sick.Partitions()[0].Partition})
		time.Sleep(80 * time.Second)
		if n := len(healthy.Handled()); n != 1 {
			t.Errorf("the healthy member handled %d records, want 1", n)
		}
		if h := sick.Health(); !h.Ready() || !errors.Is(h.Err, member.ErrStalled) {
			t.Errorf("got health %q during the refusal, want ready with ErrStalled", h)
		}
		time.Sleep(5 * time.Minute)
		if err := sick.Health().Err; err != nil {
			t.Errorf("got %v after the refusal, want no error", err)
		}
	})
}

func TestStallReleaseReturnsPartitionsToARecoveredMember(t *testing.T) {
	membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
		kafka.CreateTopic("t", 2)
		cfg := member.Config{Group: "g", Topics: []string{"t"}, StallTimeout: 30 * time.Second, OnStall: member.StallRelease}
		cfg.Logger = slog.New(slog.DiscardHandler)
		cfg.Protocols = []member.Protocol{{Assignor: assign.Range()}}
		kafka.Start(cfg, acceptRecords)
		sick := kafka.Start(cfg, hangUntilCanceled)
		time.Sleep(20 * time.Second)
		kafka.ProduceRecords(&kgo.Record{Topic: "t", Partition: sick.Partitions()[0].Partition})
		time.Sleep(2 * time.Minute)
		during := sick.Health().Owned
		time.Sleep(5 * time.Minute)
		if after := sick.Health().Owned; during != 0 || after != 1 {
			t.Errorf("got %d partitions during the refusal and %d after it, want 0 and 1", during, after)
		}
	})
}
