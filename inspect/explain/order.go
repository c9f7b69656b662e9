package explain

import (
	"cmp"
	"math"
	"slices"
)

// A tier is a part of the list of verdicts.
type tier int

const (
	tierBrokers  tier = iota // faults of the coordinator and of partition leaders
	tierMain                 // all other faults
	tierHarmless             // events that may be normal operation, if the group has an ongoing fault
	tierRemarks              // facts that need not affect the group
)

// sortFindings sorts by tier, then by confidence, and then by the number of rebalances. ongoing are
// the findings about the group's current state, which a deployment or a reset must not outrank.
func sortFindings(all, ongoing []*finding) {
	tierOf := func(f *finding) tier {
		switch {
		case f.Cause == BrokerFault:
			return tierBrokers
		case f.isRemark:
			return tierRemarks
		case len(ongoing) > 0 && !f.namesFault() && !slices.Contains(ongoing, f):
			return tierHarmless
		}
		return tierMain
	}
	slices.SortStableFunc(all, func(a, b *finding) int {
		if a.Cause == BrokerFault && b.Cause == BrokerFault {
			return 0 // the coordinator stays first
		}
		return cmp.Or(cmp.Compare(tierOf(a), tierOf(b)), cmp.Compare(a.Sure.rank(), b.Sure.rank()), cmp.Compare(b.weight(), a.weight()))
	})
	putStallBeforeSymptoms(all)
}

// putStallBeforeSymptoms moves a stall whose owners keep going away ahead of the findings about those
// members, even if these are more certain.
func putStallBeforeSymptoms(sorted []*finding) {
	from := slices.IndexFunc(sorted, func(f *finding) bool { return f.losesOwners })
	to := slices.IndexFunc(sorted, (*finding).mayFollowFromStall)
	if to < 0 || from < to {
		return
	}
	stall := sorted[from]
	copy(sorted[to+1:], sorted[to:from])
	sorted[to] = stall
}

// mayFollowFromStall reports whether a record that blocks or crashes each owner can cause a finding.
func (f *finding) mayFollowFromStall() bool {
	switch f.Cause {
	case LeavesRepeatedly, SlowToRejoin, SessionExpired, RollingRestart, Unexplained, FallingBehind:
		return true
	}
	return false
}

// weight orders findings of the same confidence. Without members or topics, nothing else matters.
func (f *finding) weight() int {
	if f.Cause == Empty || f.Cause == MissingTopic {
		return math.MaxInt
	}
	return max(f.Explains, f.Prolongs)
}

func (f *finding) namesFault() bool {
	return f.Cause != Empty && f.Cause != Unexplained && !f.advisesNothing()
}
