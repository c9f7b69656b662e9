//go:build seeded

package simulate

import (
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/groupkit/groupkit/member"
)

// walks.sh sets these.
var (
	seed   = flag.Uint64("seed", 1, "what the walk does, and of which kind it is")
	hours  = flag.Float64("hours", 1, "virtual hours of the walk")
	faults = flag.String("faults", defaultFaults, "what goes wrong in it; see walks.sh")
	events = flag.Bool("events", false, "log every event of the walk as it comes")

	requests = flag.Duration("requests", -1, "print what coordinators were asked from this time of the walk on")
	timeouts = flag.String("timeouts", "short", "of the members: short or usual")
)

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
	// The defaults of a Member and of brokers. Faults outlast the timeouts of requests and of rounds.
	"usual": {
		session: 45 * time.Second, rebalance: 90 * time.Second, rest: 5 * time.Minute,
		classic: 3 * time.Second, consumer: 5 * time.Second, candidate: 3 * time.Second,
	},
}

// A walk starts and ends processes at random times and injects faults. Now and then it stops the
// faults and checks that the group recovers.
type walk struct {
	pace
	t *T
	c *Cluster
	workload
	selection

	// Only the goroutine of the walk changes these fields.
	processes []*walking
	started   int
	last      *walking // whom something happened to last
	leaving   sync.WaitGroup
	reset     int                      // how many resets have begun
	calm      bool                     // nothing goes wrong
	spared    *walking                 // if set, no fault hits this process or the cluster
	thaw      func()                   // of the frozen broker, or nil
	grown     time.Time                // when a topic last grew
	removed   int                      // by removeDead
	checks    int                      // of liveness
	slowest   time.Duration            // recovery in these checks
	paused    int                      // calls of Pause
	resumes   []func()                 // end the pauses
	still     map[standstill]time.Time // since when; see checkProgress

	health      *leaderHealth
	conversions *conversions
	outcomes    *outcomeLedger // with Run

	mu     sync.Mutex
	random *rand.Rand
	joins  int
	rounds int
	faulty int // how many times something went wrong
	sought int // calls of Seek

	elected *walking         // the group leader of the last rebalance
	noticed map[string]int32 // by topic, the highest partition that was ever assigned, plus one

	exchanges []exchange      // those to be printed
	timedOut  map[string]bool // hosts with a JoinGroup that timed out, and none that succeeded since
}

// TestWalk is a random walk, which a seed repeats exactly.
func TestWalk(t *testing.T) {
	load := drawWorkload(*seed)
	pace, known := paces[*timeouts]
	if !known {
		t.Fatalf("TIMEOUTS is %q; set it to short or usual", *timeouts)
	}
	selected, err := selectFaults(*faults, *seed, load)
	if err != nil {
		t.Fatal(err)
	}
	if selected.resets { // a reset skips records and ends pauses, which the checks of these features do not expect
		load.deadLetters, load.retries, load.forwards, load.pauses, load.seeks = false, false, false, false, false
	}
	if load.kind == "Elect" {
		pace.rebalance = 3 * pace.session // the default of ElectionConfig
	}
	setup := Setup{Seed: *seed, Brokers: brokers, Last: 60, Topics: walkPartitions, Config: map[string]string{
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
		w = &walk{
			pace: pace, t: t, c: c, workload: load, selection: selected, health: newLeaderHealth(c, pace),
			random:  rand.New(rand.NewPCG(*seed, 0)),
			noticed: map[string]int32{}, timedOut: map[string]bool{},
			conversions: &conversions{c: c, session: pace.session, classic: map[string]assignments{}},
		}
		c.onAnswer = w.answered
		w.walk()
		w.report(realTime() - from)
	})
}

// report prints the line that walks.sh adds up. Two runs are the same if their logs have the same sum.
func (w *walk) report(took time.Duration) {
	records := int64(0)
	for _, topic := range walkTopics {
		for _, p := range w.c.PartitionInfos(topic) {
			records += p.HighWatermark
		}
	}
	parts := []string{
		fmt.Sprintf("%s, %s timeouts, %.1f virtual hours", w.workload, *timeouts, time.Since(w.t.began).Hours()),
		fmt.Sprintf("%d rounds, %d faults, %d processes, %d records", w.rounds, w.faulty, w.started, records),
		fmt.Sprintf("%d recoveries within %.0f s", w.checks, w.slowest.Seconds()),
		w.health.summary(),
	}
	if w.deadLetters || w.forwards {
		parts = append(parts, w.outcomes.summary())
	}
	if w.pauses || w.seeks {
		parts = append(parts, fmt.Sprintf("%d pauses, %d seeks", w.paused, w.sought))
	}
	if converted, _ := w.c.conversions(); converted > 0 {
		parts = append(parts, fmt.Sprintf("%d conversions excused %d overlaps and %d rewinds", converted, w.c.handling.excused, w.c.ledger.excused))
	}
	if w.resets {
		parts = append(parts, fmt.Sprintf("%d resets that moved %d offsets", w.reset, w.c.ledger.resets))
	}
	if w.removed > 0 {
		parts = append(parts, fmt.Sprintf("%d dead members removed", w.removed))
	}
	fmt.Printf("walk %d: %s in %.1f s, log %x\n", *seed, strings.Join(parts, ", "), took.Seconds(), w.t.all.Sum(nil))
	if w.t.Failed() {
		fmt.Printf("This repeats it exactly: make simulate SEED=%d HOURS=%g TIMEOUTS=%s FAULTS=%s\n", *seed, *hours, *timeouts, *faults)
	}
}

func (w *walk) walk() {
	if w.kind == "Run" {
		w.prepareConsumers()
	}
	if w.kind == "Hooks" {
		w.keepGroup()
	}
	stop := w.produce("t")
	troubled := 120 * w.session // between two rests
	next := troubled
	for time.Since(w.t.began).Hours() < *hours && !w.t.Failed() {
		w.step()
		w.pause()
		if time.Since(w.t.began) > next && !w.t.Failed() {
			w.checkRest(stop)
			stop = w.produce("t")
			next = time.Since(w.t.began) + troubled
		}
	}
	stop()
	w.leaving.Wait()
	for _, p := range w.processes {
		p.stopping.Store(true) // the scenario closes it
	}
}

// produce writes records to a topic until stop is called, if the walk consumes.
func (w *walk) produce(topic string) (stop func()) {
	switch {
	case w.kind != "Run":
		return func() {}
	case w.byKey:
		return w.c.Produce(topic, w.session/2, "a", "b", "c", "d", "e")
	}
	return w.c.Produce(topic, w.session/2)
}

// step does one thing to one process, or runs one episode.
func (w *walk) step() {
	if w.thaw != nil && w.roll(8) == 0 {
		w.thawBroker()
	}
	if w.roll(4) == 0 {
		w.resumeAll()
	}
	if (w.pauses || w.seeks) && len(w.processes) > 0 && w.roll(3) == 0 {
		w.control()
	}
	switch {
	case w.resets && w.roll(20) == 0:
		w.resetOffsets()
	case len(w.processes) < 3 || len(w.processes) < 6 && w.roll(5) == 0:
		w.start(w.newConfig())
	case w.roll(20) == 0:
		w.episodes[w.roll(len(w.episodes))](w)
	default:
		if w.last == nil || w.roll(2) == 0 { // trouble comes in company
			w.last = w.processes[w.roll(len(w.processes))]
		}
		w.disturb(w.last)
	}
}

// pause waits between two steps.
func (w *walk) pause() {
	w.sleepUpTo([]time.Duration{500 * time.Millisecond, w.session, 3 * w.session}[w.roll(3)])
}

func (w *walk) sleepUpTo(d time.Duration) { time.Sleep(time.Duration(w.roll(int(d)))) }

// roll returns a number below n.
func (w *walk) roll(n int) int {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.random.IntN(n)
}

// event is the OnEvent of all. Much that goes wrong does so right after something happened.
func (w *walk) event(p *walking, e member.Event) {
	w.health.event(p, e)
	p.controls.event(e)
	if panicked, ok := errors.AsType[*member.PanicError](e.Err); ok { // which the member survives
		w.t.Errorf("%s: %v\n%s", p.host.Name, panicked, panicked.Stack)
	}
	w.mu.Lock()
	switch e.Kind {
	case member.EventJoining:
		w.joins++
	case member.EventElected:
		w.rounds++
		w.elected = p
	case member.EventAssigned:
		if p.assigned = e.Assigned; !p.kip848 {
			w.conversions.assigned(p.host.Name)
		}
		for _, topic := range e.Assigned {
			for _, partition := range topic.Partitions {
				w.noticed[topic.Topic] = max(w.noticed[topic.Topic], partition+1)
			}
		}
	case member.EventLost:
		p.assigned = nil
	}
	w.mu.Unlock()
	if !p.host.killed() && w.roll(5) == 0 {
		w.fault(p.host)
	}
}
