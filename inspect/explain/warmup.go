package explain

import (
	"reflect"
	"slices"
	"time"

	"github.com/groupkit/groupkit/inspect/watch"
)

// A warm handover takes three rebalances: the next owner starts to prepare partitions, reports that it is
// ready, and receives them. Minutes can pass between the first two.

// beginsWarmUp reports whether a member has more partitions to prepare after r than before.
func (r *rebalance) beginsWarmUp() bool {
	return slices.ContainsFunc(r.after.Members, func(m watch.Member) bool {
		if len(m.WarmUps) == 0 {
			return false
		}
		was := r.was(m.ID)
		return was == nil || countWarming(m) > countWarming(*was)
	})
}

// continuesWarmUp reports whether r is a later step of a warm handover. A rebalance that leaves all
// warm-ups unchanged is not, so that they do not hide another cause.
func (r *rebalance) continuesWarmUp() bool {
	if !r.isQuiet() {
		return false
	}
	same := func(a, b watch.WarmUp) bool {
		return a.Ready == b.Ready && reflect.DeepEqual(a.Partitions, b.Partitions)
	}
	return len(r.causesOf("warmed-up")) > 0 || slices.ContainsFunc(r.before.Members, func(m watch.Member) bool {
		return len(m.WarmUps) > 0 && r.is(m.ID) != nil && !slices.EqualFunc(m.WarmUps, r.is(m.ID).WarmUps, same)
	})
}

func countWarming(m watch.Member) (n int) {
	for _, w := range m.WarmUps {
		for _, tp := range w.Partitions {
			n += len(tp.Partitions)
		}
	}
	return n
}

// timeWarmUps sets rebalance.warmed.
func (b rebalanceBuilder) timeWarmUps() {
	for i := 1; i < len(b.rebalances); i++ {
		r, previous := b.rebalances[i], b.rebalances[i-1]
		r.warmed = previous.warmed
		if slices.ContainsFunc(r.before.Members, func(m watch.Member) bool { return len(m.WarmUps) > 0 }) {
			r.warmed += r.at.Sub(previous.at)
		}
	}
}

// apart returns the time between two rebalances, without warm-ups, which a deployment waits for between
// starting a member and stopping the one that it replaces.
func (r *rebalance) apart(other *rebalance) time.Duration {
	return (r.at.Sub(other.at) - (r.warmed - other.warmed)).Abs()
}
