package members

import (
	"context"
	"math"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/internal/kgox"
	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
	"github.com/groupkit/groupkit/internal/testutil/randomtest"
	"github.com/groupkit/groupkit/internal/testutil/slowtest"
	"github.com/groupkit/groupkit/member"
)

// obstacleTime is how long an obstacle lasts after the last copy has started.
const obstacleTime = 20 * time.Second

// An event is something that happens to a job. All functions are optional.
type event struct {
	name      string
	adapt     func(*job)
	prepare   func(*world) // replaces world.fill
	configure func(*member.Config)
	begin     func(*process)           // before the process runs
	end       func(*world, []*process) // after obstacleTime
	hidesEnds bool                     // some ends cannot be listed until then
	runsLate  bool                     // Run is called only after obstacleTime
}

// obstacles returns the events that delay a job, but let it finish. Each has state, and serves one job.
func obstacles() []event {
	var fault *kfake.FaultHandle
	removeFault := func(*world, []*process) { fault.Remove() }
	var withhold atomic.Bool
	named := func(j *job) {
		j.Patterns = false
		j.Log = plainLog
	}
	return []event{
		{name: "nothing"},
		{name: "nothing"},
		{name: "Run is called late", runsLate: true, end: func(_ *world, all []*process) {
			for _, p := range all {
				p.run()
			}
		}},
		{
			name: "a named topic is missing", adapt: named, hidesEnds: true,
			prepare: func(w *world) {
				w.fill()
				w.topics = append(w.topics, otherTopic)
			},
			end: func(w *world, _ []*process) { w.atomically(otherTopic, w.fillOther) },
		},
		{
			name: "a named topic is denied", adapt: named, hidesEnds: true, end: removeFault,
			prepare: func(w *world) {
				w.fill()
				w.fillOther()
				w.topics = append(w.topics, otherTopic)
				fault = w.cluster.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.Metadata, kmsg.Fetch}, Topic: otherTopic, Err: kerr.TopicAuthorizationFailed, Count: -1})
			},
		},
		{
			name: "a topic is removed from the subscription", adapt: named, hidesEnds: true,
			prepare: func(w *world) {
				w.fill()
				w.topics = append(w.topics, otherTopic)
			},
			end: func(_ *world, all []*process) {
				for _, p := range all {
					p.Client().PurgeTopicsFromConsuming(otherTopic)
				}
			},
		},
		{
			name: "no pattern matches", hidesEnds: true,
			adapt: func(j *job) {
				plainly(j)
				j.Patterns = true
				j.Handler = each
			},
			configure: func(cfg *member.Config) { cfg.Client = append(cfg.Client, kgo.ConsumeExcludeTopics("excluded$")) },
			prepare: func(w *world) {
				w.must(w.cluster.CreateTopic("orders.excluded", 1, nil))
				w.write(w.client, kgox.TP("orders.excluded", 0), "excluded", 1)
			},
			end: func(w *world, _ []*process) { w.atomically(topic, w.fill) },
		},
		{
			name: "a partition is leaderless", end: removeFault, hidesEnds: true,
			prepare: func(w *world) {
				w.fill()
				fault = w.cluster.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.ListOffsets, kmsg.Fetch}, Topic: topic, Partitions: []int32{0}, Err: kerr.LeaderNotAvailable, Count: -1})
			},
		},
		{
			name:  "the partitions are paused, and their leaders move",
			begin: func(p *process) { p.PauseAll() },
			end: func(w *world, all []*process) {
				w.moveLeaders(math.MaxInt64)
				for _, p := range all {
					p.ResumeAll()
				}
			},
		},
		{
			name: "a partition is unassigned",
			adapt: func(j *job) {
				j.KIP848 = false
				if j.Handler == retryTopics {
					j.Handler = each
				}
			},
			prepare: func(w *world) {
				w.fill()
				withhold.Store(true)
			},
			configure: func(cfg *member.Config) { cfg.Protocols = []member.Protocol{{Assignor: withholding(&withhold)}} },
			end: func(_ *world, all []*process) {
				withhold.Store(false)
				for _, p := range all {
					p.Replan("test")
				}
			},
		},
		{
			name:      "the brokers are unreachable",
			hidesEnds: true,
			adapt:     func(j *job) { j.Live = false },
			prepare: func(w *world) {
				w.fill()
				w.cluster.Refuse()
			},
			end: func(w *world, _ []*process) { w.cluster.Recover() },
		},
		{name: "Start rewinds", adapt: oneStatefulCopy, prepare: rewindToStart},
		{
			name: "Start rewinds, and an eager rebalance interrupts it", prepare: rewindToStart,
			adapt: func(j *job) {
				oneStatefulCopy(j)
				j.KIP848 = false
				j.Eager = true
			},
			begin: func(p *process) {
				time.AfterFunc(2*time.Second, func() {
					p.delayJoins.Store(true)
					p.Replan("test")
				})
			},
		},
		{
			name: "Start replaces a commit that is out of range", adapt: oneStatefulCopy,
			configure: func(cfg *member.Config) { cfg.OnOutOfRange = member.OutOfRangeStop },
			prepare: func(w *world) {
				w.rewinds = true
				w.job.Log = commitPastEnd
				w.fill()
			},
		},
	}
}

// oneStatefulCopy has one copy, because it could not see the rewinds of another.
func oneStatefulCopy(j *job) {
	plainly(j)
	j.Handler = stateful
	j.Copies = 1
}

func rewindToStart(w *world) {
	w.rewinds = true
	fillAndCommit(w)
}

// fillAndCommit commits all records, although they are owed.
func fillAndCommit(w *world) {
	w.fill()
	for tp, end := range w.ends() {
		w.commit(tp, end, "")
	}
}

// Each seed has one job for each event.
func TestCaughtUpInRandomJobs(t *testing.T) {
	slowtest.SkipIfShort(t)
	for r := range randomtest.Cases(t, 12) {
		for _, e := range obstacles() {
			j := drawJob(r, e)
			kafkatest.InVirtualTime(t, func(t *testing.T) {
				defer logIfFailed(t, j)
				finishJob(newWorld(t, r, j), e)
			})
		}
	}
}

func logIfFailed(t *testing.T, j job) {
	if t.Failed() {
		t.Logf("%+v", j)
	}
}

// finishJob runs each copy until its calls have returned, and checks their results.
func finishJob(w *world, e event) {
	if e.prepare != nil {
		e.prepare(w)
	} else {
		w.fill()
	}
	var traffic, copies sync.WaitGroup
	defer traffic.Wait()
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Minute)
	defer cancel()
	if w.job.Live {
		traffic.Go(func() { w.sendTraffic(ctx) })
	}
	traffic.Go(func() { w.endTransactions(ctx) })

	var obstructed atomic.Bool
	obstructed.Store(e.end != nil)
	var survivors []*process
	for i := range w.job.Copies {
		p := w.newProcess(e.configure)
		if e.begin != nil {
			e.begin(p)
		}
		if !e.runsLate {
			p.run()
		}
		if w.job.Crash && i == 0 {
			time.Sleep(500 * time.Millisecond)
			p.crash()
			continue
		}
		survivors = append(survivors, p)
		copies.Go(func() { p.finish(ctx, &obstructed) })
		time.Sleep(w.job.StartGap)
	}

	whileListing := 2 // the calls of one copy span a second
	if e.end != nil {
		time.Sleep(obstacleTime)
		obstructed.Store(false)
		e.end(w, survivors)
	}
	if e.hidesEnds {
		whileListing += int((obstacleTime + 3*w.job.StartGap).Seconds())
	}
	copies.Wait()
	for _, p := range survivors {
		p.checkRequests(whileListing)
	}
}

// finish makes the job's concurrent calls, and then exits.
func (p *process) finish(ctx context.Context, obstructed *atomic.Bool) {
	var calls sync.WaitGroup
	for range p.w.job.Calls {
		calls.Go(func() { p.checkCall(ctx, obstructed) })
		time.Sleep(300 * time.Millisecond)
	}
	calls.Wait()
	p.exit()
}

// checkCall checks that a call returns nil, and neither early nor late.
func (p *process) checkCall(ctx context.Context, obstructed *atomic.Bool) {
	t, w := p.w.t, p.w
	result := make(chan error, 1)
	go func() {
		err := p.WaitCaughtUp(ctx)
		if err == nil && obstructed.Load() && w.job.Log != startAtEnd {
			t.Error("got nil during the obstacle, want the call to wait")
		}
		if waiting := w.waiting(); err == nil && waiting != nil {
			t.Errorf("got nil, but %v", waiting)
		}
		result <- err
	}()

	// The ends are those of a moment soon after the call, or after the brokers have begun to respond.
	listedBy := time.Now().Add(2 * time.Second)
	ends := w.ends()
	due := time.Now()
	for {
		select {
		case err := <-result:
			// A new owner with a handler of its own commits its fencing token, and has no position until then.
			if !w.job.Live && w.lastCommit().After(due) {
				due = w.lastCommit()
			}
			if err != nil {
				t.Errorf("got %v, want nil", err)
			} else if late := time.Since(due); late > 3*time.Second {
				t.Errorf("got nil %s after the last commit, want at most 3s", late)
			}
			return
		case <-time.After(200 * time.Millisecond):
		}
		if obstructed.Load() {
			listedBy = time.Now().Add(2 * time.Second)
		}
		if time.Now().Before(listedBy) {
			ends = w.ends()
		}
		if obstructed.Load() || w.waiting() != nil || !p.hasReached(ends) {
			due = time.Now()
		}
	}
}

// hasReached reports whether the member has joined, and both the group and the member are at the ends.
func (p *process) hasReached(ends map[kgox.TopicPartition]int64) bool {
	commits := p.w.commits()
	for tp, end := range ends {
		if commits[tp] < end {
			return false
		}
	}
	for _, status := range p.Partitions() {
		if end, ok := ends[kgox.TP(status.Topic, status.Partition)]; ok && status.Position < end {
			return false
		}
	}
	return p.Health().State != member.HealthJoining
}

func TestCaughtUpWaitsForASeek(t *testing.T) {
	for r := range randomtest.Cases(t, 5) {
		j := drawJob(r, event{adapt: func(j *job) {
			plainly(j)
			j.Copies = 1
			j.Handler = pick(r, each, batch, byKey, sink, stateful)
		}})
		kafkatest.InVirtualTime(t, func(t *testing.T) {
			defer logIfFailed(t, j)
			w := newWorld(t, r, j)
			fillAndCommit(w)
			p := w.newProcess(nil)
			p.run()
			time.Sleep(10 * time.Second)

			// The group's commit stays at the end.
			rejected := w.cluster.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.OffsetCommit}, Err: kerr.CoordinatorLoadInProgress, Count: -1})
			time.AfterFunc(5*time.Second, rejected.Remove)
			p.PauseAll()
			time.AfterFunc(3*time.Second, p.ResumeAll)
			for _, status := range p.Partitions() {
				w.must(p.Seek(topic, status.Partition, 0))
			}
			ctx, cancel := context.WithTimeout(context.Background(), 5*time.Minute)
			defer cancel()
			w.must(p.WaitCaughtUp(ctx))
			w.must(w.waiting())
		})
	}
}
