package explain

import (
	"fmt"
	"slices"
	"time"

	"github.com/groupkit/groupkit/inspect/watch"
)

// A static member that returns within its session gets a new ID and its old partitions, without a rebalance
// (KIP-345). A crash loop would therefore be missing from a history of rebalances, so each such restart is
// recorded as a rebalance with inPlace set.
//
// The member requests a real rebalance if it is a groupkit leader, or its subscription has changed. Nobody joins
// or leaves in that rebalance, so it would look unexplained without these links:
//
//	the restart   ── triggered ─► the rebalance   a finding about the restart explains both
//	the rebalance ── restarted ─► the member      the evidence names it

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

// linkRestarts links each rebalance with the restart that shortly preceded it.
func (b rebalanceBuilder) linkRestarts() {
	var restart *rebalance // the latest
	for _, r := range b.changes {
		if r.inPlace {
			restart = r
			continue
		}
		followsRestart := restart != nil && r.at.Sub(restart.at) <= followWithin
		if !followsRestart {
			continue
		}
		r.restarted = likelyRequester(restart)
		// A restart explains only one rebalance, and none that a join or leave explains.
		if restart.triggered == nil && r.isQuiet() {
			restart.triggered = r
		}
	}
}

// likelyRequester returns the leader if it is among the restarted members, and otherwise the first of them.
func likelyRequester(restart *rebalance) *watch.Member {
	leader := restart.after.Leader
	for i, m := range restart.joined {
		if leader != nil && *leader == m.ID {
			return &restart.joined[i]
		}
	}
	return &restart.joined[0]
}

func (d *departure) isStaticRestart() bool { return d.kind == departureReplaced }

// isSoleMemberDeployed reports whether the departures are restarts of a group's only static member, at
// the pace of deployments. No other member shows how many deployments there were.
func isSoleMemberDeployed(all []*departure) bool {
	isOther := func(d *departure) bool { return !d.isStaticRestart() || len(d.rebalance.before.Members) > 1 }
	hasDeploymentPace := meanGap(all) >= betweenDeployments
	return hasDeploymentPace && !slices.ContainsFunc(all, isOther)
}

// outpacesDeployments reports whether a static member restarts too often for deployments, whatever
// the other members do. Kubernetes restarts a crashing process about every five minutes.
func outpacesDeployments(all []*departure) bool {
	needsExplanation := len(all) > maxOrdinary
	hasCrashLoopPace := meanGap(all) < restartWithin
	return needsExplanation && hasCrashLoopPace && slices.ContainsFunc(all, (*departure).isStaticRestart)
}

// citeRestarts adds the restarts without a rebalance to the evidence of a [Fine] verdict. An instance
// that restarts again may be at the start of a crash loop.
func citeRestarts(h *history, verdict *finding) {
	latest := map[identity]time.Time{}
	for _, d := range h.allDepartures {
		r := d.rebalance
		if !r.inPlace {
			continue
		}
		verdict.addEvidence(r.at, r.source, describeRestart(d))
		instance := identityOf(d.member.MemberRef)
		switch gap := r.at.Sub(latest[instance]); {
		case gap < betweenDeployments: // too soon for another deployment
			verdict.limitConfidence(Possible)
		case gap < restartWithin: // fits both a deployment and Kubernetes' backoff
			verdict.limitConfidence(Likely)
		}
		latest[instance] = r.at
	}
}

func describeRestart(d *departure) string {
	return fmt.Sprintf("the static member %s restarted without a rebalance", memberName(d.member.MemberRef))
}
