//go:build seeded

package simulate

import (
	"math/rand/v2"
	"strings"
	"time"
)

// A workload is the application that a run simulates. The seed selects it, and all processes share it.
type workload struct {
	kind  string // Run, Hooks or Elect
	byKey bool
	tuned bool // each process draws a tuning
}

func drawWorkload(seed uint64) workload {
	random := rand.New(rand.NewPCG(seed, 1))
	oneIn := func(n int) bool { return random.IntN(n) == 0 }
	// Any seven consecutive seeds cover all three APIs.
	l := workload{kind: []string{"Run", "Run", "Hooks", "Elect", "Run", "Run", "Run"}[seed%7]}
	if l.kind == "Run" {
		l.byKey, l.tuned = oneIn(4), !oneIn(4)
	}
	return l
}

func (l workload) String() string {
	names := []string{l.kind}
	for _, feature := range []struct {
		name string
		on   bool
	}{{"ByKey", l.byKey}, {"tuned", l.tuned}} {
		if feature.on {
			names = append(names, feature.name)
		}
	}
	return strings.Join(names, "+")
}

// A tuning holds the options of member.Config in which the processes of a group may differ.
type tuning struct {
	BatchWait   time.Duration
	MaxBatch    int
	Concurrency int
	BufferBytes int64
}

func (w *walk) drawTuning() (t tuning) {
	if !w.tuned {
		return t
	}
	if !w.byKey && w.roll(2) == 0 {
		t.BatchWait = w.session / 10 * time.Duration(1+w.roll(15)) // up to three records per partition
	}
	if !w.byKey && w.roll(2) == 0 {
		t.MaxBatch = 1 + w.roll(4)
	}
	if w.roll(3) == 0 {
		t.Concurrency = 1 + w.roll(3)
	}
	if w.roll(3) == 0 {
		t.BufferBytes = 256 << w.roll(5) // 1 to 20 records
	}
	return t
}

// workTime returns how long a handler call takes. Long calls expose overlaps. A throttled member could not
// keep up with them, so it builds a backlog during faults and speeds up afterwards.
func (w *walk) workTime(p *walking) time.Duration {
	switch throttled := p.tuning.MaxBatch > 0 || p.tuning.Concurrency > 0 || p.tuning.BufferBytes > 0; {
	case throttled && w.calm:
		return 10 * time.Millisecond
	case w.byKey:
		return time.Duration(w.roll(int(longestWork / 2)))
	}
	return longestWork
}
