package sideclient_test

import (
	"bytes"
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
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/internal/sideclient"
	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
)

// slowBuffering lets the broker respond to one record before kgo buffers the next.
type slowBuffering struct{}

func (slowBuffering) OnProduceRecordBuffered(*kgo.Record) { time.Sleep(time.Second) }

// The broker rejects one record of each write until the writer compresses it. Concurrent writes share
// the partition, so a rejection also fails their records.
func TestNoRecordOvertakesARejectedOne(t *testing.T) {
	const perWrite = 4
	for _, writes := range []int{1, 3} {
		for large := range perWrite {
			t.Run(fmt.Sprintf("%d writes, record %d is large", writes, large), func(t *testing.T) {
				kafkatest.InVirtualTime(t, func(t *testing.T) {
					fake := kafkatest.NewCluster(t)
					if err := fake.CreateTopic("dead", 1, map[string]string{"max.message.bytes": "1000"}); err != nil {
						t.Fatal(err)
					}
					client := fake.NewClient(t, kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.ConsumeTopics("dead"))
					w := sideclient.NewWriter(client, kgo.WithHooks(slowBuffering{}))
					defer w.Close()
					var writing sync.WaitGroup
					for key := range byte(writes) {
						var records []*kgo.Record
						for n := range byte(perWrite) {
							records = append(records, &kgo.Record{Topic: "dead", Key: []byte{key}, Value: []byte{n}})
						}
						records[large].Value = bytes.Repeat(records[large].Value, 10_000)
						writing.Go(func() {
							if written, err := w.Write(t.Context(), records...); written != perWrite || err != nil {
								t.Errorf("key %d: got %d records written and error %v, want %d and none", key, written, err, perWrite)
							}
						})
					}
					writing.Wait()

					ends, err := kadm.NewClient(client).ListEndOffsets(t.Context(), "dead")
					if err != nil {
						t.Fatal(err)
					}
					order := make([][]byte, writes)
					for left := ends["dead"][0].Offset; left > 0; {
						client.PollFetches(t.Context()).EachRecord(func(r *kgo.Record) {
							order[r.Key[0]] = append(order[r.Key[0]], r.Value[0])
							left--
						})
					}
					for key, got := range order {
						if want := []byte{0, 1, 2, 3}; !slices.Equal(got, want) {
							t.Errorf("key %d: got records %v, want %v", key, got, want)
						}
					}
				})
			})
		}
	}
}

// The first write holds the flush, because the broker does not respond. The second waits for its turn.
func TestWritesEndWhileAFlushHangs(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		fake := kafkatest.NewCluster(t, kfake.NumBrokers(1), kfake.SeedTopics(1, "dead"))
		w := sideclient.NewWriter(fake.NewClient(t))
		records := []*kgo.Record{{Topic: "dead"}, {Topic: "dead"}}
		if _, err := w.Write(t.Context(), records...); err != nil {
			t.Fatal(err)
		}
		fake.Hang(0)
		first := make(chan error)
		go func() {
			_, err := w.Write(t.Context(), records...)
			first <- err
		}()
		time.Sleep(time.Second)

		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if written, err := w.Write(ctx, records...); written != 0 || !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("waiting write: got %d records written and error %v, want 0 and the context's error", written, err)
		}
		w.Close()
		if err := <-first; !errors.Is(err, kgo.ErrClientClosed) {
			t.Errorf("flushing write: got error %v, want %v", err, kgo.ErrClientClosed)
		}
	})
}

func TestAStuckPartitionDoesNotBlockOtherWrites(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		fake := kafkatest.NewCluster(t, kfake.NumBrokers(2), kfake.SeedTopics(2, "dead"))
		for p := range int32(2) {
			if err := fake.MoveTopicPartition("dead", p, p); err != nil {
				t.Fatal(err)
			}
		}
		fake.ControlKey(int16(kmsg.Produce), func(r kmsg.Request) (kmsg.Response, error, bool) {
			fake.KeepControl()
			topic := r.(*kmsg.ProduceRequest).Topics[0]
			resp := r.ResponseKind().(*kmsg.ProduceResponse)
			resp.Topics = []kmsg.ProduceResponseTopic{{Topic: topic.Topic, TopicID: topic.TopicID,
				Partitions: []kmsg.ProduceResponseTopicPartition{{Partition: 1, ErrorCode: kerr.NotEnoughReplicasAfterAppend.Code}}}}
			return resp, nil, topic.Partitions[0].Partition == 1
		})
		w := sideclient.NewWriter(fake.NewClient(t), kgo.RecordPartitioner(kgo.ManualPartitioner()))
		var writing sync.WaitGroup
		for n := range int32(6) {
			records := slices.Repeat([]*kgo.Record{{Topic: "dead", Partition: (n + 1) % 2}}, 3)
			writing.Go(func() {
				ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
				defer cancel()
				written, err := w.Write(ctx, records...)
				if p := records[0].Partition; written != 3*int(1-p) {
					t.Errorf("partition %d: got %d records written and error %v, want all of them in partition 0 only", p, written, err)
				}
			})
			time.Sleep(500 * time.Millisecond)
		}
		time.Sleep(time.Minute)
		w.Close()
		writing.Wait()
	})
}

// kgo picks a broker at random for its metadata, and may pick the one that hangs, so the test repeats.
func TestAWriteLeavesAHungBrokerThatKafkaHasReplaced(t *testing.T) {
	const hung, fencedAfter, limit = 2, 9 * time.Second, 30 * time.Second
	for run := range 40 {
		kafkatest.InVirtualTime(t, func(t *testing.T) {
			fake := kafkatest.NewCluster(t, kfake.SeedTopics(1, "dead"))
			if err := fake.MoveTopicPartition("dead", 0, hung); err != nil {
				t.Fatal(err)
			}
			time.Sleep(time.Duration(run) * time.Millisecond) // kgo seeds its choices with the time
			var removed atomic.Bool
			hungAddress := fake.ListenAddrs()[hung]
			dial := func(ctx context.Context, network, address string) (net.Conn, error) {
				if address != hungAddress || !removed.Load() {
					return fake.Dial(ctx, network, address)
				}
				conn, broker := net.Pipe() // kfake would refuse the connection
				go kafkatest.Silence(broker)
				return conn, nil
			}
			w := sideclient.NewWriter(fake.NewClient(t, kgo.Dialer(dial)))
			defer w.Close()
			records := slices.Repeat([]*kgo.Record{{Topic: "dead"}}, 1+run%2)
			if _, err := w.Write(t.Context(), records...); err != nil {
				t.Fatal(err)
			}

			time.Sleep(time.Duration(run/2%2) * 2 * time.Minute) // kgo closes idle connections
			fake.Hang(hung)
			time.AfterFunc(fencedAfter, func() {
				removed.Store(true)
				if err := fake.RemoveNode(hung); err != nil {
					t.Error(err)
				}
			})
			began := time.Now()
			if _, err := w.Write(t.Context(), records...); err != nil {
				t.Fatal(err)
			}
			if took := time.Since(began); took > limit {
				t.Errorf("run %d: the write took %v, want at most %v", run, took, limit)
			}
		})
	}
}
