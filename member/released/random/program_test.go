package random

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"time"
)

// A style is how the handler reaches the destination.
type style string

const (
	sink         style = "sink"
	filteredSink style = "filtered-sink"
	timedSink    style = "timed-sink" // behind a wrapper with a timeout
	batch        style = "batch"
	loop         style = "loop" // a batch handler that writes one record at a time
	each         style = "each"
	logged       style = "logged-each"       // its wrapper takes no time
	swallowing   style = "swallowing-each"   // likewise, and it returns nil after an error of Each
	checkpointed style = "checkpointed-each" // its wrapper takes a fixed time
	flushed      style = "flushed-each"      // its wrapper takes time for each record
	summarized   style = "summarized-each"   // its wrapper takes time for each tenant in the call
	deferred     style = "defer"
	forwarding   style = "produce"
	rollingBack  style = "transaction-around-each" // an error of Each rolls back all its records
	unchecked    style = "client-produce"          // it produces through the client without a promise, and continues to work
)

// A policy is the program's OnFailure.
type policy string

const (
	permanent      policy = "permanent"        // DeadLetterPermanent, and bad rows are marked
	deadLetterRows policy = "dead-letter-rows" // it recognizes bad rows, and retries other errors
	skipRows       policy = "skip-rows"        // likewise
	stopInOutage   policy = "stop-in-outage"   // it dead-letters bad rows, and stops the member at other errors
	deadLetterAll  policy = "dead-letter-all"
	skipAll        policy = "skip-all"
	stopPartition  policy = "stop-partition"
	stopMember     policy = "stop-member"
)

// A fault is a way in which the destination misbehaves.
type fault string

const (
	oneBadRow    fault = "one-bad-row"
	someBadRows  fault = "some-bad-rows" // 1%
	manyBadRows  fault = "many-bad-rows" // 5%
	badRun       fault = "bad-run"       // 60 consecutive rows
	lateRows     fault = "late-rows"     // 1% are rejected for their first 3 s, as if their parent row were missing
	outage       fault = "outage"        // for outageTime
	shardDown    fault = "shard-down"    // likewise, for every other partition
	quota        fault = "quota"         // one write per quotaInterval, in bursts of five
	flaky        fault = "flaky"         // a fifth of the writes fail
	sizeLimit    fault = "size-limit"    // 80 rows per write
	slowdowns    fault = "slowdowns"     // everything takes four times as long for half of the time
	deniedOutput fault = "denied-output" // for outageTime
	hang         fault = "hang"          // writes wait for hangTime, from just before the change
)

// A reaction is what user code does when its context is canceled.
type reaction string

const (
	returnsError reaction = ""
	returnsNil   reaction = "returns-nil"
	continues    reaction = "continues" // it logs the error, and tries the remaining records
	ignores      reaction = "ignores"   // it finishes its work
)

// An interruptReaction is what user code does when Interrupted returns true.
type interruptReaction string

const (
	neverChecks    interruptReaction = ""
	stops          interruptReaction = "stops"         // with ErrInterrupted
	stopsWithNil   interruptReaction = "context-error" // it returns ctx.Err(), which is nil during a drain
	finishesAnyway interruptReaction = "finishes"
)

// A change happens to the group while it consumes.
type change string

const (
	steady  change = "none"
	join    change = "join"
	deploy  change = "deploy"  // a member joins, and then the first shuts down
	restart change = "restart" // the other way round
	pause   change = "pause"   // for ten seconds
)

// A program is everything that a seed decides. Zero values select the library's defaults.
type program struct {
	style       style
	byKey       bool
	stateful    bool          // RunPartitions
	usesRun     bool          // Run and Close, instead of RunUntil
	isMistaken  bool          // see drawMistaken
	timeout     time.Duration // of a wrapper
	joinsError  bool          // with one of its own, so that nothing that Each has finished counts
	maxBatch    int
	batchWait   time.Duration
	tenants     int // of a summarized Each
	onCancel    reaction
	onInterrupt interruptReaction
	marks       bool // a loop calls Progress after each successful write
	overwrites  bool // each write destroys the values of its records

	policy       policy
	retryTopic   bool
	attempts     int
	backoff      time.Duration // constant
	concurrency  int
	stallTimeout time.Duration // with StallLeave

	partitions int
	live       bool // otherwise all records are a backlog
	change     change
	changeAt   time.Duration

	faults        []fault
	outageTime    time.Duration
	outageAt      time.Duration
	hangTime      time.Duration
	quotaInterval time.Duration
	latency       time.Duration
}

func pick[T any](r *rand.Rand, choices ...T) T { return choices[r.IntN(len(choices))] }

func draw(r *rand.Rand) program {
	p := program{
		style:        pick(r, sink, sink, sink, sink, filteredSink, timedSink, batch, each, checkpointed, checkpointed, flushed, flushed, deferred, forwarding),
		maxBatch:     pick(r, 50, 100, 1000, 10_000),
		policy:       pick(r, permanent, permanent, permanent, deadLetterRows, deadLetterRows, skipRows, stopInOutage, deadLetterAll, skipAll, stopPartition, stopMember),
		attempts:     pick(r, 0, 0, 1, 3),
		backoff:      pick(r, 0, 0, 0, 200*time.Millisecond, 2*time.Second),
		concurrency:  pick(r, 0, 0, 0, 2),
		stallTimeout: pick(r, 0, 3*time.Second, time.Minute),
		partitions:   pick(r, 1, 6, 24),
		live:         pick(r, true, false),
		change:       pick(r, steady, steady, steady, join, deploy, restart),
		changeAt:     pick(r, 5*time.Second, 30*time.Second),
		outageTime:   pick(r, 10*time.Second, time.Minute, 3*time.Minute),
		latency:      pick(r, 2*time.Millisecond, 20*time.Millisecond, 200*time.Millisecond),
	}
	p.byKey = r.IntN(6) == 0
	p.retryTopic = r.IntN(4) == 0
	allowsState := !p.usesSink() && !p.byKey && !p.retryTopic
	p.stateful = allowsState && r.IntN(4) == 0

	for range pick(r, 1, 2) {
		p.faults = append(p.faults, pick(r, oneBadRow, someBadRows, manyBadRows, badRun, lateRows, outage, shardDown, quota, quota, flaky, sizeLimit, slowdowns))
	}
	if p.live {
		p.outageAt = pick(r, 0, 10*time.Second, 40*time.Second)
	}
	if p.has(quota) {
		p.quotaInterval = pick(r, 100*time.Millisecond, 500*time.Millisecond, time.Second)
	}
	switch p.style {
	case timedSink:
		p.timeout = pick(r, time.Second, 10*time.Second)
	case checkpointed, flushed: // the member sizes their calls by time
		p.timeout = pick(r, 0, 10*time.Second)
		p.joinsError = r.IntN(4) == 0
		p.faults[0] = pick(r, p.faults[0], slowdowns)
		p.style = pick(r, p.style, p.style, summarized)
	}
	if p.style == summarized {
		p.tenants = pick(r, 5, 20, 60)
	}
	if !p.byKey {
		p.batchWait = pick(r, 0, 0, 0, 0, 200*time.Millisecond, 2*time.Second)
	}
	return p
}

// drawCheaplyWrapped returns a program whose wrapper of Each has no cost. One that swallows errors has only bad rows,
// because it would skip any other row that fails.
func drawCheaplyWrapped(r *rand.Rand) program {
	if r.IntN(4) == 0 {
		p := drawHealthy(r, swallowing)
		p.faults = []fault{pick(r, oneBadRow, someBadRows, manyBadRows, badRun)}
		p.stateful = r.IntN(4) == 0
		return p
	}
	p := draw(r)
	p.style = logged
	p.tenants = 0
	p.timeout = pick(r, 0, 10*time.Second)
	return p
}

// shortHang outlasts a restart's drain by less than the shortest StallTimeout. Otherwise the next member would
// stall only if it got its partitions quickly.
const shortHang = 18 * time.Second

// drawCanceled returns a program whose calls outlast a drain, and that does not report the cancellation. It has no
// other errors, which it would swallow too.
func drawCanceled(r *rand.Rand) program {
	p := program{
		style:      pick(r, loop, loop, batch, each, checkpointed, sink, deferred, forwarding),
		onCancel:   pick(r, returnsNil, continues, ignores),
		maxBatch:   pick(r, 50, 1000),
		policy:     pick(r, skipAll, stopMember),
		attempts:   1,
		partitions: pick(r, 1, 6),
		live:       pick(r, true, false),
		change:     pick(r, join, deploy, restart),
		changeAt:   5 * time.Second,
		faults:     []fault{hang},
		hangTime:   pick(r, shortHang, 30*time.Second),
		latency:    pick(r, 10*time.Millisecond, 20*time.Millisecond),
	}
	p.byKey = r.IntN(5) == 0
	allowsState := !p.usesSink() && !p.byKey
	p.stateful = allowsState && r.IntN(5) == 0
	return p
}

// drawInterrupted returns a program that has a backlog when the group changes. Most check Interrupted, and the
// calls of the others can outlast the drain.
func drawInterrupted(r *rand.Rand) program {
	p := program{
		style:       pick(r, loop, loop, loop, each),
		onInterrupt: pick(r, stopsWithNil, stopsWithNil, stops, finishesAnyway, neverChecks),
		maxBatch:    pick(r, 50, 1000),
		policy:      pick(r, skipAll, stopMember),
		attempts:    1,
		partitions:  pick(r, 1, 6),
		change:      pick(r, join, deploy, restart),
		changeAt:    5 * time.Second,
		latency:     pick(r, 17*time.Millisecond, 37*time.Millisecond),
	}
	p.marks = p.style == loop && r.IntN(2) == 0
	p.byKey = r.IntN(5) == 0
	return p
}

// drawMistaken returns a program that loses records if the member believes all that it returns or marks.
func drawMistaken(r *rand.Rand) program {
	var p program
	switch r.IntN(5) {
	case 0:
		p = drawInterrupted(r)
		p.onInterrupt = stopsWithNil
		p.change = pick(r, pause, pause, restart)
	case 1:
		p = drawCanceled(r)
		p.style = loop
		p.onCancel = continues
		p.marks = true
	case 2:
		p = drawCanceled(r)
		p.style = pick(r, loop, each)
		p.onCancel = returnsNil
		p.change = restart
		p.stallTimeout = pick(r, 0, 3*time.Second)
	case 3:
		p = drawHealthy(r, rollingBack)
		p.faults = []fault{pick(r, oneBadRow, someBadRows, lateRows, flaky)}
	case 4:
		p = drawHealthy(r, unchecked)
		p.faults = []fault{deniedOutput}
		p.outageTime = 10 * time.Second
	}
	p.isMistaken = true
	p.stateful = !p.byKey && r.IntN(3) == 0
	p.usesRun = !p.stateful && r.IntN(2) == 0
	return p
}

// drawHealthy returns a program without faults that retries all but bad rows.
func drawHealthy(r *rand.Rand, s style) program {
	return program{
		style:      s,
		maxBatch:   pick(r, 50, 1000),
		policy:     permanent,
		partitions: pick(r, 1, 6),
		live:       pick(r, true, false),
		change:     pick(r, steady, deploy),
		changeAt:   5 * time.Second,
		latency:    pick(r, 2*time.Millisecond, 10*time.Millisecond),
	}
}

// hidesInterruption reports whether the handler returns nil with unmarked records after Interrupted returned true.
func (p program) hidesInterruption() bool {
	return p.onInterrupt == stopsWithNil || p.repeatsInterruptedWork()
}

// repeatsInterruptedWork reports whether such a nil can follow writes that the handler has not marked.
func (p program) repeatsInterruptedWork() bool {
	returnsNilAnyway := p.onInterrupt == stopsWithNil || p.onInterrupt == finishesAnyway
	return returnsNilAnyway && !p.marks
}

func (p program) hidesCancellation() bool { return p.onCancel == returnsNil || p.onCancel == continues }

func (p program) usesSink() bool {
	return p.style == sink || p.style == filteredSink || p.style == timedSink
}

func (p program) has(f fault) bool { return slices.Contains(p.faults, f) }

// traits describes the program.
func (p program) traits() []string {
	traits := slices.Concat(
		trait("style", p.style), trait("by-key", p.byKey), trait("stateful", p.stateful), trait("run", p.usesRun), trait("mistaken", p.isMistaken),
		trait("timeout", p.timeout), trait("joins-error", p.joinsError),
		trait("batch", p.maxBatch), trait("batch-wait", p.batchWait), trait("tenants", p.tenants), trait("on-cancel", p.onCancel),
		trait("on-interrupt", p.onInterrupt), trait("marks", p.marks),
		trait("policy", p.policy), trait("retry-topic", p.retryTopic), trait("attempts", p.attempts), trait("backoff", p.backoff),
		trait("concurrency", p.concurrency), trait("stall", p.stallTimeout),
		trait("partitions", p.partitions), trait("live", p.live), trait("change", p.change), trait("latency", p.latency), trait("quota", p.quotaInterval),
	)
	for _, f := range p.faults {
		traits = append(traits, trait("fault", f)...)
	}
	return traits
}

// trait returns nothing for a zero value.
func trait[T comparable](name string, value T) []string {
	var zero T
	if value == zero {
		return nil
	}
	return []string{fmt.Sprintf("%s=%v", name, value)}
}
