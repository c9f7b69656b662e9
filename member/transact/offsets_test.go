package transact_test

import (
	"context"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/internal/memberbytes"
	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
	"github.com/groupkit/groupkit/member"
	"github.com/groupkit/groupkit/member/transact"
)

func TestSecondGroupIgnoresAnotherClustersOffset(t *testing.T) {
	test(t, 1, func(t *testing.T, p *pipeline) {
		p.send(5)
		p.commit("g.transact", 3, string(memberbytes.OffsetMetadata("").WithTopicID(memberbytes.TopicOffset{Cluster: "other", TopicID: [16]byte{1}, Offset: 3})))
		p.start(config(), forward).WaitCommitted()
		p.expect()
	})
}

func TestSecondGroupIgnoresAnOffsetPastTheLogEnd(t *testing.T) {
	for _, records := range []int{3, 5} { // with 3, the failed transaction has the same offset
		test(t, 1, func(t *testing.T, p *pipeline) {
			p.commit("g", 0, "")
			p.commit("g.transact", 3, "")
			m := p.start(config(), forward)
			time.Sleep(10 * time.Second)
			// The next producer reads the offset again, when it is within the log.
			p.Fake().ControlKey(int16(kmsg.EndTxn), func(req kmsg.Request) (kmsg.Response, error, bool) {
				resp := req.ResponseKind().(*kmsg.EndTxnResponse)
				resp.ErrorCode = kerr.ProducerFenced.Code
				return resp, nil, true
			})
			p.send(records)
			m.WaitCommitted()
			p.expect()
		})
	}
}

func TestSecondGroupIsReadBeforeTheResetOffsetIsCommitted(t *testing.T) {
	test(t, 1, func(t *testing.T, p *pipeline) {
		p.send(5)
		p.commit("g.transact", 2, "")
		var recovered atomic.Bool
		p.Fake().ControlKey(int16(kmsg.InitProducerID), func(kmsg.Request) (kmsg.Response, error, bool) {
			p.Fake().KeepControl()
			return nil, nil, !recovered.Load()
		})
		cfg := config(kgo.ConsumeResetOffset(kgo.NewOffset().AtEnd()))
		m := p.start(cfg, forward)
		time.Sleep(10 * time.Second)
		if err := m.Stop(); err != nil {
			t.Fatal(err)
		}
		recovered.Store(true)
		p.start(cfg, forward).WaitCommitted()
		p.expect(0, 1)
	})
}

func TestSecondGroupWithoutAnOffsetLetsTheResetOffsetBeCommitted(t *testing.T) {
	test(t, 1, func(t *testing.T, p *pipeline) {
		p.send(5)
		p.start(config(kgo.ConsumeResetOffset(kgo.NewOffset().AtEnd())), forward).WaitCommitted()
		offsets, err := p.admin().FetchOffsets(t.Context(), "g")
		if got := offsets["in"][0]; err != nil || got.At != 5 || memberbytes.OffsetMetadata(got.Metadata).Owner() <= 0 {
			t.Errorf("got %+v and %v, want the offset 5 with a fencing token", got, err)
		}
	})
}

func TestSecondGroupOverridesTheStartOfAMemberThatNeverRan(t *testing.T) {
	for name, c := range map[string]struct {
		group   string
		without []int
	}{
		"it has an offset": {"g.transact", []int{0, 1}},
		"it has none":      {"other", []int{0, 1, 2, 3, 4}},
	} {
		t.Run(name, func(t *testing.T) {
			test(t, 1, func(t *testing.T, p *pipeline) {
				p.send(5)
				p.commit(c.group, 2, "")
				atEnd := kgo.ConsumeResetOffset(kgo.NewOffset().AtEnd())
				m, err := member.New(config(append(p.Client(), atEnd)...))
				if err != nil {
					t.Fatal(err)
				}
				time.Sleep(10 * time.Second)
				p.Fake().ControlKey(int16(kmsg.OffsetFetch), func(req kmsg.Request) (kmsg.Response, error, bool) {
					isSecond := func(g kmsg.OffsetFetchRequestGroup) bool { return g.Group == "g.transact" }
					if slices.ContainsFunc(req.(*kmsg.OffsetFetchRequest).Groups, isSecond) && m.Health().Live() {
						t.Error("a member that never ran has requested the second group's offsets")
					}
					return nil, nil, false
				})
				if err := m.Close(t.Context()); err != nil {
					t.Fatal(err)
				}
				p.send(1)
				p.start(config(atEnd), forward).WaitCommitted()
				p.expect(c.without...)
			})
		})
	}
}

// The isolated broker's log ends before the stored offset. Each attempt may ask another broker first.
func TestSecondGroupIsNotJudgedByAFormerLeader(t *testing.T) {
	for range 8 {
		kafkatest.InVirtualTime(t, func(t *testing.T) {
			cluster := kafkatest.NewCluster(t, kfake.NumBrokers(2), kfake.SeedTopics(1, "in"))
			admin := cluster.NewClient(t)
			produce := func() {
				for range 5 {
					if err := admin.ProduceSync(t.Context(), &kgo.Record{Topic: "in"}).FirstErr(); err != nil {
						t.Fatal(err)
					}
				}
			}
			produce()
			cluster.Isolate(t, cluster.LeaderFor("in", 0))
			produce()
			for group, offset := range map[string]int64{"g": 7, "g.transact": 8} {
				var offsets kadm.Offsets
				offsets.AddOffset("in", 0, offset, -1)
				if err := kadm.NewClient(admin).CommitAllOffsets(t.Context(), group, offsets); err != nil {
					t.Fatal(err)
				}
			}

			m, err := member.New(config(cluster.Client()...))
			if err != nil {
				t.Fatal(err)
			}
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			var transformed []int64
			err = transact.Run(ctx, m, func(_ context.Context, r *kgo.Record) ([]*kgo.Record, error) {
				transformed = append(transformed, r.Offset)
				return nil, nil
			})
			if want := []int64{8, 9}; err != nil || !slices.Equal(transformed, want) {
				t.Errorf("got the offsets %v and %v, want %v", transformed, err, want)
			}
		})
	}
}
