package deadletters_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/inspect/deadletters"
	"github.com/groupkit/groupkit/member/membertest"
)

func TestReplaySkipsWhatOtherReplaysHaveSent(t *testing.T) {
	membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
		b := newBilling(t, kafka, 20, "billing.replay")
		b.fixed.Store(true)
		one := deadletters.Request{Filter: deadletters.Filter{Error: "order 7"}}
		first := b.replay(t, one).Data.Progress
		if plan := b.plan(t, deadletters.Request{Filter: deadletters.Filter{Error: "order 8"}}); len(plan.Warnings) > 0 {
			t.Errorf("disjoint filter: got warnings %v, want none", plan.Warnings)
		}
		rest := b.replay(t, deadletters.Request{})
		if !slices.Equal(codes(rest.Warnings), []string{"SENT_BEFORE"}) || !strings.HasSuffix(rest.Warnings[0].Message, first) {
			t.Errorf("got warnings %v, want SENT_BEFORE with the group %s", rest.Warnings, first)
		}
		if sent := len(kafka.Records("billing.replay")); !rest.Data.Done || rest.Data.Letters != 19 || sent != 20 {
			t.Errorf("got %+v and %d records in total, want 19 more records and 20 in total", rest.Data, sent)
		}
		if _, err := kadm.NewClient(b.client).DeleteGroups(t.Context(), first, rest.Data.Progress); err != nil {
			t.Fatal(err)
		}
		if again := b.plan(t, one); again.Data.Letters != 1 {
			t.Errorf("after deleting the progress: got %d records, want 1", again.Data.Letters)
		}
	})
}

func TestReplayIsRefusedIfEarlierReplaysAreUnknown(t *testing.T) {
	membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
		b := newBilling(t, kafka, 20, "billing.replay")
		b.fixed.Store(true)
		tooLongToStore := deadletters.Request{Filter: deadletters.Filter{Error: "order 9", At: slices.Repeat([]deadletters.Place{{Partition: 0}, {Partition: 1}}, 500)}}
		progress := b.replay(t, tooLongToStore).Data.Progress
		if all := b.plan(t, deadletters.Request{}); !slices.Equal(codes(all.Errors), []string{"SENT_BEFORE"}) {
			t.Errorf("got errors %v, want SENT_BEFORE", all.Errors)
		}
		if same := b.plan(t, tooLongToStore); len(same.Warnings)+len(same.Errors) > 0 || same.Data.Letters != 0 {
			t.Errorf("repeating the request: got %+v, %v, %v, want an empty plan", same.Data, same.Warnings, same.Errors)
		}
		kafka.Fake().Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.OffsetFetch}, Group: progress, Err: kerr.GroupAuthorizationFailed, Count: -1})
		if all, err := deadletters.In(b.client, "dead").PlanReplay(t.Context(), deadletters.Request{}); err == nil {
			t.Errorf("without access to the earlier progress: got the plan %+v, want an error", all.Data)
		}
	})
}

func TestReplayRenewsItsProgressWithoutNewRecords(t *testing.T) {
	membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
		b := &billing{client: withDeadLetters(t, kafka, 1, [][]byte{nil, nil})}
		request := deadletters.Request{ToOrigin: true}
		progress := b.replay(t, request).Data.Progress
		commits := kafka.Fake().Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.OffsetCommit}, Group: progress, Observe: true, Count: -1})
		if again := b.replay(t, request); !again.Data.Done || again.Data.Sent != 0 || commits.Hits() != 1 {
			t.Errorf("got %+v and %d commits, want nothing sent and 1 commit", again.Data, commits.Hits())
		}
		if other := b.plan(t, deadletters.Request{ToOrigin: true, Filter: deadletters.Filter{Topic: "orders"}}); other.Data.Letters != 0 {
			t.Errorf("got %d records for another filter, want the progress to cover both", other.Data.Letters)
		}
	})
}

func TestReplayBeforeAnOpenTransactionIsIncomplete(t *testing.T) {
	membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
		b := &billing{client: withDeadLetters(t, kafka, 1, [][]byte{nil, nil}, kgo.TransactionalID("open"))}
		if err := b.client.BeginTransaction(); err != nil {
			t.Fatal(err)
		}
		if err := b.client.ProduceSync(t.Context(), &kgo.Record{Topic: "dead"}).FirstErr(); err != nil {
			t.Fatal(err)
		}
		answer := b.replay(t, deadletters.Request{ToOrigin: true})
		if answer.Data.Done || answer.Data.Sent != 2 || !slices.Equal(codes(answer.Errors), []string{"OPEN_TRANSACTION"}) {
			t.Errorf("got %+v and %v, want 2 records sent, and OPEN_TRANSACTION", answer.Data, answer.Errors)
		}
	})
}
