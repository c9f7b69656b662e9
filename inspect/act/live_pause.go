package act

import (
	"context"
	"errors"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/inspect"
	"github.com/groupkit/groupkit/inspect/internal/exchange"
	"github.com/groupkit/groupkit/inspect/internal/rpc"
	"github.com/groupkit/groupkit/inspect/predict"
	"github.com/groupkit/groupkit/internal/memberbytes"
)

const (
	// pauseSession is how long a group stays paused if this process dies.
	pauseSession = 10 * time.Second
	// pauseRebalance is how long JoinGroup may wait for others, whose own timeout may be as long.
	pauseRebalance = 5 * time.Minute
	pauseHeartbeat = 300 * time.Millisecond
)

// errNotPaused: the time was up before all members had given up their partitions.
var errNotPaused = errors.New("its members did not release their partitions before the timeout; increase the timeout, or look for a slow handler")

// errAgain: the generation is over, or the coordinator does not know the member any more. Joining
// again helps.
var errAgain = errors.New("the group started another rebalance")

// A pauser is a member of a classic group that subscribes to nothing and asks the leader to pause the
// group for as long as it is there. See [memberbytes.PauseNote].
type pauser struct {
	client                        *kgo.Client // used for nothing else
	group, protocolType, protocol string

	id         string
	generation int32
	leads      bool
}

// during pauses the group, calls f, and lets the group go on. If f returns errAgain it pauses it once
// more.
func (p *pauser) during(ctx context.Context, f func(context.Context) error) error {
	defer p.leave(ctx)
	for {
		err := p.pause(ctx)
		if err == nil {
			err = f(ctx)
		}
		if err == nil || !mayTryAgain(err) {
			return err
		}
		if errors.Is(err, kerr.UnknownMemberID) {
			p.id = ""
		}
		if !rpc.Sleep(ctx, pauseHeartbeat) {
			return err
		}
	}
}

// mayTryAgain reports whether it may help to join again after an error.
func mayTryAgain(err error) bool {
	if _, decided := errors.AsType[inspect.Problem](err); decided || errors.Is(err, kgo.ErrClientClosed) {
		return false
	}
	refusal, refused := errors.AsType[*kerr.Error](err)
	return !refused || refusal.Retriable || isOfGroup(err) // otherwise a broker cannot be reached
}

// isOfGroup reports whether a coordinator refuses a member, or is none, and not one of its offsets.
func isOfGroup(err error) bool {
	for _, of := range []error{kerr.UnknownMemberID, kerr.IllegalGeneration, kerr.RebalanceInProgress, kerr.NotCoordinator, kerr.CoordinatorLoadInProgress, kerr.CoordinatorNotAvailable} {
		if errors.Is(err, of) {
			return true
		}
	}
	return false
}

// pause returns once the group is paused.
func (p *pauser) pause(ctx context.Context) error {
	answer, err := p.round(ctx)
	if err != nil {
		return err
	}
	if len(answer.Unable) > 0 {
		return cannotPause(p.group, notPausedBy(answer.Unable))
	}
	joined := time.Now()
	for !answer.Paused {
		if !rpc.Sleep(ctx, pauseHeartbeat) {
			return errNotPaused
		}
		if err := p.heartbeat(ctx); err != nil {
			return err
		}
		if p.leads && time.Since(joined) > pauseSession {
			return errAgain // nobody else calls a round in a group that is eager
		}
	}
	return nil
}

// round takes part in one round, and returns what the leader answers.
func (p *pauser) round(ctx context.Context) (memberbytes.PauseAnswer, error) {
	joined, err := p.join(ctx)
	if err != nil {
		return memberbytes.PauseAnswer{}, err
	}
	p.id, p.generation, p.leads = joined.MemberID, joined.Generation, joined.LeaderID == joined.MemberID
	req := kmsg.NewPtrSyncGroupRequest()
	req.Group, req.MemberID, req.Generation = p.group, p.id, p.generation
	req.ProtocolType, req.Protocol = &p.protocolType, &p.protocol
	var answer memberbytes.PauseAnswer
	if p.leads {
		answer, req.GroupAssignment = p.plan(joined.Members)
	}
	resp, err := request(ctx, req.RequestWith, p.client)
	if err == nil {
		err = kerr.ErrorForCode(resp.ErrorCode)
	}
	if err != nil || p.leads {
		return answer, err
	}
	assigned, err := memberbytes.Assignment(resp.MemberAssignment)
	answer, known := memberbytes.ParsePauseAnswer(assigned.UserData)
	if err != nil || !known {
		return answer, cannotPause(p.group, notPausedBy([]string{joined.LeaderID}))
	}
	return answer, nil
}

// join sends JoinGroup until it brings a generation.
func (p *pauser) join(ctx context.Context) (*kmsg.JoinGroupResponse, error) {
	meta := kmsg.NewConsumerMemberMetadata()
	meta.Version, meta.Generation, meta.UserData = 3, -1, memberbytes.PauseNote{Asks: memberbytes.PauseVersion}.Encode()
	protocol := kmsg.NewJoinGroupRequestProtocol()
	protocol.Name, protocol.Metadata = p.protocol, meta.AppendTo(nil)
	for {
		req := kmsg.NewPtrJoinGroupRequest()
		req.Group, req.MemberID, req.ProtocolType = p.group, p.id, p.protocolType
		req.SessionTimeoutMillis, req.RebalanceTimeoutMillis = int32(pauseSession.Milliseconds()), int32(pauseRebalance.Milliseconds())
		req.Protocols = append(req.Protocols, protocol)
		req.Reason = kmsg.StringPtr("to change the group's offsets")
		resp, err := request(ctx, req.RequestWith, p.client)
		if err != nil {
			return nil, err
		}
		err = kerr.ErrorForCode(resp.ErrorCode)
		if errors.Is(err, kerr.MemberIDRequired) && resp.MemberID != "" {
			p.id = resp.MemberID
			continue
		}
		return resp, err
	}
}

// plan gives nobody a partition: the coordinator made this member the leader, because the former one
// has gone.
func (p *pauser) plan(members []kmsg.JoinGroupResponseMember) (memberbytes.PauseAnswer, []kmsg.SyncGroupRequestGroupAssignment) {
	answer := memberbytes.PauseAnswer{Leader: p.id, Paused: true}
	var nothing []kmsg.SyncGroupRequestGroupAssignment
	for _, m := range members {
		one := kmsg.NewSyncGroupRequestGroupAssignment()
		one.MemberID, one.MemberAssignment = m.MemberID, new(kmsg.ConsumerMemberAssignment).AppendTo(nil)
		nothing = append(nothing, one)
		subscription, err := memberbytes.Subscription(m.ProtocolMetadata)
		answer.Paused = answer.Paused && err == nil && len(subscription.OwnedPartitions) == 0
		if m.MemberID != p.id && memberbytes.ParsePauseNote(subscription.UserData) == (memberbytes.PauseNote{}) {
			answer.Unable = append(answer.Unable, m.MemberID)
		}
	}
	return answer, nothing
}

// heartbeat reports whether the generation lasts.
func (p *pauser) heartbeat(ctx context.Context) error {
	req := kmsg.NewPtrHeartbeatRequest()
	req.Group, req.MemberID, req.Generation = p.group, p.id, p.generation
	resp, err := request(ctx, req.RequestWith, p.client)
	if err != nil {
		return err
	}
	return kerr.ErrorForCode(resp.ErrorCode)
}

// leave lets the group go on, at the latest when the session ends.
func (p *pauser) leave(ctx context.Context) {
	if p.id == "" {
		return
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), pauseSession/2)
	defer cancel()
	req := kmsg.NewPtrLeaveGroupRequest()
	req.Group, req.MemberID = p.group, p.id
	member := kmsg.NewLeaveGroupRequestMember()
	member.MemberID, member.Reason = p.id, kmsg.StringPtr("the group's offsets are changed")
	req.Members = append(req.Members, member)
	_, _ = request(ctx, req.RequestWith, p.client)
}

// commitOffsets commits in the generation of this member. It returns errors by partition, or one if
// the whole request failed.
func (p *pauser) commitOffsets(ctx context.Context, offsets kadm.Offsets) (map[predict.TopicPartition]error, error) {
	topics := make([]string, 0, len(offsets))
	for topic := range offsets {
		topics = append(topics, topic)
	}
	details, err := exchange.Await(ctx, func() (kadm.TopicDetails, error) { return kadm.NewClient(p.client).ListTopics(ctx, topics...) })
	if err != nil {
		return nil, err
	}
	req := kmsg.NewPtrOffsetCommitRequest()
	req.Group, req.MemberID, req.Generation = p.group, p.id, p.generation
	names := map[[16]byte]string{}
	for name, partitions := range offsets {
		topic := kmsg.NewOffsetCommitRequestTopic()
		topic.Topic, topic.TopicID = name, details[name].ID // by which OffsetCommit v10 goes
		names[topic.TopicID] = name
		for number, o := range partitions {
			partition := kmsg.NewOffsetCommitRequestTopicPartition()
			partition.Partition, partition.Offset, partition.LeaderEpoch, partition.Metadata = number, o.At, o.LeaderEpoch, &o.Metadata
			topic.Partitions = append(topic.Partitions, partition)
		}
		req.Topics = append(req.Topics, topic)
	}
	resp, err := request(ctx, req.RequestWith, p.client)
	if err != nil {
		return nil, err
	}
	failures := map[predict.TopicPartition]error{}
	for _, topic := range resp.Topics {
		if topic.Topic == "" {
			topic.Topic = names[topic.TopicID]
		}
		for _, partition := range topic.Partitions {
			err := kerr.ErrorForCode(partition.ErrorCode)
			if isOfGroup(err) {
				return nil, err
			}
			if err != nil {
				failures[predict.TopicPartition{Topic: topic.Topic, Partition: partition.Partition}] = err
			}
		}
	}
	return failures, nil
}

// request sends a request, and returns when it is answered or ctx ends.
func request[Response any](ctx context.Context, send func(context.Context, kmsg.Requestor) (Response, error), client *kgo.Client) (Response, error) {
	return exchange.Await(ctx, func() (Response, error) { return send(ctx, client) })
}
