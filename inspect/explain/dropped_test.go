package explain

import (
	"slices"
	"testing"
	"time"

	"github.com/groupkit/groupkit/inspect/watch"
)

// The session timeout exceeds the wait, so the member was dropped, even though
// polls saw only part of the wait.
func TestMemberWithLongSessionIsDropped(t *testing.T) {
	a, b, d := member("a-1", 0, 1), member("b-1", 2, 3), member("d-1")
	seen := []Observation{
		hurried(polled(0, "Stable", a, b)), hurried(polled(1.8, "PreparingRebalance", a, b, d)), hurried(polled(12.5, "PreparingRebalance", a, b, d)),
		hurried(polled(13.5, "CompletingRebalance", a, d)), hurried(polled(14, "Stable", a, d)),
		loggedEvent(14, MemberEvent{Member: "b-1", Kind: "lost", Error: "UNKNOWN_MEMBER_ID"}),
	}
	for _, o := range seen[:5] {
		for i := range o.Look.Members {
			o.Look.Members[i].SessionTimeout = watch.Millis(45 * time.Second)
		}
	}
	if v := Diagnose("g", seen, Limits{}).Verdicts[0]; v.Cause != SlowToRejoin {
		t.Errorf("got verdict %+v, want SlowToRejoin", v)
	}
}

// The wait began before the first poll, so only the log shows that the member
// was there.
func TestMemberDroppedInPartlyObservedWait(t *testing.T) {
	a, b, d := member("a-1", 0, 1), member("b-1", 2, 3), member("d-1")
	for _, m := range []*watch.Member{&a, &b, &d} {
		m.SessionTimeout, m.RebalanceTimeout = watch.Millis(5*time.Second), watch.Millis(12*time.Second)
	}
	v := Diagnose("g", []Observation{
		logged(0, 1, a, b), polled(10, "PreparingRebalance", a, b, d), polled(21.5, "PreparingRebalance", a, b, d),
		logged(22, 2, a, d), polled(22.5, "Stable", a, d), loggedEvent(30, MemberEvent{Member: "b-1", Kind: "lost", Error: "UNKNOWN_MEMBER_ID"}),
	}, Limits{}).Verdicts[0]
	if v.Cause != SlowToRejoin || len(v.Members) != 1 {
		t.Errorf("got verdict %+v, want SlowToRejoin for one member", v)
	}
}

// With back-to-back rebalances, the first one's duration is not a wait of the
// second.
func TestCommitBetweenRebalancesIsNotLate(t *testing.T) {
	a, b, c := member("a-1", 0, 1), member("b-1", 2, 3), member("c-1", 4, 5)
	seen := slices.Concat(
		[]Observation{logged(0, 1, a, b), logged(28, 2, a, b, c), logged(30, 3, a, b, c)},
		commits(1, 20, 0.5, 0, 1, 2, 3), commits(28.5, 29, 0.5, 2, 3), commits(30.5, 33, 0.5, 0, 1, 2, 3),
	)
	for _, v := range Diagnose("g", seen, Limits{}).Verdicts {
		if v.Cause == SlowToRejoin {
			t.Errorf("got verdict %q with evidence %v, want no SlowToRejoin", v.Says, v.Evidence)
		}
	}
}

// The leader starts a second rebalance as soon as a follower is evicted, so no poll
// sees a stable group in between.
func TestPollsAloneNameAnEvictedFollower(t *testing.T) {
	a, b, d := member("a-1", 0, 1), member("b-1", 2, 3), member("d-1")
	for _, m := range []*watch.Member{&a, &b, &d} {
		m.SessionTimeout, m.RebalanceTimeout = 0, 0 // only the log has them
	}
	const preparing = "PreparingRebalance"
	stable := []Observation{polled(0, "Stable", a, b)}
	waits := []Observation{polled(1, preparing, a, b, d), polled(13, preparing, a, b, d)}
	again := func(until float64) []Observation {
		return []Observation{polled(13.5, preparing, a, d), polled(until, preparing, a, d), polled(until+0.5, "Stable", a, d)}
	}
	for name, c := range map[string]struct {
		seen  []Observation
		named bool
	}{
		"a second rebalance follows":            {slices.Concat(stable, waits, again(16)), true},
		"the wait began before the first poll":  {slices.Concat(waits, again(16)), true},
		"it left while another member was slow": {slices.Concat(stable, waits, again(40)), false},
	} {
		v := Diagnose("g", c.seen, Limits{}).Verdicts[0]
		if named := len(v.Members) == 1 && v.Members[0].ID == b.ID; v.Cause != SlowToRejoin || named != c.named {
			t.Errorf("%s: got verdict %+v, want %s with b-1 named = %t", name, v, SlowToRejoin, c.named)
		}
	}
}
