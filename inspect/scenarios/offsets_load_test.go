package scenarios

import (
	"context"
	"errors"
	"math"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/inspect"
	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
)

// offsetCommits returns n commits of a group, for a partition of __consumer_offsets.
func offsetCommits(group string, partition int32, n int) []*kgo.Record {
	records := make([]*kgo.Record, n)
	for i := range records {
		key := kmsg.OffsetCommitKey{Version: 1, Group: group, Topic: "orders", Partition: int32(i)}
		value := kmsg.OffsetCommitValue{Version: 3}
		records[i] = &kgo.Record{Topic: offsetsTopic, Partition: partition, Key: key.AppendTo(nil), Value: value.AppendTo(nil)}
	}
	return records
}

// newLoadFake returns a cluster in which the brokers 0, 1, 1 and 2 lead the partitions of __consumer_offsets.
func newLoadFake(t *testing.T) *kafkatest.Cluster {
	t.Helper()
	fake := newFake(t, kfake.SeedTopics(4, offsetsTopic))
	for partition, broker := range []int32{0, 1, 1, 2} {
		if err := fake.MoveTopicPartition(offsetsTopic, int32(partition), broker); err != nil {
			t.Fatal(err)
		}
	}
	kafkatest.WriteLog(t, fake, 3, kafkatest.GroupRecord("earlier", "a", 1))
	return fake
}

// sampleLoad samples for 5 s. Meanwhile, three groups write 5,000, 20 and 11 records. Then it calls more.
func sampleLoad(t *testing.T, fake *kafkatest.Cluster, in *inspect.Inspector, more func()) inspect.Answer[*inspect.OffsetsLoad] {
	t.Helper()
	var answer inspect.Answer[*inspect.OffsetsLoad]
	sampled := make(chan error)
	go func() {
		var err error
		answer, err = in.OffsetsLoad(testContext(t), 0)
		sampled <- err
	}()
	time.Sleep(time.Second)
	manual := kgo.RecordPartitioner(kgo.ManualPartitioner())
	records := slices.Concat(offsetCommits("hot", 1, 5000), offsetCommits("calm", 0, 19))
	records = append(records, &kgo.Record{Topic: offsetsTopic, Partition: 0, Key: []byte{0x7f, 0}}) // an unknown type
	rebalance := kafkatest.GroupRecord("calm", "a", 1)
	rebalance.Topic = offsetsTopic
	written := newClient(t, fake, manual).ProduceSync(t.Context(), append(records, &rebalance)...)
	inTransaction := newClient(t, fake, manual, kgo.TransactionalID("writer"))
	err := errors.Join(written.FirstErr(), inTransaction.BeginTransaction(),
		inTransaction.ProduceSync(t.Context(), offsetCommits("exact", 2, 10)...).FirstErr(),
		inTransaction.EndTransaction(t.Context(), kgo.TryCommit))
	more()
	if err = errors.Join(err, <-sampled); err != nil {
		t.Fatal(err)
	}
	return answer
}

func wantRate(t *testing.T, what string, got *float64, want float64) {
	t.Helper()
	if got == nil {
		t.Errorf("%s: got nil, want %v", what, want)
	} else if math.Abs(*got-want) > want/100 {
		t.Errorf("%s: got %v, want %v", what, *got, want)
	}
}

func TestOffsetsLoadNamesTheBusiestGroups(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		fake := newLoadFake(t)
		answer := sampleLoad(t, fake, inspect.New(newClient(t, fake)), func() {})
		load := answer.Data
		if len(answer.Errors)+len(answer.Warnings) > 0 || len(load.Groups) != 3 || len(load.Partitions) != 4 || len(load.Coordinators) != 3 {
			t.Fatalf("got %+v, %v, %v; want 3 groups, 4 partitions and 3 coordinators", load, answer.Errors, answer.Warnings)
		}
		for i, want := range []inspect.GroupWrites{
			{Group: "hot", Partition: 1, Coordinator: 1, RecordsPerSecond: 1000, CommitsPerSecond: 1000},
			{Group: "calm", Partition: 0, Coordinator: 0, RecordsPerSecond: 4, CommitsPerSecond: 3.8},
			{Group: "exact", Partition: 2, Coordinator: 1, RecordsPerSecond: 2.2, TransactionalPerSecond: 2.2},
		} {
			got := load.Groups[i]
			if got.Group != want.Group || got.Partition != want.Partition || got.Coordinator != want.Coordinator || got.Estimated {
				t.Errorf("got %+v, want %+v", got, want)
			}
			wantRate(t, want.Group+" records", &got.RecordsPerSecond, want.RecordsPerSecond)
			wantRate(t, want.Group+" commits", &got.CommitsPerSecond, want.CommitsPerSecond)
			wantRate(t, want.Group+" transactional", &got.TransactionalPerSecond, want.TransactionalPerSecond)
		}
		one := offsetCommits("hot", 1, 1)[0]
		wantRate(t, "bytes", load.Partitions[0].BytesPerSecond, 1000*float64(len(one.Key)+len(one.Value)))
		wantRate(t, "a partition with an unknown record", load.Partitions[1].RecordsPerSecond, 4.2)
		busiest, idle := load.Coordinators[0], load.Coordinators[2]
		if busiest.Coordinator != 1 || busiest.Partitions != 2 || *busiest.RecordsPerSecond <= *load.Partitions[0].RecordsPerSecond || *busiest.LogBytes <= *idle.LogBytes {
			t.Errorf("got %+v first, want broker 1 with the sum of two partitions", busiest)
		}
		wantRate(t, "an idle coordinator", idle.BytesPerSecond, 0)
	})
}

func TestOffsetsLoadEstimatesBeyondItsBudget(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		fake := newLoadFake(t)
		answer := sampleLoad(t, fake, inspect.New(newClient(t, fake), inspect.LogBudget(100, 0, 0)), func() {})
		groups := answer.Data.Groups
		if len(groups) != 3 || !groups[0].Estimated || groups[1].Estimated || answer.Err() != nil || !slices.Equal(codes(answer.Warnings), []inspect.Code{inspect.CodeLogTruncated}) {
			t.Fatalf("got %+v, %v, %v; want 3 groups, and a warning that the first is estimated", groups, answer.Errors, answer.Warnings)
		}
		wantRate(t, "the group", &groups[0].RecordsPerSecond, 1000)
		wantRate(t, "its partition", answer.Data.Partitions[0].RecordsPerSecond, 1000)
	})
}

func TestOffsetsLoadNeedsOnlyDescribeForRates(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		fake := newLoadFake(t)
		fake.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.Fetch}, Err: kerr.TopicAuthorizationFailed, Count: -1})
		fake.ControlKey(int16(kmsg.DescribeLogDirs), func(req kmsg.Request) (kmsg.Response, error, bool) {
			fake.KeepControl()
			resp := req.ResponseKind().(*kmsg.DescribeLogDirsResponse)
			resp.ErrorCode = kerr.ClusterAuthorizationFailed.Code
			return resp, nil, true
		})
		answer := sampleLoad(t, fake, inspect.New(newClient(t, fake)), func() {})
		denied := []inspect.Code{inspect.CodeNotAuthorized}
		busiest := answer.Data.Partitions[0]
		if answer.Data.Groups != nil || busiest.BytesPerSecond != nil || busiest.LogBytes != nil || !slices.Equal(codes(answer.Errors), denied) || !slices.Equal(codes(answer.Warnings), denied) {
			t.Errorf("got %+v, %v, %v; want unknown groups, bytes and sizes", answer.Data, answer.Errors, answer.Warnings)
		}
		wantRate(t, "the busiest partition", busiest.RecordsPerSecond, 1000)
	})
}

func TestOffsetsLoadOfAHungBrokerIsUnknown(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		fake := newLoadFake(t)
		hung := &kafkatest.Misbehaving{Network: fake.Dial, Key: kmsg.ListOffsets, Fault: kafkatest.NeverAnswers, Addresses: fake.ListenAddrs()[:1]}
		hung.Begin()
		answer := sampleLoad(t, fake, inspect.New(newClient(t, fake, kgo.Dialer(hung.Dial))), func() {})
		first := answer.Data.Coordinators[0]
		if first.Coordinator != 0 || first.RecordsPerSecond != nil || len(answer.Errors) != 1 || answer.Errors[0].Target != "broker 0" {
			t.Fatalf("got %+v, %v; want an unknown rate and an error for broker 0", first, answer.Errors)
		}
		wantRate(t, "a group of another broker", &answer.Data.Groups[0].RecordsPerSecond, 1000)
	})
}

func TestOffsetsLoadFollowsANewLeader(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		fake := newLoadFake(t)
		answer := sampleLoad(t, fake, inspect.New(newClient(t, fake)), func() {
			if err := fake.MoveTopicPartition(offsetsTopic, 1, 2); err != nil {
				t.Error(err)
			}
		})
		if answer.Err() != nil {
			t.Fatal(answer.Err())
		}
		wantRate(t, "the moved group", &answer.Data.Groups[0].RecordsPerSecond, 1000)
	})
}

func TestOffsetsLoadObeysItsContext(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		in := inspect.New(newClient(t, newLoadFake(t)))
		short, stop := context.WithTimeout(t.Context(), 2*time.Second)
		defer stop()
		answer, err := in.OffsetsLoad(short, time.Minute)
		if err != nil || answer.Data.Sampled.Duration() > time.Second || answer.Data.Groups == nil || len(answer.Data.Groups) > 0 {
			t.Errorf("with a deadline: got %v, %+v; want a sample of 1 s in which no group wrote", err, answer.Data)
		}

		canceled, cancel := context.WithCancel(t.Context())
		time.AfterFunc(time.Second, cancel)
		answer, err = in.OffsetsLoad(canceled, time.Minute)
		if !errors.Is(err, context.Canceled) || answer.Data != nil {
			t.Errorf("canceled: got %v, %+v; want an error and no rates", err, answer.Data)
		}
	})
}
