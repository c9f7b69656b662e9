package scenarios

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/inspect"
	"github.com/groupkit/groupkit/inspect/live"
	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
)

func TestOldLogIsBisectedIfKafkaFindsNoRecordSinceATime(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		fake := newFake(t, kfake.SeedTopics(50, offsetsTopic))
		const seconds, perSecond = 20, 3
		began := time.Now()
		for second := range seconds {
			commit := commitRecord("workers", second)
			commit.Timestamp = began.Add(time.Duration(second) * time.Second)
			writeLog(t, fake, "workers", slices.Repeat([]kgo.Record{commit}, perSecond)...)
		}
		kafkatest.EmptySegment(fake, began.Add(time.Hour))
		in := inspect.New(newClient(t, fake))
		for second := -1; second <= seconds+1; second++ {
			answer, err := in.OffsetsLog(testContext(t), "workers", inspect.LogRange{Since: began.Add(time.Duration(second) * time.Second)})
			if err != nil || answer.Err() != nil {
				t.Fatal(err, answer.Errors)
			}
			want := perSecond * min(max(seconds-second, 0), seconds)
			if got := answer.Data; len(got.Entries) != want || !got.Complete {
				t.Errorf("since second %d: got %d entries (complete: %t), want all %d", second, len(got.Entries), got.Complete, want)
			}
		}
	})
}

// newOldGroup returns a stable group whose last rebalance is beyond the default budget, and an hour old.
func newOldGroup(t *testing.T) *kafkatest.Cluster {
	fake := newFake(t, kfake.SeedTopics(50, offsetsTopic), kfake.SeedTopics(1, "orders"))
	fakeGroup(fake, describedGroup("Stable", "consumer", joinedMember("a", -1, "")))
	writeOldLog(t, fake)
	time.Sleep(time.Hour)
	return fake
}

func TestOldLogIsExplainedUnlessTheCallerSetsABudget(t *testing.T) {
	for name, c := range map[string]struct {
		options     []inspect.Option
		hasDeadline bool
		isRead      bool
	}{
		"a deadline":  {hasDeadline: true, isRead: true},
		"no deadline": {isRead: true},
		"a budget":    {options: []inspect.Option{inspect.LogBudget(0, 0, 0)}, hasDeadline: true},
	} {
		t.Run(name, func(t *testing.T) {
			kafkatest.InVirtualTime(t, func(t *testing.T) {
				in := inspect.New(newClient(t, newOldGroup(t)), c.options...)
				ctx := t.Context()
				if c.hasDeadline {
					ctx = testContext(t)
				}
				answer, err := in.Explain(ctx, "workers", inspect.Explaining{Since: time.Minute, NoLag: true})
				if err != nil {
					t.Fatal(err)
				}
				if isRead := !strings.Contains(fmt.Sprint(answer.Warnings), "rebalance history is missing"); isRead != c.isRead {
					t.Errorf("got the warnings %v, want the history to be read: %t", answer.Warnings, c.isRead)
				}
				time.Sleep(2 * time.Second) // lets an abandoned fetch finish
			})
		})
	}
}

func TestOldLogIsExplainedOnlyBackToTheRebalanceBeforeThePeriod(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		fake := newOldGroup(t)
		writeLog(t, fake, "workers", kafkatest.GroupRecord("workers", "a", 6))
		time.Sleep(time.Hour)
		began := time.Now()
		how := inspect.Explaining{Since: time.Minute, Until: began.Add(-time.Second)}
		answer, err := inspect.New(newClient(t, fake)).Explain(testContext(t), "workers", how)
		if err != nil || len(answer.Errors)+len(answer.Warnings) > 0 {
			t.Fatal(err, answer.Errors, answer.Warnings)
		}
		// Three lookups by time, and the 3 s of the default budget. The whole log would take twice as long.
		if took := time.Since(began); took > 7*time.Second {
			t.Errorf("got an answer after %v of virtual time, want at most 7 s", took)
		}
	})
}

func TestOldLogHasTheLeaderOfAPlan(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		in := inspect.New(newClient(t, newOldGroup(t)))
		answer, err := live.Read(testContext(t), in, "workers", live.Options{})
		if err != nil || !answer.Data.Problem.Members[0].Leader {
			t.Errorf("got %v and the warnings %v, want the only member as the leader", err, answer.Warnings)
		}
		time.Sleep(2 * time.Second) // lets an abandoned fetch finish
	})
}

func TestOldLogIsCompactedDuringASampleOfItsLoad(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		fake := newLoadFake(t)
		// Of the busiest partition's 5,000 records, only the last 1,000 are left.
		fake.ControlKey(int16(kmsg.Fetch), func(req kmsg.Request) (kmsg.Response, error, bool) {
			fake.KeepControl()
			if p := &req.(*kmsg.FetchRequest).Topics[0].Partitions[0]; p.Partition == 1 {
				p.FetchOffset = max(p.FetchOffset, 4000)
			}
			return nil, nil, false
		})
		producer := newClient(t, fake, kgo.RecordPartitioner(kgo.ManualPartitioner()))
		var answer inspect.Answer[*inspect.OffsetsLoad]
		sampled := make(chan error)
		go func() {
			var err error
			answer, err = inspect.New(newClient(t, fake)).OffsetsLoad(testContext(t), 5*time.Second)
			sampled <- err
		}()
		time.Sleep(time.Second)
		for batch := range slices.Chunk(offsetCommits("hot", 1, 5000), 100) {
			if err := producer.ProduceSync(t.Context(), batch...).FirstErr(); err != nil {
				t.Error(err)
			}
		}
		if err := <-sampled; err != nil || len(answer.Data.Groups) != 1 {
			t.Fatalf("got %v and %+v, want one group", err, answer)
		}
		hot := answer.Data.Groups[0]
		wantRate(t, "the group", &hot.RecordsPerSecond, 1000)
		if !hot.Estimated {
			t.Error("got an exact rate, want it marked as estimated")
		}
	})
}
