//go:build seeded

package simulate

import (
	"flag"
	"fmt"
	"testing"
	"time"
)

// compare.sh sets these, and the flags of TestRandomizedRun.
var (
	subject = flag.String("subject", "member", "what to compare with kgo: member or kgo")
	phase   = flag.Uint64("phase", 0, "varies the timing of the consumers within the same environment")
)

// worseThan reports whether a score is clearly worse.
func (s score) worseThan(kgo score) bool {
	return 10*s.handled < 9*kgo.handled || s.longestWait > kgo.longestWait*3/2+5*time.Second
}

// TestNeverWorseThanKgo is one seed of the differential simulation.
func TestNeverWorseThanKgo(t *testing.T) {
	e := drawEnvironment(*seed)
	baselinePhase := *seed + *phase<<32
	tested, testedPhase := comparedRun{environment: e, consume: runMember}, baselinePhase
	switch *subject {
	case "member":
	case "kgo":
		tested.consume, tested.rewinds, testedPhase = runKgo, true, ^baselinePhase // the same phase would repeat the run
	default:
		t.Fatalf("SUBJECT is %q; set it to member or kgo", *subject)
	}
	// The baseline is first, so that it does not depend on the library.
	theirs := playSide(t, "baseline", &comparedRun{environment: e, consume: runKgo, rewinds: true}, baselinePhase)
	ours := playSide(t, *subject, &tested, testedPhase)

	verdict := "ok"
	switch {
	case t.Failed():
		verdict = "broken"
	case !e.leaseCanHold():
		verdict = "excluded"
	case ours.worseThan(theirs):
		verdict = "worse"
	}
	fmt.Printf("seed %d: %s | %s: %s | baseline: %s | %s\n", *seed, verdict, *subject, ours, theirs, e) // compare.sh sums it up
	if t.Failed() {
		fmt.Printf("To reproduce: make compare SEED=%d SUBJECT=%s PHASE=%d EVENTS=1, and REQUESTS=0s for all requests\n", *seed, *subject, *phase)
	}
}

func playSide(t *testing.T, name string, r *comparedRun, phase uint64) (result score) {
	setup := Setup{Seed: phase, Brokers: brokers, Last: 60, Topics: map[string]int32{"t": comparedPartitions}, Config: r.brokerConfig()}
	if *events {
		setup.Last = 0
	}
	t.Run(name, func(t *testing.T) {
		var exchanges []exchange
		defer func() { // deferred, because decoding earlier would change the seeded schedule
			for _, e := range exchanges {
				fmt.Println(e.describe(r.t.began))
			}
		}()
		simulate(t, setup, func(t *T, c *Cluster) {
			r.t, r.c = t, c
			c.onResponse = func(e exchange) {
				r.mu.Lock()
				defer r.mu.Unlock()
				if *requests >= 0 && e.responded.Sub(t.began) >= *requests {
					exchanges = append(exchanges, e)
				}
			}
			result = r.play(phase)
		})
	})
	return result
}
