package scenarios

import (
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/inspect"
	"github.com/groupkit/groupkit/inspect/watch"
	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
	"github.com/groupkit/groupkit/internal/testutil/randomtest"
)

// watchFault is a fault in one request type, with the report expected from Watch.
type watchFault struct {
	key kmsg.Key
	// all: applies the fault to every broker instead of only broker 1.
	all bool
	// part is the part expected to become unavailable, or empty if other brokers take over.
	part string
	// start: enables the fault before the watch starts.
	start bool
}

// Injects faults into each request type that Watch sends, on one broker or all. Each outage and
// each recovery must be reported once, unaffected data must keep flowing, and the rate limit must
// hold. `make full` runs every combination, and other runs a third of them.
func TestWatchToleratesBrokerFaults(t *testing.T) {
	t.Parallel()
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		const bad = 1
		fake := newFake(t, kfake.SeedTopics(3, "orders"), kfake.SeedTopics(1, "moving"), kfake.SeedTopics(50, offsetsTopic))
		kafkatest.ServeQuorum(t, fake, quorumResponse(nil))
		var groups [3]string
		for n, found := 0, 0; found < len(groups); n++ {
			name := fmt.Sprintf("group-%d", n)
			if node := fake.CoordinatorFor(name); groups[node] == "" {
				groups[node] = name
				found++
			}
		}
		for p := range int32(3) {
			fake.MoveTopicPartition("orders", p, p)
		}
		modern := nameAt(fake, "modern", bad)
		for _, name := range append(groups[:], modern) {
			fake.MoveTopicPartition(offsetsTopic, inspect.OffsetsPartition(name, 50), fake.CoordinatorFor(name))
		}
		ids := map[string]string{}
		for _, name := range groups {
			client := joinGroup(t, fake, name, 1)
			ids[name], _ = client.GroupMetadata()
			commit(t, fake, name+"-commits", "orders", 0, 0, 0)
		}
		joinGroup(t, fake, modern, 1, kgo.ServerSideBalancer())
		commit(t, fake, nameAt(fake, "committed", bad), "orders", 0, 0, 0)
		pulse(t, fake, groups[:], ids)

		watching := func(fault watchFault, how kafkatest.Fault) error {
			m := &kafkatest.Misbehaving{Network: fake.Dial, Key: fault.key, Fault: how}
			if !fault.all {
				m.Addresses = fake.ListenAddrs()[bad : bad+1]
				if fault.key == kmsg.DescribeQuorum {
					// DescribeQuorum avoids the metadata broker, so make sure that it hits a faulty
					// one.
					m.Addresses = fake.ListenAddrs()[bad : bad+2]
				}
			}
			counter := &requestCounter{sent: map[int32][]time.Time{}}
			client, err := kgo.NewClient(fake.Client(kgo.Dialer(m.Dial), kgo.WithHooks(counter),
				kgo.DialTimeout(2*time.Second), kgo.RequestTimeoutOverhead(2*time.Second), kgo.RetryTimeout(2*time.Second))...)
			if err != nil {
				return err
			}
			defer client.Close()
			o := newObserver()
			ctx, cancel := context.WithCancel(t.Context())
			defer o.ended.Wait()
			defer cancel()
			seen := func() bool {
				return o.controller && o.leaders > 0 && !slices.ContainsFunc(groups[:], func(g string) bool { return o.generations[g] == 0 })
			}
			if fault.start {
				seen = func() bool { return true }
				m.Begin()
			}
			o.ended.Go(func() { o.watch(ctx, inspect.New(client), inspect.Watched{}) })
			if err := o.await("the first events arrive", seen); err != nil {
				return err
			}
			m.Begin()
			if how == kafkatest.AnswersLate || fault.part == "" {
				if err := o.await("the fault is triggered", func() bool { return m.Hits() > 2 || m.Hits() > 0 && fault.key == kmsg.DescribeQuorum }); err != nil {
					return err
				}
			} else {
				if err := o.await(fault.part+" is lost", func() bool { return o.sights[fault.part].Lost }); err != nil {
					return err
				}
				lost := o.sight(fault.part)
				if strings.TrimSpace(lost.Message) == "" || strings.Contains(lost.Message, "%!") || fault.all == (lost.Node != nil) && fault.part == "partitions" {
					return fmt.Errorf("got %+v, want a message, and no node if all brokers fail Metadata", lost)
				}
				if !slices.Contains([]string{string(inspect.CodeTimeout), string(inspect.CodeUnreachable), string(inspect.CodeRequestFailed)}, lost.Code) {
					return fmt.Errorf("got %s (%s), want a timeout or request failure", lost.Code, lost.Message)
				}
				t.Logf("%s %s: %s", fault.key.Name(), how, lost.Message)
			}
			began := time.Now()
			before := o.progress()
			continues := func() bool {
				for node, g := range groups {
					if (how == kafkatest.AnswersLate || !fault.all && node != bad || fault.key == kmsg.DescribeQuorum) && o.generations[g] < before.generations[g]+2 {
						return false
					}
				}
				return fault.key == kmsg.Metadata && fault.all && how != kafkatest.AnswersLate || o.leaders > before.leaders+1
			}
			if err := o.await("unaffected events continue", continues); err != nil {
				return err
			}
			for time.Since(began) < 3*time.Second {
				time.Sleep(100 * time.Millisecond) // the window in which requests are counted
			}
			took := time.Since(began)
			for node, sent := range counter.all() {
				n := 0
				for _, at := range sent {
					if at.After(began) {
						n++
					}
				}
				// Two per second, plus the client's own broker discovery.
				maxRequests := int(2*took.Seconds()) + 6
				if fault.key == kmsg.Metadata && fault.all {
					maxRequests *= 2 // it keeps searching for a responsive broker
				}
				if n > maxRequests {
					return fmt.Errorf("broker %d got %d requests in %v, want at most %d", node, n, took, maxRequests)
				}
			}
			if how == kafkatest.AnswersLate && len(o.lost()) > 0 {
				return fmt.Errorf("got %v unavailable, want none for delays under a second", o.lost())
			}
			m.End()
			if err := o.await("every part has recovered", func() bool { return len(o.lostLocked()) == 0 }); err != nil {
				return err
			}
			before = o.progress()
			return o.await("all events resume", func() bool {
				return o.leaders > before.leaders && !slices.ContainsFunc(groups[:], func(g string) bool { return o.generations[g] == before.generations[g] })
			})
		}
		every := randomtest.Size(12, 3) // one in so many combinations runs
		var all sync.WaitGroup
		for i, fault := range []watchFault{
			{key: kmsg.Metadata}, {key: kmsg.DescribeQuorum},
			{key: kmsg.ListGroups, part: "groups 1"}, {key: kmsg.DescribeGroups, part: "groups 1"},
			{key: kmsg.ConsumerGroupDescribe, part: "groups 1"}, {key: kmsg.Fetch, part: "log 1"},
			{key: kmsg.OffsetFetch, part: "offsets 1"}, {key: kmsg.ListOffsets, part: "offsets 1"},
			{key: kmsg.ListOffsets, part: "log 1", start: true}, {key: kmsg.ApiVersions, part: "groups 1", start: true},
			{key: kmsg.Metadata, all: true, part: "partitions"}, {key: kmsg.Metadata, all: true, part: "partitions", start: true},
			{key: kmsg.DescribeQuorum, all: true, part: "controller"}, {key: kmsg.DescribeGroups, all: true, part: "groups 1"},
		} {
			for j, how := range kafkatest.Faults() {
				if (i+j)%every != 0 && os.Getenv("GROUPKIT_FULL") == "" {
					continue
				}
				all.Go(func() {
					if err := watching(fault, how); err != nil {
						who := "broker 1"
						if fault.all {
							who = "each broker"
						}
						t.Errorf("%s %s at %s: %v", who, how, fault.key.Name(), err)
					}
				})
			}
		}
		all.Wait()
	})
}

// nameAt returns a group name whose coordinator is node.
func nameAt(fake *kafkatest.Cluster, prefix string, node int32) string {
	for n := 0; ; n++ {
		if name := fmt.Sprintf("%s-%d", prefix, n); fake.CoordinatorFor(name) == node {
			return name
		}
	}
}

// pulse keeps moving a partition's leader and starting new generations, until the test ends.
func pulse(t *testing.T, fake *kafkatest.Cluster, groups []string, ids map[string]string) {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan struct{})
	random := rand.New(rand.NewPCG(1, 0))
	go func() {
		defer close(done)
		for n := int32(100); ctx.Err() == nil; n++ {
			fake.MoveTopicPartition("moving", 0, n%3)
			// Write rarely: a group with new records at every poll falls back to polling.
			if n%8 == 0 {
				for _, name := range groups {
					writeLog(t, fake, name, kafkatest.GroupRecord(name, ids[name], n))
				}
			}
			select {
			case <-time.After(time.Duration(400+random.IntN(600)) * time.Millisecond): // jitter, to stay out of step with the polls
			case <-ctx.Done():
			}
		}
	}()
	t.Cleanup(func() { cancel(); <-done })
}

// observer summarizes the events of one Watch.
type observer struct {
	mu          sync.Mutex
	ended       sync.WaitGroup
	err         error
	controller  bool
	leaders     int
	generations map[string]int
	sights      map[string]watch.SightChange // latest by part and node
	doubled     string
}

func newObserver() *observer {
	return &observer{generations: map[string]int{}, sights: map[string]watch.SightChange{}}
}

func (o *observer) watch(ctx context.Context, in *inspect.Inspector, what inspect.Watched) {
	for e, err := range in.Watch(ctx, what) {
		if err != nil {
			o.mu.Lock()
			o.err = err
			o.mu.Unlock()
			return
		}
		o.mu.Lock()
		switch {
		case e.Leader != nil:
			o.leaders++
		case e.Generation != nil:
			o.generations[e.Generation.Group]++
		case e.Snapshot != nil:
			o.controller = o.controller || e.Snapshot.Controller != nil
		case e.Sight != nil:
			part := e.Sight.Part
			if e.Sight.Node != nil {
				part = fmt.Sprintf("%s %d", part, *e.Sight.Node)
			}
			if was, seen := o.sights[part]; e.Sight.Lost == (seen && was.Lost) {
				o.doubled = part
			}
			o.sights[part] = *e.Sight
		}
		o.mu.Unlock()
	}
}

func (o *observer) await(what string, is func() bool) error {
	for deadline := time.Now().Add(waitTimeout); ; time.Sleep(50 * time.Millisecond) {
		o.mu.Lock()
		ok, doubled, err := is(), o.doubled, o.err
		o.mu.Unlock()
		switch {
		case err != nil:
			return err
		case doubled != "":
			return fmt.Errorf("got two equal Sight events in a row for %s, want them to alternate: %s", doubled, o)
		case ok:
			return nil
		case time.Now().After(deadline):
			return fmt.Errorf("timed out waiting until %s: %s", what, o)
		}
	}
}

func (o *observer) String() string {
	o.mu.Lock()
	defer o.mu.Unlock()
	return fmt.Sprintf("%d leaders, generations %v, sights %+v", o.leaders, o.generations, o.sights)
}

func (o *observer) sight(part string) watch.SightChange {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.sights[part]
}

func (o *observer) lost() []string {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.lostLocked()
}

func (o *observer) lostLocked() []string {
	var parts []string
	for part, s := range o.sights {
		if s.Lost {
			parts = append(parts, part)
		}
	}
	return parts
}

type progress struct {
	leaders     int
	generations map[string]int
}

func (o *observer) progress() progress {
	o.mu.Lock()
	defer o.mu.Unlock()
	p := progress{o.leaders, map[string]int{}}
	maps.Copy(p.generations, o.generations)
	return p
}

// Faults in DescribeTopicPartitions must not stop leader changes from being reported.
func TestWatchContinuesWithoutTheELR(t *testing.T) {
	t.Parallel()
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		var all sync.WaitGroup
		for _, how := range kafkatest.Faults() {
			fake := newFake(t, kfake.SeedTopics(1, "orders"))
			var polls atomic.Int32
			fake.ControlKey(int16(kmsg.Metadata), func(req kmsg.Request) (kmsg.Response, error, bool) {
				fake.KeepControl()
				r := req.(*kmsg.MetadataRequest)
				if len(r.Topics) != 1 {
					return nil, nil, false
				}
				polls.Add(1)
				resp := r.ResponseKind().(*kmsg.MetadataResponse)
				resp.Brokers = brokersOf(fake)
				topic := kmsg.NewMetadataResponseTopic()
				topic.Topic = r.Topics[0].Topic
				p := kmsg.NewMetadataResponseTopicPartition()
				p.LeaderEpoch, p.Replicas, p.ISR = 2*polls.Load(), []int32{0, 1}, []int32{0} // the epoch grows by two: leaderless in between
				topic.Partitions = append(topic.Partitions, p)
				resp.Topics = append(resp.Topics, topic)
				return resp, nil, true
			})
			all.Go(func() {
				m := &kafkatest.Misbehaving{Network: fake.Dial, Key: kmsg.DescribeTopicPartitions, Fault: how}
				m.Begin()
				client := newClient(t, fake, kgo.Dialer(m.Dial), kgo.RequestTimeoutOverhead(2*time.Second))
				o := newObserver()
				ctx, cancel := context.WithCancel(t.Context())
				defer o.ended.Wait()
				defer cancel()
				o.ended.Go(func() {
					o.watch(ctx, inspect.New(client), inspect.Watched{Elections: true, Topics: []string{"orders"}})
				})
				check := func(err error) {
					if err != nil {
						t.Errorf("%s: %v", how, err)
					}
				}
				if how == kafkatest.AnswersLate {
					check(o.await("elections continue", func() bool { return o.leaders > 3 }))
					if lost := o.lost(); len(lost) > 1 || len(lost) == 1 && lost[0] != "controller" {
						t.Errorf("%s: got %v unavailable, want at most the controller", how, lost)
					}
					return
				}
				check(o.await("the ELR is lost", func() bool { return o.sights["elr"].Lost }))
				if hits := m.Hits(); hits > 3 {
					t.Errorf("%s: got %d ELR requests, want at most 3", how, hits)
				}
				before, began := o.progress(), time.Now()
				check(o.await("elections continue", func() bool { return o.leaders > before.leaders+4 }))
				t.Logf("%s: %v for 5 elections: %s", how, time.Since(began), o.sight("elr").Message)
				m.End()
				check(o.await("the ELR is seen", func() bool { return !o.sights["elr"].Lost }))
			})
		}
		all.Wait()
	})
}
