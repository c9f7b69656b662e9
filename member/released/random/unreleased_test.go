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
