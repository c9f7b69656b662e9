package transact_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/groupkit/groupkit/member"
	"github.com/groupkit/groupkit/member/membertest"
	"github.com/groupkit/groupkit/member/transact"
)

// A pipeline copies the topic "in" to "out". The value of each record is its offset, and the key its partition.
type pipeline struct {
	*membertest.Kafka
	t          *testing.T
	partitions int
	sent       int // per partition
}

func test(t *testing.T, partitions int, f func(*testing.T, *pipeline)) {
	membertest.Test(t, func(t *testing.T, k *membertest.Kafka) {
		k.CreateTopic("in", partitions)
		k.CreateTopic("out", 1)
		f(t, &pipeline{Kafka: k, t: t, partitions: partitions})
	})
}

func config(opts ...kgo.Opt) member.Config {
	cfg := member.Config{Group: "g", Topics: []string{"in"}, Client: opts}
	cfg.Logger = slog.New(slog.DiscardHandler)
	return cfg
}

func forward(_ context.Context, r *kgo.Record) ([]*kgo.Record, error) {
	r.Topic, r.Offset = "out", -5 // a transform may change its record
	return []*kgo.Record{r}, nil
}

func slowly(takes time.Duration) transact.Transform {
	return func(ctx context.Context, r *kgo.Record) ([]*kgo.Record, error) {
		time.Sleep(takes)
		return forward(ctx, r)
	}
}

func (p *pipeline) start(cfg member.Config, transform transact.Transform) *membertest.Member {
	return p.StartFunc(cfg, func(ctx context.Context, m *member.Member) error { return transact.Run(ctx, m, transform) })
}

func (p *pipeline) send(n int) {
	var records []*kgo.Record
	for range n {
		for partition := range p.partitions {
			records = append(records, &kgo.Record{Topic: "in", Partition: int32(partition), Key: fmt.Append(nil, partition), Value: fmt.Append(nil, p.sent)})
		}
		p.sent++
	}
	p.ProduceRecords(records...)
}

func (p *pipeline) admin() *kadm.Client { return kadm.NewClient(p.client()) }

func (p *pipeline) client() *kgo.Client {
	client, err := kgo.NewClient(p.Client()...)
	if err != nil {
		p.t.Fatal(err)
	}
	p.t.Cleanup(client.Close)
	return client
}

func (p *pipeline) commit(group string, offset int64, metadata string) {
	p.t.Helper()
	var offsets kadm.Offsets
	offsets.Add(kadm.Offset{Topic: "in", At: offset, LeaderEpoch: -1, Metadata: metadata})
	if err := p.admin().CommitAllOffsets(p.t.Context(), group, offsets); err != nil {
		p.t.Fatal(err)
	}
}

// expect checks that each partition's committed output is its input in order, without the given offsets.
func (p *pipeline) expect(without ...int) {
	p.t.Helper()
	var want []int
	for n := range p.sent {
		if !slices.Contains(without, n) {
			want = append(want, n)
		}
	}
	got := make([][]int, p.partitions)
	for _, r := range p.Records("out") {
		partition, _ := strconv.Atoi(string(r.Key))
		n, _ := strconv.Atoi(string(r.Value))
		got[partition] = append(got[partition], n)
	}
	for partition, output := range got {
		if !slices.Equal(output, want) {
			p.t.Errorf("partition %d: got the output %v, want %v", partition, output, want)
		}
	}
}

// written counts the records that producers have sent, including those of aborted transactions.
type written struct{ atomic.Int64 }

func (w *written) OnProduceRecordBuffered(*kgo.Record) { w.Add(1) }

func TestRebalancesAbortNothing(t *testing.T) {
	for name, change := range map[string]func(*member.Config){
		"default": func(*member.Config) {},
		"HandOver": func(cfg *member.Config) {
			cfg.HandOver = true
			cfg.WarmUp = time.Minute
			cfg.AutoBalance = true
		},
		"KIP-848": func(cfg *member.Config) { cfg.GroupProtocol = member.ConsumerProtocol },
	} {
		t.Run(name, func(t *testing.T) {
			test(t, 4, func(t *testing.T, p *pipeline) {
				w := new(written)
				cfg := config(kgo.WithHooks(w))
				change(&cfg)
				p.Fake().ControlKey(int16(kmsg.EndTxn), func(kmsg.Request) (kmsg.Response, error, bool) {
					p.Fake().SleepControl(func() { time.Sleep(100 * time.Millisecond) }) // so that revocations meet open transactions
					return nil, nil, false
				})
				p.send(60)
				a := p.start(cfg, slowly(300*time.Millisecond))
				time.Sleep(4 * time.Second)
				b := p.start(cfg, slowly(300*time.Millisecond))
				time.Sleep(8 * time.Second)
				if err := a.Stop(); err != nil {
					t.Errorf("Run returned %v, want nil", err)
				}
				b.WaitCommitted()
				p.expect()
				if w.Load() != 4*60 {
					t.Errorf("got %d written records, want %d", w.Load(), 4*60)
				}
			})
		})
	}
}

func TestAnAutoBalanceMoveAbortsNothing(t *testing.T) {
	test(t, 4, func(t *testing.T, p *pipeline) {
		w := new(written)
		cfg := config(kgo.WithHooks(w))
		cfg.AutoBalance, cfg.Concurrency = true, 1
		fast := p.start(cfg, slowly(50*time.Millisecond))
		time.Sleep(5 * time.Second)
		slow := p.start(cfg, slowly(1200*time.Millisecond))
		time.Sleep(10 * time.Second)
		for range 45 {
			p.send(1)
			time.Sleep(2 * time.Second)
		}
		fast.WaitCommitted()
		p.expect()
		if w.Load() != 4*45 || len(slow.Partitions()) >= 2 {
			t.Errorf("got %d written records and %d partitions on the slow member, want %d and fewer than 2", w.Load(), len(slow.Partitions()), 4*45)
		}
	})
}

func TestASlowTransformsOutputDoesNotWaitForItsBatch(t *testing.T) {
	test(t, 1, func(t *testing.T, p *pipeline) {
		p.send(100)
		p.start(config(), slowly(time.Second))
		time.Sleep(10 * time.Second)
		if got := p.Committed("g.transact", "in")[0]; got < 5 {
			t.Errorf("got the offset %d after 10 s, want at least 5", got)
		}
	})
}

// Each fault outlasts Config.Attempts, and OnFailure would skip the records.
func TestFailedTransactionsAreRepeated(t *testing.T) {
	for _, key := range []kmsg.Key{kmsg.Produce, kmsg.AddOffsetsToTxn, kmsg.TxnOffsetCommit, kmsg.EndTxn} {
		for _, c := range []struct{ applied, beforeKIP890 bool }{{false, false}, {true, false}, {false, true}, {true, true}} {
			if key == kmsg.AddOffsetsToTxn && !c.beforeKIP890 {
				continue // the request is not sent
			}
			t.Run(fmt.Sprintf("%s/%+v", key.Name(), c), func(t *testing.T) {
				test(t, 1, func(t *testing.T, p *pipeline) {
					cfg := config(kgo.TransactionTimeout(3 * time.Second))
					if c.beforeKIP890 {
						cfg.Client = append(cfg.Client, kgo.MaxVersions(kversion.V3_9_0()))
					}
					cfg.Attempts, cfg.OnFailure = 1, func(context.Context, member.Failure) member.Decision { return member.Skip }
					p.send(5)
					p.Fake().ControlKey(int16(key), func(kmsg.Request) (kmsg.Response, error, bool) {
						p.Fake().DropControl()
						time.AfterFunc(10*time.Second, p.Recover)
						if c.applied {
							p.Hang()
							return nil, nil, false
						}
						go p.Refuse()
						return nil, nil, true
					})
					m := p.start(cfg, func(ctx context.Context, r *kgo.Record) ([]*kgo.Record, error) {
						member.Progress(ctx, 1) // must not count a record as handled
						return forward(ctx, r)
					})
					m.WaitCommitted()
					p.send(5)
					m.WaitCommitted()
					p.expect()
					if !slices.ContainsFunc(m.Events(), func(e member.Event) bool { return e.Kind == member.EventHandlerFailed }) {
						t.Error("got no failure, want one")
					}
				})
			})
		}
	}
}

// The member that took the partition over has committed its first records, and is fenced in turn.
func TestAFencedProducerSkipsWhatItsRivalCommitted(t *testing.T) {
	test(t, 1, func(t *testing.T, p *pipeline) {
		m := p.start(config(), forward)
		p.send(2)
		m.WaitCommitted()
		m.PauseAll()
		p.send(6)

		rival, err := kgo.NewClient(append(p.Client(), kgo.TransactionalID("g.transact/in/0"))...)
		if err != nil {
			t.Fatal(err)
		}
		defer rival.Close()
		write := func(n int) error {
			return errors.Join(rival.BeginTransaction(), rival.ProduceSync(t.Context(), &kgo.Record{Topic: "out", Key: []byte("0"), Value: fmt.Append(nil, n)}).FirstErr())
		}
		if err := errors.Join(write(2), rival.EndTransaction(t.Context(), kgo.TryCommit), write(3)); err != nil {
			t.Fatal(err)
		}
		p.commit("g.transact", 3, "")
		m.ResumeAll()
		m.WaitCommitted()
		p.expect()
		if rival.EndTransaction(t.Context(), kgo.TryCommit) == nil {
			t.Error("the rival committed its open transaction, want it fenced")
		}
	})
}

func TestStartResumesFromTheHigherOffset(t *testing.T) {
	for name, c := range map[string]struct {
		own, second, logStart int64
		without               []int
	}{
		"after a crash":               {1, 3, 0, []int{0, 1, 2}},
		"after at-least-once":         {3, 1, 0, []int{0, 1, 2}},
		"its own offset is missing":   {-1, 3, 0, []int{0, 1, 2}},
		"its own offset has expired":  {1, 3, 3, []int{0, 1, 2}},
		"the second offset is absent": {2, -1, 0, []int{0, 1}},
	} {
		t.Run(name, func(t *testing.T) {
			test(t, 1, func(t *testing.T, p *pipeline) {
				p.send(5)
				for group, offset := range map[string]int64{"g": c.own, "g.transact": c.second} {
					if offset >= 0 {
						p.commit(group, offset, "")
					}
				}
				if _, err := p.admin().DeleteRecords(t.Context(), kadm.Offsets{"in": {0: {Topic: "in", At: c.logStart}}}); err != nil {
					t.Fatal(err)
				}
				p.start(config(kgo.ConsumeResetOffset(kgo.NewOffset().AtEnd())), forward).WaitCommitted()
				if got := p.Committed("g", "in")[0]; got != 5 {
					t.Errorf("got the committed offset %d, want 5", got)
				}
				p.expect(c.without...)
			})
		})
	}
}

func TestTheOffsetOfADeletedTopicSkipsNothing(t *testing.T) {
	test(t, 1, func(t *testing.T, p *pipeline) {
		p.send(3)
		m := p.start(config(), forward)
		m.WaitCommitted()
		admin := p.admin()
		stored, fetchErr := admin.FetchOffsets(t.Context(), "g.transact")
		stopErr := m.Stop()
		_, deleteErr := admin.DeleteTopics(t.Context(), "in", "out")
		if err := errors.Join(fetchErr, stopErr, deleteErr); err != nil {
			t.Fatal(err)
		}
		p.CreateTopic("in", 1)
		p.CreateTopic("out", 1)
		p.commit("g.transact", 3, stored["in"][0].Metadata) // as if it had outlived the topic
		p.sent = 0
		p.send(5)
		p.start(config(), forward).WaitCommitted()
		p.expect()
	})
}

// A zombie's transaction commits while its successor is fencing it.
func TestThePositionIsReadAfterFencing(t *testing.T) {
	test(t, 1, func(t *testing.T, p *pipeline) {
		p.send(3)
		fencing, committed := make(chan struct{}), make(chan struct{})
		p.Fake().ControlKey(int16(kmsg.InitProducerID), func(kmsg.Request) (kmsg.Response, error, bool) {
			p.Fake().DropControl()
			close(fencing)
			p.Fake().SleepControl(func() { <-committed })
			return nil, nil, false
		})
		m := p.start(config(), forward)
		<-fencing
		p.commit("g.transact", 2, "")
		close(committed)
		m.WaitCommitted()
		p.expect(0, 1)
	})
}

func TestARollingSwitchLosesNothing(t *testing.T) {
	test(t, 2, func(t *testing.T, p *pipeline) {
		atLeastOnce := func() *membertest.Member {
			return p.StartFunc(config(), func(ctx context.Context, m *member.Member) error {
				return m.RunUntil(ctx, member.Each(func(ctx context.Context, r *kgo.Record) error {
					return m.Client().ProduceSync(ctx, &kgo.Record{Topic: "out", Key: r.Key, Value: r.Value}).FirstErr()
				}))
			})
		}
		exactlyOnce := func() *membertest.Member { return p.start(config(), forward) }
		old := atLeastOnce()
		for _, start := range []func() *membertest.Member{exactlyOnce, atLeastOnce, exactlyOnce} {
			next := start()
			for range 10 {
				p.send(1)
				time.Sleep(time.Second)
			}
			if err := old.Stop(); err != nil {
				t.Fatal(err)
			}
			p.send(1)
			next.WaitCommitted() // it has resumed every partition
			old = next
		}
		p.expect()
	})
}

func TestATopicsSizeLimitDoesNotRejectSmallRecords(t *testing.T) {
	test(t, 1, func(t *testing.T, p *pipeline) {
		if _, err := p.admin().AlterTopicConfigs(t.Context(), []kadm.AlterConfig{{Name: "max.message.bytes", Value: new("5000")}}, "out"); err != nil {
			t.Fatal(err)
		}
		p.send(20)
		p.start(config(kgo.ProducerBatchCompression(kgo.NoCompression())), func(ctx context.Context, r *kgo.Record) ([]*kgo.Record, error) {
			r.Headers = []kgo.RecordHeader{{Key: "padding", Value: make([]byte, 1000)}}
			return forward(ctx, r)
		}).WaitCommitted()
		p.expect()
	})
}

func TestOutputWithoutATopicGoesToTheDefaultTopic(t *testing.T) {
	test(t, 1, func(t *testing.T, p *pipeline) {
		p.send(2)
		p.start(config(kgo.DefaultProduceTopic("out")), func(_ context.Context, r *kgo.Record) ([]*kgo.Record, error) {
			return []*kgo.Record{{Key: r.Key, Value: r.Value}}, nil
		}).WaitCommitted()
		p.expect()
	})
}

func TestSeekRepeatsNoOutput(t *testing.T) {
	test(t, 1, func(t *testing.T, p *pipeline) {
		p.send(5)
		m := p.start(config(), forward)
		m.WaitCommitted()
		if err := m.Seek("in", 0, 1); err != nil {
			t.Fatal(err)
		}
		p.send(1)
		m.WaitCommitted()
		p.expect()
	})
}

func TestABadRecordAffectsNoOther(t *testing.T) {
	test(t, 1, func(t *testing.T, p *pipeline) {
		p.CreateTopic("dead", 1)
		cfg := config(kgo.DefaultProduceTopic("out"), kgo.DefaultProduceTopicAlways())
		var failed []int
		var permanent []bool
		cfg.DeadLetterTopic, cfg.OnFailure = "dead", func(_ context.Context, f member.Failure) member.Decision {
			failed, permanent = append(failed, len(f.Records)), append(permanent, errors.Is(f.Err, member.ErrPermanent))
			return member.DeadLetter
		}
		p.send(9)
		p.start(cfg, func(_ context.Context, r *kgo.Record) ([]*kgo.Record, error) {
			switch r.Offset {
			case 2:
				return nil, member.Permanent(errors.New("malformed"))
			case 4:
				return []*kgo.Record{{Key: r.Key, Value: r.Value}, {Value: make([]byte, 2<<20)}}, nil
			case 6:
				panic("a bug")
			case 8:
				return nil, nil
			}
			return []*kgo.Record{r}, nil
		}).WaitCommitted()
		p.expect(2, 4, 6, 8)
		if want := []bool{true, true, false}; !slices.Equal(permanent, want) {
			t.Errorf("got the permanent failures %v, want %v", permanent, want)
		}
		var dead string
		for _, r := range p.Records("dead") {
			dead += string(r.Value)
		}
		if dead != "246" || !slices.Equal(failed, []int{1, 1, 1}) {
			t.Errorf("got the dead letters %q after failures of %v records, want 246 after failures of one record", dead, failed)
		}
	})
}

// The transform and the commit fail with the same error, which must not pass for the progress of member.Each.
func TestACanceledCallLosesNothing(t *testing.T) {
	test(t, 1, func(t *testing.T, p *pipeline) {
		p.send(5)
		m := p.start(config(), func(ctx context.Context, r *kgo.Record) ([]*kgo.Record, error) {
			if r.Offset == 3 {
				<-ctx.Done()
				return nil, context.Cause(ctx)
			}
			return forward(ctx, r)
		})
		time.Sleep(10 * time.Second)
		_ = m.Stop() // it reports the interrupted call
		p.start(config(), forward).WaitCommitted()
		p.expect()
	})
}

func TestMisuseIsReportedAtTheStart(t *testing.T) {
	with := func(change func(*member.Config)) member.Config {
		cfg := config()
		change(&cfg)
		return cfg
	}
	for want, cfg := range map[string]member.Config{
		"remove kgo.FetchIsolationLevel":  config(kgo.FetchIsolationLevel(kgo.ReadUncommitted())),
		"cannot use the producer options": config(kgo.DisableIdempotentWrite()),
		"use ByPartition":                 with(func(cfg *member.Config) { cfg.Order = member.ByKey }),
		"use Config.Attempts":             with(func(cfg *member.Config) { cfg.RetryDelays = []time.Duration{time.Second} }),
		`needs the ACL WRITE on the transactional IDs with the prefix "g.transact/"`: config(),
	} {
		test(t, 1, func(t *testing.T, p *pipeline) {
			p.Fake().ControlKey(int16(kmsg.InitProducerID), func(req kmsg.Request) (kmsg.Response, error, bool) {
				resp := req.ResponseKind().(*kmsg.InitProducerIDResponse)
				resp.ErrorCode = kerr.TransactionalIDAuthorizationFailed.Code
				return resp, nil, true
			})
			m := p.start(cfg, forward)
			if err := m.Wait(); err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("got %v, want an error with %q", err, want)
			}
			if err := m.Run(t.Context(), member.Each(nil)); !errors.Is(err, member.ErrClosed) {
				t.Errorf("%s: a later Run returned %v, want ErrClosed", want, err)
			}
		})
	}
}

// Only a commit needs READ on the second group.
func TestAMissingGroupACLEndsTheRun(t *testing.T) {
	test(t, 1, func(t *testing.T, p *pipeline) {
		p.Fake().ControlKey(int16(kmsg.TxnOffsetCommit), func(req kmsg.Request) (kmsg.Response, error, bool) {
			resp := req.ResponseKind().(*kmsg.TxnOffsetCommitResponse)
			resp.Topics = []kmsg.TxnOffsetCommitResponseTopic{{Partitions: []kmsg.TxnOffsetCommitResponseTopicPartition{{ErrorCode: kerr.GroupAuthorizationFailed.Code}}}}
			return resp, nil, true
		})
		p.send(1)
		want := `needs the ACL READ on the group "g.transact"`
		if err := p.start(config(), forward).Wait(); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want an error with %q", err, want)
		}
	})
}

type spanKey struct{}

// spanHook keeps the span of the last produced record.
type spanHook struct{ span atomic.Pointer[string] }

func (h *spanHook) OnProduceRecordBuffered(r *kgo.Record) {
	span, _ := r.Context.Value(spanKey{}).(string)
	h.span.Store(&span)
}

func TestHooksSeeTheContextOfOutputThatWasProducedBefore(t *testing.T) {
	test(t, 1, func(t *testing.T, p *pipeline) {
		p.CreateTopic("audit", 1)
		p.send(1)
		audit := p.client()
		var hook spanHook
		p.start(config(kgo.WithHooks(&hook)), func(ctx context.Context, _ *kgo.Record) ([]*kgo.Record, error) {
			output := &kgo.Record{Topic: "audit"}
			err := audit.ProduceSync(context.WithValue(ctx, spanKey{}, "own"), output).FirstErr()
			output.Topic = "out"
			return []*kgo.Record{output}, err
		}).WaitCommitted()
		if got := *hook.span.Load(); got != "own" {
			t.Errorf("got the span %q, want that of the record's Context", got)
		}
	})
}
