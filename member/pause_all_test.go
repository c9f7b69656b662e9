package member_test

import (
	"context"
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/member"
	"github.com/groupkit/groupkit/member/membertest"
)

func TestPauseAllCoversPartitionsThatAreAssignedLater(t *testing.T) {
	for name, order := range map[string]member.Order{"ByPartition": member.ByPartition, "ByKey": member.ByKey} {
		t.Run(name, func(t *testing.T) {
			membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
				kafka.CreateTopic("t", 4)
				cfg := member.Config{Group: "g", Topics: []string{"t"}, Order: order, StallTimeout: 2 * time.Second}
				handle := func(context.Context, []*kgo.Record) error { return nil }
				m, peer := kafka.Start(cfg, handle), kafka.Start(cfg, handle)
				eventually(t, "each member has two partitions", func() bool { return len(m.Partitions()) == 2 && len(peer.Partitions()) == 2 })
				m.PauseAll()
				if err := peer.Stop(); err != nil {
					t.Fatal(err)
				}
				eventually(t, "the paused member has all partitions", func() bool { return len(m.Partitions()) == 4 })
				for p := range int32(4) {
					kafka.ProduceRecords(&kgo.Record{Topic: "t", Partition: p})
				}
				m.Pause("t", 3)
				m.Resume("t", 0)
				time.Sleep(5 * time.Second)
				running := slices.ContainsFunc(m.Partitions(), func(s member.PartitionStatus) bool { return !s.Paused })
				if got, health := len(m.Handled()), m.Health(); got > 0 || running || !health.Ready() {
					t.Errorf("got %d handled records, health %s and partitions %+v; want no records, a ready member and only paused partitions", got, health, m.Partitions())
				}

				m.ResumeAll()
				time.Sleep(time.Second)
				if got := len(m.Handled()); got != 3 {
					t.Errorf("got %d handled records after ResumeAll, want 3, because Pause still applies to one partition", got)
				}
				m.Resume("t", 3)
				m.WaitCommitted()
			})
		})
	}
}

// The record that failed is redelivered without using up its only attempt.
func TestAHandlerCallsPauseAll(t *testing.T) {
	membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
		kafka.CreateTopic("t", 1)
		var m *membertest.Member
		started, down := make(chan struct{}), true
		m = kafka.Start(member.Config{Group: "g", Topics: []string{"t"}, Attempts: 1}, func(ctx context.Context, _ []*kgo.Record) error {
			if <-started; !down {
				return nil
			}
			down = false
			if m.PauseAll(); !member.Interrupted(ctx) {
				t.Error("Interrupted is false after PauseAll, want true")
			}
			return errors.New("the database is down")
		})
		close(started)
		kafka.Produce("t", "a")
		time.Sleep(5 * time.Second)
		if got := len(m.Calls()); got != 1 {
			t.Errorf("got %d calls before ResumeAll, want 1", got)
		}
		m.ResumeAll()
		m.WaitCommitted()
	})
}
