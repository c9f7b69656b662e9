package member

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/internal/memberbytes"
)

// balancer is one Protocol as kgo wants it. kgo calls it on the goroutine that
// manages the group, in this order: JoinGroupMetadata for every protocol; when this
// member was elected, MemberBalancer and BalanceOrError of the protocol that the
// coordinator chose; ParseSyncAssignment of that protocol once SyncGroup is answered.
type balancer struct {
	hooks    *Hooks
	protocol Protocol
	first    bool // the most preferred of its member
}

// ProtocolName implements kgo.GroupBalancer.
func (b *balancer) ProtocolName() string { return b.protocol.name() }

// IsCooperative implements kgo.GroupBalancer.
func (b *balancer) IsCooperative() bool { return b.protocol.cooperative() }

// JoinGroupMetadata implements kgo.GroupBalancer.
func (b *balancer) JoinGroupMetadata(topics []string, current map[string][]int32, generation int32) []byte {
	if b.first {
		b.hooks.joining(topics)
		b.hooks.static.prepare(b.hooks.ctx, b.hooks.created.Load(), topics)
	}
	owned := toTopicPartitions(current)
	b.hooks.mu.Lock()
	b.hooks.hosting.joinedWith = owned
	b.hooks.mu.Unlock()
	if !b.IsCooperative() {
		// An eager member has given up everything by now. What it had is
		// sent all the same, so that the leader can give it back.
		owned = b.hooks.lastOwned()
	}
	userData := b.hooks.encodedTraits()
	if b.hooks.owner.drains {
		noted := int32(-1)
		if b.ProtocolName() == cooperativeStickyName {
			noted = generation
		}
		userData = memberbytes.AddAble(userData, noted)
	}
	return b.hooks.static.subscription(b.protocol, encodeSubscription(b.protocol, topics, owned, generation, userData))
}

// MemberBalancer implements kgo.GroupBalancer. It never fails: a member whose
// metadata cannot be read is kept aside.
func (b *balancer) MemberBalancer(members []kmsg.JoinGroupResponseMember) (kgo.GroupMemberBalancer, map[string]struct{}, error) {
	topics := make(map[string]struct{})
	r := &round{hooks: b.hooks, protocol: b.protocol, topics: topics}
	r.group.Members = make([]assign.Member, 0, len(members))
	b.hooks.mu.Lock()
	reader := newSubscriptionReader(b.hooks.adopted)
	b.hooks.mu.Unlock()
	var last []string
	seen := make(map[string]bool, len(members))
	seen[""] = true // no member, and nothing can be sent to it
	for i := range members {
		if seen[members[i].MemberID] {
			continue
		}
		seen[members[i].MemberID] = true
		r.size.sent(&members[i])
		m, err := reader.member(b.protocol, &members[i])
		if err != nil {
			r.isolated = append(r.isolated, isolated{m.ID, m.Instance, err})
			continue
		}
		if r.pause.asks(&m, members[i].ProtocolMetadata) {
			continue
		}
		r.group.Members = append(r.group.Members, m)
		if sameList(last, m.Topics) {
			continue // most often all subscribe to the same
		}
		last = m.Topics
		for _, topic := range m.Topics {
			topics[topic] = struct{}{}
		}
	}
	r.pause.check(members)
	b.hooks.elected(r)
	for _, h := range r.held {
		for _, topic := range h.member.Topics {
			topics[topic] = struct{}{}
		}
	}
	return r, topics, nil
}

// ParseSyncAssignment implements kgo.GroupBalancer.
func (b *balancer) ParseSyncAssignment(assignment []byte) (map[string][]int32, error) {
	assigned, from, err := decodeAssignment(assignment)
	if err != nil {
		return nil, err
	}
	from.outdated = b.hooks.static.finish(b.protocol, assigned, b.hooks.isElected())
	from.leftOver = from.foreign && from.Leader == "" && b.hooks.dropLeftovers(assigned)
	if err := b.hooks.checkSynced(); err != nil {
		return nil, err
	}
	b.hooks.synced(b.protocol.name(), assigned, from)
	return assigned, nil
}

// clientHook is what Hooks learn from the client outside of rounds.
type clientHook struct{ hooks *Hooks }

// OnNewClient implements kgo.HookNewClient.
func (c clientHook) OnNewClient(client *kgo.Client) { c.hooks.created.CompareAndSwap(nil, client) }

// OnGroupManageError implements kgo.HookGroupManageError.
func (c clientHook) OnGroupManageError(err error) {
	wasIn := c.hooks.forgetMembership()
	c.hooks.mu.Lock()
	c.hooks.cancelCallLocked() // the client joins anew
	c.hooks.mu.Unlock()
	err = c.hooks.explain(err)
	lost := fmt.Errorf("%w: %w", ErrLost, err)
	c.hooks.endTerm(lost)
	if wasIn {
		err = lost
	}
	if wasIn || c.hooks.isRefusalDue(err) {
		c.hooks.emit(Event{Kind: EventLost, Err: err})
	}
}

// OnBrokerWrite implements kgo.HookBrokerWrite.
func (c clientHook) OnBrokerWrite(_ kgo.BrokerMetadata, key int16, _ int, _, _ time.Duration, err error) {
	if !c.hooks.coordinator.tapped {
		c.hooks.written(kmsg.Key(key), err)
	}
}

// written is called after a request was written. A Member passes only its own requests.
func (h *Hooks) written(key kmsg.Key, err error) {
	if key == kmsg.SyncGroup && err == nil {
		h.syncing()
	}
	if key != kmsg.LeaveGroup || !h.endTerm(ErrLeft) {
		return
	}
	// The request may have been the user's, about another member. If this one
	// is still in the group, a rebalance brings the term back.
	h.forceRebalance()
}

// OnClientClosed implements kgo.HookClientClosed.
func (c clientHook) OnClientClosed(*kgo.Client) {
	c.hooks.endTerm(ErrLeft)
	c.hooks.mu.Lock()
	c.hooks.cancelCallLocked()
	c.hooks.mu.Unlock()
	c.hooks.closed(ErrLeft)
}

// joining: a JoinGroup for topics is about to be sent, and who will lead is open.
func (h *Hooks) joining(topics []string) {
	if h.owner.attached != nil {
		<-h.owner.attached // or the log would not say who joins
	}
	h.detectExpulsion()
	h.mu.Lock()
	if r := h.round; r != nil { // it came to nothing, and what it was for is still due
		h.round = nil
		h.dueAgainLocked(r)
	}
	h.cancelCallLocked() // this is the round it was for
	h.leaveRoundLocked()
	reason := strings.Join(h.due.reasons, "; ")
	leads := h.client != nil && h.terms.current != nil
	wait := min(h.settings.interval, hostedPatience)
	h.mu.Unlock()
	if leads {
		// If the round names no leader, the term has to end at once, and its cause
		// is to be known by then.
		select {
		case <-h.findOutHosted():
		case <-time.After(wait):
		}
	}
	h.emit(Event{Kind: EventJoining, Reason: reason, Topics: slices.Sorted(slices.Values(topics))})
}

// syncing: SyncGroup was written, and is not answered yet.
func (h *Hooks) syncing() {
	h.mu.Lock()
	joined := h.machine.phase == StateJoining
	// Where JoinGroup named another leader, that one may begin when its SyncGroup is
	// answered.
	succeeded := h.round == nil
	h.mu.Unlock()
	if succeeded {
		h.endTerm(ErrSucceeded)
	}
	if joined {
		h.emit(Event{Kind: EventSyncing, Reason: "another member was elected"})
	}
}

// elected: the coordinator named this member leader of a round.
func (h *Hooks) elected(r *round) {
	h.mu.Lock()
	h.round = r
	r.before = h.adopted
	r.forced, r.anew, r.unrevoked = h.due.reasons, h.due.anew, h.mayStillOwnLocked(r.protocol)
	h.due.reasons, h.due.anew = nil, false // what comes from here on is for the next round
	h.hosting.question++                   // a group with a leader is not hosted, whatever is answered yet
	h.mu.Unlock()
	r.recall(r.before)
	r.noteOwners()
	r.hold(r.before, time.Now())
}

func (h *Hooks) lastOwned() []assign.TopicPartitions {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.machine.hosted {
		return nil // the broker takes it for what the member still has, and asks it to join once more
	}
	return h.membership.owned
}

// isElected reports whether this member is the leader of the rebalance in progress.
func (h *Hooks) isElected() bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.round != nil
}

// checkSynced returns why a follower may not go on with the answer to its SyncGroup.
func (h *Hooks) checkSynced() error {
	if h.owner.synced == nil || h.isElected() {
		return nil
	}
	return h.owner.synced()
}

// synced: SyncGroup was answered, and with it the plan was adopted.
func (h *Hooks) synced(protocol string, assigned map[string][]int32, from announcement) {
	owned := toTopicPartitions(assigned)
	h.mu.Lock()
	h.membership.owned = owned
	h.hosting.unled = h.hosting.unled && from.foreign
	if from.leftOver {
		h.hosting.drops++
		h.callRoundLocked(h.settings.interval, "the assignment may be left over from server-side assignment")
	} else {
		h.hosting.drops = 0
	}
	h.noteProtocolLocked(protocol)
	traits := h.sentTraits
	r := h.round
	h.round = nil
	client := h.client
	h.expectAttachLocked()
	h.joinedLocked()
	replan, cameBack := false, false
	var started *term
	switch {
	case r == nil: // another member leads
		h.adopted = nil
		h.due.reasons, h.due.anew = nil, false
		if client != nil {
			id, _ := client.GroupMetadata()
			cameBack = h.settings.instance != "" && h.membership.trusted != id && h.ctx.Err() == nil
			h.membership.trusted = id
		}
		if h.static.rebalancing && len(owned) == 0 && !h.lastRound.eager {
			// The rebalance in which the previous process handed over its partitions may have
			// completed just before this one joined.
			h.callRoundLocked(h.settings.interval, "a static member restarted and has no partitions")
		}
	case !r.adopted(owned) || h.doubtLocked(r):
		// The coordinator kept the plan it had: a static leader came back
		// (KIP-814). What that plan was is not known, so a round is
		// brought about before this member leads.
		h.adopted = nil
		h.dueAgainLocked(r)
		h.reasonLocked("a static leader may have restarted, so the group may have a different assignment")
		replan = true
	default:
		h.adopted = r
		switch {
		case h.terms.current != nil:
			h.terms.current.lease.renew(r.sentAt, nil)
		case h.ctx.Err() != nil:
		case client == nil:
			if h.terms.pending != nil {
				h.terms.pending.cancel(ErrLost)
			}
			h.terms.pending = h.newTerm(r)
		default:
			started = h.newTerm(r)
			h.installLocked(started)
		}
		if r.withheldForIsolated {
			// It waits a heartbeat interval: a member that is slow with its
			// SyncGroup would be turned away by the next round, and never
			// learn that it has to give up what it holds.
			h.callRoundLocked(h.settings.interval, "assigning partitions that were withheld for members with unreadable metadata")
		}
		if r.unrevoked && len(r.sent.Withheld) > 0 {
			h.callRoundLocked(h.settings.interval, "assigning partitions that were withheld during the switch to eager rebalancing")
		}
		if r.restored && len(r.sent.Withheld) > 0 { // that member revokes nothing, and so does not rejoin
			h.callRoundLocked(h.settings.interval, "assigning partitions that were withheld for a member that returned")
		}
		if end, any := r.nextEnd(); any {
			h.callRoundLocked(max(0, time.Until(end)), "the hold on a departed member's partitions expired")
		}
		if len(r.unconfirmed) > 0 && h.ctx.Err() == nil {
			h.hosting.asking.Go(func() { h.recheckCounts(r) })
		}
	}
	if from.outdated != "" {
		h.reasonLocked(from.outdated)
		replan = true
	}
	if replan && client == nil {
		h.due.atAttach = true
	}
	h.mu.Unlock()

	if r == nil {
		h.endTerm(ErrSucceeded)
	}
	e := Event{Kind: EventAssigned, Protocol: protocol, Assigned: owned, LeaderID: from.Leader, Reason: from.Reason}
	if r != nil { // the client may not be attached yet, and only the round knows who this is
		e.Leader, e.LeaderID, e.Reason = true, r.info.LeaderID, causesInWords(r.causes)
		e.Member, e.Generation = r.info.LeaderID, r.info.Generation
	}
	h.emit(e)
	if h.owner.planned != nil {
		h.owner.planned(traits, owned)
	}
	if r == nil {
		h.findOutHosted()
	}
	if cameBack && !replan {
		// In a classic group with other clients, one of them wrote the assignment, not the broker.
		from.foreign = from.foreign && !h.static.otherClients
		h.findLeader(client, from)
	}
	if started != nil {
		h.run(started)
	}
	if replan && client != nil {
		client.ForceRebalance()
	}
}

// doubtLocked reports whether the group may follow another plan than that of r although
// this member got what it gave itself. Of the standard protocols kgo asks for a plan
// also if a static leader came back and the coordinator keeps the plan it had
// (KIP-814), and does not say so. The first plan of a static member under each of its
// ids is therefore not counted on, and a round brought about. Where it has followed under
// the id, that is the one that it came back with, and what it plans is sent.
func (h *Hooks) doubtLocked(r *round) bool {
	me := slices.IndexFunc(r.group.Members, func(m assign.Member) bool { return m.ID == r.info.LeaderID })
	if me < 0 || r.group.Members[me].Instance == "" || h.membership.trusted == r.info.LeaderID || !r.protocol.standard() {
		return false
	}
	h.membership.trusted = r.info.LeaderID
	return true
}

// heartbeat asks the coordinator whether the member of the given id still is one: nil
// when it is, errRebalancing when it is but a round is on, ErrLost when it
// is not, any other error when the answer says nothing.
//
// It renews the member's session, and has the client join a round that is on: kgo sends it over the
// connection of its own heartbeats, which JoinGroup and SyncGroup do not block, and
// drops the answer when ctx ends first.
//
// It goes to the given broker, or to the coordinator, by way of the client.
func (h *Hooks) heartbeat(ctx context.Context, client *kgo.Client, to kmsg.Requestor, s settings, member string) error {
	id, generation := client.GroupMetadata()
	if id != member {
		return ErrLost // the client has joined anew
	}
	req := kmsg.NewPtrHeartbeatRequest()
	req.Group, req.MemberID, req.Generation = s.group, id, generation
	if s.instance != "" {
		req.InstanceID = &s.instance
	}
	resp, err := req.RequestWith(ctx, to)
	if err != nil {
		return err
	}
	if err := heartbeatError(resp.ErrorCode, generation); err != nil {
		if errors.Is(err, errRebalancing) {
			h.joinRound(client, generation)
		}
		return err
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.machine.phase == StateJoining || h.machine.phase == StateSyncing {
		// Between JoinGroup and SyncGroup the coordinator answers as if all
		// was settled, but still drops a member that does not sync in time.
		return rebalancingIn(generation)
	}
	return nil
}
