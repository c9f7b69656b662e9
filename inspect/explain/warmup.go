package explain

import (
	"fmt"
	"reflect"
	"slices"
	"time"

	"github.com/groupkit/groupkit/inspect/explain/internal/about"
	"github.com/groupkit/groupkit/inspect/watch"
	"github.com/groupkit/groupkit/internal/topicpart"
)

// A warm handover takes three rebalances: the next owner starts to prepare partitions, reports that it is
// ready, and receives them. Minutes can pass between the first two.

// beginsWarmUp reports whether a member has more partitions to prepare after r than before.
func (r *rebalance) beginsWarmUp() bool {
	return slices.ContainsFunc(r.after.Members, func(m watch.Member) bool {
		if len(m.WarmUps) == 0 {
			return false
		}
		previous := r.memberBefore(m.ID)
		return previous == nil || countWarming(m) > countWarming(*previous)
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
		return len(m.WarmUps) > 0 && r.memberAfter(m.ID) != nil && !slices.EqualFunc(m.WarmUps, r.memberAfter(m.ID).WarmUps, same)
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

// warmUpGrace is the time allowed for the rebalance that follows an expired warm-up.
const warmUpGrace = 15 * time.Second

// detectStuckWarmUps finds members whose current warm-up fails, or has outlasted its timeout. A member
// whose warm-up is merely slow becomes ready at that timeout.
func detectStuckWarmUps(h *history) []*finding {
	if len(h.polls) == 0 {
		return nil
	}
	poll := h.polls[len(h.polls)-1]
	verdict := newFinding(StuckWarmUp, Possible, adviceFixWarmUp)
	var names []string
	for _, m := range poll.Look.Members {
		stuck := len(names)
		for _, w := range m.WarmUps {
			if w.Ready || len(w.Partitions) == 0 || len(w.Partitions[0].Partitions) == 0 {
				continue
			}
			before := len(verdict.Evidence)
			quoteWarmUp(h, verdict, m, w)
			if len(verdict.Evidence) > before {
				names = append(names, without(w.Partitions, nil)...)
			}
		}
		if len(names) > stuck {
			verdict.Members = append(verdict.Members, m.MemberRef)
		}
	}
	if len(names) == 0 {
		return nil
	}
	verdict.Says = fmt.Sprintf("%s cannot finish the warm-up of %s.", memberNames(verdict.Members), abbreviateList(names, ", "))
	return []*finding{verdict}
}

// quoteWarmUp adds the evidence that a warm-up is stuck, if there is any.
func quoteWarmUp(h *history, verdict *finding, m watch.Member, w watch.WarmUp) {
	now := h.polls[len(h.polls)-1].At
	if w.Failing {
		verdict.Sure = Likely
		verdict.addEvidence(now, SourcePoll, memberName(m.MemberRef)+" reported a failing warm-up when it last joined")
	}
	first := topicpart.Of(w.Partitions[0].Topic, w.Partitions[0].Partitions[0])
	if since := warmingSince(h, m.ID, first); w.Timeout > 0 && now.Sub(since.At) > w.Timeout.Duration()+warmUpGrace {
		verdict.Sure = Likely
		verdict.addEvidence(since.At, since.Source, fmt.Sprintf("%s has been warming up since then, for %s; its WarmUp is %s", memberName(m.MemberRef), about.Duration(now.Sub(since.At)), about.Duration(w.Timeout.Duration())))
	}
	for _, tp := range w.Partitions {
		for _, n := range tp.Partitions {
			for _, o := range h.partitionEvents[topicpart.Of(tp.Topic, n)] {
				if e := o.Said; e.Member == m.ID && e.Kind == eventHandlerFailed && e.Records == 0 && e.Attempt >= minRepeats {
					verdict.addEvidence(o.At, SourceMember, describeReport(h, e))
					if isRecent(h, o.At) {
						verdict.Sure = Likely
					}
				}
			}
		}
	}
}

// warmingSince returns the first of the latest observations in which a member prepares a partition.
// WarmUp.Since would depend on the member's clock, and is unknown until the member rejoins.
func warmingSince(h *history, id string, p topicpart.ID) (since Observation) {
	prepares := func(m watch.Member) bool {
		return m.ID == id && slices.ContainsFunc(m.WarmUps, func(w watch.WarmUp) bool { return contains(w.Partitions, p) })
	}
	since = h.polls[len(h.polls)-1]
	for _, o := range slices.Backward(h.all) {
		switch {
		case o.Record != nil && slices.ContainsFunc(o.Record.Members, prepares), o.Look != nil && slices.ContainsFunc(o.Look.Members, prepares):
			since = o
		case o.Record != nil, o.Look != nil && o.Look.Settled():
			return since
		}
	}
	return since
}
