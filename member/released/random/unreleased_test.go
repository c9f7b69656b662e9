package random

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/groupkit/groupkit/member"
)

func TestUnavailableCostsNoRecordInRandomPrograms(t *testing.T) {
	for seed := range uint64(20) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			random := rand.New(rand.NewPCG(seed, 1))
			p := draw(random)
			p.faults = []fault{outage, flaky}
			measures := execute(t, p, random, member.Unavailable).Measures
			for _, name := range []string{"dead-lettered", "skipped", "ended"} {
				if measures[name] != 0 {
					t.Errorf("%s: got %d, want 0", name, measures[name])
				}
			}
		})
	}
}
