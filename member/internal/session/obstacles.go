package session

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/internal/kgox"
	"github.com/groupkit/groupkit/internal/xtime"
	"github.com/groupkit/groupkit/member/internal/events"
)

// reportObstacles reports what keeps the client from joining for the first time. kgo retries silently
// while no broker is reachable or the group has no coordinator, and does not join for topics that do
// not exist. Later problems cause a Lost event instead.
func (s *Session) reportObstacles(ctx context.Context) {
	reported := ""
	took := time.Duration(0)
	for joined := false; !joined; {
		if !xtime.Sleep(ctx, max(s.settings.Pace(), took)) {
			return
		}
		var err error
		began := time.Now()
		joined = s.Status().Joined
		if !joined && !s.Rejoining() {
			err = s.findObstacle(ctx)
		}
		took = min(time.Since(began), s.settings.Session/3)
		if ctx.Err() != nil {
			return
		}
		s.mu.Lock()
		s.obstacle = err
		s.mu.Unlock()
		if err == nil {
			reported = ""
		} else if err.Error() != reported {
			reported = err.Error()
			s.cfg.Events.Emit(events.Event{Kind: events.Waiting, Err: err})
		}
	}
}

// addRefusal adds a broker's current refusal of connections to the reason why the member is out of the group, which
// may be nil. kgo retries a join on such connections for up to a minute before it reports an error.
func (s *Session) addRefusal(reason error) error {
	refusal := s.refusals.Last()
	switch {
	case !kgox.IsRefusal(refusal), kgox.IsRefusal(reason):
		return reason
	case reason == nil:
		return refusal
	}
	return fmt.Errorf("%w; %w", reason, refusal)
}

// findObstacle returns why the client cannot try to join, or nil.
func (s *Session) findObstacle(ctx context.Context) error {
	topics := s.client.GetConsumeTopics() // they can change at run time
	topics = slices.DeleteFunc(topics, s.cfg.IsAuxiliary)
	slices.Sort(topics)
	patterns := kgox.Value[bool](s.client, kgo.ConsumeRegex)
	if patterns {
		topics = nil
	}
	if err := s.CheckTopics(ctx, topics...); err != nil {
		return err
	}
	if patterns && len(s.client.GetConsumeTopics()) == 0 {
		return fmt.Errorf("no topic that the member may describe matches %q; create one, which is found within kgo.MetadataMaxAge, or correct Config.Topics", s.cfg.Topics)
	}
	return s.checkCoordinator(ctx)
}

// checkCoordinator returns why the group has no reachable coordinator, or nil if it has one or that is unknown.
func (s *Session) checkCoordinator(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, s.settings.Session)
	defer cancel()
	resp, err := s.cfg.Channel.Request(ctx, kgox.CoordinatorRequest(s.cfg.Group))
	if err != nil {
		return nil
	}
	found := kgox.CoordinatorIn(resp)
	dialErr, unreachable := s.unreachable.Load(found.NodeID)
	switch err := kerr.ErrorForCode(found.ErrorCode); {
	case err == nil && unreachable:
		return fmt.Errorf("cannot connect to the group's coordinator, broker %d at %s:%d; check that it is up, and that its advertised.listeners are reachable from here: %w", found.NodeID, found.Host, found.Port, kgox.ExplainRefusal(dialErr.(error)))
	case errors.Is(err, kerr.CoordinatorNotAvailable):
		return fmt.Errorf("group %q has no coordinator yet, because __consumer_offsets is being created or is unavailable; if this persists, check offsets.topic.replication.factor and which brokers are up: %w", s.cfg.Group, err)
	case errors.Is(err, kerr.GroupAuthorizationFailed):
		return fmt.Errorf("not authorized to join group %q; grant the principal READ on the group: %w", s.cfg.Group, err)
	}
	return nil
}

// CheckTopics returns why the topics cannot be described. Without topics, it checks that a broker responds.
func (s *Session) CheckTopics(ctx context.Context, topics ...string) error {
	ctx, cancel := context.WithTimeout(ctx, min(s.settings.Session, 10*time.Second))
	defer cancel()
	req := kgox.MetadataRequest(topics...)
	resp, err := req.RequestWith(ctx, s.cfg.Channel)
	if s.cfg.Channel.SeedIsController(ctx, err) {
		return errors.New("a seed broker is a KRaft controller's listener, which does not serve clients; pass a broker's port to kgo.SeedBrokers")
	}
	if errors.Is(err, kerr.IllegalSaslState) {
		return fmt.Errorf("the broker's listener does not expect SASL; remove kgo.SASL from Config.Client, or use the SASL port: %w", err)
	}
	if err != nil {
		if dialErr := s.dialErr.Load(); dialErr != nil {
			err = *dialErr // more useful than the timeout of the retries
		}
		return fmt.Errorf("no broker responds; check the seed brokers, TLS and SASL in Config.Client, and the network latency: %w", s.cfg.Channel.ExplainRefusal(err))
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
	slices.SortFunc(errs, func(a, b error) int { return cmp.Compare(a.Error(), b.Error()) }) // brokers list topics in any order
	return errors.Join(limitTopicErrors(errs)...)
}
