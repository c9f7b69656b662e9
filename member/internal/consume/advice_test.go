package consume_test

import (
	"context"
	"crypto/rand"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/member"
)

func wantAdvice(t *testing.T, err, cause error, advice string) {
	t.Helper()
	if !errors.Is(err, cause) || !strings.Contains(err.Error(), advice) {
		t.Fatalf("got %v, want %v with the advice %q", err, cause, advice)
	}
}

func TestAdviceCuresOversizedOutput(t *testing.T) {
	inWorld(t, 1, func(t *testing.T, w *world) {
		value := make([]byte, 2<<20)
		rand.Read(value)
		forward := func(m *member.Member) member.Handler {
			return member.Each(func(ctx context.Context, _ *kgo.Record) error {
				return m.Produce(ctx, &kgo.Record{Topic: "out", Value: value})
			})
		}
		cfg := member.Config{Client: []kgo.Opt{kgo.MaxBufferedBytes(1 << 20)}}
		wantAdvice(t, w.run(cfg, forward).Wait(), kerr.MessageTooLarge, "raise kgo.MaxBufferedBytes")
		cfg.Client = nil
		wantAdvice(t, w.run(cfg, forward).Wait(), kerr.MessageTooLarge, "raise kgo.ProducerBatchMaxBytes")
		cfg.Client = []kgo.Opt{kgo.ProducerBatchMaxBytes(3 << 20)}
		wantAdvice(t, w.run(cfg, forward).Wait(), kerr.MessageTooLarge, "raise the topic's max.message.bytes")

		admin, err := kadm.NewOptClient(w.Client()...)
		if err != nil {
			t.Fatal(err)
		}
		defer admin.Close()
		if _, err := admin.AlterTopicConfigs(t.Context(), []kadm.AlterConfig{{Name: "max.message.bytes", Value: new("4000000")}}, "out"); err != nil {
			t.Fatal(err)
		}
		w.run(cfg, forward)
		w.want(1)
	})
}

func TestAdviceCuresAMissingDeadLetterTopic(t *testing.T) {
	inWorld(t, 1, func(t *testing.T, w *world) {
		cfg := configure(member.Config{DeadLetterTopic: "missing", OnFailure: member.DeadLetterPermanent})
		m := w.Start(cfg, func(context.Context, []*kgo.Record) error { return member.Permanent(errDown) })
		time.Sleep(3 * time.Minute)
		wantAdvice(t, m.Health().Err, member.ErrDeadLetter, "create it")
		time.Sleep(5 * time.Second) // past a periodic check of the topic
		w.CreateTopic("missing", 1)
		time.Sleep(15 * time.Second) // the longest backoff
		w.want(1)
		if err := m.Health().Err; err != nil {
			t.Errorf("got %v, want no error once the record is written", err)
		}
	})
}

func TestAdviceCuresARefusedReplicationFactor(t *testing.T) {
	inWorld(t, 0, func(t *testing.T, w *world) {
		w.Fake().Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.CreateTopics}, Err: kerr.InvalidReplicationFactor, Count: -1})
		m := w.Start(configure(member.Config{RetryDelays: []time.Duration{time.Second}}), member.Each(slowly))
		time.Sleep(3 * time.Second)
		wantAdvice(t, m.Health().Err, kerr.InvalidReplicationFactor, "fewer replicas")
		w.CreateTopic("in-g-retry-1000", 1)
		time.Sleep(2 * time.Minute)
		if err := m.Health().Err; err != nil {
			t.Errorf("got %v, want no error once the topic exists", err)
		}
	})
}
