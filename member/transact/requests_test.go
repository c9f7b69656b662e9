package transact_test

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/internal/kgox"
	"github.com/groupkit/groupkit/internal/testutil/greynet"
	"github.com/groupkit/groupkit/member"
	"github.com/groupkit/groupkit/member/transact"
)

func (p *pipeline) link() *greynet.Link {
	link := greynet.Over(kgox.DialerOf(p.client()))
	p.t.Cleanup(link.Close)
	return link
}

// runOver runs a member for d. membertest would replace its dialer.
func (p *pipeline) runOver(link *greynet.Link, d time.Duration, cfg member.Config, transform transact.Transform) {
	cfg.Client = slices.Concat(p.Client(), cfg.Client, []kgo.Opt{kgo.Dialer(link.Dial)})
	m, err := member.New(cfg)
	if err != nil {
		p.t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(p.t.Context(), d)
	defer cancel()
	if err := transact.Run(ctx, m, transform); err != nil {
		p.t.Errorf("Run returned %v, want nil", err)
	}
}

// watch returns a function that lists the requests with the key that have arrived since.
func (p *pipeline) watch(key kmsg.Key) func() []kmsg.Request {
	var mu sync.Mutex
	var requests []kmsg.Request
	p.Fake().ControlKey(int16(key), func(req kmsg.Request) (kmsg.Response, error, bool) {
		mu.Lock()
		defer mu.Unlock()
		requests = append(requests, req)
		return nil, nil, false
	})
	return func() []kmsg.Request {
		mu.Lock()
		defer mu.Unlock()
		return slices.Clone(requests)
	}
}

// disableKIP890 sets transaction.version to 0, as after an upgrade from Kafka 3.
func (p *pipeline) disableKIP890() {
	req := kmsg.NewPtrUpdateFeaturesRequest()
	req.FeatureUpdates = []kmsg.UpdateFeaturesRequestFeatureUpdate{{Feature: "transaction.version", UpgradeType: 2}}
	resp, err := req.RequestWith(p.t.Context(), p.client())
	if err != nil || resp.ErrorCode != 0 {
		p.t.Fatalf("got %v and %v, want the feature to be disabled", resp, err)
	}
}

// This also pins that kgo sends AddPartitionsToTxn in each legacy transaction, which requestWatch relies on.
func TestRequestsFollowTheTransactionVersion(t *testing.T) {
	for legacy, wantAdds := range map[bool]int{false: 0, true: 2} {
		test(t, 1, func(t *testing.T, p *pipeline) {
			if legacy {
				p.disableKIP890()
			}
			adds := p.watch(kmsg.AddOffsetsToTxn)
			commits := p.watch(kmsg.TxnOffsetCommit)
			inits := p.watch(kmsg.InitProducerID)
			m := p.start(config(), forward)
			for range 2 {
				p.send(1)
				m.WaitCommitted()
			}
			p.expect()
			if len(adds()) != wantAdds || len(commits()) != 2 || transactional(inits()) != 1 {
				t.Errorf("legacy %t: got %d AddOffsetsToTxn, %d TxnOffsetCommit and %d producers, want %d, 2 and 1", legacy, len(adds()), len(commits()), transactional(inits()), wantAdds)
			}
			for _, req := range commits() {
				if (req.GetVersion() <= 4) != legacy {
					t.Errorf("legacy %t: got TxnOffsetCommit v%d, want v5 or later only with KIP-890", legacy, req.GetVersion())
				}
			}
		})
	}
}

// transactional counts the InitProducerID requests with a transactional ID.
func transactional(inits []kmsg.Request) (n int) {
	for _, req := range inits {
		if req.(*kmsg.InitProducerIDRequest).TransactionalID != nil {
			n++
		}
	}
	return n
}

func TestRequestsThatWereResentAreFenced(t *testing.T) {
	for _, key := range []kmsg.Key{kmsg.TxnOffsetCommit, kmsg.EndTxn} {
		for legacy, want := range map[bool]int{false: 1, true: 2} {
			t.Run(fmt.Sprintf("%s/legacy=%t", key.Name(), legacy), func(t *testing.T) {
				test(t, 1, func(t *testing.T, p *pipeline) {
					if legacy {
						p.disableKIP890()
					}
					inits := p.watch(kmsg.InitProducerID)
					p.Fake().ControlKey(int16(key), func(kmsg.Request) (kmsg.Response, error, bool) {
						return nil, errors.New("the connection breaks"), true
					})
					w := new(written)
					p.send(3)
					p.start(config(kgo.WithHooks(w)), slowly(time.Second)).WaitCommitted()
					p.expect()
					if got := transactional(inits()); got != want || w.Load() != 3 {
						t.Errorf("got %d producers and %d written records, want %d and 3", got, w.Load(), want)
					}
				})
			})
		}
	}
}

func TestRequestsSurviveACoordinatorWithOutdatedMetadata(t *testing.T) {
	for _, code := range []*kerr.Error{kerr.UnknownTopicOrPartition, kerr.NotCoordinator} {
		test(t, 1, func(t *testing.T, p *pipeline) {
			p.disableKIP890()
			p.Fake().ControlKey(int16(kmsg.TxnOffsetCommit), func(req kmsg.Request) (kmsg.Response, error, bool) {
				resp := req.ResponseKind().(*kmsg.TxnOffsetCommitResponse)
				resp.Topics = []kmsg.TxnOffsetCommitResponseTopic{{Topic: "in", Partitions: []kmsg.TxnOffsetCommitResponseTopicPartition{{ErrorCode: code.Code}}}}
				return resp, nil, true
			})
			w := new(written)
			p.send(3)
			p.start(config(kgo.WithHooks(w)), forward).WaitCommitted()
			p.expect()
			if w.Load() != 3 {
				t.Errorf("%s: got %d written records, want 3", code.Message, w.Load())
			}
		})
	}
}

type brokerHook struct{ clients, connects, ends atomic.Int64 }

func (h *brokerHook) OnNewClient(*kgo.Client) { h.clients.Add(1) }

func (h *brokerHook) OnBrokerConnect(kgo.BrokerMetadata, time.Duration, net.Conn, error) {
	h.connects.Add(1)
}

func (h *brokerHook) OnBrokerE2E(_ kgo.BrokerMetadata, key int16, _ kgo.BrokerE2E) {
	if kmsg.Key(key) == kmsg.EndTxn {
		h.ends.Add(1)
	}
}

func TestHooksSeeTheProducers(t *testing.T) {
	test(t, 3, func(t *testing.T, p *pipeline) {
		link := p.link()
		hook := new(brokerHook)
		p.send(1)
		p.runOver(link, 10*time.Second, config(kgo.WithHooks(hook)), forward)
		got := []int64{hook.clients.Load(), hook.connects.Load(), hook.ends.Load()}
		if want := []int64{1, int64(link.Counts().Dials), 3}; !slices.Equal(got, want) {
			t.Errorf("got %v clients, connections and transactions, want %v", got, want)
		}
	})
}

// largeWrites counts the requests of more than 2 MiB.
type largeWrites struct{ atomic.Int64 }

func (w *largeWrites) OnBrokerWrite(_ kgo.BrokerMetadata, _ int16, bytes int, _, _ time.Duration, _ error) {
	if bytes > 2<<20 {
		w.Add(1)
	}
}

func TestRequestsAreLargeOnlyIfConfigured(t *testing.T) {
	for name, c := range map[string]struct {
		opts        []kgo.Opt
		recordBytes int
	}{
		"default":      {nil, 400_000},
		"request size": {[]kgo.Opt{kgo.BrokerMaxWriteBytes(8 << 20)}, 400_000},
		"batch size":   {[]kgo.Opt{kgo.ProducerBatchMaxBytes(2 << 20)}, 1_100_000},
	} {
		t.Run(name, func(t *testing.T) {
			test(t, 1, func(t *testing.T, p *pipeline) {
				p.CreateTopic("wide", 12)
				if _, err := p.admin().AlterTopicConfigs(t.Context(), []kadm.AlterConfig{{Name: "max.message.bytes", Value: new("3000000")}}, "wide"); err != nil {
					t.Fatal(err)
				}
				large := new(largeWrites)
				opts := append(c.opts, kgo.WithHooks(large), kgo.RecordPartitioner(kgo.RoundRobinPartitioner()), kgo.ProducerBatchCompression(kgo.NoCompression()))
				p.send(12)
				p.start(config(opts...), func(context.Context, *kgo.Record) ([]*kgo.Record, error) {
					return []*kgo.Record{{Topic: "wide", Value: make([]byte, c.recordBytes)}}, nil
				}).WaitCommitted()
				if want := c.opts != nil; (large.Load() > 0) != want {
					t.Errorf("got %d large requests; want some: %v", large.Load(), want)
				}
			})
		})
	}
}
