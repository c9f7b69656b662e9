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
	holds bool   // the leader holds the partitions of static members while they restart
	data  bool   // members send JoinData, and leaders Plan.Data
	plain bool   // a client with member.Balancer comes and goes

	racks     bool // processes have kgo.Rack and kgo.BalanceRacks, and Balanced has RacksFirst
	prefers   bool // the assignor is assign.Prefer
	scrambles bool // callbacks overwrite their arguments

	// With Run only.
	byKey       bool
	orderKey    bool // OrderKey merges keys, and panics for some records
	tuned       bool // each process draws a tuning
	deadLetters bool // some records always fail, and are dead-lettered
	retries     bool // they pass through two retry topics first
	policy      bool // they fail permanently instead, and OnFailure is DeadLetterPermanent
	forwards    bool // handlers produce a result for each record
	defers      bool // members draw a deferral
	pauses      bool
	seeks       bool
	partitions  bool // most members use RunPartitions
	stored      bool // all do, and Start returns the offset that Handle has stored
	warm        bool // most members have a WarmUp
	balances    bool // most classic members have AutoBalance
	observes    bool // half of them start with ObserveOnly, and members switch it
}

func drawWorkload(seed uint64) workload {
	random := rand.New(rand.NewPCG(seed, 1))
	oneIn := func(n int) bool { return random.IntN(n) == 0 }
	// Any seven consecutive seeds cover all three APIs.
	l := workload{kind: []string{"Run", "Run", "Hooks", "Elect", "Run", "Run", "Run"}[seed%7]}
	l.holds = l.kind != "Elect" && oneIn(3)
	if l.kind == "Run" {
		l.byKey, l.tuned, l.deadLetters = oneIn(4), !oneIn(4), oneIn(2)
		l.retries = l.deadLetters && !oneIn(3)
		l.forwards, l.pauses, l.seeks = oneIn(3), oneIn(3), oneIn(3)
		l.partitions = !l.byKey && !l.retries && !oneIn(4)
		l.warm = oneIn(4) || l.partitions && !oneIn(3)
		if l.stored = l.partitions && oneIn(2); l.stored { // only Handle may move the position
			l.deadLetters, l.forwards, l.seeks = false, false, false
		}
	}
	if l.kind != "Elect" {
		l.data, l.plain = oneIn(3), oneIn(2)
	}
	l.balances = l.kind == "Run" && oneIn(3)
	l.scrambles = oneIn(2)
	l.orderKey = l.byKey && oneIn(2)
	l.policy = l.deadLetters && oneIn(2)
	l.observes = l.balances && oneIn(2)
	l.defers = l.kind == "Run" && !l.stored && seed%5 != 4 // most of the default seeds
	if l.kind != "Elect" {
		l.racks, l.prefers = oneIn(2), oneIn(2)
	}
	return l
}

func (l workload) String() string {
	names := []string{l.kind}
	for _, feature := range []struct {
		name string
		on   bool
	}{
		{"Hold", l.holds}, {"ByKey", l.byKey}, {"tuned", l.tuned}, {"DeadLetter", l.deadLetters},
		{"RetryDelays", l.retries}, {"forward", l.forwards}, {"Pause", l.pauses}, {"Seek", l.seeks},
		{"RunPartitions", l.partitions}, {"stored", l.stored}, {"WarmUp", l.warm}, {"Data", l.data}, {"Balancer", l.plain},
		{"AutoBalance", l.balances}, {"ObserveOnly", l.observes}, {"scramble", l.scrambles}, {"OrderKey", l.orderKey}, {"policy", l.policy},
		{"deferred", l.defers}, {"racks", l.racks}, {"Prefer", l.prefers},
	} {
		if feature.on {
			names = append(names, feature.name)
		}
	}
	return strings.Join(names, "+")
}

// holdFor returns Hold.For.
func (w *randomRun) holdFor() time.Duration {
	if !w.holds {
		return 0
	}
	return 2 * w.session
}

// A tuning holds the options in which the members of a group may differ.
type tuning struct {
	Style        Style
	BatchWait    time.Duration
	MaxBatch     int
	Concurrency  int
	BufferBytes  int64
	StallTimeout time.Duration
}

func (w *randomRun) drawTuning() (t tuning) {
	if !w.tuned {
		return t
	}
	if w.roll(3) == 0 {
		t.Style = Each
	} else if w.styles.IntN(2) == 0 {
		t.Style = WrappedEach
		if !w.stored && w.styles.IntN(2) == 0 { // stored offsets need records in order
			t.Style = SplitEach
		}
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
	if w.roll(3) == 0 {
		t.StallTimeout = 2 * w.session
	}
	return t
}
