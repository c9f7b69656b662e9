package features

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/inspect/watch"
	"github.com/groupkit/groupkit/integration/cluster"
	"github.com/groupkit/groupkit/integration/internal/harness"
	"github.com/groupkit/groupkit/internal/xtime"
)

// observedEvery is the poll interval of the independent observer.
const observedEvery = 50 * time.Millisecond

// maxEventDelay limits how long after the observer a watch may report a change when benchmarking: the
// promised two seconds, plus slack for other programs. Broker delays are subtracted first.
const maxEventDelay = 5 * time.Second

// An observer records when each fact most recently became true.
type observer struct {
	delays *harness.Delays

	mu   sync.Mutex
	now  map[string]map[string]bool // the current facts by source
	seen map[string]time.Time       // when the first source reported the fact
}

func newObserver(delays *harness.Delays) *observer {
	return &observer{delays: delays, now: map[string]map[string]bool{}, seen: map[string]time.Time{}}
}

// record records all facts that one source currently reports.
func (o *observer) record(who string, facts ...string) {
	o.mu.Lock()
	defer o.mu.Unlock()
	was := o.now[who]
	o.now[who] = map[string]bool{}
	for _, fact := range facts {
		o.now[who][fact] = true
		elsewhere := false
		for other, facts := range o.now {
			elsewhere = elsewhere || other != who && facts[fact]
		}
		if !was[fact] && !elsewhere {
			o.seen[fact] = time.Now()
		}
	}
}

// checkLatency waits until the observer has seen a fact, and checks the latency of its event.
func (o *observer) checkLatency(t *testing.T, e watch.Event, format string, args ...any) {
	t.Helper()
	fact := fmt.Sprintf(format, args...)
	var shown time.Time
	harness.Eventually(t, "the observer sees that "+fact, func() (bool, string) {
		o.mu.Lock()
		defer o.mu.Unlock()
		shown = o.seen[fact]
		return !shown.IsZero(), fmt.Sprint(o.seen)
	})
	checkLatency(t, o.delays, e, fact, shown)
}

// checkLatency logs the time from observing a change to its event. When benchmarking, it fails if
// that time exceeds the limit.
func checkLatency(t *testing.T, d *harness.Delays, e watch.Event, fact string, shown time.Time) {
	t.Helper()
	delay, busy := e.At.Sub(shown), d.Between(shown, e.At)
	t.Logf("latency: %-38s reported %4d ms after it was observed, with %d ms of broker delays", fact, delay.Milliseconds(), busy.Milliseconds())
	if harness.Benchmarking() && delay-busy > maxEventDelay {
		t.Errorf("%s: reported %v after it was observed, including %v of broker delays; want at most %v", fact, delay, busy, maxEventDelay)
	}
}

// observeMetadata polls the metadata of every broker.
func observeMetadata(t *testing.T, c *cluster.Cluster, topics ...string) *observer {
	t.Helper()
	o := newObserver(harness.MeasureDelays(t, c))
	client := harness.NewClient(t, c, kgo.DialTimeout(time.Second))
	ctx, cancel := context.WithCancel(context.Background())
	var polling sync.WaitGroup
	for _, id := range c.NodeIDs() {
		polling.Go(func() {
			for ; ctx.Err() == nil; xtime.Sleep(ctx, observedEvery) {
				requested, cancel := context.WithTimeout(ctx, time.Second)
				req := kmsg.NewPtrMetadataRequest()
				for _, topic := range topics {
					of := kmsg.NewMetadataRequestTopic()
					of.Topic = kmsg.StringPtr(topic)
					req.Topics = append(req.Topics, of)
				}
				resp, err := client.Broker(int(id)).Request(requested, req)
				cancel()
				if err != nil {
					o.record(fmt.Sprint(id))
					continue
				}
				o.record(fmt.Sprint(id), metadataFacts(resp.(*kmsg.MetadataResponse), c.NodeIDs())...)
			}
		})
	}
	t.Cleanup(func() { cancel(); polling.Wait() })
	return o
}

func metadataFacts(resp *kmsg.MetadataResponse, nodes []int32) []string {
	var facts []string
	for _, id := range nodes {
		up := slices.ContainsFunc(resp.Brokers, func(b kmsg.MetadataResponseBroker) bool { return b.NodeID == id })
		facts = append(facts, fmt.Sprintf("broker %d is up: %v", id, up))
	}
	for _, topic := range resp.Topics {
		for _, p := range topic.Partitions {
			facts = append(facts, fmt.Sprintf("%d leads %s-%d", p.Leader, *topic.Topic, p.Partition))
			for _, replica := range p.Replicas {
				facts = append(facts, fmt.Sprintf("%d is in sync in %s-%d: %v", replica, *topic.Topic, p.Partition, slices.Contains(p.ISR, replica)))
			}
		}
	}
	return facts
}

// observeGeneration polls a member's generation. A generation that ends between two polls is
// observed together with the next.
func observeGeneration(t *testing.T, c *cluster.Cluster, client *kgo.Client) *observer {
	t.Helper()
	o := newObserver(harness.MeasureDelays(t, c))
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan struct{})
	go func() {
		defer close(done)
		for ; ctx.Err() == nil; xtime.Sleep(ctx, observedEvery/5) {
			_, generation := client.GroupMetadata()
			var facts []string
			for g := range generation + 1 {
				facts = append(facts, fmt.Sprintf("generation %d", g))
			}
			o.record("member", facts...)
		}
	}()
	t.Cleanup(func() { cancel(); <-done })
	return o
}

// requestTimes records the time of each request to each broker, except ApiVersions.
type requestTimes struct {
	mu sync.Mutex
	at map[int32][]time.Time
}

// OnBrokerWrite implements kgo.HookBrokerWrite. It records when a request was handed to the client,
// because queued requests are written together after a slow connect.
func (s *requestTimes) OnBrokerWrite(broker kgo.BrokerMetadata, key int16, _ int, waited, took time.Duration, err error) {
	if key != int16(kmsg.ApiVersions) && broker.NodeID >= 0 && err == nil {
		s.mu.Lock()
		defer s.mu.Unlock()
		if s.at == nil {
			s.at = map[int32][]time.Time{}
		}
		s.at[broker.NodeID] = append(s.at[broker.NodeID], time.Now().Add(-waited-took))
	}
}

// check limits each window to two requests per second, plus the first request and one that the
// machine delayed. It logs the fullest window.
func (s *requestTimes) check(t *testing.T) {
	t.Helper()
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, window := range []time.Duration{2 * time.Second, 5 * time.Second, 10 * time.Second} {
		most := 0
		for _, sent := range s.at {
			slices.SortFunc(sent, time.Time.Compare)
			for i, from := range sent {
				end, _ := slices.BinarySearchFunc(sent, from.Add(window), time.Time.Compare)
				most = max(most, end-i)
			}
		}
		t.Logf("at most %d requests to a broker in any %v", most, window)
		if allowed := int(2*window.Seconds()) + 2; most > allowed {
			t.Errorf("got %d requests to a broker in %v, want at most %d", most, window, allowed)
		}
	}
}
