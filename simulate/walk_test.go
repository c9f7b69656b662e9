//go:build seeded

package simulate

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/groupkit/groupkit/member"
)

// walks.sh sets these.
var (
	seed   = flag.Uint64("seed", 1, "what the walk does, and of which kind it is")
	hours  = flag.Float64("hours", 1, "virtual hours of the walk")
	faults = flag.String("faults", strings.Join(append(slices.Sorted(maps.Keys(kindsOfFaults)), mixed), ","), "what goes wrong in it; "+resets+" is one more")
	events = flag.Bool("events", false, "log every event of the walk as it comes")

	requests = flag.Duration("requests", -1, "print what coordinators were asked from this time of the walk on")
	timeouts = flag.String("timeouts", "short", "of the members: short or usual")
)

// mixed is no fault by itself: in walks with an even seed some members speak KIP-848, and the
// group goes from one protocol to the other and back. The others have more rounds.
const mixed = "mixed"

// resets is no fault either: now and then the group's offsets are changed while it runs.
const resets = "reset"

// What goes wrong in a walk.
var kindsOfFaults = map[string]func(w *walk, h *Host, d time.Duration){
	"cut":   func(_ *walk, h *Host, d time.Duration) { h.Cut(d) },
	"late":  func(_ *walk, h *Host, d time.Duration) { h.Down.Hold(d) }, // answers
	"early": func(_ *walk, h *Host, d time.Duration) { h.Up.Hold(d) },   // requests
	"lost":  func(_ *walk, h *Host, _ time.Duration) { h.Break() },      // both
	"move":  func(w *walk, _ *Host, _ time.Duration) { w.c.Move(int32(w.roll(brokers)), 0) },
	"load":  func(w *walk, _ *Host, d time.Duration) { w.c.Move(int32(w.roll(brokers)), d) },
	"slow":  func(w *walk, _ *Host, d time.Duration) { w.c.SlowReplication(d / 10) },
}

const (
	brokers     = 3
	longestWork = 3 * time.Second // on some records
)

// A pace is the timeouts of a walk. How often faults come and how long they last goes by the session.
type pace struct {
	session, rebalance time.Duration

	// The time between heartbeats.
	classic, consumer, candidate time.Duration

	// Once nothing goes wrong any more, somebody leads and nothing moves after this time.
	rest time.Duration
}

var paces = map[string]pace{
	// More happens in an hour.
	"short": {
		session: 10 * time.Second, rebalance: 30 * time.Second, rest: 2 * time.Minute,
		classic: time.Second, consumer: time.Second, candidate: 500 * time.Millisecond,
	},
	// The defaults of kgo and of brokers. Faults outlast the timeouts of requests and of rounds.
	"usual": {
		session: 45 * time.Second, rebalance: time.Minute, rest: 5 * time.Minute,
		classic: 3 * time.Second, consumer: 5 * time.Second, candidate: 3 * time.Second,
	},
}

// A walk starts and ends processes at random times and has things go wrong around them.
// Now and then it stops that, and looks whether the group comes to rest.
type walk struct {
	pace
	t     *T
	c     *Cluster
	kind  string
	start func(h *Host) *walking

	processes []*walking
	started   int
	last      *walking // whom something happened to last
	leaving   sync.WaitGroup
	faults    []string
	mixed     bool
	byKey     bool // members with Run handle records by key
	resets    bool
	reset     int      // how many resets have begun
	kip848    sync.Map // the names of hosts whose members speak KIP-848
	calm      bool     // nothing goes wrong

	mu     sync.Mutex
	random *rand.Rand
	joins  int
	rounds int
	faulty int // how many times something went wrong

	converted time.Time            // when a KIP-848 member was last taken into the group
	assigned  map[string]time.Time // when each host was last told its partitions

	exchanges []exchange      // those to be printed
	timedOut  map[string]bool // hosts with a JoinGroup that timed out, and none that succeeded since
	removed   int             // by removeDead
}

// A walking process is one that things happen to.
type walking struct {
	host    *Host
	kip848  bool
	leading func() bool
	close   func(context.Context) error
}

// TestWalk is a random walk, which a seed repeats exactly.
func TestWalk(t *testing.T) {
	kind := []string{"Elect", "Run", "Hooks"}[*seed%3]
	byKey := kind == "Run" && *seed%4 == 3 // 7, 19, 31 …
	pace, known := paces[*timeouts]
	if !known {
		t.Fatalf("TIMEOUTS is %q; set it to short or usual", *timeouts)
	}
	setup := Setup{Seed: *seed, Brokers: brokers, Last: 60, Config: map[string]string{
		"group.consumer.session.timeout.ms":        fmt.Sprint(pace.session.Milliseconds()),
		"group.consumer.min.session.timeout.ms":    fmt.Sprint(pace.session.Milliseconds()),
		"group.consumer.heartbeat.interval.ms":     fmt.Sprint(pace.consumer.Milliseconds()),
		"group.consumer.min.heartbeat.interval.ms": fmt.Sprint(pace.consumer.Milliseconds()),
	}}
	if *events {
		setup.Last = 0
	}
	w := new(walk) // in case the cluster does not start
	defer func() { // not before, because to decode them would change what the seed decides
		for _, e := range w.exchanges {
			fmt.Println(e.describe(w.t.began))
		}
	}()
	simulate(t, setup, func(t *T, c *Cluster) {
		from := realTime()
		w = &walk{pace: pace, t: t, c: c, kind: kind, byKey: byKey, assigned: make(map[string]time.Time), random: rand.New(rand.NewPCG(*seed, 0))}
		w.timedOut, c.onAnswer = make(map[string]bool), w.answered
		w.faults = strings.Split(*faults, ",")
		if i := slices.Index(w.faults, mixed); i >= 0 {
			w.faults, w.mixed = slices.Delete(w.faults, i, i+1), *seed%2 == 0
		}
		if i := slices.Index(w.faults, resets); i >= 0 {
			w.faults, w.resets = slices.Delete(w.faults, i, i+1), *seed%3 == 1
		}
		w.start = map[string]func(*Host) *walking{"Elect": w.elect, "Run": w.run, "Hooks": w.hook}[kind]
		w.walk()
		if byKey {
			kind += " by key"
		}
		// walks.sh adds up the numbers. Two runs are the same if their logs have the same sum.
		done := ""
		if w.resets {
			done = fmt.Sprintf(", %d resets that moved %d offsets", w.reset, c.ledger.resets)
		}
		if w.removed > 0 {
			done += fmt.Sprintf(", %d dead members removed", w.removed)
		}
		records := int64(0)
		for _, p := range c.PartitionInfos("t") {
			records += p.HighWatermark
		}
		fmt.Printf("walk %d: %s, %s timeouts, %.1f virtual hours, %d rounds, %d faults, %d processes, %d records%s in %.0f s, log %x\n",
			*seed, kind, *timeouts, time.Since(t.began).Hours(), w.rounds, w.faulty, w.started, records, done, (realTime() - from).Seconds(), t.all.Sum(nil))
		if t.Failed() {
			fmt.Printf("This repeats it exactly: make simulate SEED=%d HOURS=%g TIMEOUTS=%s FAULTS=%s\n", *seed, *hours, *timeouts, *faults)
		}
	})
}

func (w *walk) walk() {
	if w.kind == "Run" {
		w.c.CheckCommits()
		w.c.handling.allowed = w.drain
		// Whichever of the two commits last.
		w.c.ledger.allowed = func(who, other string) bool { return w.drain(who, other) > 0 || w.drain(other, who) > 0 }
	}
	if w.kind == "Hooks" {
		w.keepGroup()
	}
	var keys []string
	if w.byKey {
		w.c.CheckKeys()
		keys = []string{"a", "b", "c", "d", "e"}
	}
	produce := func() func() {
		if w.kind != "Run" {
			return func() {}
		}
		return w.c.Produce("t", w.session/2, keys...)
	}
	stop := produce()
	troubled := 120 * w.session // between two rests
	next := troubled
	for time.Since(w.t.began).Hours() < *hours && !w.t.Failed() {
		w.step()
		pause := []time.Duration{500 * time.Millisecond, w.session, 3 * w.session}[w.roll(3)]
		time.Sleep(time.Duration(w.roll(int(pause))))
		if time.Since(w.t.began) > next {
			stop()
			w.checkRest()
			stop = produce()
			next = time.Since(w.t.began) + troubled
		}
	}
	stop()
	w.leaving.Wait()
}

// keepGroup commits an offset for clients that consume nothing. Kafka deletes a group that has neither
// offsets nor members, and its fences then begin again, as [member.Fence] says.
func (w *walk) keepGroup() {
	client := w.c.Host("administrator").Client(kgo.MaxVersions(kversion.V4_0_0())) // with names of topics
	defer client.Close()
	var offsets kadm.Offsets
	offsets.AddOffset("t", 0, 0, -1)
	if err := kadm.NewClient(client).CommitAllOffsets(w.t.Context(), "g", offsets); err != nil {
		w.t.Fatalf("no offset can be committed: %v", err)
	}
}

// resetOffsets moves the group to other offsets while it runs, and has something go wrong with who does
// it. That may fail; what CheckCommits holds members to may not.
func (w *walk) resetOffsets() {
	w.reset++
	h, when := w.c.Host(fmt.Sprint(resetter, w.reset)), time.Duration(w.roll(int(w.session)))
	// Not far back: all has to be handled again when the group comes to rest.
	to := max(0, w.c.PartitionInfos("t")[0].HighWatermark-int64(w.roll(50)))
	w.t.Logf("%s resets the group to %d", h.Name, to)
	w.leaving.Go(func() {
		time.Sleep(when)
		w.fault(h)
	})
	w.leaving.Go(func() {
		ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
		defer cancel()
		answer, err := h.resetLive(ctx, to)
		w.t.Logf("%s is done: %v, %v", h.Name, err, answer.Errors)
	})
}

// step does one thing to one process.
func (w *walk) step() {
	if w.resets && w.roll(20) == 0 {
		w.resetOffsets()
		return
	}
	if len(w.processes) < 3 || len(w.processes) < 6 && w.roll(5) == 0 {
		w.started++
		w.processes = append(w.processes, w.start(w.c.Host(fmt.Sprint("p", w.started))))
		return
	}
	p := w.last
	if p == nil || w.roll(2) == 0 { // trouble comes in company
		p = w.processes[w.roll(len(w.processes))]
		w.last = p
	}
	switch w.roll(6) {
	case 0:
		p.host.Cut(time.Hour) // it crashes
		fallthrough
	case 1:
		w.t.Logf("%s leaves", p.host.Name)
		w.processes = slices.DeleteFunc(w.processes, func(other *walking) bool { return other == p })
		w.last = nil
		w.leaving.Go(func() {
			ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
			defer cancel()
			_ = p.close(ctx)
		})
	default:
		w.fault(p.host)
	}
}

func (w *walk) fault(h *Host) {
	if w.calm {
		return
	}
	kind, d := w.faults[w.roll(len(w.faults))], time.Duration(w.roll(int(2*w.session)))
	w.mu.Lock()
	w.faulty++
	w.mu.Unlock()
	w.t.Logf("%s, %s: %s", h.Name, kind, d)
	kindsOfFaults[kind](w, h, d)
}

// roll returns a number below n.
func (w *walk) roll(n int) int {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.random.IntN(n)
}

// event is the OnEvent of all. Much that goes wrong does so right after something happened.
func (w *walk) event(h *Host) func(member.Event) {
	return func(e member.Event) {
		w.mu.Lock()
		switch e.Kind {
		case member.EventJoining:
			w.joins++
		case member.EventElected:
			w.rounds++
		case member.EventAssigned:
			w.assigned[h.Name] = time.Now()
		case member.EventSyncing:
			if _, kip848 := w.kip848.Load(h.Name); kip848 {
				w.converted = time.Now()
			}
		}
		w.mu.Unlock()
		if w.roll(5) == 0 {
			w.fault(h)
		}
	}
}

func (w *walk) elect(h *Host) *walking {
	e := h.Elect("e", member.ElectionConfig{
		Priority: int32(w.roll(3)), OnEvent: w.event(h), SessionTimeout: w.session, HeartbeatInterval: w.candidate,
	})
	return &walking{host: h, leading: e.Leading, close: e.Close}
}

func (w *walk) options() []kgo.Opt {
	return []kgo.Opt{
		kgo.SessionTimeout(w.session), kgo.HeartbeatInterval(w.classic), kgo.RebalanceTimeout(w.rebalance), kgo.FetchMaxWait(w.session / 2),
		kgo.DisableClientMetrics(), // which only kfake would read
	}
}

func (w *walk) run(h *Host) *walking {
	protocol := member.ClassicProtocol
	if w.mixed && w.roll(3) == 0 {
		protocol = member.ConsumerProtocol
	}
	if protocol == member.ConsumerProtocol {
		w.kip848.Store(h.Name, true)
	}
	cfg := member.Config{GroupProtocol: protocol, HandOver: protocol == member.ClassicProtocol && w.roll(2) == 0, Client: w.options(), HooksConfig: member.HooksConfig{OnEvent: w.event(h)}}
	handler := Work(longestWork)
	if w.byKey {
		cfg.Order, cfg.MaxAhead, handler = member.ByKey, 10, w.work
	}
	m := h.Join(cfg, handler)
	stop := m.Close
	if cfg.HandOver {
		stop = m.Stop
	}
	return &walking{host: h, kip848: protocol == member.ConsumerProtocol, leading: m.Leading, close: stop}
}

// work is a handler that takes a while, or fails. One record after the other it could not keep up.
func (w *walk) work(ctx context.Context, records []*kgo.Record) error {
	if err := Work(time.Duration(w.roll(int(longestWork/2))))(ctx, records); err != nil {
		return err
	}
	if w.roll(20) == 0 {
		return errors.New("this record fails now and then")
	}
	return nil
}

// drain is how long two members may handle a partition at once. When the first KIP-848 member joins,
// Kafka gives away what the last plan took from a cooperative member, which may still drain it, or not
// have heard of that plan (ConsumerGroup.fromClassicGroup goes by what members were assigned, not by
// what they say that they own). Such a member is told within its session, or loses it. Until then it may
// also begin another record, and looks like the successor of whom the partition was given to.
func (w *walk) drain(who, successor string) time.Duration {
	w.mu.Lock()
	converted, assigned := w.converted, w.assigned[successor]
	w.mu.Unlock()
	if converted.IsZero() || time.Since(converted) >= 2*w.session {
		return 0
	}
	_, kip848 := w.kip848.Load(who)
	_, succeeds := w.kip848.Load(successor)
	if !kip848 || !succeeds && !assigned.IsZero() && assigned.Before(converted) {
		return w.session + longestWork
	}
	return 0
}

func (w *walk) hook(h *Host) *walking {
	k := h.Hook(member.HooksConfig{OnEvent: w.event(h)}, w.options()...)
	return &walking{host: h, leading: k.Leading, close: func(context.Context) error {
		k.Hooks.Close()
		k.Client.Close()
		return nil
	}}
}
