package deadletters_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/inspect"
	"github.com/groupkit/groupkit/inspect/deadletters"
	"github.com/groupkit/groupkit/member"
	"github.com/groupkit/groupkit/member/membertest"
)

// billing is a group that dead-letters every order until fixed is set.
type billing struct {
	*membertest.Member
	kafka  *membertest.Kafka
	client *kgo.Client
	fixed  atomic.Bool
}

func newBilling(t *testing.T, kafka *membertest.Kafka, n int, topics ...string) *billing {
	t.Helper()
	for _, topic := range append(topics, "orders", "dead") {
		kafka.CreateTopic(topic, 2)
	}
	records := make([]*kgo.Record, n)
	for i := range records {
		records[i] = &kgo.Record{Topic: "orders", Key: fmt.Appendf(nil, "k%d", i%7), Value: fmt.Appendf(nil, "order %d", i), Timestamp: time.Now().Add(-time.Hour)}
	}
	kafka.ProduceRecords(records...)
	client, err := kgo.NewClient(kafka.Client()...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(client.Close)
	b := &billing{kafka: kafka, client: client}
	b.Member = kafka.Start(member.Config{
		Group: "billing", Topics: []string{"orders"}, DeadLetterTopic: "dead", ReplayTopic: "billing.replay", Attempts: 1,
		OnFailure: func(context.Context, member.Failure) member.Decision { return member.DeadLetter },
	}, member.Each(func(_ context.Context, r *kgo.Record) error {
		if b.fixed.Load() {
			return nil
		}
		return errors.New("not ready for " + string(r.Value))
	}))
	b.WaitCommitted()
	return b
}

func (b *billing) plan(t *testing.T, request deadletters.Request) inspect.Answer[*deadletters.Replay] {
	t.Helper()
	plan, err := deadletters.In(b.client, "dead").PlanReplay(t.Context(), request)
	if err != nil {
		t.Fatal(err)
	}
	return plan
}

func (b *billing) replay(t *testing.T, request deadletters.Request) inspect.Answer[*deadletters.Replay] {
	t.Helper()
	answer, err := deadletters.In(b.client, "dead").Replay(t.Context(), b.plan(t, request), 0)
	if err != nil {
		t.Fatal(err)
	}
	return answer
}

func codes(problems []inspect.Problem) (codes []string) {
	for _, p := range problems {
		codes = append(codes, string(p.Code))
	}
	return codes
}

func TestReplayReachesTheGroupThatFailed(t *testing.T) {
	membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
		const n = 300
		b := newBilling(t, kafka, n, "billing.replay")
		audit := kafka.Start(member.Config{Group: "audit", Topics: []string{"orders"}}, member.Each(func(context.Context, *kgo.Record) error { return nil }))
		audit.WaitCommitted()
		b.fixed.Store(true)
		plan := b.plan(t, deadletters.Request{})
		if len(plan.Errors)+len(plan.Warnings) > 0 || plan.Data.Letters != n || len(plan.Data.Routes) != 1 || plan.Data.Routes[0].To != "billing.replay" {
			t.Fatalf("got plan %+v, want all records routed to billing.replay without problems", plan)
		}
		if len(kafka.Records("billing.replay")) > 0 {
			t.Error("planning sent records, want none")
		}
		answer := b.replay(t, deadletters.Request{})
		if !answer.Data.Done || answer.Data.Sent != n || len(answer.Errors) > 0 {
			t.Fatalf("got replay %+v, %v, want all records sent", answer.Data, answer.Errors)
		}
		b.WaitCommitted()
		got, last := map[string]int{}, map[string]int{}
		for _, r := range b.Handled() {
			var number int
			_, _ = fmt.Sscanf(string(r.Value), "order %d", &number)
			if got[string(r.Value)]++; number < last[string(r.Key)] {
				t.Errorf("got %s after order %d, want per-key order", r.Value, last[string(r.Key)])
			}
			last[string(r.Key)] = number
			if r.Topic != "orders" || time.Since(r.Timestamp) < time.Hour {
				t.Fatalf("the handler got topic %s and timestamp %v, want the original ones", r.Topic, r.Timestamp)
			}
		}
		if len(got) != n || len(b.Handled()) != n {
			t.Errorf("got %d distinct records and %d in total, want %d of each", len(got), len(b.Handled()), n)
		}
		if len(audit.Handled()) != n {
			t.Errorf("another group handled %d records, want the %d orders only", len(audit.Handled()), n)
		}
		if again := b.plan(t, deadletters.Request{}); again.Data.Letters != 0 {
			t.Errorf("repeating the replay would send %d records, want 0", again.Data.Letters)
		}
	})
}

// A replay killed between writing a batch and committing its progress sends
// that batch twice.
func TestReplayResumesAfterKill(t *testing.T) {
	membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
		const n = 1600
		b := newBilling(t, kafka, 0, "billing.replay")
		b.fixed.Store(true)
		records := make([]*kgo.Record, n)
		for i := range records {
			records[i] = &kgo.Record{Topic: "dead", Key: fmt.Appendf(nil, "k%d", i%7), Value: fmt.Appendf(nil, "order %d", i), Headers: letterWith(newDeadLetter...).Headers}
		}
		kafka.ProduceRecords(records...)
		for _, batches := range []int{2, 1} {
			ctx, kill := context.WithCancel(t.Context())
			seen := 0
			fault := kafka.Fake().Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.OffsetCommit}, Err: kerr.GroupAuthorizationFailed, Count: -1})
			fault.Remove()
			dead := deadletters.In(b.client, "dead", deadletters.OnProgress(func(sent, _ int64) {
				if sent > 0 && ctx.Err() == nil {
					if seen++; seen == batches {
						fault = kafka.Fake().Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.OffsetCommit}, Err: kerr.GroupAuthorizationFailed, Count: -1})
						kill()
					}
				}
			}))
			answer, err := dead.Replay(ctx, b.plan(t, deadletters.Request{}), 0)
			fault.Remove()
			kill()
			if err != nil || answer.Data.Done || !slices.Equal(codes(answer.Errors), []string{"NOT_SENT"}) {
				t.Fatalf("killed replay: got %v, %+v, %v, want NOT_SENT", err, answer.Data, answer.Errors)
			}
		}
		if answer := b.replay(t, deadletters.Request{}); !answer.Data.Done {
			t.Fatalf("final replay: got %+v, want it done", answer)
		}
		b.WaitCommitted()
		different := map[string]bool{}
		for _, r := range b.Handled() {
			different[string(r.Value)] = true
		}
		if len(different) != n || len(b.Handled()) > n+2*500 || len(b.Handled()) == n {
			t.Errorf("got %d of %d distinct records and %d in total, want all, with duplicates from at most two batches", len(different), n, len(b.Handled()))
		}
	})
}

// A broker dies with records in flight. The replay must stop, and the next one
// resume.
func TestReplayWhileABrokerIsDead(t *testing.T) {
	membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
		b := newBilling(t, kafka, 20, "billing.replay")
		b.fixed.Store(true)
		var dead atomic.Bool
		dead.Store(true)
		kafka.Fake().ControlKey(int16(kmsg.Produce), func(kmsg.Request) (kmsg.Response, error, bool) {
			kafka.Fake().KeepControl()
			return nil, errors.New("the broker died"), dead.Load()
		})
		began := time.Now()
		answer := b.replay(t, deadletters.Request{})
		if took := time.Since(began); took > time.Minute || answer.Data.Done || !slices.Equal(codes(answer.Errors), []string{"NOT_SENT"}) {
			t.Errorf("after %s: got %+v, %v, want NOT_SENT within a minute", took, answer.Data, answer.Errors)
		}
		dead.Store(false)
		if answer := b.replay(t, deadletters.Request{}); !answer.Data.Done || answer.Data.Sent != 20 {
			t.Errorf("after recovery: got %+v, %v, want 20 records sent", answer.Data, answer.Errors)
		}
	})
}

// An interrupted replay finishes and commits its batch, so that nothing is sent
// twice.
func TestReplayIsInterruptedBetweenBatches(t *testing.T) {
	membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
		b := newBilling(t, kafka, 100, "billing.replay")
		b.fixed.Store(true)
		ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
		defer cancel()
		began := time.Now()
		answer, err := deadletters.In(b.client, "dead").Replay(ctx, b.plan(t, deadletters.Request{}), 10)
		if err != nil || answer.Data.Sent < 40 || answer.Data.Sent > 51 || !strings.Contains(answer.Errors[0].Message, "interrupted") {
			t.Errorf("at 10 per second, sent %d records in %v with %v, %v; want 40 to 51 and an interruption", answer.Data.Sent, time.Since(began), err, answer.Errors)
		}
		if rest := b.plan(t, deadletters.Request{}).Data.Letters; rest != 100-answer.Data.Sent {
			t.Errorf("got %d records left after %d were sent, want 100 in total", rest, answer.Data.Sent)
		}
	})
}

func TestReplayLimit(t *testing.T) {
	membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
		b := newBilling(t, kafka, 5, "billing.replay")
		for round := range 3 {
			if answer := b.replay(t, deadletters.Request{}); answer.Data.Sent != 5 {
				t.Fatalf("replay %d sent %d records, want 5", round, answer.Data.Sent)
			}
			b.WaitCommitted()
		}
		plan := b.plan(t, deadletters.Request{})
		if plan.Data.Letters != 0 || plan.Data.CameBack != 5 || !slices.Equal(codes(plan.Warnings), []string{"CAME_BACK"}) {
			t.Errorf("after three replays: got %+v, %v, want 5 records skipped with CAME_BACK", plan.Data, plan.Warnings)
		}
		found, err := deadletters.In(b.client, "dead").Find(t.Context(), deadletters.Filter{MinReplays: 3, Topic: "orders", Group: "billing"}, 10)
		if err != nil || len(found.Data.Letters) != 5 {
			t.Errorf("got %v, %+v, want 5 records", err, found)
		}
		request := deadletters.Request{Filter: deadletters.Filter{MinReplays: 3}, MaxReplays: 9}
		if answer := b.replay(t, request); answer.Data.Sent != 5 {
			t.Errorf("with a higher limit: sent %d records, want 5", answer.Data.Sent)
		}
	})
}

func TestReplayToTheTopicOfOrigin(t *testing.T) {
	membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
		b := newBilling(t, kafka, 20)
		audit := kafka.Start(member.Config{Group: "audit", Topics: []string{"orders"}}, member.Each(func(context.Context, *kgo.Record) error { return nil }))
		audit.WaitCommitted()
		if err := kadm.NewClient(b.client).CommitAllOffsets(t.Context(), "billing.transact", kadm.OffsetsFromRecords(kgo.Record{Topic: "orders"})); err != nil {
			t.Fatal(err)
		}
		b.fixed.Store(true)
		answer := b.replay(t, deadletters.Request{ToOrigin: true})
		if answer.Data.Sent != 20 || !slices.Equal(codes(answer.Warnings), []string{"OTHER_READERS"}) || !slices.Equal(answer.Data.Routes[0].Others, []string{"audit"}) {
			t.Errorf("got %+v, %v, want 20 records sent and OTHER_READERS for audit", answer.Data, answer.Warnings)
		}
		b.WaitCommitted()
		audit.WaitCommitted()
		if len(b.Handled()) != 20 || len(audit.Handled()) != 40 {
			t.Errorf("billing and audit processed %d and %d records, want 20 and 40", len(b.Handled()), len(audit.Handled()))
		}
	})
}

func TestUndeliverableReplayIsRejected(t *testing.T) {
	for name, test := range map[string]struct {
		topics  []string
		request deadletters.Request
		prepare func(*billing)
		want    string
	}{
		"there is no topic":          {nil, deadletters.Request{}, nil, "TOPIC_NOT_FOUND"},
		"the group does not read it": {[]string{"other"}, deadletters.Request{ReplayTopic: "other"}, nil, "NOT_READ"},
		"a record does not name its group": {[]string{"billing.replay"}, deadletters.Request{}, func(b *billing) {
			b.kafka.ProduceRecords(&kgo.Record{Topic: "dead", Headers: letterWith(oldDeadLetter...).Headers})
		}, "GROUP_UNKNOWN"},
		"the group given does not read it": {[]string{"billing.replay", "audit.replay"}, deadletters.Request{Group: "audit"}, func(b *billing) {
			b.kafka.ProduceRecords(&kgo.Record{Topic: "dead", Headers: letterWith(oldDeadLetter...).Headers})
		}, "NOT_READ"},
	} {
		t.Run(name, func(t *testing.T) {
			membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
				b := newBilling(t, kafka, 3, test.topics...)
				if test.prepare != nil {
					test.prepare(b)
				}
				plan := b.plan(t, test.request)
				if !slices.Equal(codes(plan.Errors), []string{test.want}) {
					t.Fatalf("got errors %v, want %s", plan.Errors, test.want)
				}
				if _, err := deadletters.In(b.client, "dead").Replay(t.Context(), plan, 0); err == nil {
					t.Error("Replay succeeded, want the plan rejected")
				}
				for _, topic := range test.topics {
					if n := len(kafka.Records(topic)); n > 0 {
						t.Errorf("sent %d records to %s, want 0", n, topic)
					}
				}
			})
		})
	}
}

// One of two concurrent replays of the same records stops within a few records.
func TestConcurrentReplays(t *testing.T) {
	membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
		b := newBilling(t, kafka, 100, "billing.replay")
		b.fixed.Store(true)
		first, second := b.plan(t, deadletters.Request{}), b.plan(t, deadletters.Request{})
		done := make(chan inspect.Answer[*deadletters.Replay])
		for _, plan := range []inspect.Answer[*deadletters.Replay]{first, second} {
			go func() {
				answer, _ := deadletters.In(b.client, "dead").Replay(t.Context(), plan, 10)
				done <- answer
			}()
		}
		answers := []inspect.Answer[*deadletters.Replay]{<-done, <-done}
		if answers[0].Data.Done || !answers[1].Data.Done || !strings.Contains(answers[0].Errors[0].Message, "another replay") || answers[0].Data.Sent > 3 {
			t.Errorf("first to finish: %+v, %v; second: %+v, %v; want the first stopped by the second, which completes", answers[0].Data, answers[0].Errors, answers[1].Data, answers[1].Errors)
		}
	})
}

func TestRecordsDeletedBeforeReplay(t *testing.T) {
	membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
		b := newBilling(t, kafka, 100, "billing.replay")
		b.fixed.Store(true)
		plan := b.plan(t, deadletters.Request{})
		found, err := deadletters.In(b.client, "dead").Find(t.Context(), deadletters.Filter{At: []deadletters.Place{{Partition: 1}}}, 100)
		if err != nil {
			t.Fatal(err)
		}
		var until kadm.Offsets
		until.AddOffset("dead", 1, 5, -1)
		deleted, err := kadm.NewClient(b.client).DeleteRecords(t.Context(), until)
		if err = errors.Join(err, deleted.Error()); err != nil || len(found.Data.Letters) < 5 {
			t.Fatalf("setup: got error %v and %d records in partition 1, want at least 5", err, len(found.Data.Letters))
		}
		answer, err := deadletters.In(b.client, "dead").Replay(t.Context(), plan, 0)
		if err != nil || answer.Data.Done || answer.Data.Sent != 95 || !slices.Equal(codes(answer.Errors), []string{"NOT_SENT"}) {
			t.Errorf("got %v, %+v, %v, want 95 records sent and NOT_SENT", err, answer.Data, answer.Errors)
		}
	})
}

func TestReplayNamesAHardRuleThatLeavesItsTopicUnassigned(t *testing.T) {
	membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
		for _, topic := range []string{"orders", "dead", "billing.replay"} {
			kafka.CreateTopic(topic, 2)
		}
		cfg := member.Config{Group: "billing", Topics: []string{"orders"}, DeadLetterTopic: "dead", ReplayTopic: "billing.replay"}
		cfg.Protocols = []member.Protocol{{Assignor: assign.Require("first", func(c assign.Candidate) bool { return c.Partition == 0 })}}
		m := kafka.Start(cfg, func(context.Context, []*kgo.Record) error { return member.Permanent(errors.New("invalid")) })
		kafka.ProduceRecords(&kgo.Record{Topic: "orders"})
		time.Sleep(10 * time.Second)
		plan := (&billing{client: m.Client()}).plan(t, deadletters.Request{})
		if !slices.Equal(codes(plan.Errors), []string{"NOT_READ"}) || !strings.Contains(plan.Errors[0].Message, "assign.Require") {
			t.Errorf("got errors %v, want NOT_READ because of the rule", plan.Errors)
		}
	})
}
