package scenarios

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/internal/testutil/slowtest"
	"github.com/groupkit/groupkit/member"
	"github.com/groupkit/groupkit/member/membertest"
)

// numbered produces records whose value is their offset.
func numbered(kafka *membertest.Kafka, from, to int) {
	var records []*kgo.Record
	for i := from; i < to; i++ {
		records = append(records, &kgo.Record{Topic: "t", Value: fmt.Append(nil, i)})
	}
	kafka.ProduceRecords(records...)
}

// missed returns the member's OutOfRange events.
func missed(m *membertest.Member) []member.Event {
	return slices.DeleteFunc(m.Events(), func(e member.Event) bool { return e.Kind != member.EventOutOfRange })
}

func expectMissed(t *testing.T, m *membertest.Member, offset int64, records int) {
	t.Helper()
	events := missed(m)
	if len(events) != 1 {
		t.Fatalf("got %d OutOfRange events, want 1: %v", len(events), events)
	}
	e := events[0]
	if e.Offset != offset || e.Records != records {
		t.Errorf("missed %d records from offset %d, want %d from %d", e.Records, e.Offset, records, offset)
	}
	if !errors.Is(e.Err, member.ErrOutOfRange) {
		t.Errorf("the event has the error %v, want ErrOutOfRange", e.Err)
	}
	t.Log(e.Err)
}

// Records that retention deletes before they are consumed are reported, whether the member is running or
// down. It continues at the log start.
func TestDeletedRecordsAreReported(t *testing.T) {
	slowtest.SkipIfShort(t)
	for name, protocol := range protocols {
		t.Run(name, func(t *testing.T) {
			membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
				kafka.CreateTopic("t", 1)
				numbered(kafka, 0, 100)
				cfg := member.Config{
					Group: "g", Topics: []string{"t"}, GroupProtocol: protocol, BufferBytes: 2000,
					Client: []kgo.Opt{kgo.FetchMaxPartitionBytes(1)}, // a batch at a time
				}
				slow := kafka.Start(cfg, member.Each(func(context.Context, *kgo.Record) error {
					time.Sleep(time.Second)
					return nil
				}))
				time.Sleep(10 * time.Second) // the first batch is being handled, and the next is not fetched yet
				for at := 100; at < 200; at += 10 {
					numbered(kafka, at, at+10)
				}
				if err := kafka.Fake().DeleteRecords("t", 0, 150); err != nil {
					t.Fatal(err)
				}
				slow.WaitCommitted()
				expectMissed(t, slow, 100, 50)
				if got := len(slow.Handled()); got != 150 {
					t.Errorf("%d records were handled, want 150", got)
				}
				if err := slow.Stop(); err != nil {
					t.Fatal(err)
				}

				numbered(kafka, 200, 300)
				if err := kafka.Fake().DeleteRecords("t", 0, 270); err != nil {
					t.Fatal(err)
				}
				next := kafka.Start(cfg, handleAll)
				next.WaitCommitted()
				expectMissed(t, next, 200, 70)
				if got := values(next.Handled()); len(got) != 30 || got[0] != "270" {
					t.Errorf("handled %v after the restart, want 30 records from 270", got)
				}
			})
		})
	}
}

// An emptied log is reported before its next record arrives, and leaves the group without lag.
func TestALogThatWasEmptiedIsReported(t *testing.T) {
	membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
		kafka.CreateTopic("t", 1)
		numbered(kafka, 0, 10)
		cfg := member.Config{Group: "g", Topics: []string{"t"}}
		first := kafka.Start(cfg, handleAll)
		first.WaitCommitted()
		if err := first.Stop(); err != nil {
			t.Fatal(err)
		}
		numbered(kafka, 10, 20)
		if err := kafka.Fake().DeleteRecords("t", 0, 20); err != nil {
			t.Fatal(err)
		}
		next := kafka.Start(cfg, handleAll)
		next.WaitCommitted()
		expectMissed(t, next, 10, 10)
	})
}

// The log is emptied while the member runs, before its records were fetched.
func TestALogThatIsEmptiedMeanwhileIsReported(t *testing.T) {
	membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
		kafka.CreateTopic("t", 1)
		numbered(kafka, 0, 100)
		m := kafka.Start(member.Config{Group: "g", Topics: []string{"t"}, BufferBytes: 2000}, member.Each(func(context.Context, *kgo.Record) error {
			time.Sleep(time.Second)
			return nil
		}))
		time.Sleep(10 * time.Second)
		numbered(kafka, 100, 200)
		if err := kafka.Fake().DeleteRecords("t", 0, 200); err != nil {
			t.Fatal(err)
		}
		m.WaitCommitted()
		expectMissed(t, m, 100, 100)
		numbered(kafka, 200, 201)
		m.WaitCommitted()
		expectMissed(t, m, 100, 100) // once
		if got := len(m.Handled()); got != 101 {
			t.Errorf("%d records were handled, want 101", got)
		}
	})
}

// commitOffset sets the offset of group "g", as a tool that restores a backup does.
func commitOffset(t *testing.T, kafka *membertest.Kafka, offset kadm.Offset) {
	t.Helper()
	offset.Topic = "t"
	offsets := make(kadm.Offsets)
	offsets.Add(offset)
	if err := newAdmin(t, kafka).CommitAllOffsets(t.Context(), "g", offsets); err != nil {
		t.Fatal(err)
	}
}

// An offset past the log end belongs to another log. It is reported, and the whole log is handled once.
func TestAnOffsetPastTheEndIsReported(t *testing.T) {
	for name, epoch := range map[string]int32{"without an epoch": -1, "with an unknown epoch": 7} {
		t.Run(name, func(t *testing.T) {
			membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
				kafka.CreateTopic("t", 1)
				numbered(kafka, 0, 100)
				commitOffset(t, kafka, kadm.Offset{At: 5000, LeaderEpoch: epoch})
				m := kafka.Start(member.Config{Group: "g", Topics: []string{"t"}}, handleAll)
				time.Sleep(time.Minute)
				expectMissed(t, m, 100, 4900)
				if got := len(m.Handled()); got != 100 {
					t.Errorf("%d records were handled, want 100", got)
				}
				if at := kafka.Committed("g", "t"); at[0] != 100 {
					t.Errorf("committed %v, want 100", at)
				}
			})
		})
	}
}

// OutOfRangeStop ends every Run before it handles a record past the gap, until the offset is reset.
func TestOutOfRangeStop(t *testing.T) {
	membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
		kafka.CreateTopic("t", 1)
		numbered(kafka, 0, 100)
		commitOffset(t, kafka, kadm.Offset{At: 30, LeaderEpoch: -1})
		if err := kafka.Fake().DeleteRecords("t", 0, 50); err != nil {
			t.Fatal(err)
		}
		cfg := member.Config{Group: "g", Topics: []string{"t"}, OnOutOfRange: member.OutOfRangeStop}
		for range 2 {
			m := kafka.Start(cfg, handleAll)
			if err := m.Wait(); !errors.Is(err, member.ErrOutOfRange) {
				t.Errorf("Run returned %v, want ErrOutOfRange", err)
			}
			expectMissed(t, m, 30, 20)
			if got := values(m.Handled()); len(got) > 0 {
				t.Errorf("handled %v, want nothing", got)
			}
			if at := kafka.Committed("g", "t"); at[0] != 30 {
				t.Errorf("committed %v, want 30", at)
			}
		}
		open := cfg
		open.Client = kafka.Client()
		m, err := member.New(open)
		if err != nil {
			t.Fatal(err)
		}
		for range 2 {
			if err := m.Run(t.Context(), handleAll); !errors.Is(err, member.ErrOutOfRange) {
				t.Errorf("Run of a member that stays open returned %v, want ErrOutOfRange", err)
			}
			if h := m.Health(); h.State != member.HealthStalled || !errors.Is(h.Err, member.ErrOutOfRange) {
				t.Errorf("health is %v, want stalled with ErrOutOfRange", h)
			}
		}
		if err := m.Close(t.Context()); err != nil {
			t.Fatal(err)
		}
		commitOffset(t, kafka, kadm.Offset{At: 50, LeaderEpoch: -1})
		next := kafka.Start(cfg, handleAll)
		next.WaitCommitted()
		if got := len(next.Handled()); got != 50 {
			t.Errorf("%d records were handled once the offset was set, want 50", got)
		}
	})
}

// kgo's default reset would silently continue at the log's end, because the member has consumed nothing.
func TestSeekPastTheEndIsReportedBeforeTheFirstRecord(t *testing.T) {
	membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
		kafka.CreateTopic("t", 1)
		numbered(kafka, 0, 10)
		commitOffset(t, kafka, kadm.Offset{At: 10, LeaderEpoch: -1})
		m := kafka.Start(member.Config{Group: "g", Topics: []string{"t"}}, handleAll)
		time.Sleep(10 * time.Second)
		if err := m.Seek("t", 0, 15); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Minute)
		expectMissed(t, m, 10, 5)
	})
}

func TestSeekWaitsForACommitThatCouldNotBeRead(t *testing.T) {
	membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
		kafka.CreateTopic("t", 1)
		numbered(kafka, 0, 10)
		kafka.Fake().Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.OffsetFetch}, Topic: "t", Err: kerr.TopicAuthorizationFailed})
		m := kafka.Start(member.Config{Group: "g", Topics: []string{"t"}}, handleAll)
		time.Sleep(time.Second)
		if err := m.Seek("t", 0, 3); err != nil {
			t.Fatal(err)
		}
		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Minute)
		defer cancel()
		if err := m.WaitCaughtUp(ctx); err != nil || len(m.Handled()) != 7 {
			t.Errorf("got %v and %d handled records, want nil and 7", err, len(m.Handled()))
		}
	})
}

// ListOffsets fails when the partition is assigned, so the log's bounds are unknown at first.
func TestAGapIsReportedEvenIfListOffsetsFails(t *testing.T) {
	slowtest.SkipIfShort(t)
	for name, c := range map[string]struct {
		committed, start int64 // the log ends at 100
		from             int64
		missed, handled  int
	}{
		"records were deleted":     {committed: 30, start: 50, from: 30, missed: 20, handled: 50},
		"all records were deleted": {committed: 30, start: 100, from: 30, missed: 70},
		"past the end":             {committed: 5000, from: 100, missed: 4900, handled: 100},
		"past an empty log":        {committed: 5000, start: 100, from: 100, missed: 4900},
	} {
		t.Run(name, func(t *testing.T) {
			membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
				kafka.CreateTopic("t", 1)
				numbered(kafka, 0, 100)
				commitOffset(t, kafka, kadm.Offset{At: c.committed, LeaderEpoch: -1})
				if err := kafka.Fake().DeleteRecords("t", 0, c.start); err != nil {
					t.Fatal(err)
				}
				fault := kafka.Fake().Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.ListOffsets}, Err: kerr.NotLeaderForPartition, Count: -1})
				time.AfterFunc(10*time.Second, fault.Remove)
				m := kafka.Start(member.Config{Group: "g", Topics: []string{"t"}}, handleAll)
				time.Sleep(2 * time.Minute)
				expectMissed(t, m, c.from, c.missed)
				if got := len(m.Handled()); got != c.handled {
					t.Errorf("%d records were handled, want %d", got, c.handled)
				}
				if at := kafka.Committed("g", "t"); at[0] != 100 {
					t.Errorf("committed %v, want 100", at)
				}
			})
		})
	}
}

// Transaction markers and aborted records count as handled, so a group that has handled everything has no
// lag. The handler gets markers only with kgo.KeepControlRecords.
func TestTransactionsLeaveNoLag(t *testing.T) {
	slowtest.SkipIfShort(t)
	for name, c := range map[string]struct {
		options []kgo.Opt
		want    int // records
	}{
		"committed":   {nil, 10},
		"uncommitted": {[]kgo.Opt{kgo.FetchIsolationLevel(kgo.ReadUncommitted())}, 30},
		"markers too": {[]kgo.Opt{kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.KeepControlRecords()}, 12},
	} {
		t.Run(name, func(t *testing.T) {
			membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
				kafka.CreateTopic("t", 1)
				m := kafka.Start(member.Config{Group: "g", Topics: []string{"t"}, Client: c.options}, handleAll)
				writer, err := kgo.NewClient(append(kafka.Client(), kgo.TransactionalID("w"), kgo.DefaultProduceTopic("t"))...)
				if err != nil {
					t.Fatal(err)
				}
				defer writer.Close()
				write := func(n int, end kgo.TransactionEndTry) {
					if err := writer.BeginTransaction(); err != nil {
						t.Fatal(err)
					}
					for i := range n {
						if err := writer.ProduceSync(t.Context(), &kgo.Record{Value: fmt.Append(nil, i)}).FirstErr(); err != nil {
							t.Fatal(err)
						}
					}
					if err := writer.EndTransaction(t.Context(), end); err != nil {
						t.Fatal(err)
					}
					m.WaitCommitted() // everything, with the marker
					time.Sleep(time.Minute)
					if lag := m.Partitions()[0].Lag; lag != 0 {
						t.Errorf("the member reports a lag of %d, want 0", lag)
					}
				}
				write(10, kgo.TryCommit)
				write(20, kgo.TryAbort)
				if got := len(m.Handled()); got != c.want {
					t.Errorf("%d records were handled, want %d", got, c.want)
				}
			})
		})
	}
}

// The committed offset moves only to where kgo continues, even if ListOffsets fails at first.
func TestAfterAGapTheMemberFollowsTheResetOffset(t *testing.T) {
	for name, c := range map[string]struct {
		reset        kgo.Offset
		missed, next int
	}{
		"no reset":         {reset: kgo.NoResetOffset(), missed: 20, next: 30},
		"reset to the end": {reset: kgo.NewOffset().AtEnd(), missed: 70, next: 100},
	} {
		t.Run(name, func(t *testing.T) {
			membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
				kafka.CreateTopic("t", 1)
				numbered(kafka, 0, 100)
				commitOffset(t, kafka, kadm.Offset{At: 30, LeaderEpoch: -1})
				if err := kafka.Fake().DeleteRecords("t", 0, 50); err != nil {
					t.Fatal(err)
				}
				fault := kafka.Fake().Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.ListOffsets}, Err: kerr.NotLeaderForPartition, Count: -1})
				time.AfterFunc(10*time.Second, fault.Remove)
				m := kafka.Start(member.Config{Group: "g", Topics: []string{"t"}, Client: []kgo.Opt{kgo.ConsumeResetOffset(c.reset), rareFetches}}, handleAll)
				time.Sleep(5 * time.Minute)
				expectMissed(t, m, 30, c.missed)
				if at := kafka.Committed("g", "t"); at[0] != int64(c.next) {
					t.Errorf("committed %v, want %d", at, c.next)
				}
			})
		})
	}
}

// The operator has to learn which records a reset of the group's offset can still recover.
func TestSkippedRecordsAreReportedApartFromDeletedOnes(t *testing.T) {
	slowtest.SkipIfShort(t)
	for name, listingFails := range map[string]time.Duration{"at the assignment": 0, "later": 10 * time.Second} {
		t.Run(name, func(t *testing.T) {
			membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
				kafka.CreateTopic("t", 1)
				numbered(kafka, 0, 100)
				commitOffset(t, kafka, kadm.Offset{At: 2, LeaderEpoch: -1})
				if err := kafka.Fake().DeleteRecords("t", 0, 10); err != nil {
					t.Fatal(err)
				}
				fault := kafka.Fake().Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.ListOffsets}, Err: kerr.NotLeaderForPartition, Count: -1})
				time.AfterFunc(listingFails, fault.Remove)
				m := kafka.Start(member.Config{Group: "g", Topics: []string{"t"}, Client: []kgo.Opt{kgo.ConsumeResetOffset(kgo.NewOffset().AtEnd()), rareFetches}}, handleAll)
				time.Sleep(2 * time.Minute)
				expectMissed(t, m, 2, 98)
				for _, want := range []string{": 8 records starting at offset 2 were deleted", "skips 90 more that are still in the log, starting at offset 10"} {
					if err := missed(m)[0].Err; !strings.Contains(err.Error(), want) {
						t.Errorf("got %v, want an error with %q", err, want)
					}
				}
			})
		})
	}
}
