package planner

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync/atomic"
	"time"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/internal/assignors"
	"github.com/groupkit/groupkit/internal/xtime"
)

// unmetDelay is how long a constraint must stay unmet to be logged. Each restart in a deploy can break one briefly.
const unmetDelay = time.Minute

// wholeTopic is the partition of an assign.Unmet that concerns no single partition.
const wholeTopic = -1

// A violation is a constraint that a target does not meet.
type violation struct {
	assign.Unmet
	episode       *episode
	isUnequalJoin bool
}

// An episode is shared by the violations that began in one rebalance, for as long as each lasts.
type episode struct {
	due    time.Time
	logged atomic.Bool
}

func isCap(c assign.Constraint) bool {
	return c == assign.ConstraintMaxPartitions || c == assign.ConstraintMaxWeight
}

// identity returns what stays the same during an episode. Any member and partition can exceed a cap.
func identity(u assign.Unmet) assign.Unmet {
	if isCap(u.Constraint) {
		return assign.Unmet{Constraint: u.Constraint}
	}
	return u
}

// findViolations returns the unmet pins, rules and caps of the target, oldest first. previous may be nil.
func (r *Rebalance) findViolations(previous *Rebalance, now time.Time) (list []violation) {
	episodes := make(map[assign.Unmet]*episode)
	if previous != nil {
		for _, v := range previous.violations {
			episodes[identity(v.Unmet)] = v.episode
		}
	}
	joins := r.unequalJoins()
	unmet := append(r.unknownTopics(), joins...)
	for _, u := range r.target.Unmet {
		if u.Constraint == assign.ConstraintPin || u.Constraint == assign.ConstraintPrefer || isCap(u.Constraint) {
			unmet = append(unmet, u)
		}
	}
	fresh := &episode{due: now.Add(unmetDelay)}
	for _, u := range unmet {
		list = append(list, violation{Unmet: u, episode: cmp.Or(episodes[identity(u)], fresh), isUnequalJoin: slices.Contains(joins, u)})
	}
	slices.SortStableFunc(list, func(a, b violation) int { return a.episode.due.Compare(b.episode.due) })
	return list
}

// unknownTopics lists the topics of CoPartition and Pins that nobody subscribes to, which Balanced skips.
func (r *Rebalance) unknownTopics() (list []assign.Unmet) {
	check := func(topic string, constraint assign.Constraint) {
		if _, subscribed := r.topics[topic]; !subscribed {
			reason := fmt.Sprintf("no member subscribes to topic %q", topic)
			list = append(list, assign.Unmet{Topic: topic, Partition: wholeTopic, Constraint: constraint, Reason: reason})
		}
	}
	b, _ := assignors.AsBalanced(r.in.Protocol.Assignor)
	for _, topic := range slices.Concat(b.CoPartition...) {
		check(topic, assign.ConstraintCoPartition)
	}
	for _, pin := range b.Pins {
		check(pin.Topic, assign.ConstraintPin)
	}
	return list
}

// unequalJoins lists the CoPartition sets whose topics have different partition counts, each under its first topic.
func (r *Rebalance) unequalJoins() (list []assign.Unmet) {
	b, _ := assignors.AsBalanced(r.in.Protocol.Assignor)
	if len(b.CoPartition) == 0 {
		return nil
	}
	counts := make(map[string]int32, len(r.group.Topics))
	for _, t := range r.group.Topics {
		counts[t.Name] = t.Partitions
	}
	for _, set := range b.CoPartition {
		set = slices.DeleteFunc(slices.Clone(set), func(topic string) bool { return counts[topic] == 0 })
		other := slices.IndexFunc(set, func(topic string) bool { return counts[topic] != counts[set[0]] })
		if other >= 0 {
			reason := fmt.Sprintf("the co-partitioned topics %q and %q have %d and %d partitions, so a join can miss matches; give them the same count",
				set[0], set[other], counts[set[0]], counts[set[other]])
			list = append(list, assign.Unmet{Topic: set[0], Partition: wholeTopic, Constraint: assign.ConstraintCoPartition, Reason: reason})
		}
	}
	return list
}

// lastingUnequalJoin returns the first result of unequalJoins that has lasted unmetDelay, or nil. Growing two topics
// takes two commands.
func (r *Rebalance) lastingUnequalJoin() error {
	for _, v := range r.violations {
		if v.isUnequalJoin && !time.Now().Before(v.episode.due) {
			return errors.New(v.Reason)
		}
	}
	return nil
}

// HasViolations reports whether the leader should call LogViolations.
func (r *Rebalance) HasViolations() bool { return len(r.violations) > 0 }

// LogViolations warns once about each unmet constraint, when it has lasted unmetDelay. It returns early if
// ctx is canceled or current returns false.
func (r *Rebalance) LogViolations(ctx context.Context, current func() bool) {
	for _, v := range r.violations {
		if v.episode.logged.Load() {
			continue
		}
		if !xtime.Sleep(ctx, time.Until(v.episode.due)) || !current() {
			return
		}
		if v.episode.logged.CompareAndSwap(false, true) {
			r.logEpisode(v.episode)
		}
	}
}

// logEpisode logs a line per reason, with its first partition.
func (r *Rebalance) logEpisode(e *episode) {
	type cause struct {
		constraint assign.Constraint
		reason     string
	}
	causeOf := func(u assign.Unmet) cause { return cause{u.Constraint, identity(u).Reason} }
	var examples []assign.Unmet
	partitions := make(map[cause]int)
	for _, v := range r.violations {
		if v.episode != e {
			continue
		}
		if partitions[causeOf(v.Unmet)] == 0 {
			examples = append(examples, v.Unmet)
		}
		partitions[causeOf(v.Unmet)]++
	}
	for _, u := range examples {
		attrs := []slog.Attr{slog.String("group", r.info.Group), slog.String("constraint", string(u.Constraint)), slog.String("reason", u.Reason)}
		if u.Partition != wholeTopic {
			attrs = append(attrs, slog.Int("partitions", partitions[causeOf(u)]), slog.String("first", fmt.Sprintf("%s[%d]", u.Topic, u.Partition)))
		}
		r.planner.cfg.Events.Warn("a placement constraint has been unmet for a minute; correct it, or start members that satisfy it", attrs...)
	}
}
