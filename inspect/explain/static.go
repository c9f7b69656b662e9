package explain

import (
	"fmt"
	"slices"
	"time"

	"github.com/groupkit/groupkit/inspect/watch"
)

// addRestart records that static members returned with new IDs, without a rebalance.
func (b rebalanceBuilder) addRestart(o Observation, before, after watch.Group) {
	b.restarts = append(b.restarts, &rebalance{at: o.At, source: o.Source, before: before, after: after, inPlace: true})
}

// restartsFromEvents derives the restarts of static members from their logs, outside the polled
// period [from, to]: an instance gets its assignment under a new ID, in the same generation.
func (b rebalanceBuilder) restartsFromEvents(from, to time.Time) {
	groupWith := func(e *MemberEvent) watch.Group {
		return watch.Group{Group: b.group, Members: []watch.Member{{MemberRef: refOf(*e)}}}
	}
	latest := map[string]*MemberEvent{} // by instance ID
	for _, o := range b.events {
		e := o.Said
		if e.Kind != eventAssigned || e.Instance == "" || e.Member == "" {
			continue
		}
		previous := latest[e.Instance]
		latest[e.Instance] = e
		isRestart := previous != nil && previous.Member != e.Member && previous.Generation == e.Generation
		isPolled := !o.At.Before(from) && !o.At.After(to)
		if isRestart && !isPolled {
			b.addRestart(o, groupWith(previous), groupWith(e))
		}
	}
}

// linkRestarts sets the static member that restarted shortly before each rebalance. A restarted member
// requests a rebalance if it is a groupkit leader or its subscription changed.
func (b rebalanceBuilder) linkRestarts() {
	var restart *rebalance
	for _, r := range b.changes {
		switch {
		case r.inPlace:
			restart = r
		case restart != nil && r.at.Sub(restart.at) <= followWithin:
			isLeader := func(m watch.Member) bool { return restart.after.Leader != nil && *restart.after.Leader == m.ID }
			likeliest := max(slices.IndexFunc(restart.joined, isLeader), 0)
			r.restarted = &restart.joined[likeliest]
			if restart.triggered == nil && r.isQuiet() {
				restart.triggered = r
			}
		}
	}
}

func (d *departure) isStaticRestart() bool { return d.kind == departureReplaced }

// isSoleMemberDeployed reports whether the departures are restarts of a group's only static member, at
// the pace of deployments. No other member shows how many deployments there were.
func isSoleMemberDeployed(all []*departure) bool {
	isOther := func(d *departure) bool { return !d.isStaticRestart() || len(d.rebalance.before.Members) > 1 }
	return !slices.ContainsFunc(all, isOther) && meanGap(all) >= betweenDeployments
}

// outpacesDeployments reports whether a static member restarts too often for deployments, whatever
// the other members do. Kubernetes restarts a crashing process about every five minutes.
func outpacesDeployments(all []*departure) bool {
	return len(all) > maxOrdinary && meanGap(all) < restartWithin && slices.ContainsFunc(all, (*departure).isStaticRestart)
}

// addRestarts adds the restarts without a rebalance to the evidence of a [Fine] verdict. An instance
// that restarts again may be at the start of a crash loop.
func addRestarts(h *history, verdict *finding) {
	latest := map[identity]time.Time{}
	for _, d := range h.allDepartures {
		r := d.rebalance
		if !r.inPlace {
			continue
		}
		verdict.addEvidence(r.at, r.source, describeRestart(d))
		instance := identityOf(d.member.MemberRef)
		switch gap := r.at.Sub(latest[instance]); {
		case gap < betweenDeployments:
			verdict.limitConfidence(Possible)
		case gap < restartWithin:
			verdict.limitConfidence(Likely)
		}
		latest[instance] = r.at
	}
}

func describeRestart(d *departure) string {
	return fmt.Sprintf("the static member %s restarted without a rebalance", memberName(d.member.MemberRef))
}
