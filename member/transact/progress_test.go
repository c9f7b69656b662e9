package transact_test

import (
	"context"
	"errors"
	"math"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/internal/testutil/greynet"
	"github.com/groupkit/groupkit/member"
	"github.com/groupkit/groupkit/member/membertest"
	"github.com/groupkit/groupkit/member/transact"
)

func (p *pipeline) startAtRate(cfg member.Config, rate int, transform transact.Transform) *membertest.Member {
	return p.StartFunc(cfg, func(ctx context.Context, m *member.Member) error {
		return transact.RunWith(ctx, m, transact.Config{TransactionsPerSecond: rate}, transform)
	})
}

// padded adds a header of the size that bytes returns for an offset.
func padded(bytes func(offset int64) int) transact.Transform {
	return func(ctx context.Context, r *kgo.Record) ([]*kgo.Record, error) {
		r.Headers = []kgo.RecordHeader{{Key: "padding", Value: make([]byte, bytes(r.Offset))}}
		return forward(ctx, r)
	}
}

func TestSizingClearsABacklogThatExceedsTheTimeout(t *testing.T) {
	test(t, 1, func(t *testing.T, p *pipeline) {
		link := p.link()
		link.SetBandwidth(50_000)
		p.send(100)
		cfg := config(kgo.TransactionTimeout(4*time.Second), kgo.ProducerBatchMaxBytes(20_000), kgo.ProducerBatchCompression(kgo.NoCompression()))
		p.runOver(link, 30*time.Second, cfg, padded(func(int64) int { return 5000 })) // the output alone takes 10 s
		if got := p.Committed("g", "in")[0]; got != 100 {
			t.Fatalf("got the offset %d, want 100", got)
		}
		p.expect()
	})
}

func TestSizingFindsRejectedOutputInFewTransactions(t *testing.T) {
	test(t, 1, func(t *testing.T, p *pipeline) {
		ends := p.watch(kmsg.EndTxn)
		cfg := config()
		cfg.OnFailure = func(context.Context, member.Failure) member.Decision { return member.Skip }
		p.send(500)
		sizes := map[int64]int{100: 1 << 20, 499: 1 << 20}
		p.start(cfg, padded(func(offset int64) int { return sizes[offset] })).WaitCommitted()
		p.expect(100, 499)
		if got := len(ends()); got > 40 {
			t.Errorf("got %d transactions, want at most 40", got)
		}
	})
}

func TestSizingForgetsAnOutage(t *testing.T) {
	test(t, 1, func(t *testing.T, p *pipeline) {
		p.send(1000)
		p.start(config(), slowly(100*time.Millisecond))
		time.Sleep(5 * time.Second)
		p.Hang()
		time.Sleep(8 * time.Second)
		p.Recover()
		time.Sleep(15 * time.Second)
		ends := p.watch(kmsg.EndTxn)
		time.Sleep(10 * time.Second)
		if got := len(ends()); got < 9 || got > 11 {
			t.Errorf("got %d transactions in 10 s, want about 10", got)
		}
	})
}

func TestPacingTradesTransactionsForLatency(t *testing.T) {
	const partitions, rounds = 5, 40
	for name, c := range map[string]struct {
		rate, maxBatch  int
		every           time.Duration
		maxTransactions int
		maxWait         time.Duration
	}{
		"busy":         {rate: 10, every: 100 * time.Millisecond, maxTransactions: 3 + 40 + partitions, maxWait: 520 * time.Millisecond},
		"quiet":        {rate: 20, every: 300 * time.Millisecond, maxTransactions: partitions * rounds, maxWait: 20 * time.Millisecond},
		"off":          {rate: math.MaxInt, every: 10 * time.Millisecond, maxTransactions: partitions * rounds, maxWait: 20 * time.Millisecond},
		"full batches": {rate: 1, maxBatch: 2, every: 100 * time.Millisecond, maxTransactions: partitions*rounds/2 + 10, maxWait: 5 * time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			test(t, partitions, func(t *testing.T, p *pipeline) {
				var mu sync.Mutex
				var longest time.Duration
				cfg := config()
				cfg.MaxBatch = c.maxBatch
				p.send(1)
				m := p.startAtRate(cfg, c.rate, func(ctx context.Context, r *kgo.Record) ([]*kgo.Record, error) {
					mu.Lock()
					defer mu.Unlock()
					if r.Offset > 0 {
						longest = max(longest, time.Since(r.Timestamp))
					}
					return forward(ctx, r)
				})
				m.WaitCommitted()
				ends := p.watch(kmsg.EndTxn)
				for range rounds {
					p.send(1)
					time.Sleep(c.every)
				}
				m.WaitCommitted()
				p.expect()
				if got := len(ends()); got > c.maxTransactions || longest > c.maxWait {
					t.Errorf("got %d transactions and a wait of %v, want at most %d and %v", got, longest, c.maxTransactions, c.maxWait)
				}
			})
		})
	}
}

func TestPacingJoinsTheFetchesOfABacklog(t *testing.T) {
	for name, c := range map[string]struct {
		fetch       time.Duration
		least, most int // transactions
	}{
		"quick fetches":    {50 * time.Millisecond, 1, 6},
		"under load":       {400 * time.Millisecond, 4, 7}, // output waits 3 s at most
		"fetches that lag": {time.Second, 25, 30},
	} {
		t.Run(name, func(t *testing.T) {
			test(t, 1, func(t *testing.T, p *pipeline) {
				for range 30 {
					p.send(20)
				}
				link := p.link()
				link.OnRequest(func(_ *greynet.Conn, key kmsg.Key) {
					if key == kmsg.Fetch {
						time.Sleep(c.fetch)
					}
				})
				ends := p.watch(kmsg.EndTxn)
				p.runOver(link, 10*time.Second+30*c.fetch, config(kgo.FetchMaxPartitionBytes(100)), forward) // one producer batch per fetch
				p.expect()
				if got := len(ends()); got < c.least || got > c.most {
					t.Errorf("got %d transactions for 30 fetches, want %d to %d", got, c.least, c.most)
				}
			})
		})
	}
}

// The high watermark of an input that is written in transactions is often ahead of the records that can be read.
func TestPacingTakesNoOpenTransactionForABacklog(t *testing.T) {
	test(t, 1, func(t *testing.T, p *pipeline) {
		p.send(1)
		m := p.start(config(kgo.FetchMaxPartitionBytes(1000)), forward)
		m.WaitCommitted()
		committed, open := p.beginUpstream("committed"), p.beginUpstream("open")
		for _, upstream := range []*kgo.Client{committed, open} {
			if err := upstream.ProduceSync(t.Context(), &kgo.Record{Topic: "in", Value: make([]byte, 500)}).FirstErr(); err != nil {
				t.Fatal(err)
			}
		}
		ends := p.watch(kmsg.EndTxn)
		if err := committed.EndTransaction(t.Context(), kgo.TryCommit); err != nil {
			t.Fatal(err)
		}
		time.Sleep(200 * time.Millisecond)
		if got := len(ends()); got != 2 {
			t.Errorf("got %d transactions, want the upstream's and the member's", got)
		}
	})
}

func (p *pipeline) beginUpstream(id string) *kgo.Client {
	client, err := kgo.NewClient(append(p.Client(), kgo.TransactionalID(id))...)
	if err != nil {
		p.t.Fatal(err)
	}
	p.t.Cleanup(client.Close)
	if err := client.BeginTransaction(); err != nil {
		p.t.Fatal(err)
	}
	return client
}

func TestPacingLetsNoSlowTransactionDelayAnother(t *testing.T) {
	test(t, 2, func(t *testing.T, p *pipeline) {
		p.Fake().ControlKey(int16(kmsg.EndTxn), func(req kmsg.Request) (kmsg.Response, error, bool) {
			p.Fake().KeepControl()
			unanswered := req.(*kmsg.EndTxnRequest).TransactionalID == "g.transact/in/0"
			return nil, nil, unanswered
		})
		m := p.startAtRate(config(), 1, forward)
		for range 20 {
			p.send(1)
			time.Sleep(500 * time.Millisecond)
		}
		time.Sleep(time.Second)
		if got := p.Committed("g", "in"); got[0] > 0 || got[1] < 16 {
			t.Errorf("got the offsets %v, want 0 and at least 16", got)
		}
		_ = m.Stop() // it reports the interrupted call
	})
}

func TestPacingRejectsANegativeRate(t *testing.T) {
	test(t, 1, func(t *testing.T, p *pipeline) {
		const want = "TransactionsPerSecond -1"
		if err := p.startAtRate(config(), -1, forward).Wait(); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want an error with %q", err, want)
		}
	})
}

func TestRecreatedInputIsNoticedWithAFullQueue(t *testing.T) {
	for name, action := range map[string]member.RecreatedAction{"resubscribe": member.RecreatedResubscribe, "stop": member.RecreatedStop} {
		t.Run(name, func(t *testing.T) {
			test(t, 1, func(t *testing.T, p *pipeline) {
				cfg := config()
				cfg.BufferBytes = 64 << 10
				cfg.OnRecreated = action
				p.send(1000)
				m := p.start(cfg, slowly(time.Second))
				time.Sleep(5 * time.Second)
				if _, err := p.admin().DeleteTopic(t.Context(), "in"); err != nil {
					t.Fatal(err)
				}
				p.CreateTopic("in", 1)
				p.Produce("in", "new")
				time.Sleep(20 * time.Second)
				if !slices.ContainsFunc(m.Events(), func(e member.Event) bool { return e.Kind == member.EventRecreated }) {
					t.Fatal("got no EventRecreated, want one")
				}

				want := "new"
				if action == member.RecreatedStop {
					if err := m.Wait(); !errors.Is(err, member.ErrRecreated) {
						t.Errorf("Run returned %v, want ErrRecreated", err)
					}
					want = "hidden by an open transaction"
					p.Produce("out", want)
				}
				output := p.Records("out")
				if got := string(output[len(output)-1].Value); got != want {
					t.Errorf("got the last output %q, want %q", got, want)
				}
			})
		})
	}
}

func TestMisuseOfDeferOrProduceStopsTheMember(t *testing.T) {
	for name, misuse := range map[string]func(context.Context, *member.Member, *kgo.Record){
		"Defer": func(ctx context.Context, _ *member.Member, r *kgo.Record) { member.Defer(ctx) },
		"Produce": func(ctx context.Context, m *member.Member, _ *kgo.Record) {
			_ = m.Produce(ctx, &kgo.Record{Topic: "out"})
		},
	} {
		t.Run(name, func(t *testing.T) {
			test(t, 1, func(t *testing.T, p *pipeline) {
				p.send(3)
				err := p.StartFunc(config(), func(ctx context.Context, m *member.Member) error {
					return transact.Run(ctx, m, func(ctx context.Context, r *kgo.Record) ([]*kgo.Record, error) {
						misuse(ctx, m, r)
						return forward(ctx, r)
					})
				}).Wait()
				if want := "cannot use Defer or Member.Produce"; err == nil || !strings.Contains(err.Error(), want) {
					t.Errorf("got %v, want an error with %q", err, want)
				}
				p.expect(0, 1, 2)
				p.start(config(), forward).WaitCommitted()
				p.expect()
			})
		})
	}
}
