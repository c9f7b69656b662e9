package released

import (
	"context"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/member"
)

func TestDefaultIsolationHidesAbortedRecords(t *testing.T) {
	run(t, 1, func(w *world) {
		producer, err := kgo.NewClient(append(w.kafka.Client(), kgo.TransactionalID("p"))...)
		w.wantError(err, nil)
		defer producer.Close()
		w.wantError(producer.BeginTransaction(), nil)
		w.wantError(producer.ProduceSync(w.Context(), &kgo.Record{Topic: "in", Value: []byte("1000")}).FirstErr(), nil)
		w.wantError(producer.EndTransaction(w.Context(), kgo.TryAbort), nil)
		w.produce(10)
		w.start(member.Config{}, w.saveEach(time.Millisecond)).WaitCommitted()
		w.want(outcome{committed: 12, saved: 10})
	})
}

func TestDefaultShutdownCommitsAndLeavesWithTheContextOfASignal(t *testing.T) {
	for name, stopWith := range map[string]func(signal context.Context, m *member.Member, handle member.Handler) error{
		"Close": func(signal context.Context, m *member.Member, handle member.Handler) error {
			go m.Run(context.Background(), handle)
			<-signal.Done()
			return m.Close(signal)
		},
		"Leave": func(signal context.Context, m *member.Member, handle member.Handler) error {
			go m.Run(context.Background(), handle)
			<-signal.Done()
			return m.Leave(signal)
		},
		"kgo.WithContext and RunUntil": func(_ context.Context, m *member.Member, handle member.Handler) error {
			return m.RunUntil(context.Background(), handle)
		},
		"kgo.WithContext and Run": func(_ context.Context, m *member.Member, handle member.Handler) error {
			err := m.Run(context.Background(), handle)
			time.Sleep(time.Second)
			return err
		},
	} {
		t.Run(name, func(t *testing.T) {
			run(t, 1, func(w *world) {
				w.produce(1000)
				signal, cancel := context.WithTimeout(w.Context(), 5950*time.Millisecond)
				defer cancel()
				var cfg member.Config
				if name != "Close" && name != "Leave" {
					cfg.Client = []kgo.Opt{kgo.WithContext(signal)}
				}
				m := w.kafka.StartFunc(subscribed(cfg), func(_ context.Context, m *member.Member) error {
					return stopWith(signal, m, w.saveEach(30*time.Millisecond))
				})
				w.wantError(m.Wait(), nil)
				saved := len(w.saved())
				if saved < 100 {
					w.Errorf("got %d saved records, want at least 100", saved)
				}
				w.want(outcome{committed: saved, saved: saved})
				w.wantEqual("members", len(w.kafka.Fake().GroupInfo("g").Members), 0)
			})
		})
	}
}

func TestDefaultElectionIsLeftWithTheContextOfASignal(t *testing.T) {
	for _, how := range []string{"Close", "kgo.WithContext"} {
		t.Run(how, func(t *testing.T) {
			run(t, 1, func(w *world) {
				signal, cancel := context.WithCancel(w.Context())
				cfg := member.ElectionConfig{Client: w.kafka.Client()}
				if how == "kgo.WithContext" {
					cfg.Client = append(cfg.Client, kgo.WithContext(signal))
				}
				cfg.Lead = func(ctx context.Context, _ member.Term) error {
					<-ctx.Done()
					time.Sleep(500 * time.Millisecond)
					return nil
				}
				election, err := member.Elect("e", cfg)
				w.wantError(err, nil)
				defer election.Close(context.Background())
				time.Sleep(20 * time.Second)
				cancel()
				if how == "Close" {
					w.wantError(election.Close(signal), nil)
				} else {
					time.Sleep(time.Second)
				}
				w.wantEqual("members", len(w.kafka.Fake().GroupInfo("e").Members), 0)
			})
		})
	}
}

// The manual's idempotent handler.
func TestDefaultHandlerTellsARecreatedTopicByItsID(t *testing.T) {
	run(t, 1, func(w *world) {
		var mu sync.Mutex
		next := make(map[[16]byte]int64)
		isNew := func(topicID [16]byte, offset int64) bool {
			mu.Lock()
			defer mu.Unlock()
			wanted := next[topicID]
			next[topicID] = max(wanted, offset+1)
			return offset >= wanted
		}
		w.produce(100)
		w.start(member.Config{}, member.Each(func(ctx context.Context, r *kgo.Record) error {
			if !isNew(member.TopicID(ctx), r.Offset) {
				return nil
			}
			return w.save(ctx, time.Millisecond, r)
		})).WaitCommitted()
		w.wantError(w.kafka.Fake().DeleteTopic("in"), nil)
		w.kafka.CreateTopic("in", 1)
		w.produce(150)
		time.Sleep(10 * time.Minute)
		w.want(outcome{committed: 150, saved: 250})
	})
}
