package scenarios

import (
	"cmp"
	"context"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/member"
	"github.com/groupkit/groupkit/member/membertest"
)

// A contextHook gives each record a context, as tracing hooks do.
type contextHook struct{}

func (contextHook) OnFetchRecordBuffered(r *kgo.Record) { r.Context = context.Background() }

func TestSinkGetsTheTopicIDOfEachRecord(t *testing.T) {
	for name, c := range map[string]struct {
		topics []string
		client []kgo.Opt
	}{
		"one topic":            {[]string{"a"}, nil},
		"one topic, traced":    {[]string{"a"}, []kgo.Opt{kgo.WithHooks(contextHook{})}},
		"three topics":         {[]string{"a", "b", "c"}, nil},
		"three topics, traced": {[]string{"a", "b", "c"}, []kgo.Opt{kgo.WithHooks(contextHook{})}},
	} {
		t.Run(name, func(t *testing.T) {
			membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
				for _, topic := range c.topics {
					kafka.CreateTopic(topic, 2)
					kafka.Produce(topic, "good", "good", "bad", "good")
				}
				wantID := func(got [16]byte, topic string) {
					if want := kafka.Fake().TopicInfo(topic).TopicID; got != want {
						t.Errorf("got the ID %x for topic %s, want %x", got, topic, want)
					}
				}
				cfg := quietConfig(c.topics...)
				cfg.Client = c.client
				cfg.OnFailure = func(ctx context.Context, f member.Failure) member.Decision {
					wantID(member.TopicID(ctx), f.Records[0].Topic)
					return member.Skip
				}
				var largest atomic.Int64
				kafka.Start(cfg, member.Sink(member.SinkConfig{MaxWait: 10 * time.Second}, func(ctx context.Context, records []*kgo.Record) (err error) {
					largest.Store(max(largest.Load(), int64(len(records))))
					for _, r := range records {
						wantID(member.TopicID(cmp.Or(r.Context, ctx)), r.Topic)
						if len(c.topics) == 1 {
							wantID(member.TopicID(ctx), r.Topic)
						} else if id := member.TopicID(ctx); id != [16]byte{} { // also if only one topic is in this write
							t.Errorf("got the ID %x from the write's context, want none", id)
						}
						if string(r.Value) == "bad" {
							err = member.Permanent(errBad)
						}
					}
					return err
				})).WaitCommitted()
				if got, want := largest.Load(), int64(4*len(c.topics)); got != want {
					t.Errorf("the largest write had %d records, want all %d", got, want)
				}
			})
		})
	}
}
