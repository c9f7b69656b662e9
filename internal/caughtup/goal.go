package caughtup

import (
	"cmp"
	"errors"
	"fmt"
	"iter"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/groupkit/groupkit/internal/kgox"
)

// maxExplained is the number of topics and partitions that an error names.
const maxExplained = 10

// Config configures a Goal.
type Config struct {
	// Patterns is nil unless the member uses kgo.ConsumeRegex.
	Patterns []string
	// IsAuxiliary reports whether a topic is for retries or replays.
	IsAuxiliary func(topic string) bool
	// Obstacle returns why an owned partition makes no progress, or nil.
	Obstacle func(kgox.TopicPartition) error
}

// A Member is a member's state at one moment. An observer outside the group sets only Topics.
type Member struct {
	NotJoined error    // why the member has no assignment; nil if it has one, even an empty one
	Topics    []string // its subscription; not used with patterns
	Owned     map[kgox.TopicPartition]Owned
}

// Owned is the state of a partition that the member owns. Unknown offsets are -1.
type Owned struct {
	Position      int64 // unknown while a handler's Start may still change it
	Committed     int64
	HighWatermark int64
	MayBeDeleted  bool  // its leader does not return its end, or its topic has another ID
	Stopped       error // why the member no longer consumes it, or nil
}

// A Goal is what one call waits for. It is not safe for concurrent use.
type Goal struct {
	cfg       *Config
	topics    []*topicGoal // sorted by name
	unmatched error        // why the patterns have yet to be matched; nil without patterns

	// The latest snapshot has shown a loss of records. One broker's metadata can be outdated, so the next
	// snapshot has to show a loss too.
	suspectsLoss bool
}

type topicGoal struct {
	name    string
	id      [16]byte
	targets []*target // nil until a snapshot has shown the topic
	unseen  error     // why the latest snapshot does not show it, or nil
}

// NewGoal returns a goal for the topics of m.
func NewGoal(cfg *Config, m Member) *Goal {
	g := &Goal{cfg: cfg}
	if cfg.Patterns != nil {
		g.unmatched = errNotSeenYet
		return g
	}
	names := slices.Sorted(slices.Values(m.Topics))
	g.addTopics(slices.DeleteFunc(names, cfg.IsAuxiliary))
	return g
}

func (g *Goal) addTopics(names []string) {
	for _, name := range names {
		g.topics = append(g.topics, &topicGoal{name: name, unseen: errNotSeenYet})
	}
}

// Renew forgets the ends of the given topics, so that the next snapshot notes them again.
func (g *Goal) Renew(topics []string) {
	for _, topic := range g.topics {
		if !slices.Contains(topics, topic.name) {
			continue
		}
		for _, t := range topic.targets {
			*t = target{id: t.id, pending: errNotSeenYet}
		}
	}
}

// subscribed returns the topics that the member has not removed from its subscription.
func (g *Goal) subscribed(m Member) []*topicGoal {
	if g.cfg.Patterns != nil {
		return g.topics
	}
	names := slices.Sorted(slices.Values(m.Topics))
	return slices.DeleteFunc(slices.Clone(g.topics), func(topic *topicGoal) bool {
		_, found := slices.BinarySearch(names, topic.name)
		return !found
	})
}

// lagging yields the member's own partitions that have not committed their end.
func (g *Goal) lagging(m Member) iter.Seq2[*target, Owned] {
	return func(yield func(*target, Owned) bool) {
		for _, topic := range g.subscribed(m) {
			for _, t := range topic.targets {
				own, isOwned := m.Owned[t.id]
				if !isOwned || !t.lags(own) {
					continue
				}
				if !yield(t, own) {
					return
				}
			}
		}
	}
}

// CheckStopped returns an error if the member has stopped a partition that lags.
func (g *Goal) CheckStopped(m Member) error {
	for t, own := range g.lagging(m) {
		if own.Stopped != nil && own.Position < t.log.End {
			return fmt.Errorf("the member has stopped %s before offset %d: %w", t.name(), t.log.End, own.Stopped)
		}
	}
	return nil
}

// NeedsSnapshot reports whether the goal has anything to learn from the brokers.
func (g *Goal) NeedsSnapshot(m Member) bool { return !g.isListed(m) || g.needsVerdict(m) }

// needsVerdict reports whether a snapshot of all partitions could end the wait.
func (g *Goal) needsVerdict(m Member) bool {
	if g.suspectsLoss {
		return true
	}
	for t, own := range g.lagging(m) {
		if t.hasWork(own) {
			return false
		}
	}
	return true
}

// isListed reports whether all partitions and their ends are known.
func (g *Goal) isListed(m Member) bool {
	for _, topic := range g.subscribed(m) {
		isUnlisted := func(t *target) bool { return !t.listed }
		if topic.targets == nil || slices.ContainsFunc(topic.targets, isUnlisted) {
			return false
		}
	}
	return g.unmatched == nil
}

// Query returns what the next snapshot has to contain.
func (g *Goal) Query(m Member) Query {
	q := NewQuery()
	g.AddQuery(&q, m)
	return q
}

// AddQuery merges the goal's query into that of other goals.
func (g *Goal) AddQuery(q *Query, m Member) {
	if g.unmatched != nil {
		q.MatchPatterns = true
	}
	if !g.isListed(m) {
		q.ListBounds = true
		q.ListStable = true
	}
	needsVerdict := g.needsVerdict(m)
	for _, topic := range g.subscribed(m) {
		q.Topics[topic.name] = max(q.Topics[topic.name], NamedPartitions)
		if topic.targets == nil {
			q.Topics[topic.name] = WholeTopic
		}
		for _, t := range topic.targets {
			switch {
			case !t.listed:
				q.addPartition(t.id, -1)
			case t.hasRecords() && needsVerdict:
				q.addPartition(t.id, t.epoch)
				q.ListStable = q.ListStable || t.isHeldBack()
			}
		}
	}
}

// Observe applies a snapshot of the goal's query. It returns an error if records that the goal waits for are lost.
func (g *Goal) Observe(s Snapshot, m Member) error {
	if g.unmatched != nil {
		g.match(s)
	}
	for _, topic := range g.topics {
		topic.unseen = errNotSeenYet // also for one that is added to the subscription again
	}
	var lost error
	for _, topic := range g.subscribed(m) {
		err := topic.observe(s)
		lost = cmp.Or(lost, err)
	}
	if lost != nil && g.suspectsLoss {
		return lost
	}
	g.suspectsLoss = lost != nil
	return nil
}

// match adopts the topics that the patterns match, if there are any.
func (g *Goal) match(s Snapshot) {
	if len(s.Matches) == 0 {
		g.unmatched = cmp.Or(s.MetadataErr, fmt.Errorf("no topic that the member may describe matches %q", g.cfg.Patterns))
		return
	}
	g.unmatched = nil
	g.addTopics(s.Matches)
}

func (topic *topicGoal) observe(s Snapshot) (lost error) {
	state, ok := s.Topics[topic.name]
	wasSeen := topic.targets != nil
	bothHaveIDs := topic.id != [16]byte{} && state.ID != [16]byte{}
	switch {
	case wasSeen && errors.Is(state.Err, kerr.UnknownTopicOrPartition):
		topic.unseen = state.Err
		return fmt.Errorf("topic %q was deleted during the wait", topic.name)
	case bothHaveIDs && state.ID != topic.id:
		topic.unseen = kerr.InconsistentTopicID
		return fmt.Errorf("topic %q was deleted and recreated during the wait", topic.name)
	case !ok || state.Err != nil || state.Partitions == 0:
		topic.unseen = cmp.Or(s.MetadataErr, state.Err, errNotSeenYet)
		return nil
	}

	topic.unseen = nil
	if !wasSeen {
		topic.id = state.ID
		for number := range state.Partitions {
			topic.targets = append(topic.targets, &target{id: kgox.TP(topic.name, number)})
		}
	}
	for _, t := range topic.targets {
		err := t.observe(s, topic.id)
		lost = cmp.Or(lost, err)
	}
	return lost
}

// IsReached reports whether the wait is over. Call it right after Observe.
func (g *Goal) IsReached(m Member) bool {
	isPending := func(t *target) bool {
		own, isOwned := m.Owned[t.id]
		return t.pending != nil || (isOwned && t.lags(own))
	}
	for _, topic := range g.subscribed(m) {
		if topic.unseen != nil || slices.ContainsFunc(topic.targets, isPending) {
			return false
		}
	}
	return g.unmatched == nil && m.NotJoined == nil
}

// Explain adds to cause what the goal still waits for. The reasons are only text, because a request's timeout
// must not look like that of the caller.
func (g *Goal) Explain(cause error, m Member) error {
	var reasons []string
	for _, err := range []error{m.NotJoined, g.unmatched} {
		if err != nil {
			reasons = append(reasons, err.Error())
		}
	}
	for _, topic := range g.subscribed(m) {
		if topic.unseen != nil {
			reasons = append(reasons, fmt.Sprintf("topic %q: %v", topic.name, topic.unseen))
		}
	}
	explained := make(map[*target]bool)
	for t, own := range g.lagging(m) {
		explained[t] = true
		reasons = append(reasons, t.name()+": "+g.explainOwn(t, own))
	}
	for _, topic := range g.subscribed(m) {
		for _, t := range topic.targets {
			isKnownToLag := t.pending != nil && t.pending != errNotChecked
			if isKnownToLag && topic.unseen == nil && !explained[t] {
				reasons = append(reasons, t.name()+": "+t.pending.Error())
			}
		}
	}

	if len(reasons) == 0 {
		return cause
	}
	if omitted := len(reasons) - maxExplained; omitted > 0 {
		reasons = append(reasons[:maxExplained], fmt.Sprintf("and %d more", omitted))
	}
	return fmt.Errorf("%w: %s", cause, strings.Join(reasons, "; "))
}

func (g *Goal) explainOwn(t *target, own Owned) string {
	text := fmt.Sprintf("this member is at offset %d of %d", own.Position, t.log.End)
	switch {
	case own.Position < 0:
		text = "this member has no position yet"
	case own.Position >= t.log.End:
		text = fmt.Sprintf("this member has not committed offset %d yet", own.Position)
	}
	text += t.explainTransaction(own.Position)
	if err := g.cfg.Obstacle(t.id); err != nil {
		text += fmt.Sprintf(" (%v)", err)
	}
	return text
}
