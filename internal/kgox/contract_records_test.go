package kgox_test

// Contracts with kgo about fetching, committing and producing. See contract_group_test.go.

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/internal/kgox"
	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
)

// commitFirstRecord commits offset 1 of "t", and passes the request to see unless that is nil.
func commitFirstRecord(t *testing.T, client *kgo.Client, see func(*kmsg.OffsetCommitRequest)) (err error) {
	client.CommitOffsetsSync(t.Context(), map[string]map[int32]kgo.EpochOffset{"t": {0: {Epoch: -1, Offset: 1}}},
		func(_ *kgo.Client, req *kmsg.OffsetCommitRequest, _ *kmsg.OffsetCommitResponse, failed error) {
			err = failed
			if see != nil {
				see(req)
			}
		})
	return err
}

// pollErrors polls for a while and returns the times at which it got target.
func pollErrors(t *testing.T, client *kgo.Client, d time.Duration, target error) (at []time.Duration) {
	for began := time.Now(); time.Since(began) < d; {
		pollFor(t, client, d-time.Since(began)).EachError(func(_ string, _ int32, err error) {
			if errors.Is(err, target) {
				at = append(at, time.Since(began))
			}
		})
	}
	return at
}

func wantFirstOffset(t *testing.T, client *kgo.Client, want int64) {
	t.Helper()
	fetches := pollFor(t, client, 30*time.Second)
	if err := fetches.Err(); err != nil {
		t.Fatalf("polled %v, want offset %d", err, want)
	}
	if got := fetches.Records()[0].Offset; got != want {
		t.Fatalf("polled offset %d, want %d", got, want)
	}
}

// Relied on by commit.Committer.
func TestKgoCommitsInTheCurrentGenerationWithTopicNameAndID(t *testing.T) {
	contract(t, func(t *testing.T, cluster *kafkatest.Cluster) {
		produce(t, cluster, 1)
		client := groupClient(t, cluster)
		wantFirstOffset(t, client, 0)
		_, polledIn := client.GroupMetadata()
		client.ForceRebalance()
		time.Sleep(10 * time.Second)
		id, generation := client.GroupMetadata()
		err := commitFirstRecord(t, client, func(req *kmsg.OffsetCommitRequest) {
			if req.MemberID != id || req.Generation != generation || generation == polledIn {
				t.Errorf("got a commit of %s in generation %d, want %s in %d, after %d", req.MemberID, req.Generation, id, generation, polledIn)
			}
			if got, want := req.Topics[0], cluster.TopicInfo("t").TopicID; got.Topic != "t" || got.TopicID != want {
				t.Errorf("got topic %q with id %x, want \"t\" with %x", got.Topic, got.TopicID, want)
			}
		})
		if err != nil {
			t.Error(err)
		}
	})
}

// Relied on by start.Resolver.IsInitial, which tells a committed offset from none by comparing.
func TestKgoPassesTheStartOffsetForAPartitionWithoutACommit(t *testing.T) {
	contract(t, func(t *testing.T, cluster *kafkatest.Cluster) {
		produce(t, cluster, 2)
		for _, committed := range []bool{false, true} {
			fetched := make(chan kgo.Offset, 1)
			client := groupClient(t, cluster, kgo.ConsumeStartOffset(kgo.NewOffset().AtEnd()),
				kgo.AdjustFetchOffsetsFn(func(_ context.Context, offsets map[string]map[int32]kgo.Offset) (map[string]map[int32]kgo.Offset, error) {
					fetched <- offsets["t"][0]
					return offsets, nil
				}))
			got, start := <-fetched, client.OptValue(kgo.ConsumeStartOffset).(kgo.Offset)
			wrongCommit := committed && got.EpochOffset().Offset != 1
			if (got == start) == committed || wrongCommit {
				t.Errorf("committed: %t; got %#v for the start offset %#v, want them equal only without a commit", committed, got, start)
			}
			if err := commitFirstRecord(t, client, nil); err != nil {
				t.Fatal(err)
			}
			client.Close()
		}
	})
}

// Relied on by fetch.Fetcher.rewind and fetch.Fetcher.Seek.
func TestKgoSetOffsetsRewindsAPausedPartition(t *testing.T) {
	contract(t, func(t *testing.T, cluster *kafkatest.Cluster) {
		produce(t, cluster, 3)
		client := groupClient(t, cluster)
		wantFirstOffset(t, client, 0)
		produce(t, cluster, 1) // buffered, and not polled
		time.Sleep(time.Second)
		partition := map[string][]int32{"t": {0}}
		client.PauseFetchPartitions(partition)
		client.SetOffsets(map[string]map[int32]kgo.EpochOffset{"t": {0: {Epoch: -1, Offset: 1}}})
		if n := pollFor(t, client, 10*time.Second).NumRecords(); n > 0 {
			t.Fatalf("polled %d records of a paused partition, want none", n)
		}
		client.ResumeFetchPartitions(partition)
		wantFirstOffset(t, client, 1)
	})
}

// Relied on by fetch.Fetcher.renew.
func TestKgoRestartFetchesStartsANewFetchSession(t *testing.T) {
	contract(t, func(t *testing.T, cluster *kafkatest.Cluster) {
		produce(t, cluster, 1)
		client := groupClient(t, cluster)
		wantFirstOffset(t, client, 0)
		time.Sleep(time.Second)
		var sent atomic.Bool
		cluster.ControlKey(int16(kmsg.Fetch), func(r kmsg.Request) (kmsg.Response, error, bool) {
			if req := r.(*kmsg.FetchRequest); len(req.Topics) > 0 && req.Topics[0].Partitions[0].PartitionMaxBytes == 1000 {
				sent.Store(true)
			}
			return nil, nil, false
		})
		client.UpdateFetchMaxBytes(1<<20, 1000)
		time.Sleep(time.Minute)
		before := sent.Load()
		kgox.RestartFetches(client, map[kgox.TopicPartition]kgo.EpochOffset{kgox.TP("t", 0): {Epoch: 0, Offset: 1}})
		time.Sleep(time.Second)
		if before || !sent.Load() {
			t.Errorf("the new limit was sent before the restart: %t, and after it: %t; want only after it", before, sent.Load())
		}
	})
}

// Relied on by fetch.fetchError.persists and fetch.reviveAfter.
func TestKgoRepeatsAFetchErrorWithinSeconds(t *testing.T) {
	contract(t, func(t *testing.T, cluster *kafkatest.Cluster) {
		client := groupClient(t, cluster)
		time.Sleep(10 * time.Second)
		cluster.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.Fetch}, Topic: "t", Err: kerr.TopicAuthorizationFailed, Count: -1})
		at := append(pollErrors(t, client, time.Minute, kerr.TopicAuthorizationFailed), time.Minute)
		if len(at) < 3 || at[1]-at[0] >= 5*time.Second {
			t.Fatalf("got errors at %v, want the second within 5 s of the first", at)
		}
		for i := 1; i < len(at); i++ {
			if gap := at[i] - at[i-1]; gap >= 15*time.Second {
				t.Errorf("got %s between errors, want less than 15 s", gap)
			}
		}
	})
}

// Relied on by revive and resubscribe in package fetch.
func TestKgoDropsAPartitionWhoseOffsetItMayNotRead(t *testing.T) {
	contract(t, func(t *testing.T, cluster *kafkatest.Cluster) {
		produce(t, cluster, 1)
		cluster.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.OffsetFetch}, Topic: "t", Err: kerr.TopicAuthorizationFailed})
		client := groupClient(t, cluster)
		if err := pollFor(t, client, time.Minute).Err0(); !errors.Is(err, kerr.TopicAuthorizationFailed) {
			t.Fatalf("polled %v, want TOPIC_AUTHORIZATION_FAILED", err)
		}
		if err := pollFor(t, client, time.Minute).Err0(); !errors.Is(err, context.DeadlineExceeded) {
			t.Fatalf("polled %v, want neither records nor another error", err)
		}
		client.PurgeTopicsFromConsuming("t")
		client.AddConsumeTopics("t")
		wantFirstOffset(t, client, 0)
	})
}

// Relied on by findGap and checkEmptied in package consume, which report the gap instead.
func TestKgoSkipsDeletedRecordsSilently(t *testing.T) {
	contract(t, func(t *testing.T, cluster *kafkatest.Cluster) {
		produce(t, cluster, 5)
		if err := cluster.DeleteRecords("t", 0, 3); err != nil {
			t.Fatal(err)
		}
		client := groupClient(t, cluster, kgo.AdjustFetchOffsetsFn(func(context.Context, map[string]map[int32]kgo.Offset) (map[string]map[int32]kgo.Offset, error) {
			return map[string]map[int32]kgo.Offset{"t": {0: kgo.NewOffset().At(1)}}, nil
		}))
		wantFirstOffset(t, client, 3)
	})
}

// Relied on by consume.Run.fetchFailed, for which the first polled UNKNOWN_TOPIC_ID means a recreated topic.
func TestKgoPollsUnknownTopicIDOnlyIfItPersists(t *testing.T) {
	for count, want := range map[int]bool{5: false, -1: true} {
		contract(t, func(t *testing.T, cluster *kafkatest.Cluster) {
			produce(t, cluster, 1)
			client := groupClient(t, cluster)
			wantFirstOffset(t, client, 0)
			cluster.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.Fetch}, Topic: "t", Err: kerr.UnknownTopicID, Count: count})
			if at := pollErrors(t, client, time.Minute, kerr.UnknownTopicID); len(at) > 0 != want {
				t.Errorf("%d faults: got errors at %v, want any: %t", count, at, want)
			}
		})
	}
}

// produceHooks are kgo's hooks for buffered and unbuffered records.
type produceHooks struct{ buffered, unbuffered func(*kgo.Record) }

func (h produceHooks) OnProduceRecordBuffered(r *kgo.Record)            { h.buffered(r) }
func (h produceHooks) OnProduceRecordUnbuffered(r *kgo.Record, _ error) { h.unbuffered(r) }

// Relied on by consume.outputHook.
func TestKgoBuffersOnTheProducingGoroutineAndKeepsAReplacedContext(t *testing.T) {
	contract(t, func(t *testing.T, cluster *kafkatest.Cluster) {
		live, cancel := context.WithCancel(t.Context())
		defer cancel()
		canceled, cancelNow := context.WithCancel(t.Context())
		cancelNow()
		for _, c := range []struct {
			given, replacement context.Context
			want               error
		}{{canceled, live, nil}, {live, canceled, context.Canceled}} {
			producer := goroutineID()
			var kept atomic.Bool
			client := cluster.NewClient(t, kgo.WithHooks(produceHooks{
				buffered: func(r *kgo.Record) {
					if goroutineID() != producer || r.Context != c.given {
						t.Error("got the hook on another goroutine or with another context, want those of Produce")
					}
					r.Context = c.replacement
				},
				unbuffered: func(r *kgo.Record) { kept.Store(r.Context == c.replacement) },
			}))
			done := make(chan error, 1)
			client.Produce(t.Context(), &kgo.Record{Topic: "t", Context: c.given}, func(_ *kgo.Record, err error) { done <- err })
			if err := <-done; !errors.Is(err, c.want) || !kept.Load() {
				t.Errorf("got %v, with the replaced context in the second hook: %t; want %v and true", err, kept.Load(), c.want)
			}
		}
	})
}

// keyCounter counts the values that are requested from it.
type keyCounter struct {
	context.Context
	keys int
}

func (c *keyCounter) Value(any) any { c.keys++; return nil }

// Relied on by recycleKey in package callstate.
func TestKgoRecycleRequestsOneContextValue(t *testing.T) {
	var ctx keyCounter
	(&kgo.Record{Context: &ctx}).Recycle()
	if ctx.keys != 1 {
		t.Errorf("got %d requests for a value, want 1", ctx.keys)
	}
}

// produce writes records to "t", each in its own batch.
func produce(t *testing.T, cluster *kafkatest.Cluster, records int) {
	t.Helper()
	client := cluster.NewClient(t)
	defer client.Close()
	for range records {
		if err := client.ProduceSync(t.Context(), &kgo.Record{Topic: "t"}).FirstErr(); err != nil {
			t.Fatal(err)
		}
	}
}

// Relied on by fetch.Fetcher.poll.
func TestKgoFetchesAgainOnlyAfterTheLastRecordIsPolled(t *testing.T) {
	contract(t, func(t *testing.T, cluster *kafkatest.Cluster) {
		produce(t, cluster, 3)
		link := cluster.NewLink(t)
		client := groupClient(t, cluster, kgo.Dialer(link.Dial))
		client.PollRecords(t.Context(), 2)
		time.Sleep(time.Second)
		if got := client.BufferedFetchRecords(); got != 1 {
			t.Fatalf("got %d buffered records, want 1", got)
		}
		partition := map[string][]int32{"t": {0}}
		client.PauseFetchPartitions(partition)
		polled := pollFor(t, client, time.Second).NumRecords()
		if fetches := link.Counts().Requests[kmsg.Fetch]; polled != 0 || fetches != 1 {
			t.Errorf("got %d records after the pause and %d fetches, want 0 and 1", polled, fetches)
		}
		client.ResumeFetchPartitions(partition)
		wantFirstOffset(t, client, 2)
	})
}
