package docs

import (
	"context"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/member"
	"github.com/groupkit/groupkit/member/membertest"
)

// A notifyFunc is the user's action for an acknowledged record.
type notifyFunc = func(context.Context, *kgo.Record) error

func enrich(value []byte) []byte { return value }

// notifyAfterProduceSync is the sample of docs/library/consuming.md.
func notifyAfterProduceSync(m *member.Member, notify notifyFunc) member.Handler {
	handler := member.Each(func(ctx context.Context, record *kgo.Record) error {
		invoice := &kgo.Record{Topic: "invoices", Key: record.Key, Value: enrich(record.Value)}
		if err := m.Client().ProduceSync(ctx, invoice).FirstErr(); err != nil {
			return err
		}
		return notify(ctx, invoice) // invoice now has its partition and offset
	})
	return handler
}

// notifyInPromise is the form that the page warns of.
func notifyInPromise(m *member.Member, notify notifyFunc) member.Handler {
	return member.Each(func(ctx context.Context, record *kgo.Record) error {
		invoice := &kgo.Record{Topic: "invoices", Key: record.Key, Value: enrich(record.Value)}
		m.Client().Produce(ctx, invoice, func(invoice *kgo.Record, err error) {
			if err == nil {
				_ = notify(context.WithoutCancel(ctx), invoice)
			}
		})
		return nil
	})
}

// A notifier is an action that lasts until finish is closed.
type notifier struct {
	calls  atomic.Int32
	finish chan struct{}
}

func (n *notifier) notify(ctx context.Context, _ *kgo.Record) error {
	n.calls.Add(1)
	select {
	case <-n.finish:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

func createOrder(kafka *membertest.Kafka) {
	kafka.CreateTopic("orders", 1)
	kafka.CreateTopic("invoices", 1)
	kafka.Produce("orders", "1")
}

func startBilling(kafka *membertest.Kafka, form func(*member.Member, notifyFunc) member.Handler, n *notifier) *membertest.Member {
	config := member.Config{Group: "billing", Topics: []string{"orders"}}
	return kafka.StartFunc(config, func(ctx context.Context, m *member.Member) error {
		return m.RunUntil(ctx, form(m, n.notify))
	})
}

func isOrderCommitted(kafka *membertest.Kafka) bool {
	return kafka.Committed("billing", "orders")[0] == 1
}

// settle is several commit intervals, and less than the timeout of a produce request.
const settle = 5 * time.Second

func TestAcknowledgedSampleActsBetweenTheWriteAndTheCommit(t *testing.T) {
	membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
		createOrder(kafka)
		var requested atomic.Bool
		acknowledge := make(chan struct{})
		kafka.Fake().ControlKey(kmsg.Produce.Int16(), func(kmsg.Request) (kmsg.Response, error, bool) {
			requested.Store(true)
			kafka.Fake().SleepControl(func() { <-acknowledge })
			return nil, nil, false
		})
		n := &notifier{finish: make(chan struct{})}
		m := startBilling(kafka, notifyAfterProduceSync, n)
		check := func(when string, wantCalls int32, wantCommitted bool) {
			t.Helper()
			calls, committed := n.calls.Load(), isOrderCommitted(kafka)
			if calls != wantCalls || committed != wantCommitted {
				t.Errorf("%s: got %d actions and committed=%t, want %d and %t", when, calls, committed, wantCalls, wantCommitted)
			}
		}

		time.Sleep(settle)
		if !requested.Load() {
			t.Error("got no produce request, want one that waits for its acknowledgement")
		}
		check("before the acknowledgement", 0, false)

		close(acknowledge)
		time.Sleep(settle)
		check("during the action", 1, false)

		close(n.finish)
		m.WaitCommitted()
		check("after the action", 1, true)
	})
}

func TestAcknowledgedSampleActsAgainAfterACrash(t *testing.T) {
	membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
		createOrder(kafka)
		n := &notifier{finish: make(chan struct{})}
		first := startBilling(kafka, notifyAfterProduceSync, n)
		time.Sleep(settle)
		first.Crash()

		close(n.finish)
		startBilling(kafka, notifyAfterProduceSync, n).WaitCommitted()
		if calls := n.calls.Load(); calls != 2 {
			t.Errorf("got %d actions, want the interrupted action and its repeat", calls)
		}
	})
}

func TestAcknowledgedSampleDoesNotActOnARejectedWrite(t *testing.T) {
	membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
		createOrder(kafka)
		kafka.Fake().ControlKey(kmsg.Produce.Int16(), func(request kmsg.Request) (kmsg.Response, error, bool) {
			return rejection(request.(*kmsg.ProduceRequest)), nil, true // only the first request
		})
		n := &notifier{finish: make(chan struct{})}
		close(n.finish)
		m := startBilling(kafka, notifyAfterProduceSync, n)
		m.WaitCommitted()

		failures := 0
		for _, e := range m.Events() {
			if e.Kind == member.EventHandlerFailed {
				failures++
			}
		}
		calls, invoices := n.calls.Load(), len(kafka.Records("invoices"))
		if failures != 1 || calls != 1 || invoices != 1 {
			t.Errorf("got %d failures, %d actions and %d invoices, want one of each", failures, calls, invoices)
		}
	})
}

// rejection denies the write to the only partition of a request.
func rejection(request *kmsg.ProduceRequest) *kmsg.ProduceResponse {
	partition := kmsg.NewProduceResponseTopicPartition()
	partition.ErrorCode = kerr.TopicAuthorizationFailed.Code
	response := request.ResponseKind().(*kmsg.ProduceResponse)
	response.Topics = []kmsg.ProduceResponseTopic{{
		Topic:      request.Topics[0].Topic,
		TopicID:    request.Topics[0].TopicID,
		Partitions: []kmsg.ProduceResponseTopicPartition{partition},
	}}
	return response
}

func TestAcknowledgedPromiseDoesNotHoldBackTheCommit(t *testing.T) {
	membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
		createOrder(kafka)
		n := &notifier{finish: make(chan struct{})}
		defer close(n.finish)
		startBilling(kafka, notifyInPromise, n)
		time.Sleep(settle)
		if calls, committed := n.calls.Load(), isOrderCommitted(kafka); calls != 1 || !committed {
			t.Errorf("got %d actions and committed=%t, want a commit during the action, as consuming.md warns", calls, committed)
		}
	})
}
