package scenarios

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"math/rand/v2"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/inspect"
	"github.com/groupkit/groupkit/inspect/predict"
	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
	"github.com/groupkit/groupkit/internal/testutil/randomtest"
)

// abandonedFor is how long a ListPartitionReassignments request can outlive its caller: kgox's minOverdueAfter.
const abandonedFor = 5 * time.Second

// A service embeds the inspector, and passes on the contexts of its own clients. Its cluster has ZooKeeper.
type service struct {
	t         *testing.T
	random    *rand.Rand
	brokers   int
	roundTrip time.Duration
	zooKeeper *kafkatest.ZooKeeper
	client    *kgo.Client
	reused    []*inspect.Inspector // empty if each call has its own Inspector
	servedAt  time.Time            // when the last call of serve returned
}

// inRandomService runs test with a service that has made no call yet.
func inRandomService(t *testing.T, r *rand.Rand, test func(*testing.T, *service)) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		s := &service{t: t, random: r, brokers: 1 + 2*r.IntN(2)}
		fake := newFake(t, kfake.NumBrokers(s.brokers), kfake.SeedTopics(1, "orders", "__consumer_offsets"), kafkatest.WithoutKRaft())
		fill(t, fake, "orders", 0, 2)
		commit(t, fake, "workers", "orders", 0)

		s.roundTrip = s.between(time.Millisecond, 150*time.Millisecond)
		s.zooKeeper = fake.NewZooKeeper(t, kmsg.DescribeConfigs)
		s.zooKeeper.SetLatency(s.roundTrip, 0)
		s.zooKeeper.AccessTime = s.between(time.Millisecond, 2*time.Second)
		s.zooKeeper.StopsController = r.IntN(2) == 0
		s.client = newClient(t, fake, kgo.Dialer(s.zooKeeper.Dial))
		test(t, s)
	})
}

// between draws a duration. Each order of magnitude is equally likely.
func (s *service) between(least, most time.Duration) time.Duration {
	factor := math.Pow(float64(most)/float64(least), s.random.Float64())
	return time.Duration(float64(least) * factor)
}

// reuse makes the calls share that many Inspectors. With 0, each has its own.
func (s *service) reuse(inspectors int) {
	for range inspectors {
		s.reused = append(s.reused, inspect.New(s.client))
	}
}

func (s *service) inspector() *inspect.Inspector {
	if len(s.reused) > 0 {
		return s.reused[s.random.IntN(len(s.reused))]
	}
	return inspect.New(s.client)
}

// stopZooKeeperSoon begins an outage before the first call, or among the calls. It returns the outage's end.
func (s *service) stopZooKeeperSoon(outage time.Duration) time.Time {
	delay := s.between(time.Millisecond, 10*time.Second)
	start := time.AfterFunc(delay, func() { s.zooKeeper.StopFor(outage) })
	s.t.Cleanup(func() { start.Stop() })
	return time.Now().Add(delay + outage)
}

// serve starts up to 40 overlapping calls within the given time, and waits for them.
func (s *service) serve(within time.Duration) {
	defer func() { s.servedAt = time.Now() }()
	end := time.Now().Add(within)
	longestTimeout := s.between(300*time.Millisecond, 30*time.Second)
	patience := s.between(200*time.Millisecond, 5*time.Minute)
	interval := s.between(100*time.Millisecond, 20*time.Second)
	var calls sync.WaitGroup
	defer calls.Wait()
	for range 40 {
		call := s.drawCall()
		timeout := s.between(max(longestTimeout/10, 300*time.Millisecond), longestTimeout)
		cancelAfter := s.between(patience/10, patience)
		calls.Go(func() { s.wantReturnOnTime(call, timeout, cancelAfter) })
		pause := s.between(interval/10, interval)
		if pause > time.Until(end) {
			return
		}
		time.Sleep(pause)
	}
}

// drawCall returns one of the calls that read topic configs.
func (s *service) drawCall() func(context.Context) {
	in := s.inspector()
	calls := []func(context.Context){
		func(ctx context.Context) { _, _ = in.Partitions(ctx, "orders") },
		func(ctx context.Context) { _, _ = in.Predict(ctx, predict.Crash(0)) },
		func(ctx context.Context) {
			_, _ = in.DescribeGroups(ctx, inspect.GroupDetails{Lag: true, Age: true}, "workers")
		},
	}
	return calls[s.random.IntN(len(calls))]
}

func (s *service) wantReturnOnTime(call func(context.Context), timeout, cancelAfter time.Duration) {
	ctx, cancel := context.WithTimeout(s.t.Context(), timeout)
	defer cancel()
	canceling := time.AfterFunc(cancelAfter, cancel)
	defer canceling.Stop()
	began := time.Now()
	call(ctx)
	if got, want := time.Since(began), min(timeout, cancelAfter); got > want {
		s.t.Errorf("a call took %v, want at most %v", got, want)
	}
}

// awaitResponses lets the brokers serve the requests that are waiting: at most one for each Inspector. It first lets
// abandoned requests end, because kgo retries them, and their cancellation closes the connection for configs.
func (s *service) awaitResponses() {
	time.Sleep(time.Until(s.servedAt.Add(abandonedFor)))
	waiting := cmp.Or(len(s.reused), s.zooKeeper.Counts().Requests[kmsg.DescribeConfigs])
	time.Sleep(time.Duration(waiting)*s.zooKeeper.AccessTime + s.roundTrip)
}

// wantConfigs requires current configs from the next call of each reused Inspector, and of a new one.
func (s *service) wantConfigs() {
	s.t.Helper()
	for _, in := range append(s.reused, inspect.New(s.client)) {
		ctx, cancel := context.WithTimeout(s.t.Context(), 30*time.Second)
		answer, err := in.Partitions(ctx, "orders")
		cancel()
		if err != nil {
			s.t.Fatal(err)
		}
		blamesZooKeeper := strings.Contains(fmt.Sprint(answer.Warnings), "ZooKeeper")
		if answer.Data[0].MinISR == nil || blamesZooKeeper {
			s.t.Errorf("got %v, want current configs", answer.Warnings)
		}
	}
}

func TestZooKeeperCallersOfOneInspectorBlockOneThread(t *testing.T) {
	cases := randomtest.Size(20, 100)
	reached := 0
	for r := range randomtest.Cases(t, cases) {
		inRandomService(t, r, func(t *testing.T, s *service) {
			s.reuse(1)
			s.stopZooKeeperSoon(time.Hour)
			s.serve(9 * time.Minute)
			time.Sleep(10 * time.Second)
			got := s.zooKeeper.Blocked()
			if got > 1 {
				t.Errorf("got %d blocked threads, want at most 1", got)
			}
			reached += got
		})
	}
	randomtest.Showed(t, "a blocked thread", reached, cases/2)
}

func TestZooKeeperCallersWithAnInspectorEachBlockOneThreadPerBroker(t *testing.T) {
	cases := randomtest.Size(20, 100)
	reached := 0
	for r := range randomtest.Cases(t, cases) {
		inRandomService(t, r, func(t *testing.T, s *service) {
			s.stopZooKeeperSoon(time.Hour)
			s.serve(9 * time.Minute)
			time.Sleep(10 * time.Second)
			got := s.zooKeeper.Blocked()
			if got > s.brokers {
				t.Errorf("got %d blocked threads in %d brokers, want at most one in each", got, s.brokers)
			}
			reached += min(got, 1)
		})
	}
	randomtest.Showed(t, "a blocked thread", reached, cases/2)
}

func TestZooKeeperCallersLeaveAHealthyClusterReadable(t *testing.T) {
	for r := range randomtest.Cases(t, randomtest.Size(20, 100)) {
		inRandomService(t, r, func(_ *testing.T, s *service) {
			s.reuse(r.IntN(3))
			busy := s.between(100*time.Millisecond, time.Minute)
			end := time.Now().Add(busy)
			s.zooKeeper.Controller.Hold(busy)
			s.serve(time.Hour)
			time.Sleep(time.Until(end))
			s.awaitResponses()
			s.wantConfigs()
		})
	}
}

func TestZooKeeperCallersGetConfigsRightAfterAnOutage(t *testing.T) {
	for r := range randomtest.Cases(t, randomtest.Size(20, 100)) {
		inRandomService(t, r, func(_ *testing.T, s *service) {
			s.reuse(r.IntN(3))
			end := s.stopZooKeeperSoon(s.between(5*time.Second, 9*time.Minute))
			s.serve(time.Until(end))
			time.Sleep(time.Until(end))
			s.awaitResponses()
			s.wantConfigs()
		})
	}
}
