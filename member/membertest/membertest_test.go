package membertest_test

import (
	"context"
	"errors"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/member"
	"github.com/groupkit/groupkit/member/membertest"
)

// sum is a handler that adds up the records' values.
type sum struct{ total int }

func (s *sum) handle(ctx context.Context, records []*kgo.Record) error {
	for i, r := range records {
		n, err := strconv.Atoi(string(r.Value))
		if err != nil {
			return err
		}
		s.total += n
		member.Progress(ctx, i+1)
	}
	return nil
}

func values(records []*kgo.Record) []string {
	var all []string
	for _, r := range records {
		all = append(all, string(r.Value))
	}
	return all
}

func TestHandleReturnsWhatTheHandlerReported(t *testing.T) {
	s := &sum{}
	call := membertest.Handle(t.Context(), s.handle, kgo.StringRecord("1"), kgo.StringRecord("x"), kgo.StringRecord("3"))
	if call.Handled != 1 {
		t.Errorf("%d records are handled, want 1", call.Handled)
	}
	if !errors.Is(call.Err, strconv.ErrSyntax) {
		t.Errorf("the handler returned %v, want ErrSyntax", call.Err)
	}
	if call := membertest.Handle(t.Context(), s.handle, kgo.StringRecord("1"), kgo.StringRecord("2")); call.Handled != 2 {
		t.Errorf("%d records are handled when the handler returns nil, want 2", call.Handled)
	}
	each := member.Each(func(_ context.Context, r *kgo.Record) error {
		if string(r.Value) == "x" {
			return strconv.ErrSyntax
		}
		return nil
	})
	if call := membertest.Handle(t.Context(), each, kgo.StringRecord("1"), kgo.StringRecord("2"), kgo.StringRecord("x")); call.Handled != 2 {
		t.Errorf("%d records are handled by Each, want 2", call.Handled)
	}
}

// A failing record is retried, dead-lettered and committed, in virtual time.
func TestAFailingRecordIsDeadLettered(t *testing.T) {
	membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
		kafka.CreateTopic("numbers", 2)
		kafka.CreateTopic("numbers.dead", 1)
		kafka.Produce("numbers", "1", "x", "3")
		kafka.ProduceRecords(&kgo.Record{Topic: "numbers", Partition: 1, Value: []byte("4")})
		began := time.Now()
		s := &sum{}
		m := kafka.Start(member.Config{
			Group: "sums", Topics: []string{"numbers"}, Concurrency: 1,
			Attempts: 3, Backoff: func(int) time.Duration { return 10 * time.Minute },
			DeadLetterTopic: "numbers.dead",
			OnFailure:       func(context.Context, member.Failure) member.Decision { return member.DeadLetter },
		}, member.Each(func(ctx context.Context, r *kgo.Record) error { return s.handle(ctx, []*kgo.Record{r}) }))
		m.WaitCommitted()

		if s.total != 8 {
			t.Errorf("the sum is %d, want 8", s.total)
		}
		if waited := time.Since(began); waited < 20*time.Minute {
			t.Errorf("the backoffs took %s of virtual time, want two of 10m", waited)
		}
		if handled := values(m.Handled()); !slices.Equal(slices.Sorted(slices.Values(handled)), []string{"1", "3", "4"}) {
			t.Errorf("handled %v, want 1, 3 and 4", handled)
		}
		if dead := values(kafka.Records("numbers.dead")); !slices.Equal(dead, []string{"x"}) {
			t.Errorf("dead-lettered %v, want x", dead)
		}
		if at := kafka.Committed("sums", "numbers"); at[0] != 3 || at[1] != 1 {
			t.Errorf("committed %v, want 3 and 1", at)
		}
		if err := m.Stop(); err != nil {
			t.Errorf("Stop returned %v, want nil", err)
		}
	})
}

// A handler that is in flight at shutdown may finish, and its record is committed.
func TestStopLetsAHandlerFinish(t *testing.T) {
	membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
		kafka.CreateTopic("numbers", 1)
		kafka.Produce("numbers", "1", "2")
		m := kafka.Start(member.Config{Group: "sums", Topics: []string{"numbers"}}, member.Each(func(ctx context.Context, _ *kgo.Record) error {
			select {
			case <-time.After(5 * time.Second):
				return nil
			case <-ctx.Done():
				return context.Cause(ctx)
			}
		}))
		time.Sleep(2 * time.Second)
		if err := m.Stop(); err != nil {
			t.Errorf("Stop returned %v, want nil", err)
		}
		if at := kafka.Committed("sums", "numbers"); at[0] != 1 {
			t.Errorf("committed %v, want 1, past the record that was in flight", at)
		}
	})
}

func TestWaitReturnsWhyRunEnded(t *testing.T) {
	membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
		kafka.CreateTopic("numbers", 1)
		kafka.Produce("numbers", "x")
		m := kafka.Start(member.Config{Group: "sums", Topics: []string{"numbers"}}, new(sum).handle)
		var failure *member.Failure
		if err := m.Wait(); !errors.As(err, &failure) || failure.Attempts != 5 {
			t.Errorf("Wait returned %v, want a Failure after 5 attempts", err)
		}
		if calls := m.Calls(); len(calls) != 5 || !errors.Is(calls[4].Err, strconv.ErrSyntax) {
			t.Errorf("the handler was called %d times, want 5 calls that end with ErrSyntax", len(calls))
		}
		m.WaitCommitted() // returns because RunUntil has returned
	})
}

// Two members share the partitions of a topic, and one takes over when the other stops.
func TestMembersShareATopic(t *testing.T) {
	membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
		kafka.CreateTopic("numbers", 2)
		cfg := member.Config{Group: "sums", Topics: []string{"numbers"}}
		first := kafka.Start(cfg, new(sum).handle)
		second := kafka.Start(cfg, new(sum).handle)
		time.Sleep(time.Minute)
		if len(first.Partitions()) != 1 || len(second.Partitions()) != 1 {
			t.Fatalf("the members have %d and %d partitions, want 1 each", len(first.Partitions()), len(second.Partitions()))
		}
		if err := first.Stop(); err != nil {
			t.Fatal(err)
		}
		kafka.Produce("numbers", "1")
		kafka.ProduceRecords(&kgo.Record{Topic: "numbers", Partition: 1, Value: []byte("2")})
		second.WaitCommitted()
		if handled := second.Handled(); len(handled) != 2 {
			t.Errorf("the second member handled %v, want 2 records", values(handled))
		}
	})
}

func TestWaitCommittedWaitsForTopicsThatMatchAPattern(t *testing.T) {
	membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
		for _, topic := range []string{"a.first", "a.excluded", "b"} {
			kafka.CreateTopic(topic, 1)
			kafka.Produce(topic, "1", "2")
		}
		m := kafka.Start(member.Config{Group: "g", Topics: []string{`^a\.`}, Client: []kgo.Opt{kgo.ConsumeRegex(), kgo.ConsumeExcludeTopics("excluded$")}}, new(sum).handle)
		m.WaitCommitted()
		if got := len(m.Handled()); got != 2 {
			t.Errorf("handled %d records, want 2", got)
		}
		kafka.CreateTopic("a.later", 1)
		kafka.Produce("a.later", "3")
		m.WaitCommitted()
		if got := len(m.Handled()); got != 3 {
			t.Errorf("handled %d records after a topic was added, want 3", got)
		}
	})
}
