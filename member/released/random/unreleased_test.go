package random

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/groupkit/groupkit/internal/testutil/randomtest"
	"github.com/groupkit/groupkit/member"
)

func TestUnavailableCostsNoRecordInRandomPrograms(t *testing.T) {
	const seeds = 12
	for i := range randomtest.Size(4, seeds) {
		seed := uint64(seeds - 1 - i) // the lowest ones take longest
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			random := rand.New(rand.NewPCG(seed, 1))
			p := draw(random)
			p.faults = []fault{outage, flaky}
			// With these, every style has finished well before the horizon.
			p.outageTime = 10 * time.Second
			p.latency = 2 * time.Millisecond
			p.backoff = 10 * time.Millisecond
			p.partitions = 24
			p.concurrency = 0
			measures := execute(t, p, random, member.Unavailable).Measures
			if measures["wait"] > 60 {
				t.Errorf("got a mean wait of %d s, want at most 60", measures["wait"])
			}
			for _, name := range []string{"dead-lettered", "skipped", "moved", "ended"} {
				if measures[name] != 0 {
					t.Errorf("%s: got %d, want 0", name, measures[name])
				}
			}
		})
	}
}

func TestCanceledCallsLoseNoRecordInRandomPrograms(t *testing.T) {
	wantNoLoss(t, drawCanceled, randomtest.Size(1, 12))
}

func TestInterruptedCallsLoseNoRecordInRandomPrograms(t *testing.T) {
	wantNoLoss(t, drawInterrupted, randomtest.Size(3, 30))
}

// The audit fails a run that has lost a row. StallLeave may end a member.
func TestMistakesLoseNoRecordInRandomPrograms(t *testing.T) {
	for seed := range uint64(randomtest.Size(3, 20)) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			random := rand.New(rand.NewPCG(seed, 3))
			measures := execute(t, drawMistaken(random), random, nil).Measures
			for _, name := range []string{"skipped", "dead-lettered"} {
				if measures[name] != 0 {
					t.Errorf("%s: got %d, want 0", name, measures[name])
				}
			}
		})
	}
}

func TestSwallowedOutagesLoseNoRecordInRandomPrograms(t *testing.T) {
	for seed := range uint64(randomtest.Size(1, 6)) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			random := rand.New(rand.NewPCG(seed, 4))
			p := drawHealthy(random, swallowing)
			p.faults = []fault{outage, pick(random, oneBadRow, someBadRows)}
			p.outageTime = 10 * time.Second
			p.byKey = random.IntN(4) == 0
			p.stateful = !p.byKey && random.IntN(3) == 0
			if ended := execute(t, p, random, member.Unavailable).Measures["ended"]; ended != 0 {
				t.Errorf("ended: got %d, want 0", ended)
			}
		})
	}
}

// An overwritten record has lost its ID, so the audit fails a run that stores or dead-letters one.
func TestOverwrittenValuesLoseNoRecordInRandomPrograms(t *testing.T) {
	for seed := range uint64(randomtest.Size(2, 12)) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			random := rand.New(rand.NewPCG(seed, 5))
			p := drawHealthy(random, pick(random, sink, filteredSink, batch, each, logged))
			p.faults = []fault{pick(random, oneBadRow, someBadRows, lateRows, flaky)}
			p.retryTopic = random.IntN(3) == 0
			p.byKey = random.IntN(4) == 0
			p.stateful = !p.byKey && !p.retryTopic && !p.usesSink() && random.IntN(2) == 0
			p.overwrites = true
			if ended := execute(t, p, random, nil).Measures["ended"]; ended != 0 {
				t.Errorf("ended: got %d, want 0", ended)
			}
		})
	}
}

func wantNoLoss(t *testing.T, draw func(*rand.Rand) program, seeds int) {
	for seed := range uint64(seeds) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			random := rand.New(rand.NewPCG(seed, 2))
			measures := execute(t, draw(random), random, nil).Measures
			for _, name := range []string{"skipped", "ended"} {
				if measures[name] != 0 {
					t.Errorf("%s: got %d, want 0", name, measures[name])
				}
			}
		})
	}
}
