package member

import (
	"context"
	"errors"
	"fmt"
	"math"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"
)

// The coordinator answers JoinGroup with UNKNOWN_MEMBER_ID if the member's session ended or
// an administrator removed it. A client that has partitions then ends its session, with
// OnPartitionsLost and an error for its hooks. A client that has none joins again at once
// under a new id and reports nothing: an eager member, which gives up everything before it
// joins, or a cooperative one that was given nothing. These are found out by their id.

// joinedLocked notes that the group has taken the member in.
func (h *Hooks) joinedLocked() {
	h.membership.joined, h.membership.refusal = true, reminder{}
	if h.client != nil {
		h.membership.id, _ = h.client.GroupMetadata()
	}
}

// forgetMembership notes that the member is out of the group, and reports whether it was in.
func (h *Hooks) forgetMembership() (was bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	was = h.membership.joined
	h.membership.joined, h.membership.id, h.lastRound.eager = false, "", false
	return was
}

// isRefusalDue reports whether to report why the group does not take the member in: the client
// tries again every few seconds.
func (h *Hooks) isRefusalDue(err error) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.membership.refusal.isDue(err)
}

// detectExpulsion ends the term and emits EventLost if the client forgot the id with which it
// was in the group.
// It is called before each JoinGroup, on the goroutine that manages the group.
func (h *Hooks) detectExpulsion() {
	h.mu.Lock()
	client, was := h.client, h.membership.id
	h.mu.Unlock()
	if client == nil || was == "" {
		return
	}
	if id, _ := client.GroupMetadata(); id == was {
		return
	}
	h.forgetMembership()
	why := fmt.Errorf("%w: %w", ErrLost, kerr.UnknownMemberID)
	h.endTerm(why)
	if h.owner.expelled != nil {
		h.owner.expelled(why)
	}
	h.emit(Event{Kind: EventLost, Member: was, Err: why})
}

// A member that speaks KIP-848 may join a group of the classic protocol: the broker
// then hosts the group. It assigns all partitions, with its own assignor, and answers
// JoinGroup of the members that speak the classic protocol without naming a leader. The
// client looks like a follower to its balancers. So whoever was not elected asks.

// stranger is a member id that no group has.
const stranger = "no-member:groupkit-asks-for-the-group-type"

// hosted asks the coordinator whether the broker hosts the group.
func hosted(ctx context.Context, client *kgo.Client, group string) (bool, error) {
	_, hosts, err := askCoordinator(ctx, client, group)
	return hosts, err
}

// onceLoaded has a heartbeat sent to a coordinator that has loaded the group, and returns its
// answer. A coordinator that is loading answers anybody's as if all were well (Kafka's
// GroupCoordinatorService.heartbeat), but not the question before it. The heartbeat goes to the
// very broker that answered that, which refuses it if it does not coordinate the group any more.
func onceLoaded(ctx context.Context, client *kgo.Client, group string, heartbeat func(ctx context.Context, to kmsg.Requestor) error) error {
	for try := 1; ; try++ {
		id, err := loadedCoordinator(ctx, client, group)
		if err != nil {
			return err
		}
		var to kmsg.Requestor = client.Broker(int(id))
		if try < 3 { // a server that never checks generations must not keep the member waiting
			to = confirming{to}
		}
		err = heartbeat(ctx, to)
		var answer *kerr.Error
		answered := err == nil || errors.Is(err, errRebalancing) || errors.Is(err, ErrLost) ||
			errors.As(err, &answer) && answer != kerr.NotCoordinator && answer != kerr.CoordinatorLoadInProgress
		if answered || try == 3 || ctx.Err() != nil {
			return err
		}
	}
}

// confirming sends each successful heartbeat again with a generation that no group has, because the
// broker may have begun to load the group just before the first. A loading coordinator accepts the
// second too. ILLEGAL_GENERATION comes only from one that has loaded the group and knows the member.
type confirming struct{ kmsg.Requestor }

// Request implements kmsg.Requestor for heartbeats.
func (c confirming) Request(ctx context.Context, req kmsg.Request) (kmsg.Response, error) {
	resp, err := c.Requestor.Request(ctx, req)
	if err != nil || resp.(*kmsg.HeartbeatResponse).ErrorCode != 0 {
		return resp, err
	}
	stale := *req.(*kmsg.HeartbeatRequest)
	stale.Generation = math.MaxInt32
	proof, err := stale.RequestWith(ctx, c.Requestor)
	switch {
	case err != nil:
		return nil, err
	case proof.ErrorCode == 0:
		return nil, kerr.CoordinatorLoadInProgress
	case proof.ErrorCode == kerr.IllegalGeneration.Code:
		return resp, nil
	}
	return proof, nil
}

// loadedCoordinator returns who coordinates the group, once that has loaded it. One that refuses the
// question is not loading.
func loadedCoordinator(ctx context.Context, client *kgo.Client, group string) (id int32, err error) {
	id, _, err = askCoordinator(ctx, client, group)
	if refusal, ok := errors.AsType[*kerr.Error](err); ok && !refusal.Retriable {
		return id, nil
	}
	return id, err
}

// askCoordinator returns who coordinates the group, and whether the broker hosts it.
// OffsetFetch for no partition is the cheapest request that shows it: a hosted group knows its
// members and refuses a stranger, a classic one does not look at the member (Kafka's
// ConsumerGroup.validateOffsetFetch and ClassicGroup.validateOffsetFetch). Brokers that
// do not know the member id in it, up to 3.6, host no group. A coordinator that is loading
// does not answer it; kgo asks again until it does.
func askCoordinator(ctx context.Context, client *kgo.Client, group string) (id int32, hosts bool, err error) {
	one := kmsg.NewOffsetFetchRequestGroup()
	one.Group, one.MemberID, one.MemberEpoch = group, kmsg.StringPtr(stranger), 0
	one.Topics = []kmsg.OffsetFetchRequestGroupTopic{} // none; nil would be all
	req := kmsg.NewPtrOffsetFetchRequest()
	req.Group = group
	req.Topics = []kmsg.OffsetFetchRequestTopic{}
	req.Groups = append(req.Groups, one)
	shards := client.RequestSharded(ctx, req)
	if len(shards) != 1 {
		return 0, false, fmt.Errorf("cannot determine the type of group %q: %d brokers responded", group, len(shards))
	}
	id = shards[0].Meta.NodeID
	if err := shards[0].Err; err != nil {
		return id, false, fmt.Errorf("cannot determine the type of group %q: %w", group, err)
	}
	resp := shards[0].Resp.(*kmsg.OffsetFetchResponse)
	code := resp.ErrorCode
	for _, g := range resp.Groups {
		code = g.ErrorCode
	}
	switch err := kerr.ErrorForCode(code); {
	case err == nil:
		return id, false, nil
	case errors.Is(err, kerr.UnknownMemberID), errors.Is(err, kerr.StaleMemberEpoch):
		return id, true, nil
	default:
		return id, false, fmt.Errorf("cannot determine the type of group %q: %w", group, err)
	}
}

// hostedPatience is how long a leader that joins waits at most to hear whether the broker
// hosts the group.
const hostedPatience = 250 * time.Millisecond

// findOutHosted asks, in the background, whether the broker hosts the group, and takes
// note of the answer unless it is asked again meanwhile, or this member elected. Where no
// answer comes it stays as it was known. The channel is closed when that is done.
//
// While the broker hosts the group it is asked again once in a session. Most often a round
// says so first if it does not any more. There is none if the last member that spoke KIP-848 is
// static and comes back by the classic protocol, or if the coordinator moves just then (see
// downgrade.go): this member then brings one about, for nobody leads before.
func (h *Hooks) findOutHosted() <-chan struct{} {
	done := make(chan struct{})
	h.mu.Lock()
	defer h.mu.Unlock()
	client, s := h.client, h.settings
	if client == nil || h.ctx.Err() != nil {
		close(done)
		return done
	}
	h.hosting.question++
	asked := h.hosting.question
	h.hosting.asking.Go(func() {
		hosts := h.askHosted(client, s, asked)
		close(done)
		for hosts {
			if !sleep(h.ctx, s.session) {
				return
			}
			hosts = h.askHosted(client, s, asked)
		}
		h.mu.Lock()
		unled := h.hosting.unled
		h.mu.Unlock()
		if unled {
			h.callUnled(asked, "the group returned to the classic protocol without a leader")
		}
	})
	return done
}

// askHosted asks once for findOutHosted, and reports whether the broker hosts the group as far
// as is known. It reports false once somebody else asks.
func (h *Hooks) askHosted(client *kgo.Client, s settings, asked int) bool {
	ctx, cancel := context.WithTimeout(h.ctx, s.session)
	defer cancel()
	is, err := hosted(ctx, client, s.group)
	h.mu.Lock()
	was := h.machine.hosted
	stale := asked != h.hosting.question
	if !stale && is {
		h.hosting.unled, h.hosting.otherClients = true, false
	}
	h.mu.Unlock()
	switch {
	case stale:
		return false
	case err != nil || is == was:
		return was
	case is:
		h.endTerm(ErrLeaderless)
		h.emit(Event{Kind: EventLeaderless, Err: ErrLeaderless})
	default:
		h.emit(Event{Kind: EventLed, Reason: "the group returned to the classic protocol"})
	}
	return is
}

// callUnled brings about a round in a group without a leader, unless one has begun since the
// question of that number.
func (h *Hooks) callUnled(asked int, reason string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if asked == h.hosting.question && h.ctx.Err() == nil && h.machine.phase == StateFollowing {
		h.hosting.unled = false
		h.callRoundLocked(h.settings.interval, reason)
	}
}

// findLeader brings about a round if the group may have no leader though a static member was
// just informed that another leads. That member came back, and the coordinator
//
//   - named nobody, because it went over from KIP-848 to the classic protocol and was the last to do
//     so. The broker wrote its assignment then, in the version of the member's subscription;
//     leaders that are kgo clients write version 0;
//   - named the member itself, under its former id: before JoinGroup v9 (Kafka 3.2) there is no
//     way to say that it leads and is not to plan (KIP-814).
//
// Otherwise a member that comes back calls no round. Of those that a client of another kind leads
// each calls one.
func (h *Hooks) findLeader(client *kgo.Client, planned announcement) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.ctx.Err() != nil {
		return
	}
	s, asked := h.settings, h.hosting.question
	h.hosting.asking.Go(func() {
		ctx, cancel := context.WithTimeout(h.ctx, s.session)
		defer cancel()
		coordinator, hosts, err := askCoordinator(ctx, client, s.group)
		if err != nil || hosts || !planned.foreign && namesLeaders(ctx, client, coordinator) {
			return
		}
		h.callUnled(asked, "a static member restarted and may have been the leader")
	})
}

// namesLeaders reports whether client and broker speak a version of JoinGroup that informs a
// static leader that comes back that it leads.
func namesLeaders(ctx context.Context, client *kgo.Client, broker int32) bool {
	const since = 9
	if versions := optValue[*kversion.Versions](client, kgo.MaxVersions); versions != nil {
		if most, _ := versions.LookupMaxKeyVersion(int16(kmsg.JoinGroup)); most < since {
			return false
		}
	}
	answer, err := client.Broker(int(broker)).RetriableRequest(ctx, kmsg.NewPtrApiVersionsRequest())
	if err != nil {
		return true
	}
	for _, key := range answer.(*kmsg.ApiVersionsResponse).ApiKeys {
		if key.ApiKey == int16(kmsg.JoinGroup) {
			return key.MaxVersion >= since
		}
	}
	return true
}

// A group that the broker hosts puts out a member whose JoinGroup is late, as any group does. But
// when the request arrives it takes the member in again under the id that it had, and does not say
// so. The client goes on with partitions that others have had since, and would commit what it
// handled long ago. Groups of the classic protocol answer UNKNOWN_MEMBER_ID.

var errTakenInAgain = errors.New("the group uses server-side assignment, and the coordinator may have evicted and readmitted the member")

// errPutOut holds a member that such a group may have put out.
var errPutOut = fmt.Errorf("%w: %w", ErrLost, errTakenInAgain)

// checkReturn is called when SyncGroup was answered, before the client goes on. If the lease ended
// meanwhile, and the group is not one of the classic protocol, it returns an error for the client,
// which then gives up all that it had without a commit, and joins anew. To leave would not do: the member
// comes back under the same id, and a LeaveGroup that is late would put it out while it works.
func (m *Member) checkReturn() error {
	l, held := m.session.current()
	if l == nil || m.session.ended(l) == errUnconfirmed || !held && !l.ended(time.Now()) {
		return nil
	}
	ctx, cancel := context.WithTimeout(context.Background(), m.settings.interval)
	defer cancel()
	if hosts, err := hosted(ctx, m.client, m.cfg.Group); err == nil && !hosts {
		return nil
	}
	m.session.hold(l, errPutOut)
	return errTakenInAgain
}
