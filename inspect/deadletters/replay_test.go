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

	"github.com/groupkit/groupkit/inspect"
	"github.com/groupkit/groupkit/inspect/deadletters"
	"github.com/groupkit/groupkit/member"
	"github.com/groupkit/groupkit/member/membertest"
)

// billing is a group that sets all of its n orders aside until it is mended.
type billing struct {
	*membertest.Member
	kafka  *membertest.Kafka
	client *kgo.Client
	mended atomic.Bool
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
		if b.mended.Load() {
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
		b.mended.Store(true)
		plan := b.plan(t, deadletters.Request{})
		if len(plan.Errors)+len(plan.Warnings) > 0 || plan.Data.Letters != n || len(plan.Data.Routes) != 1 || plan.Data.Routes[0].To != "billing.replay" {
			t.Fatalf("the plan is %+v", plan)
		}
		if len(kafka.Records("billing.replay")) > 0 {
			t.Error("the plan sent something")
		}
		answer := b.replay(t, deadletters.Request{})
		if !answer.Data.Done || answer.Data.Sent != n || len(answer.Errors) > 0 {
			t.Fatalf("the replay is %+v, %v", answer.Data, answer.Errors)
		}
		b.WaitCommitted()
		got, last := map[string]int{}, map[string]int{}
		for _, r := range b.Handled() {
			var number int
			_, _ = fmt.Sscanf(string(r.Value), "order %d", &number)
			if got[string(r.Value)]++; number < last[string(r.Key)] {
				t.Errorf("%s comes after %d", r.Value, last[string(r.Key)])
			}
			last[string(r.Key)] = number
			if r.Topic != "orders" || time.Since(r.Timestamp) < time.Hour {
				t.Fatalf("the handler got %s of %v", r.Topic, r.Timestamp)
			}
		}
		if len(got) != n || len(b.Handled()) != n {
			t.Errorf("%d different letters were handled, %d in all", len(got), len(b.Handled()))
		}
		if len(audit.Handled()) != n {
			t.Errorf("another group handled %d records, want the %d orders only", len(audit.Handled()), n)
		}
		if again := b.plan(t, deadletters.Request{}); again.Data.Letters != 0 {
			t.Errorf("the same replay would send %d letters again", again.Data.Letters)
		}
	})
}

// A replay that was killed after a batch was written, and before that was noted, sends that batch twice.
func TestReplayGoesOnAfterItWasKilled(t *testing.T) {
	membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
		const n = 1600
		b := newBilling(t, kafka, 0, "billing.replay")
		b.mended.Store(true)
		letters := make([]*kgo.Record, n)
		for i := range letters {
			letters[i] = &kgo.Record{Topic: "dead", Key: fmt.Appendf(nil, "k%d", i%7), Value: fmt.Appendf(nil, "order %d", i), Headers: letterWith(newLetter...).Headers}
		}
		kafka.ProduceRecords(letters...)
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
				t.Fatalf("after it was killed: %v, %+v, %v", err, answer.Data, answer.Errors)
			}
		}
		if answer := b.replay(t, deadletters.Request{}); !answer.Data.Done {
			t.Fatalf("the last replay: %+v", answer)
		}
		b.WaitCommitted()
		different := map[string]bool{}
		for _, r := range b.Handled() {
			different[string(r.Value)] = true
		}
		if len(different) != n || len(b.Handled()) > n+2*500 || len(b.Handled()) == n {
			t.Errorf("%d of %d letters came back, %d in all", len(different), n, len(b.Handled()))
		}
	})
}

// A broker dies with letters of which nobody knows whether it took them. The replay ends, and the next
// one goes on.
func TestReplayWhileABrokerIsDead(t *testing.T) {
	membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
		b := newBilling(t, kafka, 20, "billing.replay")
		b.mended.Store(true)
		var dead atomic.Bool
		dead.Store(true)
		kafka.Fake().ControlKey(int16(kmsg.Produce), func(kmsg.Request) (kmsg.Response, error, bool) {
			kafka.Fake().KeepControl()
			return nil, errors.New("the broker died"), dead.Load()
		})
		began := time.Now()
		answer := b.replay(t, deadletters.Request{})
		if took := time.Since(began); took > time.Minute || answer.Data.Done || !slices.Equal(codes(answer.Errors), []string{"NOT_SENT"}) {
			t.Errorf("after %s: %+v, %v", took, answer.Data, answer.Errors)
		}
		dead.Store(false)
		if answer := b.replay(t, deadletters.Request{}); !answer.Data.Done || answer.Data.Sent != 20 {
			t.Errorf("once the broker is back: %+v, %v", answer.Data, answer.Errors)
		}
	})
}

// An interrupted replay finishes its batch and notes it, so that nothing is sent twice.
func TestReplayIsInterruptedBetweenBatches(t *testing.T) {
	membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
		b := newBilling(t, kafka, 100, "billing.replay")
		b.mended.Store(true)
		ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
		defer cancel()
		began := time.Now()
		answer, err := deadletters.In(b.client, "dead").Replay(ctx, b.plan(t, deadletters.Request{}), 10)
		if err != nil || answer.Data.Sent < 40 || answer.Data.Sent > 51 || !strings.Contains(answer.Errors[0].Message, "interrupted") {
			t.Errorf("at 10 a second %d letters were sent in %v: %v, %v", answer.Data.Sent, time.Since(began), err, answer.Errors)
		}
		if rest := b.plan(t, deadletters.Request{}).Data.Letters; rest != 100-answer.Data.Sent {
			t.Errorf("%d letters are left after %d", rest, answer.Data.Sent)
		}
	})
}

func TestWhatKeepsComingBackIsLeft(t *testing.T) {
	membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
		b := newBilling(t, kafka, 5, "billing.replay")
		for round := range 3 {
			if answer := b.replay(t, deadletters.Request{}); answer.Data.Sent != 5 {
				t.Fatalf("round %d sent %d letters", round, answer.Data.Sent)
			}
			b.WaitCommitted()
		}
		plan := b.plan(t, deadletters.Request{})
		if plan.Data.Letters != 0 || plan.Data.CameBack != 5 || !slices.Equal(codes(plan.Warnings), []string{"CAME_BACK"}) {
			t.Errorf("after three rounds: %+v, %v", plan.Data, plan.Warnings)
		}
		found, err := deadletters.In(b.client, "dead").Find(t.Context(), deadletters.Filter{MinReplays: 3, Topic: "orders", Group: "billing"}, 10)
		if err != nil || len(found.Data.Letters) != 5 {
			t.Errorf("%v, %+v", err, found)
		}
		request := deadletters.Request{Filter: deadletters.Filter{MinReplays: 3}, MaxReplays: 9}
		if answer := b.replay(t, request); answer.Data.Sent != 5 {
			t.Errorf("with a higher limit %d were sent", answer.Data.Sent)
		}
	})
}

func TestReplayToTheTopicOfOrigin(t *testing.T) {
	membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
		b := newBilling(t, kafka, 20)
		audit := kafka.Start(member.Config{Group: "audit", Topics: []string{"orders"}}, member.Each(func(context.Context, *kgo.Record) error { return nil }))
		audit.WaitCommitted()
		b.mended.Store(true)
		answer := b.replay(t, deadletters.Request{ToOrigin: true})
		if answer.Data.Sent != 20 || !slices.Equal(codes(answer.Warnings), []string{"OTHER_READERS"}) || !slices.Equal(answer.Data.Routes[0].Others, []string{"audit"}) {
			t.Errorf("%+v, %v", answer.Data, answer.Warnings)
		}
		b.WaitCommitted()
		audit.WaitCommitted()
		if len(b.Handled()) != 20 || len(audit.Handled()) != 40 {
			t.Errorf("%d and %d were handled", len(b.Handled()), len(audit.Handled()))
		}
	})
}

func TestReplayIsRefusedIfItWouldNotArrive(t *testing.T) {
	for name, test := range map[string]struct {
		topics  []string
		request deadletters.Request
		prepare func(*billing)
		want    string
	}{
		"there is no topic":          {nil, deadletters.Request{}, nil, "TOPIC_NOT_FOUND"},
		"the group does not read it": {[]string{"other"}, deadletters.Request{ReplayTopic: "other"}, nil, "NOT_READ"},
		"a letter does not name its group": {[]string{"billing.replay"}, deadletters.Request{}, func(b *billing) {
			b.kafka.ProduceRecords(&kgo.Record{Topic: "dead", Headers: letterWith(oldLetter...).Headers})
		}, "GROUP_UNKNOWN"},
		"the group given does not read it": {[]string{"billing.replay", "audit.replay"}, deadletters.Request{Group: "audit"}, func(b *billing) {
			b.kafka.ProduceRecords(&kgo.Record{Topic: "dead", Headers: letterWith(oldLetter...).Headers})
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
					t.Fatalf("got %v", plan.Errors)
				}
				if _, err := deadletters.In(b.client, "dead").Replay(t.Context(), plan, 0); err == nil {
					t.Error("it was carried out")
				}
				for _, topic := range test.topics {
					if n := len(kafka.Records(topic)); n > 0 {
						t.Errorf("%d letters were sent to %s", n, topic)
					}
				}
			})
		})
	}
}

// The second of two replays of the same letters stops after a batch at most.
func TestTwoReplaysOfTheSameLetters(t *testing.T) {
	membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
		b := newBilling(t, kafka, 100, "billing.replay")
		b.mended.Store(true)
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
			t.Errorf("the first to end: %+v, %v; the other: %+v, %v", answers[0].Data, answers[0].Errors, answers[1].Data, answers[1].Errors)
		}
	})
}

func TestAPlanSaysWhatOtherReplaysHaveSent(t *testing.T) {
	membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
		b := newBilling(t, kafka, 20, "billing.replay")
		b.mended.Store(true)
		one := deadletters.Request{Filter: deadletters.Filter{Error: "order 7"}}
		b.replay(t, one)
		if plan := b.plan(t, deadletters.Request{Filter: deadletters.Filter{Error: "order 8"}}); len(plan.Warnings) > 0 {
			t.Errorf("no other letter was sent: %v", plan.Warnings)
		}
		all := b.plan(t, deadletters.Request{})
		if !slices.Equal(codes(all.Warnings), []string{"SENT_BEFORE"}) || !strings.HasPrefix(all.Warnings[0].Message, "1 of these records") || len(all.Errors) > 0 {
			t.Errorf("%v, %v", all.Warnings, all.Errors)
		}
		// What was too long to be noted may have been any letter.
		b.replay(t, deadletters.Request{Filter: deadletters.Filter{Error: "order 9", Topic: "orders", At: slices.Repeat([]deadletters.Place{{Partition: 0}, {Partition: 1}}, 500)}})
		if all = b.plan(t, deadletters.Request{}); !strings.HasPrefix(all.Warnings[0].Message, "20 of these records") {
			t.Errorf("%v", all.Warnings)
		}
		if rest := b.plan(t, one); len(rest.Warnings)+len(rest.Errors) > 0 || rest.Data.Letters != 0 {
			t.Errorf("the first one again: %+v, %v, %v", rest.Data, rest.Warnings, rest.Errors)
		}
	})
}

func TestLettersThatAreDeletedBeforeTheyAreSent(t *testing.T) {
	membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
		b := newBilling(t, kafka, 100, "billing.replay")
		b.mended.Store(true)
		plan := b.plan(t, deadletters.Request{})
		found, err := deadletters.In(b.client, "dead").Find(t.Context(), deadletters.Filter{At: []deadletters.Place{{Partition: 1}}}, 100)
		if err != nil {
			t.Fatal(err)
		}
		var until kadm.Offsets
		until.AddOffset("dead", 1, 5, -1)
		deleted, err := kadm.NewClient(b.client).DeleteRecords(t.Context(), until)
		if err = errors.Join(err, deleted.Error()); err != nil || len(found.Data.Letters) < 5 {
			t.Fatal(err, len(found.Data.Letters))
		}
		answer, err := deadletters.In(b.client, "dead").Replay(t.Context(), plan, 0)
		if err != nil || answer.Data.Done || answer.Data.Sent != 95 || !slices.Equal(codes(answer.Errors), []string{"NOT_SENT"}) {
			t.Errorf("%v, %+v, %v", err, answer.Data, answer.Errors)
		}
	})
}
