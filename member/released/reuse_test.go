package released

import (
	"context"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/member"
	"github.com/groupkit/groupkit/member/transact"
)

// A scratch is a buffer that a program with one partition reuses for each record.
type scratch [16]byte

// encode returns output whose key, value and header value are all in the buffer.
func (s *scratch) encode(r *kgo.Record) *kgo.Record {
	value := append(s[:0], r.Value...)
	return &kgo.Record{Topic: "out", Key: value, Value: value, Headers: []kgo.RecordHeader{{Key: "id", Value: value}}}
}

func (w *world) wantEncoded(records []*kgo.Record) {
	w.Helper()
	for _, r := range records {
		if string(r.Key) != string(r.Value) || string(r.Headers[0].Value) != string(r.Value) {
			w.Errorf("got the key %q and the header %q, want the value %q in both", r.Key, r.Headers[0].Value, r.Value)
			return
		}
	}
}

func TestReusedBufferLeavesOutputIntact(t *testing.T) {
	for name, program := range map[string]func(context.Context, *member.Member, *scratch) error{
		"Produce": func(ctx context.Context, m *member.Member, buffer *scratch) error {
			return m.RunUntil(ctx, member.Each(func(ctx context.Context, r *kgo.Record) error {
				return m.Produce(ctx, buffer.encode(r))
			}))
		},
		"transact": func(ctx context.Context, m *member.Member, buffer *scratch) error {
			return transact.Run(ctx, m, func(_ context.Context, r *kgo.Record) ([]*kgo.Record, error) {
				return []*kgo.Record{buffer.encode(r)}, nil
			})
		},
	} {
		t.Run(name, func(t *testing.T) {
			run(t, 1, func(w *world) {
				w.produce(100)
				w.kafka.StartFunc(subscribed(member.Config{}), func(ctx context.Context, m *member.Member) error {
					return program(ctx, m, new(scratch))
				})
				time.Sleep(15 * time.Second)
				w.want(outcome{committed: 100, forwarded: 100})
				w.wantEncoded(w.kafka.Records("out"))
			})
		})
	}
}

func TestReusedBufferOfAWrapperLeavesASinksRecordsIntact(t *testing.T) {
	run(t, 1, func(w *world) {
		w.produce(100)
		sink := member.Sink(member.SinkConfig{}, func(ctx context.Context, records []*kgo.Record) error {
			w.wantEncoded(records)
			return w.save(ctx, time.Millisecond, records...)
		})
		var buffer scratch
		w.start(member.Config{MaxBatch: 1}, func(ctx context.Context, records []*kgo.Record) error {
			r, encoded := records[0], buffer.encode(records[0])
			r.Key, r.Value, r.Headers = encoded.Key, encoded.Value, encoded.Headers
			return sink(ctx, records)
		})
		w.wantAllSavedAfter(5 * time.Second)
	})
}
