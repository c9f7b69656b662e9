package estimate_test

import (
	"math"
	"math/rand/v2"
	"testing"

	"github.com/groupkit/groupkit/member/internal/estimate"
)

func TestAMeanFollowsAStepWithinTwoSamples(t *testing.T) {
	for _, step := range []struct{ from, to float64 }{{0, 0.5}, {0, 1000}, {10, 30}, {1000, 100}, {1000, 0}} {
		for _, samples := range []int{3, 100} {
			var m estimate.Mean
			for range samples {
				m.Add(5*step.from, 5, 5)
			}
			m.Add(5*step.to, 5, 5)
			m.Add(5*step.to, 5, 5)
			if m.Value() != step.to {
				t.Errorf("got %.2f after %d samples of %v, want %v", m.Value(), samples, step.from, step.to)
			}
		}
	}
}

func TestAMeanDoesNotFollowOneOutlier(t *testing.T) {
	var m estimate.Mean
	for i := range 100 {
		amount := 50.0
		if i == 50 {
			amount = 500
		}
		m.Add(amount, 5, 5)
		recoversLate := i > 55 && math.Abs(m.Value()-10) > 0.01
		if m.Value() < 9 || m.Value() > 13 || recoversLate {
			t.Fatalf("got %.1f at sample %d, want 9 to 13, and 10 again soon", m.Value(), i)
		}
	}
}

func TestAMeanKnowsItsError(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	const runs, level = 200, 100
	within := 0
	for range runs {
		var m estimate.Mean
		for range 100 {
			m.Add(5*level*(1+0.3*random.NormFloat64()), 5, 5)
		}
		if math.Abs(m.Value()-level) <= 2*m.Error() && m.Error() < 0.1*level {
			within++
		}
	}
	if within < runs*9/10 {
		t.Errorf("%d of %d estimates were within two standard errors, want nine in ten", within, runs)
	}
}
