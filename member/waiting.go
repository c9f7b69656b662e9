package member

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// reportObstacles looks, until the group has taken the member in for the first time, for what
// keeps the client from asking to be. kgo tries on in silence for as long as no broker can be
// reached or the group has no coordinator, and does not join for topics that do not exist. What
// goes wrong later is reported by EventLost.
func (m *Member) reportObstacles(ctx context.Context) {
	look := time.NewTicker(m.settings.interval)
	defer look.Stop()
	told := ""
	for {
		select {
		case <-ctx.Done():
			return
		case <-look.C:
		}
		if in, _, _ := m.session.state(); in {
			m.waiting.Store(nil)
			return
		}
		err := m.findObstacle(ctx)
		switch {
		case ctx.Err() != nil:
			return
		case err == nil:
			told = ""
			m.waiting.Store(nil)
			continue
		}
		m.waiting.Store(&err)
		if err.Error() != told {
			told = err.Error()
			m.emit(Event{Kind: EventWaiting, Err: err})
		}
	}
}

// findObstacle returns why the client cannot ask the group to take the member in, nil
// if it can as far as brokers say.
func (m *Member) findObstacle(ctx context.Context) error {
	topics, patterns := m.cfg.Topics, optValue[bool](m.client, kgo.ConsumeRegex)
	if patterns {
		topics = nil
	}
	if err := m.describe(ctx, topics...); err != nil {
		return err
	}
	if patterns && len(m.client.GetConsumeTopics()) == 0 {
		return fmt.Errorf("no topic that the member may describe matches %q; create one, which is found within kgo.MetadataMaxAge, or correct Config.Topics", m.cfg.Topics)
	}
	return m.findCoordinator(ctx)
}

// findCoordinator returns why the group has no coordinator, nil if it has one or that cannot be
// found out. kgo alone asks on in silence.
func (m *Member) findCoordinator(ctx context.Context) error {
	brokers := m.client.DiscoveredBrokers()
	if len(brokers) == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, m.settings.interval)
	defer cancel()
	answer, err := brokers[0].Request(ctx, coordinatorRequest(m.cfg.Group)) // once: the client would try again for half a minute
	if err != nil {
		return nil
	}
	_, code := coordinatorIn(answer)
	switch err := kerr.ErrorForCode(code); {
	case errors.Is(err, kerr.CoordinatorNotAvailable):
		return fmt.Errorf("group %q has no coordinator yet, because __consumer_offsets is being created or is unavailable; if this persists, check offsets.topic.replication.factor and which brokers are up: %w", m.cfg.Group, err)
	case errors.Is(err, kerr.GroupAuthorizationFailed):
		return fmt.Errorf("not authorized to join group %q; grant the principal READ on the group: %w", m.cfg.Group, err)
	}
	return nil
}

// describe returns why a broker does not describe the topics. If there are none, it asks
// whether one answers at all.
func (m *Member) describe(ctx context.Context, topics ...string) error {
	ctx, cancel := context.WithTimeout(ctx, min(m.settings.session, 10*time.Second))
	defer cancel()
	req := brokersRequest()
	req.Topics = append(req.Topics, askedTopics(topics)...)
	resp, err := req.RequestWith(ctx, m.client)
	if err != nil {
		if refused := m.refusedConnection.Load(); refused != nil {
			err = *refused // and not that ctx ended while it was tried again
		}
		return fmt.Errorf("no broker responds; check the seed brokers, TLS and SASL in Config.Client: %w", err)
	}
	var errs []error
	for _, topic := range resp.Topics {
		name := ""
		if topic.Topic != nil {
			name = *topic.Topic
		}
		switch err := kerr.ErrorForCode(topic.ErrorCode); {
		case errors.Is(err, kerr.UnknownTopicOrPartition):
			errs = append(errs, fmt.Errorf("topic %q does not exist, or the principal lacks DESCRIBE on it; create it, or correct Config.Topics: %w", name, err))
		case err != nil && !kerr.IsRetriable(err):
			errs = append(errs, fmt.Errorf("topic %q cannot be consumed: %w", name, err))
		}
	}
	return errors.Join(errs...)
}

// askedTopics asks for topics in a Metadata request, each once.
func askedTopics(names []string) (topics []kmsg.MetadataRequestTopic) {
	for _, topic := range slices.Compact(slices.Sorted(slices.Values(names))) {
		asked := kmsg.NewMetadataRequestTopic()
		asked.Topic = &topic
		topics = append(topics, asked)
	}
	return topics
}

// obstacle returns what reportObstacles found last.
func (m *Member) obstacle() error {
	if err := m.waiting.Load(); err != nil {
		return *err
	}
	return nil
}

// recordSize is about what a round makes the coordinator write: one record with what each
// member sent and what it gets (GroupMetadataValue).
type recordSize struct {
	bytes        int
	largest      string // the member that sent most
	largestBytes int
}

// perMember is what the record has of a member beside that: ids, host, timeouts.
const perMember = 128

func (s *recordSize) sent(m *kmsg.JoinGroupResponseMember) {
	n := len(m.ProtocolMetadata)
	s.bytes += perMember + n
	if n > s.largestBytes {
		s.largest, s.largestBytes = m.MemberID, n
	}
}

func (s *recordSize) gets(assignments []kmsg.SyncGroupRequestGroupAssignment) {
	for i := range assignments {
		s.bytes += len(assignments[i].MemberAssignment)
	}
}

// explain adds to an error of group management what its code leaves out: why the group does not
// take the member, or a plan. A coordinator that cannot write the group's record because it is
// too large fails SyncGroup for all members with UNKNOWN_SERVER_ERROR, round after round, and
// only the leader of the round can know why. It runs on the goroutine that manages the group.
func (h *Hooks) explain(err error) error {
	if errors.Is(err, kerr.InconsistentGroupProtocol) && len(h.cfg.Protocols) > 0 {
		return h.explainProtocols(err)
	}
	h.mu.Lock()
	r := h.round
	h.mu.Unlock()
	if r == nil || !r.planned || !errors.Is(err, kerr.UnknownServerError) {
		return err
	}
	return fmt.Errorf("the coordinator rejected the assignment for generation %d: %w. The group's metadata record is about %d bytes, of which the metadata of member %s takes %d; "+
		"if the record exceeds max.message.bytes of __consumer_offsets (1 MiB by default), use fewer topics or shorter labels, or raise the limit",
		r.info.Generation, err, r.size.bytes, r.size.largest, r.size.largestBytes)
}

// explainProtocols says what the member offers and what the group goes by.
func (h *Hooks) explainProtocols(err error) error {
	var offered []string
	for _, p := range h.cfg.Protocols {
		offered = append(offered, strconv.Quote(p.name()))
	}
	h.mu.Lock()
	client, s := h.client, h.settings
	h.mu.Unlock()
	theirs := ""
	if client != nil {
		ctx, cancel := context.WithTimeout(context.Background(), s.interval)
		defer cancel()
		if group, failed := describeClassic(ctx, client, s.group); failed == nil {
			if ours := optValue[string](client, kgo.GroupProtocol); group.ProtocolType != "" && group.ProtocolType != ours {
				return fmt.Errorf("group %q has members of type %q, but this member has type %q; use a separate group: %w", s.group, group.ProtocolType, ours, err)
			}
			if group.Protocol != "" {
				theirs = fmt.Sprintf("; they use %q", group.Protocol)
			}
		}
	}
	return fmt.Errorf("the other members of group %q do not offer %s%s; offer their protocol with another assignor or with Protocol.Name, see docs/concepts/rebalance-protocols.md: %w",
		s.group, strings.Join(offered, " and "), theirs, err)
}
