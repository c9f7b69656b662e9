package scenarios

import (
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"net"
	"runtime"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/inspect"
	"github.com/groupkit/groupkit/inspect/predict"
	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
	"github.com/groupkit/groupkit/internal/testutil/slowtest"
)

// All brokers corrupt, truncate and replace well-framed responses of every type that inspect
// decodes. Nothing may panic, miss its deadline or use unbounded memory.
func TestResponsesWithRandomBytes(t *testing.T) {
	slowtest.SkipIfShort(t)
	t.Parallel()
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		fake := newFake(t, kfake.SeedTopics(3, "orders"), kfake.SeedTopics(50, offsetsTopic), kfake.SeedTopics(2, "__transaction_state"), kfake.SeedTopics(2, "__share_group_state"))
		kafkatest.ServeQuorum(t, fake, quorumResponse(nil))
		joinGroup(t, fake, "classic", 1)
		joinGroup(t, fake, "modern", 1, kgo.ServerSideBalancer())
		commit(t, fake, "empty", "orders", 0, 0, 0)
		writeLog(t, fake, "classic", kafkatest.GroupRecord("classic", "a", 1), commitRecord("classic", 1))
		functions := map[string]func(context.Context, *inspect.Inspector){
			"DescribeGroups": func(ctx context.Context, in *inspect.Inspector) {
				_, _ = in.DescribeGroups(ctx, inspect.GroupDetails{Log: true, Lag: true})
			},
			"DescribeGroups of one that is absent": func(ctx context.Context, in *inspect.Inspector) {
				_, _ = in.DescribeGroups(ctx, inspect.GroupDetails{Log: true, Lag: true}, "nobody")
			},
			"ElectionState": func(ctx context.Context, in *inspect.Inspector) {
				_, _ = in.Predict(ctx, predict.Crash(1), predict.Return(1), predict.ElectPreferred())
			},
			"Controller": func(ctx context.Context, in *inspect.Inspector) { _, _ = in.Controller(ctx) },
			"Brokers":    func(ctx context.Context, in *inspect.Inspector) { _, _ = in.Brokers(ctx) },
			"Partitions": func(ctx context.Context, in *inspect.Inspector) { _, _ = in.Partitions(ctx) },
			"OffsetsLog": func(ctx context.Context, in *inspect.Inspector) {
				_, _ = in.OffsetsLog(ctx, "classic", inspect.LogRange{})
			},
			"Coordinators": func(ctx context.Context, in *inspect.Inspector) {
				_, _ = in.Coordinators(ctx, "classic", "nobody")
				_, _ = in.TransactionCoordinators(ctx, "payments")
				_, _ = in.ShareCoordinators(ctx, "group:orders:1")
			},
			"Explain": func(ctx context.Context, in *inspect.Inspector) {
				_, _ = in.Explain(ctx, "classic", inspect.Explaining{For: time.Millisecond})
			},
			"Watch": func(ctx context.Context, in *inspect.Inspector) {
				ctx, cancel := context.WithTimeout(ctx, time.Second)
				defer cancel()
				for range in.Watch(ctx, inspect.Watched{Rate: 50}) {
				}
			},
		}
		keys := []kmsg.Key{
			kmsg.Metadata, kmsg.FindCoordinator, kmsg.ListGroups, kmsg.DescribeGroups, kmsg.ConsumerGroupDescribe, kmsg.OffsetFetch,
			kmsg.ListOffsets, kmsg.Fetch, kmsg.DescribeTopicPartitions, kmsg.DescribeConfigs, kmsg.DescribeCluster, kmsg.DescribeQuorum,
			kmsg.ListPartitionReassignments, kmsg.ApiVersions,
		}
		const each = 2 // runs per function and request type
		met := map[kmsg.Key]*kafkatest.Misbehaving{}
		var wg sync.WaitGroup
		var before runtime.MemStats
		runtime.ReadMemStats(&before)
		once := func(m *kafkatest.Misbehaving, name string, n int, allowed time.Duration) {
			random := rand.New(rand.NewPCG(uint64(m.Key), uint64(n)))
			var mu sync.Mutex
			dial := func(ctx context.Context, network, address string) (net.Conn, error) {
				mu.Lock()
				defer mu.Unlock()
				return m.DialRandom(ctx, network, address, rand.New(rand.NewPCG(random.Uint64(), 0)))
			}
			client, err := kgo.NewClient(fake.Client(kgo.Dialer(dial), kgo.RequestRetries(1))...)
			if err != nil {
				t.Error(err)
				return
			}
			defer client.Close()
			ctx, cancel := context.WithTimeout(t.Context(), allowed)
			defer cancel()
			began := time.Now()
			functions[name](ctx, inspect.New(client, inspect.LogBudget(10_000, 1<<20, time.Second)))
			if took := time.Since(began); took > allowed {
				t.Errorf("%s with corrupt %s responses took %v, want at most %v", name, m.Key.Name(), took, allowed)
			}
		}
		for _, key := range keys {
			m := &kafkatest.Misbehaving{Network: fake.Dial, Key: key, Fault: kafkatest.RandomBytes}
			m.Begin()
			met[key] = m
			for name := range functions {
				for n := range each {
					wg.Go(func() { once(m, name, n, 3*time.Second) })
				}
			}
		}
		wg.Wait()
		var after runtime.MemStats
		runtime.ReadMemStats(&after)
		if grown := int64(after.Sys) - int64(before.Sys); grown > 1<<30 {
			t.Errorf("memory grew by %d MiB, want at most 1024", grown>>20)
		}
		reported := ""
		for _, key := range keys {
			reported += fmt.Sprintf(" %s %d", key.Name(), met[key].Hits())
			if met[key].Hits() == 0 {
				t.Errorf("got no corrupted %s response, want at least one", key.Name())
			}
		}
		t.Log("responses corrupted:" + reported)
	})
}

// Corrupt responses must not cause a panic, a missed deadline, or a result that fails JSON
// encoding.
func TestResponsesWithFlippedBytes(t *testing.T) {
	views := map[string]func(context.Context, *inspect.Inspector) (any, error){
		"Controller": func(ctx context.Context, in *inspect.Inspector) (any, error) { return in.Controller(ctx) },
		"Brokers":    func(ctx context.Context, in *inspect.Inspector) (any, error) { return in.Brokers(ctx) },
		"Partitions": func(ctx context.Context, in *inspect.Inspector) (any, error) { return in.Partitions(ctx) },
		"Topic": func(ctx context.Context, in *inspect.Inspector) (any, error) {
			return in.Partitions(ctx, "orders", "no")
		},
		"Coordinators": func(ctx context.Context, in *inspect.Inspector) (any, error) {
			return in.Coordinators(ctx, "a", "b", "c")
		},
		"DescribeGroups": func(ctx context.Context, in *inspect.Inspector) (any, error) {
			return in.DescribeGroups(ctx, inspect.GroupDetails{Log: true, Lag: true}, "classic", "modern", "empty", "none")
		},
		"all groups": func(ctx context.Context, in *inspect.Inspector) (any, error) {
			return in.DescribeGroups(ctx, inspect.GroupDetails{Log: true, Lag: true})
		},
		"OffsetsLog": func(ctx context.Context, in *inspect.Inspector) (any, error) {
			return in.OffsetsLog(ctx, "classic", inspect.LogRange{})
		},
	}
	const allowed = 5 * time.Second
	for name, view := range views {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			kafkatest.InVirtualTime(t, func(t *testing.T) {
				fake := newFake(t, kfake.SeedTopics(2, "orders"), kfake.SeedTopics(50, offsetsTopic))
				kafkatest.ServeQuorum(t, fake, quorumResponse(nil))
				joinGroup(t, fake, "classic", 1)
				joinGroup(t, fake, "modern", 1, kgo.ServerSideBalancer())
				commit(t, fake, "empty", "orders", 0, 1)
				writeLog(t, fake, "classic", commitRecord("classic", 1), commitRecord("classic", 2))
				brokers := &kafkatest.Misbehaving{Network: fake.Dial, Key: kafkatest.AfterHandshake, Fault: kafkatest.FlipsBytes}
				brokers.Begin()
				for seed := range uint64(12) {
					dial := func(ctx context.Context, network, address string) (net.Conn, error) {
						return brokers.DialRandom(ctx, network, address, rand.New(rand.NewPCG(seed, 7)))
					}
					client, err := kgo.NewClient(fake.Client(kgo.Dialer(dial), kgo.RequestRetries(1))...)
					if err != nil {
						t.Fatal(err)
					}
					ctx, cancel := context.WithTimeout(t.Context(), allowed)
					start := time.Now()
					answer, err := view(ctx, inspect.New(client, inspect.LogBudget(0, 0, allowed)))
					if took := time.Since(start); took > allowed {
						t.Errorf("seed %d: took %v, want at most %v", seed, took, allowed)
					}
					cancel()
					client.Close()
					if _, err := json.Marshal(answer); err != nil {
						t.Errorf("seed %d: encoding the answer: %v", seed, err)
					}
					_ = fmt.Sprint(err)
				}
				if brokers.Hits() == 0 {
					t.Error("got no corrupted response, want at least one")
				}
			})
		})
	}
}
