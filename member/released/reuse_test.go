package released

import (
	"context"
	"sync"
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

var encodingPrograms = map[string]func(context.Context, *member.Member, *scratch) error{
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
}

func TestReusedBufferLeavesOutputIntact(t *testing.T) {
	for name, program := range encodingPrograms {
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

// An outputKeeper keeps the produced records that it sees, with their values at that time.
type outputKeeper struct {
	mu   sync.Mutex
	kept map[*kgo.Record]string
}

func (k *outputKeeper) keep(r *kgo.Record) {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.kept[r] = string(r.Value)
}

type (
	bufferedKeeper    struct{ *outputKeeper }
	partitionedKeeper struct{ *outputKeeper }
	unbufferedKeeper  struct{ *outputKeeper }
)

func (k bufferedKeeper) OnProduceRecordBuffered(r *kgo.Record)                { k.keep(r) }
func (k partitionedKeeper) OnProduceRecordPartitioned(r *kgo.Record, _ int32) { k.keep(r) }
func (k unbufferedKeeper) OnProduceRecordUnbuffered(r *kgo.Record, _ error)   { k.keep(r) }

func (k *outputKeeper) partitioner(string) func(*kgo.Record, int) int {
	return func(r *kgo.Record, _ int) int {
		k.keep(r)
		return 0
	}
}

func TestReuseOfOutputSparesCodeThatKeepsIt(t *testing.T) {
	options := map[string]func(*outputKeeper) kgo.Opt{
		"buffered":    func(k *outputKeeper) kgo.Opt { return kgo.WithHooks(bufferedKeeper{k}) },
		"partitioned": func(k *outputKeeper) kgo.Opt { return kgo.WithHooks(partitionedKeeper{k}) },
		"unbuffered":  func(k *outputKeeper) kgo.Opt { return kgo.WithHooks(unbufferedKeeper{k}) },
		"partitioner": func(k *outputKeeper) kgo.Opt {
			return kgo.RecordPartitioner(kgo.BasicConsistentPartitioner(k.partitioner))
		},
		"wrapped option": func(k *outputKeeper) kgo.Opt {
			return struct{ kgo.Opt }{kgo.RecordPartitioner(kgo.BasicConsistentPartitioner(k.partitioner))}
		},
	}
	for name, program := range encodingPrograms {
		for kind, option := range options {
			t.Run(name+"/"+kind, func(t *testing.T) {
				run(t, 1, func(w *world) {
					k := &outputKeeper{kept: make(map[*kgo.Record]string)}
					w.kafka.StartFunc(subscribed(member.Config{Client: []kgo.Opt{option(k)}}), func(ctx context.Context, m *member.Member) error {
						return program(ctx, m, new(scratch))
					})
					for range 4 {
						w.produce(10)
						time.Sleep(5 * time.Second)
					}
					w.want(outcome{committed: 40, forwarded: 40})
					k.wantUnchanged(w, 40)
				})
			})
		}
	}
}

func (k *outputKeeper) wantUnchanged(w *world, records int) {
	w.Helper()
	k.mu.Lock()
	defer k.mu.Unlock()
	if len(k.kept) != records {
		w.Errorf("got %d distinct records, want %d", len(k.kept), records)
	}
	for r, want := range k.kept {
		if got := string(r.Value); got != want {
			w.Errorf("got the value %q in a kept record, want %q", got, want)
			return
		}
	}
}
