package stores

import (
	"fmt"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/groupkit/groupkit/integration/internal/harness"
)

// Each topic has 100 records at the backup, and 200 at the restore.
const (
	backedUp = 100
	consumed = 200
)

// A restored is a deployment that goes through the restore.
type restored struct {
	*deployment
	running bool  // its process is frozen during the restore, and otherwise restarted
	added   int   // how many records the restored log gets before the process continues
	clock   clock // of those records
	before  func()
	check   func()
}

func TestRecipesSurviveARestoredBroker(t *testing.T) {
	l := newRecipeLab(t)
	all := slices.Concat(restoredHandlers(t, l), restoredStates(t, l))
	inBroker := func(script string) {
		if _, err := l.kafka.Exec(t.Context(), 1, "sh", "-c", script); err != nil {
			t.Fatal(err)
		}
	}
	consumeUpTo := func(total int) {
		for _, r := range all {
			r.produce(total-r.produced, withStragglers)
			if r.process == nil || !r.running {
				r.start()
			}
		}
		for _, r := range all {
			r.awaitTotal(total)
			if !r.running {
				terminate(t, r.process)
			}
		}
	}

	consumeUpTo(backedUp)
	inBroker("cp -a /tmp/kafka-data /tmp/backup")
	// The lost records then have the same leader epoch as those that replace them, so Kafka reports no truncation.
	harness.Kill(t, l.kafka, 1)()
	consumeUpTo(consumed)

	for _, r := range all {
		if r.running {
			r.process.signal(t, syscall.SIGSTOP)
		}
	}
	paused := time.After(5 * time.Second) // recheckAfter of package checkpoint
	inBroker("mv /tmp/kafka-data /tmp/lost && mv /tmp/backup /tmp/kafka-data")
	harness.Kill(t, l.kafka, 1)()
	<-paused

	for _, r := range all {
		r.produce(r.added, r.clock)
		if r.before != nil {
			r.before()
		}
		if r.running {
			r.process.signal(t, syscall.SIGCONT)
		} else {
			r.start()
		}
	}
	for _, r := range all {
		r.check()
	}
}

// restoredHandlers returns idempotent handlers, which must book the new records, and no record twice.
func restoredHandlers(t *testing.T, l recipeLab) []restored {
	const added = 150
	handler := func(recipe string, timestamps clock, want int) restored {
		d := l.idempotent(t, recipe)
		return restored{deployment: d, added: added, clock: timestamps, check: func() {
			d.awaitTotal(want)
			terminate(t, d.process)
			d.deleteGroup()
			d.run(want)
			if distinct := d.db.number(`SELECT count(DISTINCT value) FROM booked`); distinct != int64(want) {
				t.Errorf("%s booked %d distinct records, want %d", d.name, distinct, want)
			}
		}}
	}
	repaired := handler("repaired", withStragglers, consumed+added)
	repaired.before = func() { repaired.db.exec(fmt.Sprint(`UPDATE handled SET pos = `, backedUp-1)) }
	const stragglers = 14 // at the reused offsets
	return []restored{
		handler("in-order", inTens, consumed+added),
		handler("by-key", inTens, consumed+added),
		handler("retries", inTens, consumed+added),
		handler("out-of-order", withStragglers, consumed+added-stragglers),
		repaired,
		handler("offset-only", inTens, consumed+added-(consumed-backedUp)), // shows that the restore reuses offsets
	}
}

// restoredStates returns programs with exact state, which must stop, and continue after the manual's repair.
func restoredStates(t *testing.T, l recipeLab) (all []restored) {
	for _, deploy := range []func(*testing.T) *deployment{l.manualState, l.exampleState} {
		for _, running := range []bool{false, true} {
			for _, added := range []int{50, 150} {
				d := deploy(t)
				d.name = fmt.Sprintf("%s (running: %t, new records: %d)", d.name, running, added)
				all = append(all, restored{deployment: d, running: running, added: added, clock: inTens, check: func() {
					if !d.awaitRewindError() {
						return
					}
					if err := d.process.wait(t); err == nil {
						t.Errorf("%s exited cleanly, want an error", d.name)
					}
					d.wantTotal(consumed)
					d.follow("SET next_offset = $1", backedUp, d.topicID(), 0)
					d.produce(1, inTens)
					d.run(d.produced)
				}})
			}
		}
	}

	standby := l.standbyState(t)
	return append(all, restored{deployment: standby, added: 150, clock: inTens, check: func() { standby.awaitRewindError() }})
}

// awaitRewindError reports whether the process logs that the log was rewound, instead of skipping its new records.
func (d *deployment) awaitRewindError() (logged bool) {
	d.t.Helper()
	await(d.t, d.name+" reports the rewind", func() bool {
		d.produce(1, inTens) // a running member can continue at the end of a shorter log
		var ended bool
		select {
		case <-d.process.Exited():
			ended = true
		default:
			ended = harness.CommittedSum(d.t, d.kafka, d.group) > consumed
		}
		logged = strings.Contains(d.process.output(d.t), "the log was rewound")
		return logged || ended
	})
	if !logged {
		d.t.Errorf("%s did not report the rewound log, want an error", d.name)
	}
	return logged
}
