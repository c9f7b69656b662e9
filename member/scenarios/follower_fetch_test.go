package scenarios

import (
	"context"
	"log/slog"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
	"github.com/groupkit/groupkit/member"
)

// A rackReplica is a follower in the consumer's rack. While it is in sync, the leader refers every fetch to it.
// Afterwards it still responds, without new records.
type rackReplica struct {
	isBehind atomic.Bool
	served   atomic.Int64 // records
}

const rackReplicaNode = 1

func (r *rackReplica) serve(t *testing.T, cluster *kafkatest.Cluster) {
	if err := cluster.MoveTopicPartition("t", 0, 0); err != nil {
		t.Fatal(err)
	}
	cluster.SetFollowers("t", 0, []int32{rackReplicaNode})
	cluster.ControlKey(kmsg.Fetch.Int16(), func(request kmsg.Request) (kmsg.Response, error, bool) {
		cluster.KeepControl()
		isFollower := cluster.CurrentNode() == rackReplicaNode
		if isFollower != r.isBehind.Load() {
			return nil, nil, false
		}
		req := request.(*kmsg.FetchRequest)
		resp := req.ResponseKind().(*kmsg.FetchResponse)
		if isFollower {
			resp.SessionID = req.SessionID
			cluster.SleepControl(func() { time.Sleep(time.Duration(req.MaxWaitMillis) * time.Millisecond) })
			return resp, nil, true
		}
		for _, topic := range req.Topics {
			referral := kmsg.NewFetchResponseTopicPartition()
			referral.PreferredReadReplica = rackReplicaNode
			resp.Topics = append(resp.Topics, kmsg.FetchResponseTopic{Topic: topic.Topic, TopicID: topic.TopicID, Partitions: []kmsg.FetchResponseTopicPartition{referral}})
		}
		return resp, nil, true
	})
}

// OnFetchBatchRead implements kgo.HookFetchBatchRead.
func (r *rackReplica) OnFetchBatchRead(from kgo.BrokerMetadata, _ string, _ int32, batch kgo.FetchBatchMetrics) {
	if from.NodeID == rackReplicaNode {
		r.served.Add(int64(batch.NumRecords))
	}
}

func TestFollowerIsLeftOnlyOnceItFallsBehind(t *testing.T) {
	for name, consume := range map[string]func(ctx context.Context, t *testing.T, opts []kgo.Opt, got *atomic.Int64){
		"Member": func(ctx context.Context, t *testing.T, opts []kgo.Opt, got *atomic.Int64) {
			m, err := member.New(member.Config{Group: "g", Topics: []string{"t"}, Client: opts, Logger: slog.New(slog.DiscardHandler)})
			if err == nil {
				err = m.RunUntil(ctx, func(_ context.Context, records []*kgo.Record) error {
					got.Add(int64(len(records)))
					return nil
				})
			}
			if err != nil {
				t.Error(err)
			}
		},
		"Hooks.NewClient": func(ctx context.Context, t *testing.T, opts []kgo.Opt, got *atomic.Int64) {
			client, err := newHooks(t, member.HooksConfig{}).NewClient(append(opts, kgo.ConsumerGroup("g"), kgo.ConsumeTopics("t"))...)
			if err != nil {
				t.Error(err)
				return
			}
			defer client.Close()
			for ctx.Err() == nil {
				got.Add(int64(client.PollFetches(ctx).NumRecords()))
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			kafkatest.InVirtualTime(t, func(t *testing.T) {
				cluster := kafkatest.NewCluster(t, kfake.NumBrokers(2), kfake.SeedTopics(1, "t"))
				var replica rackReplica
				replica.serve(t, cluster)
				var got atomic.Int64
				ctx, cancel := context.WithCancel(t.Context())
				done := make(chan struct{})
				go func() {
					defer close(done)
					consume(ctx, t, cluster.Client(kgo.Rack("b"), kgo.WithHooks(&replica)), &got)
				}()
				producer := cluster.NewClient(t)
				produceFor := func(seconds int) {
					for range seconds {
						if err := producer.ProduceSync(ctx, &kgo.Record{Topic: "t"}).FirstErr(); err != nil {
							t.Error(err)
						}
						time.Sleep(time.Second)
					}
				}

				produceFor(70)
				if got.Load() != 70 || replica.served.Load() != 70 {
					t.Errorf("got %d records, %d of them from the follower, want all 70", got.Load(), replica.served.Load())
				}
				replica.isBehind.Store(true)
				produceFor(35)
				if got.Load() != 105 {
					t.Errorf("got %d records 35 s after the follower fell behind, want 105", got.Load())
				}
				cancel()
				<-done
				time.Sleep(time.Second) // for the follower's last response
			})
		})
	}
}
