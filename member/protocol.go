package member

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/groupkit/groupkit/assign"
)

// A Protocol is an assignment strategy that a member offers when it joins. The
// coordinator selects the most preferred protocol that all members offer, and
// the leader runs its Assignor.
type Protocol struct {
	// Assignor computes the assignment when this member is the leader. It is
	// required.
	Assignor assign.Assignor

	// Name is the protocol name sent in JoinGroup. The default is the
	// assignor's name. Use a standard name, such as "cooperative-sticky", to
	// share a group with other Kafka clients.
	Name string

	// Eager makes members revoke all their partitions before each rebalance.
	// The default is cooperative rebalancing (KIP-429), in which they revoke
	// only the partitions that move. For compatibility with other clients,
	// "range", "roundrobin" and "sticky" are always eager, and
	// "cooperative-sticky" never is.
	Eager bool
}

// stickyName is the protocol whose user data is the ownership itself
// (StickyAssignorUserDataV1), so that nothing else can travel there.
const stickyName = "sticky"

const cooperativeStickyName = "cooperative-sticky"

func (p Protocol) name() string { return cmp.Or(p.Name, p.Assignor.Name()) }

func (p Protocol) cooperative() bool {
	switch p.name() {
	case "range", "roundrobin", stickyName:
		return false
	}
	return !p.Eager
}

// standard reports whether the protocol has one of the names that all clients know.
func (p Protocol) standard() bool {
	switch p.name() {
	case "range", "roundrobin", stickyName, "cooperative-sticky":
		return true
	}
	return false
}

func checkProtocols(protocols []Protocol) error {
	if len(protocols) == 0 {
		return errors.New("no protocol is configured: add at least one assignor to Protocols")
	}
	names := make(map[string]bool, len(protocols))
	var errs []error
	for i, p := range protocols {
		if p.Assignor == nil {
			errs = append(errs, fmt.Errorf("invalid Protocols[%d]: no assignor; set Protocol.Assignor", i))
			continue
		}
		name := p.name()
		if name == "" {
			errs = append(errs, fmt.Errorf("invalid Protocols[%d]: no name; set Protocol.Name or use an assignor with a name", i))
		}
		if name == cooperativeStickyName && p.Eager {
			errs = append(errs, fmt.Errorf("protocol %q cannot be eager, because other clients treat it as cooperative: remove Protocol.Eager or use another name", name))
		}
		if names[name] {
			errs = append(errs, fmt.Errorf("protocol %q is listed twice: use a unique name for each protocol", name))
		}
		names[name] = true
	}
	return errors.Join(errs...)
}

// A group that goes from a cooperative protocol to an eager one does so in the answer to
// JoinGroup, to which its members have come with all that they own. They give it up only
// once they hear of the plan, as kgo does it, when others may have begun with it. So in
// that round what moves is withheld as it is in a cooperative group, and the leader
// brings about the next one, to which all come with nothing, but for those that missed the
// plan. Java's consumer needs none of this: it is eager for as long as it offers an eager
// protocol.

// mayStillOwnLocked reports whether members of a round that goes by the given protocol may hold what
// they own although the protocol is eager: unless this member has followed an eager one in
// the generation before, as all others have then that heard of its plan. A leader that has
// just joined does not know. The lock is held.
func (h *Hooks) mayStillOwnLocked(p Protocol) bool {
	return !p.cooperative() && !h.lastRound.eager
}

// noteProtocolLocked takes note of the protocol of a round that this member was in, and of whose
// plan it heard.
func (h *Hooks) noteProtocolLocked(protocol string) {
	h.lastRound.heard = true
	for _, p := range h.cfg.Protocols {
		if p.name() == protocol {
			h.lastRound.eager = !p.cooperative()
		}
	}
}

// leaveRoundLocked: the next round is about to begin. Where this member heard of no plan since
// the one before, it does not know by which protocol the group went meanwhile.
func (h *Hooks) leaveRoundLocked() {
	if !h.lastRound.heard {
		h.lastRound.eager = false
	}
	h.lastRound.heard = false
}

// recall takes members that claim no ownership, as kgo's own do under range and roundrobin, for
// the owners of what the round before gave them, if they may still hold it and that
// round is known.
func (r *round) recall(before *round) {
	if !r.unrevoked || before == nil || !before.protocol.cooperative() {
		return
	}
	for i := range r.group.Members {
		if m := &r.group.Members[i]; len(m.Owned) == 0 {
			m.Owned, m.Generation = before.sent.Assignment[m.ID], before.info.Generation
		}
	}
}

// missed reports whether a member claims what the round before, in which members may have
// held what they owned, did not give it: it has not heard of that plan, because the next round
// began before its SyncGroup came, and holds what it had.
func (r *round) missed(before *round) bool {
	return before != nil && before.unrevoked && !r.protocol.cooperative() &&
		slices.ContainsFunc(r.group.Members, func(m assign.Member) bool {
			return !within(inOrder(m.Owned), inOrder(before.sent.Assignment[m.ID]))
		})
}
