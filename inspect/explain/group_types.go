package explain

import (
	"fmt"
	"strings"
	"time"

	"github.com/groupkit/groupkit/inspect/watch"
)

// detectBetweenTypes finds groups that mix protocols, change type, or reject members
// for their protocol. A completed migration is an ordinary rebalance.
func detectBetweenTypes(h *history, ordinary *finding) []*finding {
	found := typeFactsOf(h).findings(h)
	claimant := ordinary
	if len(found) > 0 {
		claimant = found[0]
	}
	for _, r := range h.rebalances {
		if r.before.Type != r.after.Type {
			claimant.claim(r)
		}
	}
	return found
}

// typeFacts are the signs that classic and KIP-848 members meet in a group.
type typeFacts struct {
	changes    []typeChange
	mixed      *Observation  // the last poll with both protocols, unless the group has since settled on one
	serverSide []Observation // classic members logged server-side assignment
	rejected   rejections
}

type typeChange struct {
	at       time.Time
	from, to string
}

func typeFactsOf(h *history) typeFacts {
	facts := typeFacts{serverSide: h.serverSideEvents(), rejected: rejectionsWith(h, isRejectedForType)}
	var previous string
	for i, o := range h.polls {
		if previous != "" && previous != o.Look.Type {
			facts.changes = append(facts.changes, typeChange{o.At, previous, o.Look.Type})
		}
		previous = o.Look.Type
		classic, kip848 := splitByProtocol(*o.Look)
		if len(classic) > 0 && len(kip848) > 0 {
			facts.mixed = &h.polls[i]
		} else if o.Look.Settled() {
			facts.mixed = nil
		}
	}
	return facts
}

func (f typeFacts) findings(h *history) []*finding {
	verdict := newFinding(BetweenTypes, Certain, adviceFinishMigration)
	f.addEvidence(verdict)
	switch {
	case f.mixed != nil:
		f.describeMixed(verdict)
	case len(h.polls) == 0 && len(f.serverSide) > 0:
		f.describeServerSide(verdict)
	case len(f.rejected) > 0:
		verdict.Sure, verdict.Do = f.rejected.confidence(h), adviceAllowMigration
		f.describeRejected(verdict)
	case len(f.changes) >= 2:
		verdict.Sure = Likely
		f.describeChanges(verdict)
	default:
		return nil
	}
	return []*finding{verdict}
}

func (f typeFacts) addEvidence(verdict *finding) {
	for _, c := range f.changes {
		verdict.addEvidence(c.at, SourcePoll, fmt.Sprintf("the group's type changed from %s to %s", c.from, c.to))
	}
	for _, o := range f.serverSide {
		verdict.addEvidence(o.At, SourceMember, fmt.Sprintf("%s, which uses the classic protocol, reported server-side assignment: a KIP-848 member had joined", memberName(refOf(*o.Said))))
	}
}

func (f typeFacts) describeMixed(verdict *finding) {
	classic, kip848 := splitByProtocol(*f.mixed.Look)
	verdict.Members = classic
	verdict.addEvidence(f.mixed.At, f.mixed.Source, fmt.Sprintf("%d of %d members use the classic protocol: %s", len(classic), len(classic)+len(kip848), memberNames(classic)))
	verdict.Says = fmt.Sprintf("The group is partly migrated: %s still %s the classic protocol, and the others use KIP-848.", memberNames(classic), plural(len(classic), "uses", "use"))
}

func (f typeFacts) describeServerSide(verdict *finding) {
	for _, o := range f.serverSide {
		verdict.Members = append(verdict.Members, refOf(*o.Said))
	}
	verdict.Says = fmt.Sprintf("The group is partly migrated: %s still %s the classic protocol, and others use KIP-848.", memberNames(verdict.Members), plural(len(verdict.Members), "uses", "use"))
}

func (f typeFacts) describeRejected(verdict *finding) {
	f.rejected.quote(verdict)
	verdict.Says = fmt.Sprintf("The group does not accept KIP-848 members: %s, which %s that protocol, %s rejected.", memberNames(verdict.Members), plural(len(verdict.Members), "uses", "use"), plural(len(verdict.Members), "was", "were"))
}

func (f typeFacts) describeChanges(verdict *finding) {
	verdict.Says = fmt.Sprintf("The group changed its type %s: members of both protocols alternate.", times(len(f.changes)))
}

// isRejectedForType reports whether an error means that a group of another type
// rejected a KIP-848 member. The code is GROUP_ID_NOT_FOUND, which existing
// members also get when their group is deleted.
func isRejectedForType(text string) bool {
	isJoinRejected := strings.Contains(text, "GROUP_ID_NOT_FOUND") && !strings.Contains(text, "lost its membership")
	return strings.Contains(text, "custom assignor") || isJoinRejected
}

func splitByProtocol(g watch.Group) (classic, kip848 []watch.MemberRef) {
	for _, m := range g.Members {
		switch {
		case m.Classic == nil:
		case *m.Classic:
			classic = append(classic, m.MemberRef)
		default:
			kip848 = append(kip848, m.MemberRef)
		}
	}
	return classic, kip848
}
