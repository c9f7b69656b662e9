package scenarios

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/internal/testutil/slowtest"
	"github.com/groupkit/groupkit/member"
	"github.com/groupkit/groupkit/member/membertest"
)

var protocols = map[string]member.GroupProtocol{"classic": member.ClassicProtocol, "KIP-848": member.ConsumerProtocol}

// atEnd configures a member of group "g" that starts at the end of topic "t".
func atEnd(protocol member.GroupProtocol, client ...kgo.Opt) member.Config {
	return member.Config{
		Group: "g", Topics: []string{"t"}, GroupProtocol: protocol,
		Client: append(client, kgo.ConsumeStartOffset(kgo.NewOffset().AtEnd())),
	}
}

func handleAll(context.Context, []*kgo.Record) error { return nil }

func values(records []*kgo.Record) []string {
	all := []string{}
	for _, r := range records {
		all = append(all, string(r.Value))
	}
	return all
}

func newAdmin(t *testing.T, kafka *membertest.Kafka) *kadm.Client {
	t.Helper()
	client, err := kgo.NewClient(kafka.Client()...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(client.Close)
	return kadm.NewClient(client)
}

func expectValues(t *testing.T, what string, records []*kgo.Record, want ...string) {
	t.Helper()
	if got := values(records); !slices.Equal(got, want) {
		t.Errorf("%s: got %v, want %v", what, got, want)
	}
}

// Records produced while a member that started at the end is down are handled after its restart.
func TestStartingAtTheEndLosesNothingAcrossARestart(t *testing.T) {
	for name, protocol := range protocols {
		for origin, start := range map[string]kgo.Offset{
			"end": kgo.NewOffset().AtEnd(), "time": kgo.NewOffset().AfterMilli(time.Date(2100, 1, 1, 0, 0, 0, 0, time.UTC).UnixMilli()),
		} {
			t.Run(name+", "+origin, func(t *testing.T) {
				membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
					kafka.CreateTopic("t", 1)
					kafka.Produce("t", "old", "old")
					cfg := atEnd(protocol)
					cfg.Client = []kgo.Opt{kgo.ConsumeStartOffset(start)}
					first := kafka.Start(cfg, handleAll)
					time.Sleep(10 * time.Second)
					if at := kafka.Committed("g", "t"); at[0] != 2 {
						t.Errorf("committed %v before any record was handled, want 2", at)
					}
					if err := first.Stop(); err != nil {
						t.Fatal(err)
					}
					kafka.Produce("t", "1", "2")
					second := kafka.Start(cfg, handleAll)
					second.WaitCommitted()
					expectValues(t, "handled before the restart", first.Handled())
					expectValues(t, "handled after the restart", second.Handled(), "1", "2")
				})
			})
		}
	}
}

// A partition that moves continues from the start offset of its first owner.
func TestNothingIsLostWhenAMemberJoins(t *testing.T) {
	slowtest.SkipIfShort(t)
	for name, protocol := range protocols {
		t.Run(name, func(t *testing.T) {
			membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
				const partitions = 4
				kafka.CreateTopic("t", partitions)
				first := kafka.Start(atEnd(protocol), handleAll)
				time.Sleep(10 * time.Second)
				second := kafka.Start(atEnd(protocol), handleAll)
				want := 0
				for range 300 { // while partitions move
					time.Sleep(50 * time.Millisecond)
					var records []*kgo.Record
					for p := range int32(partitions) {
						records = append(records, &kgo.Record{Topic: "t", Partition: p, Value: fmt.Append(nil, want)})
						want++
					}
					kafka.ProduceRecords(records...)
				}
				first.WaitCommitted()
				if len(second.Partitions()) == 0 {
					t.Error("the second member has no partitions, want some")
				}
				if got := len(first.Handled()) + len(second.Handled()); got != want {
					t.Errorf("%d records were handled, want %d", got, want)
				}
			})
		})
	}
}

func TestNewPartitionsAndTopicsStartAtTheirFirstRecord(t *testing.T) {
	slowtest.SkipIfShort(t)
	for name, protocol := range protocols {
		t.Run(name, func(t *testing.T) {
			membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
				kafka.CreateTopic("t", 1)
				kafka.Produce("t", "old")
				cfg := atEnd(protocol, kgo.ConsumeRegex(), rareFetches)
				cfg.Topics = []string{"t.*"}
				m := kafka.Start(cfg, handleAll)
				time.Sleep(10 * time.Second)
				if _, err := newAdmin(t, kafka).CreatePartitions(t.Context(), 1, "t"); err != nil {
					t.Fatal(err)
				}
				kafka.ProduceRecords(&kgo.Record{Topic: "t", Partition: 1, Value: []byte("added")})
				m.WaitCommitted()
				expectValues(t, "handled", m.Handled(), "added")
				kafka.CreateTopic("t2", 1)
				kafka.Produce("t2", "created")
				time.Sleep(10 * time.Minute)
				m.WaitCommitted()
				expectValues(t, "handled", m.Handled(), "added", "created")
			})
		})
	}
}

// The partition is added while no member is running.
func TestAPartitionAddedBeforeARestartStartsAtItsFirstRecord(t *testing.T) {
	for name, protocol := range protocols {
		t.Run(name, func(t *testing.T) {
			membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
				kafka.CreateTopic("t", 1)
				kafka.Produce("t", "old")
				for range 2 { // the second member reads the partition count that the first committed
					m := kafka.Start(atEnd(protocol), handleAll)
					time.Sleep(10 * time.Second)
					if err := m.Stop(); err != nil {
						t.Fatal(err)
					}
				}
				if _, err := newAdmin(t, kafka).CreatePartitions(t.Context(), 1, "t"); err != nil {
					t.Fatal(err)
				}
				kafka.ProduceRecords(&kgo.Record{Topic: "t", Partition: 1, Value: []byte("added")})
				m := kafka.Start(atEnd(protocol), handleAll)
				m.WaitCommitted()
				expectValues(t, "handled", m.Handled(), "added")
			})
		})
	}
}

// If only kgo resolved the start offset, the final commit must not skip the queued records.
func TestNothingIsLostIfOnlyKgoResolvedTheStartOffset(t *testing.T) {
	for name, protocol := range protocols {
		t.Run(name, func(t *testing.T) {
			membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
				kafka.CreateTopic("t", 1)
				kafka.Produce("t", "old")
				fault := kafka.Fake().Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.ListOffsets}, Err: kerr.NotLeaderForPartition, Count: -1})
				time.AfterFunc(8*time.Second, fault.Remove)
				first := kafka.Start(atEnd(protocol), work(time.Second))
				time.Sleep(30 * time.Second)
				kafka.Produce("t", "1", "2", "3", "4", "5")
				time.Sleep(1500 * time.Millisecond)
				if err := first.Stop(); err != nil {
					t.Fatal(err)
				}
				second := kafka.Start(atEnd(protocol), handleAll)
				second.WaitCommitted()
				expectValues(t, "handled", append(first.Handled(), second.Handled()...), "1", "2", "3", "4", "5")
			})
		})
	}
}

// A partition whose start offset cannot be resolved does not block the final commit of the others.
func TestAnUnresolvedStartOffsetBlocksNoCommit(t *testing.T) {
	membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
		kafka.CreateTopic("t", 2)
		kafka.Fake().Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.ListOffsets}, Partitions: []int32{1}, Err: kerr.NotLeaderForPartition, Count: -1})
		cfg := atEnd(member.ClassicProtocol)
		cfg.Protocols = []member.Protocol{{Assignor: assign.Range()}} // eager: revokes all partitions in each rebalance
		cfg.DrainTimeout, cfg.CommitInterval = time.Second, time.Hour
		first := kafka.Start(cfg, handleAll)
		time.Sleep(30 * time.Second)
		kafka.Produce("t", "1", "2", "3")
		time.Sleep(10 * time.Second)
		second := kafka.Start(cfg, handleAll)
		time.Sleep(30 * time.Second)
		expectValues(t, "handled", append(first.Handled(), second.Handled()...), "1", "2", "3")
	})
}

// The start offset is committed as soon as Run is called, even if that is late and CommitInterval is long.
func TestTheStartOffsetIsCommittedWhenRunStarts(t *testing.T) {
	membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
		kafka.CreateTopic("t", 1)
		kafka.Produce("t", "old")
		cfg := atEnd(member.ClassicProtocol, kafka.Client()...)
		cfg.CommitInterval = time.Hour
		m, err := member.New(cfg)
		if err != nil {
			t.Fatal(err)
		}
		time.Sleep(10 * time.Second)
		time.AfterFunc(10*time.Second, func() {
			if at := kafka.Committed("g", "t"); at[0] != 1 {
				t.Errorf("committed %v 10 s after Run started, want 1", at)
			}
		})
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		if err := m.RunUntil(ctx, handleAll); err != nil {
			t.Error(err)
		}
	})
}
