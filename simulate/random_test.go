//go:build seeded

package simulate

import (
	"bytes"
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/groupkit/groupkit/member"
)

// walks.sh sets these.
var (
	seed   = flag.Uint64("seed", 1, "selects the workload and the faults")
	hours  = flag.Float64("hours", 1, "duration of the run in virtual hours")
	faults = flag.String("faults", defaultFaults, "faults to inject; see walks.sh")
	events = flag.Bool("events", false, "log every event immediately")

	requests = flag.Duration("requests", -1, "print coordinator requests from this virtual time on")
	timeouts = flag.String("timeouts", "short", "timeouts of the members: short or usual")
)

const (
	brokers     = 3
	longestWork = 3 * time.Second // on some records
)

// A pace holds the timeouts of a run. The frequency and duration of faults scale with the session timeout.
type pace struct {
	session, rebalance time.Duration

	// Heartbeat intervals.
	classic, consumer, candidate time.Duration

	// The time after the last fault by which the group must be stable.
	rest time.Duration
}

var paces = map[string]pace{
	// More events per virtual hour.
	"short": {
		session: 10 * time.Second, rebalance: 30 * time.Second, rest: 2 * time.Minute,
		classic: time.Second, consumer: time.Second, candidate: 500 * time.Millisecond,
	},
	// The defaults of a Member and of brokers; classic is its kgox.Settings.Pace. Faults can outlast request and rebalance timeouts.
	"usual": {
		session: 45 * time.Second, rebalance: 90 * time.Second, rest: 5 * time.Minute,
		classic: 3 * time.Second, consumer: 5 * time.Second, candidate: 3 * time.Second,
	},
}

// A randomRun starts and stops processes at random times and injects faults. It periodically stops the faults and
// checks that the group recovers.
type randomRun struct {
	pace
	t *T
	c *Cluster
	workload
	selection

	// Only the run's goroutine changes these fields.
	styles       *rand.Rand // draws handler styles, without affecting the faults of a seed
	reactions    *rand.Rand // likewise
	processes    []*runProcess
	started      int
	last         *runProcess // the target of the last step
	leaving      sync.WaitGroup
	reset        int                      // number of resets started
	calm         bool                     // no faults are injected
	spared       *runProcess              // if set, no fault hits this process or the cluster
	thaw         func()                   // thaws the frozen broker; nil if there is none
	grown        time.Time                // when a topic last grew
	removed      int                      // members removed by removeDead
	deleted      int                      // how often the group was deleted
	checks       int                      // number of liveness checks
	slowest      time.Duration            // the slowest recovery in these checks
	resubscribed int                      // changes of a running member's topics
	paused       int                      // calls of Pause
	resumes      []func()                 // end the pauses
	plainClient  *plainClient             // nil while none runs
	still        map[standstill]time.Time // when each standstill began; see checkProgress

	health      *leaderHealth
	conversions *conversions
	outcomes    *outcomeLedger // with Run
	offsets     offsetStore
	deferred    deferredCounts

	mu         sync.Mutex
	random     *rand.Rand
	joins      int
	rebalances int
	faulty     int // number of faults
	sought     int // calls of Seek
	warmed     int // rebalances that only ended a warm-up
	plainLed   int // rebalances that the plain client led

	elected  *runProcess      // the group leader of the last rebalance
	leaderID string           // its member ID, in runs with a plain client or both protocols
	noticed  map[string]int32 // by topic, the highest partition that was ever assigned, plus one

	exchanges []exchange      // to be printed
	timedOut  map[string]bool // hosts with a JoinGroup that timed out, and none that succeeded since
}

// TestRandomizedRun is a randomized run, which its seed reproduces exactly.
func TestRandomizedRun(t *testing.T) {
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
		load.policy = false
		load.stored = false // Start would override the reset
	}
	load.prefers = load.prefers && !selected.traits // a rule outranks the caps that such a run checks
	load.plain = load.plain && !selected.mixed      // only a classic group elects it
	if load.kind == "Elect" {
		pace.rebalance = 3 * pace.session // the default of ElectionConfig
	}
	setup := Setup{Seed: *seed, Brokers: brokers, Last: 60, Topics: runPartitions, Config: map[string]string{
		"group.consumer.session.timeout.ms":        fmt.Sprint(pace.session.Milliseconds()),
		"group.consumer.min.session.timeout.ms":    fmt.Sprint(pace.session.Milliseconds()),
		"group.consumer.max.session.timeout.ms":    fmt.Sprint(2 * pace.session.Milliseconds()),
		"group.consumer.heartbeat.interval.ms":     fmt.Sprint(pace.consumer.Milliseconds()),
		"group.consumer.min.heartbeat.interval.ms": fmt.Sprint(pace.consumer.Milliseconds()),
	}}
	if *events {
		setup.Last = 0
	}
	w := new(randomRun) // in case the cluster does not start
	defer func() {      // deferred, because decoding earlier would change the seeded schedule
		for _, e := range w.exchanges {
			fmt.Println(e.describe(w.t.began))
		}
	}()
	simulate(t, setup, func(t *T, c *Cluster) {
		from := realTime()
		c.staysClassic = !selected.mixed
		c.tokens.perHost = selected.clocks && load.kind == "Elect"
		w = &randomRun{
			pace: pace, t: t, c: c, workload: load, selection: selected, health: newLeaderHealth(c, pace),
			random: rand.New(rand.NewPCG(*seed, 0)), styles: rand.New(rand.NewPCG(*seed, 2)), reactions: rand.New(rand.NewPCG(*seed, 11)),
			noticed: map[string]int32{}, timedOut: map[string]bool{}, offsets: offsetStore{next: map[place]int64{}},
			conversions: newConversions(c, pace),
		}
		c.onResponse = w.observe
		if load.scrambles {
			c.Scramble()
		}
		w.execute()
		w.report(realTime() - from)
	})
}

// report prints the line that walks.sh sums up. Two runs are identical if their log hashes are equal.
func (w *randomRun) report(took time.Duration) {
	records := int64(0)
	for _, topic := range runTopics {
		for _, p := range w.c.PartitionInfos(topic) {
			records += p.HighWatermark
		}
	}
	parts := []string{
		fmt.Sprintf("%s, %s timeouts, %.1f virtual hours", w.workload, *timeouts, time.Since(w.t.began).Hours()),
		fmt.Sprintf("%d rebalances, %d faults, %d processes, %d records", w.rebalances, w.faulty, w.started, records),
		fmt.Sprintf("%d recoveries within %.0f s", w.checks, w.slowest.Seconds()),
		w.health.summary(),
	}
	if w.deadLetters || w.forwards {
		parts = append(parts, w.outcomes.summary())
	}
	if w.defers {
		parts = append(parts, w.deferred.summary())
	}
	if w.pauses || w.seeks {
		parts = append(parts, fmt.Sprintf("%d pauses, %d seeks", w.paused, w.sought))
	}
	if w.partitions {
		parts = append(parts, w.c.owners.summary())
	}
	if w.warm {
		parts = append(parts, fmt.Sprintf("%d warm moves", w.warmed))
	}
	if w.plain {
		parts = append(parts, fmt.Sprintf("%d plans of a Balancer", w.plainLed))
	}
	if converted, _ := w.c.conversions(); converted > 0 {
		parts = append(parts, fmt.Sprintf("%d conversions excused %d overlaps, %d rewinds and %d tokens", converted, w.c.handling.excused, w.c.ledger.excused, w.c.owners.excused))
	}
	if w.resets {
		parts = append(parts, fmt.Sprintf("%d resets that moved %d offsets", w.reset, w.c.ledger.resets))
	}
	if w.subscribes {
		parts = append(parts, fmt.Sprintf("%d topic changes", w.resubscribed))
	}
	if w.clocks {
		parts = append(parts, fmt.Sprintf("wrong clocks excused %d leaders' tokens", w.c.tokens.excused))
	}
	if w.deleted > 0 {
		parts = append(parts, fmt.Sprintf("%d deletions of the group", w.deleted))
	}
	if w.removed > 0 {
		parts = append(parts, fmt.Sprintf("%d dead members removed", w.removed))
	}
	fmt.Printf("seed %d: %s in %.1f s, log %x\n", *seed, strings.Join(parts, ", "), took.Seconds(), w.t.all.Sum(nil))
	if w.t.Failed() {
		fmt.Printf("To reproduce: make simulate SEED=%d HOURS=%g TIMEOUTS=%s FAULTS=%s\n", *seed, *hours, *timeouts, *faults)
	}
}

func (w *randomRun) execute() {
	if w.kind == "Run" {
		w.prepareConsumers()
	}
	if w.plain {
		w.c.SetPartitions(plainTopic, 1)
		w.stepPlain() // first, so that it is elected
	}
	stop := w.produce("t")
	troubled := 120 * w.session // between two idle checks
	next := troubled
	for time.Since(w.t.began).Hours() < *hours && !w.t.Failed() {
		w.step()
		w.pause()
		if time.Since(w.t.began) > next && !w.t.Failed() {
			w.checkIdle(stop)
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

// produce writes records to a topic until stop is called, if the run consumes.
func (w *randomRun) produce(topic string) (stop func()) {
	if w.clocks {
		defer swapSkew(swapSkew(new(w.drawSkew()))) // of the producer
	}
	switch {
	case w.kind != "Run":
		return func() {}
	case w.byKey:
		return w.c.Produce(topic, w.session/2, "a", "b", "c", "d", "e")
	}
	return w.c.Produce(topic, w.session/2)
}

// step acts on one process, or runs one episode.
func (w *randomRun) step() {
	if w.thaw != nil && w.roll(8) == 0 {
		w.thawBroker()
	}
	if w.roll(4) == 0 {
		w.resumeAll()
	}
	if (w.pauses || w.seeks) && len(w.processes) > 0 && w.roll(3) == 0 {
		w.control()
	}
	if w.plain && w.roll(6) == 0 {
		w.stepPlain()
	}
	if w.observes && len(w.processes) > 0 && w.roll(3) == 0 {
		w.processes[w.roll(len(w.processes))].member.SetObserveOnly(w.roll(2) == 0)
	}
	if w.subscribes && len(w.processes) > 0 && w.roll(6) == 0 {
		w.changeTopics(w.processes[w.roll(len(w.processes))])
	}
	w.checkStarting()
	switch {
	case w.resets && w.roll(20) == 0:
		w.resetOffsets()
	case w.warm && w.roll(12) == 0:
		w.rescale()
	case len(w.processes) < 3 || len(w.processes) < 6 && w.roll(5) == 0:
		w.start(w.newConfig())
	case w.roll(20) == 0:
		w.episodes[w.roll(len(w.episodes))](w)
	default:
		if w.last == nil || w.roll(2) == 0 { // correlated faults
			w.last = w.processes[w.roll(len(w.processes))]
		}
		w.disturb(w.last)
	}
}

// pause waits between two steps.
func (w *randomRun) pause() {
	w.sleepUpTo([]time.Duration{500 * time.Millisecond, w.session, 3 * w.session}[w.roll(3)])
}

func (w *randomRun) sleepUpTo(d time.Duration) { time.Sleep(time.Duration(w.roll(int(d)))) }

// roll returns a random number in [0, n).
func (w *randomRun) roll(n int) int {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.random.IntN(n)
}

// event is the OnEvent of all processes. It injects many of the faults, because bugs cluster around state changes.
func (w *randomRun) event(p *runProcess, e member.Event) {
	w.health.event(p, e)
	p.controls.event(e)
	if panicked, ok := errors.AsType[*member.PanicError](e.Err); ok { // the member recovers from it
		w.t.Errorf("%s: %v\n%s", p.host.Name, panicked, panicked.Stack)
	}
	w.mu.Lock()
	switch e.Kind {
	case member.EventJoining:
		w.joins++
	case member.EventElected:
		w.rebalances++
		w.elected = p
	case member.EventPlanned:
		if slices.ContainsFunc(e.Causes, func(c member.Cause) bool { return c.Kind == member.CauseWarmedUp }) {
			w.warmed++
		}
	case member.EventAssigned:
		if p.data = e.Data; len(e.Data) > 0 && !bytes.HasPrefix(e.Data, p.dataPrefix()) {
			w.t.Errorf("%s was assigned the data %q, want its own, which starts with %q", p.host.Name, e.Data, p.dataPrefix())
		}
		if !p.kip848 && !revokes(p.assigned, e.Assigned) {
			w.conversions.settled(p.host.Name)
		}
		p.assigned = e.Assigned
		for _, topic := range e.Assigned {
			for _, partition := range topic.Partitions {
				w.noticed[topic.Topic] = max(w.noticed[topic.Topic], partition+1)
			}
		}
	case member.EventRevoked:
		if !p.kip848 {
			w.conversions.settled(p.host.Name)
		}
	case member.EventStalled:
		if p.startup.OnStall == member.StallRelease {
			p.stalled = append(p.stalled, partitionName("g", e.Topic, e.Partition))
		}
	case member.EventLost:
		p.assigned = nil
	}
	w.mu.Unlock()
	if !p.host.killed() && w.roll(5) == 0 {
		w.fault(p.host)
	}
}
