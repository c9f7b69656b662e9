//go:build seeded

package simulate

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	comparedPartitions = 6
	recordBytes        = 1000 // each partition gets one record per second

	// faultPeriod is how long records are produced, and the network may be faulty.
	faultPeriod = 3 * time.Minute
	// incidentPeriod is the part of it in which incidents begin. The rest keeps the count of handled records from
	// depending on whether an outage happens to end just before or after the deadline.
	incidentPeriod = 90 * time.Second
)

// A timing holds the timeouts that both sides of a comparison use.
type timing struct {
	name               string
	session, rebalance time.Duration
	classic, consumer  time.Duration // heartbeat intervals
}

// timings all have the rebalance timeout that a Member derives from the session timeout.
var timings = []timing{
	{"default", 45 * time.Second, 90 * time.Second, 3 * time.Second, 5 * time.Second},
	{"default", 45 * time.Second, 90 * time.Second, 3 * time.Second, 5 * time.Second},
	{"short", 10 * time.Second, time.Minute, time.Second, time.Second},
	{"failover", 6 * time.Second, time.Minute, 200 * time.Millisecond, 200 * time.Millisecond}, // the brokers' shortest session
}

// An environment is everything that a seed of the differential simulation determines. Its times count from the
// first record.
type environment struct {
	timing
	kip848, static              bool
	lead, handOver, autoBalance bool          // only for members
	work                        time.Duration // handler time per record

	consumers int  // at the start
	cold      bool // they start with the first record; otherwise their group is stable by then
	dedicated bool // the coordinator, broker 0, leads no partition

	// These conditions last from one time until another, and affect all consumers.
	from, until       time.Duration
	roundTrip, jitter time.Duration
	bandwidth         int // bytes per second of each consumer, or 0
	slow              int32
	service           time.Duration // per request of the slow broker

	incidents []incident // by time

	maxConnections int // of all consumers to one broker, or 0
	// rotation is when the password changes, or 0 for a cluster without logins. Only later processes know the new
	// password, until the others reload it.
	rotation, reload time.Duration
}

// An incident happens to one consumer, which its seat identifies.
type incident struct {
	at   time.Duration
	kind incidentKind
	seat int

	length time.Duration // of a stall
	broker int32         // whose connections are dropped or reset, or allBrokers
	key    kmsg.Key      // if not 0, only the connection of the next such request is dropped or reset
}

type incidentKind string

const (
	joins    incidentKind = "joins"
	stops    incidentKind = "stops"
	restarts incidentKind = "restarts"
	stalls   incidentKind = "stalls"
	drops    incidentKind = "has a silent drop"
	resets   incidentKind = "has a reset"
)

const allBrokers = -1

// dice draws the values of an environment.
type dice struct{ *rand.Rand }

func (d dice) percent(n int) bool { return d.IntN(100) < n }

func (d dice) between(least, most time.Duration) time.Duration {
	return (least + time.Duration(d.Int64N(int64(most-least)))).Round(time.Millisecond)
}

func oneOf[T any](d dice, values ...T) T { return values[d.IntN(len(values))] }

func drawEnvironment(seed uint64) environment {
	d := dice{rand.New(rand.NewPCG(seed, 3))}
	e := environment{
		timing: oneOf(d, timings...), kip848: d.percent(30), static: d.percent(30),
		work:      oneOf(d, 0, 20*time.Millisecond, 200*time.Millisecond),
		consumers: 1 + d.IntN(3), cold: d.percent(25), dedicated: d.percent(50), until: faultPeriod,
	}
	if !e.kip848 {
		e.lead, e.handOver, e.autoBalance = d.percent(40), d.percent(40), d.percent(30)
	}
	if !e.cold {
		e.from = d.between(0, 20*time.Second)
	}
	if d.percent(25) {
		e.until = e.from + d.between(20*time.Second, 90*time.Second)
	}
	e.roundTrip = roundTrip
	if d.percent(50) {
		longest := d.between(20*time.Millisecond, 800*time.Millisecond)
		e.jitter = oneOf(d, 0, d.between(0, longest))
		e.roundTrip = longest - e.jitter
	}
	if d.percent(20) {
		e.bandwidth = comparedPartitions * recordBytes * (3 + d.IntN(20)) // enough for one consumer to catch up
	}
	if d.percent(60) {
		e.slow, e.service = oneOf[int32](d, 0, 0, 1), d.between(100*time.Millisecond, 4*time.Second)
	}
	e.drawIncidents(d)
	e.drawLimits(d)
	return e
}

// drawLimits draws the limits of a managed cluster.
func (e *environment) drawLimits(d dice) {
	seats := e.consumers
	for _, i := range e.incidents {
		seats = max(seats, i.seat+1)
	}
	if d.percent(15) {
		e.maxConnections = seats * oneOf(d, 4, 5) // kgo needs four while it starts
	}
	if d.percent(15) {
		e.rotation = d.between(5*time.Second, incidentPeriod)
		e.reload = d.between(20*time.Second, time.Minute)
	}
}

func (e *environment) drawIncidents(d dice) {
	times := make([]time.Duration, d.IntN(5))
	for i := range times {
		times[i] = d.between(5*time.Second, incidentPeriod)
	}
	slices.Sort(times)
	var running []int
	for seat := range e.consumers {
		running = append(running, seat)
	}
	seats := e.consumers
	for _, at := range times {
		next := incident{at: at, kind: oneOf(d, joins, stops, restarts, stalls, drops, drops, resets), seat: oneOf(d, running...)}
		if next.kind == stops && len(running) == 1 {
			next.kind = joins
		}
		others := slices.DeleteFunc(slices.Clone(running), func(seat int) bool { return seat == next.seat })
		switch next.kind {
		case joins:
			others, next.seat = running, seats
			running, seats = append(running, seats), seats+1
		case stops:
			running = others
		case stalls:
			next.length = d.between(200*time.Millisecond, min(e.session/3, 8*time.Second))
		case drops, resets:
			next.broker = oneOf[int32](d, allBrokers, 0, 0, 1)
			if d.percent(30) {
				next.key = oneOf(d, kmsg.Fetch, kmsg.OffsetCommit, e.heartbeat())
			}
		}
		// Half of the rebalances lose a request of another consumer.
		if rebalances := next.kind == joins || next.kind == stops || next.kind == restarts; rebalances && len(others) > 0 && d.percent(50) {
			key := oneOf(d, kmsg.JoinGroup, kmsg.SyncGroup)
			if e.kip848 {
				key = e.heartbeat()
			}
			loss := incident{at: at, kind: oneOf(d, drops, resets), seat: oneOf(d, others...), key: key}
			// The restart of a static consumer may cause no rebalance, so that only one side would lose a request.
			if e.kip848 || !e.static || next.kind != restarts {
				e.incidents = append(e.incidents, loss)
			}
		}
		e.incidents = append(e.incidents, next)
	}
}

func (e environment) heartbeat() kmsg.Key {
	if e.kip848 {
		return kmsg.ConsumerGroupHeartbeat
	}
	return kmsg.Heartbeat
}

// leaseCanHold reports whether a correct lease with one heartbeat in flight can last in the environment. The
// coordinator may have received a heartbeat as soon as it was sent, so the lease ends at most a session timeout
// after that. By then, both this heartbeat and the next must have completed.
func (e environment) leaseCanHold() bool { return 2*e.heartbeatTime() < e.session }

// leaseHoldsInRebalances reports whether the lease, which is 90% of the session timeout, also has time for a
// third heartbeat. The one that crosses a change of generation is rejected.
func (e environment) leaseHoldsInRebalances() bool { return 3*e.heartbeatTime() < e.session*9/10 }

func (e environment) heartbeatTime() time.Duration {
	heartbeat := e.roundTrip + e.jitter/2
	if e.slow == 0 {
		heartbeat += e.service
	}
	return heartbeat
}

func (e environment) brokerConfig() map[string]string {
	session, interval := fmt.Sprint(e.session.Milliseconds()), fmt.Sprint(e.consumer.Milliseconds())
	return map[string]string{
		"group.consumer.session.timeout.ms": session, "group.consumer.min.session.timeout.ms": session,
		"group.consumer.heartbeat.interval.ms": interval, "group.consumer.min.heartbeat.interval.ms": interval,
	}
}

// String describes the environment on one line.
func (e environment) String() string {
	parts := []string{fmt.Sprintf("%d consumers with %s timeouts (%s session)", e.consumers, e.name, e.session)}
	add := func(applies bool, format string, args ...any) {
		if applies {
			parts[len(parts)-1] += ", " + fmt.Sprintf(format, args...)
		}
	}
	add(e.kip848, "KIP-848")
	add(e.static, "static")
	add(e.lead, "Lead")
	add(e.handOver, "HandOver")
	add(e.autoBalance, "AutoBalance")
	add(e.work > 0, "%s per record", e.work)
	add(e.cold, "cold start")
	add(!e.dedicated, "the coordinator leads partitions")
	add(e.maxConnections > 0, "at most %d connections per broker", e.maxConnections)
	add(e.rotation > 0, "logins refused at %s for %s", e.rotation, e.reload)
	parts = append(parts, fmt.Sprintf("from %s until %s: round trip %s", e.from, e.until, e.roundTrip))
	add(e.jitter > 0, "jitter %s", e.jitter)
	add(e.bandwidth > 0, "%d kB/s", e.bandwidth/1000)
	add(e.service > 0, "%s takes %s", brokerName(e.slow), e.service)
	add(!e.leaseHoldsInRebalances(), "leases lapse in rebalances") // compare.sh looks for this
	for _, i := range e.incidents {
		parts = append(parts, fmt.Sprintf("at %s %s", i.at, i))
	}
	return strings.Join(parts, "; ")
}

func (i incident) String() string {
	what := fmt.Sprintf("%s %s", seatName(i.seat), i.kind)
	switch {
	case i.kind == stalls:
		return fmt.Sprintf("%s for %s", what, i.length)
	case i.key != 0:
		return fmt.Sprintf("%s at its next %s", what, i.key.Name())
	case i.kind == drops || i.kind == resets:
		return fmt.Sprintf("%s of its connections to %s", what, brokerName(i.broker))
	}
	return what
}

func seatName(seat int) string { return string(rune('a' + seat)) }

func brokerName(broker int32) string {
	return cmp.Or(map[int32]string{allBrokers: "all brokers", 0: "the coordinator"}[broker], fmt.Sprint("broker ", broker))
}
