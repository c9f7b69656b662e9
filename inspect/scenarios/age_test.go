package scenarios

import (
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/inspect"
	"github.com/groupkit/groupkit/inspect/watch"
	"github.com/groupkit/groupkit/internal/testutil/greynet"
	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
	"github.com/groupkit/groupkit/internal/testutil/slowtest"
)

// writeTransaction produces one record in a transaction, which stays open unless end is given.
func writeTransaction(t *testing.T, fake *kafkatest.Cluster, partition int32, id string, end ...kgo.TransactionEndTry) {
	t.Helper()
	client := fill(t, fake, "orders", partition, 1, kgo.TransactionalID(id))
	for _, commit := range end {
		if err := client.EndTransaction(testContext(t), commit); err != nil {
			t.Fatal(err)
		}
	}
}

func TestAgeOfOldestUnprocessedRecord(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		fake := newFake(t, kfake.SeedTopics(9, "orders"), kfake.SeedTopics(50, offsetsTopic))
		for p := range int32(5) {
			writeTransaction(t, fake, p, "first", kgo.TryCommit) // record at offset 0, marker at 1
		}
		fill(t, fake, "orders", 8, 1)
		soon := &kgo.Record{Topic: "orders", Partition: 7, Timestamp: time.Now().Add(1000 * time.Hour)}
		if err := newClient(t, fake, kgo.RecordPartitioner(kgo.ManualPartitioner())).ProduceSync(testContext(t), soon).FirstErr(); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Hour)
		writeTransaction(t, fake, 1, "second", kgo.TryAbort) // 2 and 3
		writeTransaction(t, fake, 2, "second", kgo.TryAbort)
		time.Sleep(time.Hour)
		fill(t, fake, "orders", 2, 1) // 4
		fill(t, fake, "orders", 5, 2)
		time.Sleep(10*time.Minute - 20*time.Second)
		writeTransaction(t, fake, 3, "open") // 2; brokers abort it after 40 seconds
		time.Sleep(20 * time.Second)
		//                                       0  1  2  3  4  5  6  7  8
		commit(t, fake, "workers", "orders", 0, 1, 1, 1, 1, 1, 0, 0, 7)

		answer, err := inspect.New(newClient(t, fake)).DescribeGroups(testContext(t), inspect.GroupDetails{Lag: true, Age: true}, "workers")
		if err != nil || answer.Err() != nil {
			t.Fatalf("got error %v, errors %+v; want none", err, answer.Errors)
		}
		lag := answer.Data[0].Lag
		for p, test := range []struct {
			what string
			want time.Duration // negative for unknown
		}{
			{"a committed transaction", 2*time.Hour + 10*time.Minute},
			{"an aborted transaction is all that is left", 0},
			{"a record after an aborted transaction", 10 * time.Minute},
			{"an open transaction", 20 * time.Second},
			{"only a transaction marker is left", 0},
			{"the second of two records", 10 * time.Minute},
			{"an empty log", 0},
			{"a future timestamp", -1},
			{"committed beyond the end", -1},
		} {
			got := lag.Partitions[p].Age
			switch {
			case test.want < 0 && got != nil:
				t.Errorf("%s: %v, want unknown", test.what, got)
			case test.want >= 0 && (got == nil || got.Duration() < test.want || got.Duration() > test.want+time.Second):
				t.Errorf("%s: %v, want %v", test.what, got, test.want)
			}
		}
		if lag.Age != nil {
			t.Errorf("got group age %v, want nil because a partition's age is unknown", lag.Age)
		}
		if older := lag.Older(2 * time.Hour); older == nil || !*older {
			t.Errorf("Older(2h) = %v, want true", older)
		}
		if older := lag.Older(3 * time.Hour); older != nil {
			t.Errorf("Older(3h) = %v, want nil", *older)
		}
		if exceeds := lag.Exceeds(1000); exceeds != nil {
			t.Errorf("Exceeds(1000) = %v, want nil", *exceeds)
		}
	})
}

func TestAgeIsUnknownWithoutRead(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		fake := newFake(t, kfake.SeedTopics(1, "orders"), kfake.SeedTopics(50, offsetsTopic))
		fill(t, fake, "orders", 0, 2)
		commit(t, fake, "workers", "orders", 1)
		fake.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.Fetch}, Topic: "orders", Err: kerr.TopicAuthorizationFailed, Count: -1})
		answer, err := inspect.New(newClient(t, fake)).DescribeGroups(testContext(t), inspect.GroupDetails{Lag: true, Age: true}, "workers")
		if err != nil || answer.Err() != nil {
			t.Fatalf("got error %v, errors %+v; want none", err, answer.Errors)
		}
		if lag := answer.Data[0].Lag; lag.Age != nil || lag.Partitions[0].Age != nil || lag.Records != 1 {
			t.Errorf("got lag %+v, want 1 record and no age", lag)
		}
		if len(answer.Warnings) > 0 {
			t.Errorf("got warnings %v, want none", answer.Warnings)
		}
	})
}

// A rate limit rules out the estimate. READ is still optional, and programs may treat any warning as a failure.
func TestAgeWithoutReadHasNoWarningUnderARateLimit(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		fake := newFake(t, kfake.SeedTopics(1, "orders"), kfake.SeedTopics(50, offsetsTopic))
		fill(t, fake, "orders", 0, 5)
		commit(t, fake, "workers", "orders", 1)
		fake.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.Fetch}, Topic: "orders", Err: kerr.TopicAuthorizationFailed, Count: -1})
		in := inspect.New(newClient(t, fake), inspect.Rate(100))
		answer, err := in.DescribeGroups(testContext(t), inspect.GroupDetails{Lag: true, Age: true}, "workers")
		if err != nil || answer.Err() != nil {
			t.Fatalf("got error %v, errors %+v; want none", err, answer.Errors)
		}
		if len(answer.Warnings) > 0 {
			t.Errorf("got warnings %v, want none", answer.Warnings)
		}
		if older := answer.Data[0].Lag.Older(time.Hour); older != nil {
			t.Errorf("got Older %t, want it unknown", *older)
		}
	})
}

// Groups at different offsets of a partition share fetches, even if a batch is too large for the
// shared request.
func TestAgesTakeFewRequests(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		fake := newFake(t, kfake.SeedTopics(2, "orders"), kfake.SeedTopics(50, offsetsTopic))
		client := newClient(t, fake, kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerBatchCompression(kgo.NoCompression()))
		began := time.Now()
		var groups []string
		for p := range int32(2) {
			var batch []*kgo.Record
			for i := range 20 {
				batch = append(batch, &kgo.Record{Topic: "orders", Partition: p, Value: make([]byte, 2000), Timestamp: began.Add(time.Duration(i-100) * time.Minute)})
			}
			if err := client.ProduceSync(testContext(t), batch...).FirstErr(); err != nil {
				t.Fatal(err)
			}
		}
		for i := range 20 {
			groups = append(groups, fmt.Sprintf("group-%02d", i))
			commit(t, fake, groups[i], "orders", int64(i), int64(i))
		}
		fetched := fake.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.Fetch}, Observe: true, Count: -1})
		answer, err := inspect.New(newClient(t, fake)).DescribeGroups(testContext(t), inspect.GroupDetails{Lag: true, Age: true}, groups...)
		if err != nil || answer.Err() != nil {
			t.Fatalf("got error %v, errors %+v; want none", err, answer.Errors)
		}
		for i, group := range answer.Data {
			want := time.Since(began) + time.Duration(100-i)*time.Minute
			if got := group.Lag.Age; got == nil || got.Duration() > want || got.Duration() < want-time.Second {
				t.Errorf("%s: %v, want %v", group.Group, got, want)
			}
		}
		if fetched.Hits() > 4 {
			t.Errorf("got %d fetches for two partitions, want at most two each", fetched.Hits())
		}
	})
}

// abortMegabytes writes about that much to partition 0 of "orders", in a transaction that aborts.
func abortMegabytes(t *testing.T, fake *kafkatest.Cluster, megabytes int) {
	t.Helper()
	client := newClient(t, fake, kgo.TransactionalID("large"), kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerBatchCompression(kgo.NoCompression()))
	err := client.BeginTransaction()
	for range 2 * megabytes {
		err = errors.Join(err, client.ProduceSync(t.Context(), &kgo.Record{Topic: "orders", Value: make([]byte, 1<<19)}).FirstErr())
	}
	if err = errors.Join(err, client.EndTransaction(t.Context(), kgo.TryAbort)); err != nil {
		t.Fatal(err)
	}
}

func TestAgesContinuePastManyAbortedRecords(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		fake := newFake(t, kfake.SeedTopics(1, "orders"), kfake.SeedTopics(50, offsetsTopic))
		abortMegabytes(t, fake, 7)
		commit(t, fake, "workers", "orders", 0)
		in := inspect.New(newClient(t, fake))
		for call, isKnown := range []bool{false, true, true} {
			answer, err := in.DescribeGroups(testContext(t), inspect.GroupDetails{Lag: true, Age: true}, "workers")
			if err != nil {
				t.Fatal(err)
			}
			isTruncated := len(answer.Warnings) == 1 && answer.Warnings[0].Code == inspect.CodeLogTruncated
			if age := answer.Data[0].Lag.Age; (age != nil) != isKnown || isTruncated == isKnown {
				t.Errorf("call %d: got the age %v and the warnings %v, want an age instead of a warning: %t", call, age, answer.Warnings, isKnown)
			}
		}
	})
}

func TestAgesOfLargeBatchesShareFetchesWithinTheBudget(t *testing.T) {
	slowtest.SkipIfShort(t)
	for name, test := range map[string]struct{ partitions, batchBytes, minKnown, maxKnown, maxFetches int }{
		"within the budget": {120, 50_000, 120, 120, 6},
		"over the budget":   {80, 990_000, 64, 73, 30},
	} {
		kafkatest.InVirtualTime(t, func(t *testing.T) {
			fake := newFake(t, kfake.NumBrokers(1), kfake.SeedTopics(int32(test.partitions), "archive"), kfake.SeedTopics(1, "small", offsetsTopic))
			client := newClient(t, fake, kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerBatchCompression(kgo.NoCompression()))
			value := make([]byte, test.batchBytes)
			for p := range int32(test.partitions) {
				if err := client.ProduceSync(t.Context(), &kgo.Record{Topic: "archive", Partition: p, Value: value}).FirstErr(); err != nil {
					t.Fatal(err)
				}
			}
			fill(t, fake, "small", 0, 1)
			commit(t, fake, "behind", "archive", make([]int64, test.partitions)...)
			commit(t, fake, "neighbor", "small", 0)
			link := fake.NewLink(t)
			var fetches atomic.Int32
			link.OnRequest(func(_ *greynet.Conn, key kmsg.Key) {
				if key == kmsg.Fetch {
					fetches.Add(1)
				}
			})
			answer, err := inspect.New(newClient(t, fake, kgo.Dialer(link.Dial))).DescribeGroups(testContext(t), inspect.GroupDetails{Lag: true, Age: true}, "behind", "neighbor")
			if err != nil || answer.Data[1].Lag.Age == nil {
				t.Fatalf("%s: got %v and the warnings %v, want the neighbor's age", name, err, answer.Warnings)
			}
			known := len(slices.DeleteFunc(answer.Data[0].Lag.Partitions, func(p inspect.PartitionLag) bool { return p.Age == nil }))
			if known < test.minKnown || known > test.maxKnown || int(fetches.Load()) > test.maxFetches || (len(answer.Warnings) > 0) != (known < test.partitions) {
				t.Errorf("%s: got %d ages from %d fetches, and the warnings %v; want %+v, and a warning if any is missing", name, known, fetches.Load(), answer.Warnings, test)
			}
		})
	}
}

func setConfigs(t *testing.T, fake *kafkatest.Cluster, topic string, configs map[string]string) {
	t.Helper()
	var changes []kadm.AlterConfig
	for name, value := range configs {
		changes = append(changes, kadm.AlterConfig{Name: name, Value: &value})
	}
	changed, err := kadm.NewClient(newClient(t, fake)).AlterTopicConfigs(testContext(t), changes, topic)
	if err != nil || changed[0].Err != nil {
		t.Fatalf("got error %v, changed %+v; want no errors", err, changed)
	}
}

func TestLostInIsWhenRetentionMayDeleteTheRecord(t *testing.T) {
	for name, test := range map[string]struct {
		configs map[string]string
		want    time.Duration // negative for unknown
	}{
		"later":         {map[string]string{"retention.ms": "3600000"}, 50 * time.Minute},
		"at any moment": {map[string]string{"retention.ms": "60000"}, 0},
		"never":         {map[string]string{"retention.ms": "-1"}, -1},
		"compacted":     {map[string]string{"retention.ms": "3600000", "cleanup.policy": "compact"}, -1},
		"compacted too": {map[string]string{"retention.ms": "3600000", "cleanup.policy": "compact,delete"}, 50 * time.Minute},
		"size limit":    {map[string]string{"retention.ms": "3600000", "retention.bytes": "1000000"}, 50 * time.Minute},
		"overflow":      {map[string]string{"retention.ms": "9223372036854775807"}, 290 * 365 * 24 * time.Hour},
	} {
		t.Run(name, func(t *testing.T) {
			kafkatest.InVirtualTime(t, func(t *testing.T) {
				fake := newFake(t, kfake.SeedTopics(2, "orders"), kfake.SeedTopics(50, offsetsTopic))
				setConfigs(t, fake, "orders", test.configs)
				fill(t, fake, "orders", 0, 2)
				time.Sleep(10 * time.Minute)
				fill(t, fake, "orders", 1, 2)
				commit(t, fake, "workers", "orders", 1, 1)
				answer, err := inspect.New(newClient(t, fake)).DescribeGroups(testContext(t), inspect.GroupDetails{Lag: true, Age: true}, "workers")
				if err != nil || answer.Err() != nil {
					t.Fatalf("got error %v, errors %+v; want none", err, answer.Errors)
				}
				lag := answer.Data[0].Lag
				for what, got := range map[string]*watch.Millis{"the partition": lag.Partitions[0].LostIn, "the group": lag.LostIn} {
					switch {
					case test.want < 0 && got != nil:
						t.Errorf("%s loses records in %v, want unknown", what, got)
					case test.want >= 0 && (got == nil || got.Duration() > test.want && test.want < 24*time.Hour || got.Duration() < test.want-time.Second):
						t.Errorf("%s loses records in %v, want %v", what, got, test.want)
					}
				}
			})
		})
	}
}

// A record is fetched again only if the committed offset moved or the topic is compacted.
func TestAgesAreCached(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		fake := newFake(t, kfake.SeedTopics(1, "orders", "states"), kfake.SeedTopics(50, offsetsTopic))
		setConfigs(t, fake, "states", map[string]string{"cleanup.policy": "compact"})
		fetched := fake.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.Fetch}, Observe: true, Count: -1})
		in := inspect.New(newClient(t, fake))
		began := time.Now()
		ageOf := func(group string) time.Duration {
			t.Helper()
			answer, err := in.DescribeGroups(testContext(t), inspect.GroupDetails{Lag: true, Age: true}, group)
			if err != nil || answer.Err() != nil || answer.Data[0].Lag.Age == nil {
				t.Fatalf("got error %v, answer %+v; want an age and no errors", err, answer)
			}
			return answer.Data[0].Lag.Age.Duration()
		}
		for _, topic := range []string{"orders", "states"} {
			fill(t, fake, topic, 0, 1)
			time.Sleep(time.Hour)
			fill(t, fake, topic, 0, 1)
		}
		commit(t, fake, "workers", "orders", 0)
		commit(t, fake, "keepers", "states", 0)
		for _, test := range []struct {
			what    string
			do      func()
			group   string
			written time.Duration // since the test began
			fetches int
		}{
			{"the first time", func() {}, "workers", 0, 1},
			{"later", func() { time.Sleep(5 * time.Minute) }, "workers", 0, 0},
			{"after new records", func() { fill(t, fake, "orders", 0, 1) }, "workers", 0, 0},
			{"after a commit", func() { commit(t, fake, "workers", "orders", 1) }, "workers", time.Hour, 1},
			{"of a compacted topic", func() {}, "keepers", time.Hour, 1},
			{"after the record was compacted", func() { time.Sleep(time.Hour) }, "keepers", 2 * time.Hour, 1},
		} {
			test.do()
			before := fetched.Hits()
			want := time.Since(began) - test.written
			if got := ageOf(test.group); got < want-time.Second || got > want+time.Second {
				t.Errorf("%s: the age is %v, want %v", test.what, got, want)
			}
			if got := int(fetched.Hits() - before); got != test.fetches {
				t.Errorf("%s: %d fetches, want %d", test.what, got, test.fetches)
			}
		}
	})
}

// Without READ, ages come from a timestamp search with ListOffsets.
func TestAgesWithoutReadAreAccurateToASecond(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		fake := newFake(t, kfake.SeedTopics(1, "orders"), kfake.SeedTopics(50, offsetsTopic))
		client := newClient(t, fake)
		began := time.Now()
		minutes := []int{9000, 8000, 8000, 8000, 500, 499, 498, 30, 1, 0} // ago
		for _, ago := range minutes {
			r := &kgo.Record{Topic: "orders", Timestamp: began.Add(-time.Duration(ago) * time.Minute)}
			if err := client.ProduceSync(testContext(t), r).FirstErr(); err != nil {
				t.Fatal(err)
			}
		}
		var groups []string
		for at := range minutes {
			groups = append(groups, fmt.Sprintf("group-%d", at))
			commit(t, fake, groups[at], "orders", int64(at))
		}
		fake.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.Fetch}, Topic: "orders", Err: kerr.TopicAuthorizationFailed, Count: -1})
		requests := fake.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.ListOffsets}, Observe: true, Count: -1})
		answer, err := inspect.New(newClient(t, fake)).DescribeGroups(testContext(t), inspect.GroupDetails{Lag: true, Age: true}, groups...)
		if err != nil || answer.Err() != nil {
			t.Fatalf("got error %v, errors %+v; want none", err, answer.Errors)
		}
		for at, group := range answer.Data {
			want, got := time.Since(began)+time.Duration(minutes[at])*time.Minute, group.Lag.Age
			switch {
			case at == len(minutes)-1 && got != nil:
				t.Errorf("%s: got age %v, want nil because the last offset may be a transaction marker", group.Group, got)
			case at < len(minutes)-1 && (got == nil || got.Duration() > want+time.Second || got.Duration() < want-time.Second):
				t.Errorf("%s: %v, want %v", group.Group, got, want)
			}
		}
		if requests.Hits() > 80 {
			t.Errorf("got %d ListOffsets requests, want at most 80: the searches should share results", requests.Hits())
		}
	})
}
