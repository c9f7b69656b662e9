package group

import (
	"slices"
	"strconv"

	"github.com/groupkit/groupkit/cmd/groupctl/internal/output"
	"github.com/groupkit/groupkit/inspect"
)

// unownedTable lists the subscribed partitions that no member owns, with one row per topic.
func unownedTable(t *output.Table, row func(string, ...string), groups []inspect.Group) {
	first := true
	for _, g := range groups {
		for _, topic := range unownedIn(g) {
			if first {
				t.Gap()
				row("GROUP", "UNOWNED", "PARTITIONS", "WAITING")
				first = false
			}
			row(output.Name(g.Group), output.Name(topic.name), output.Ranges(topic.partitions), strconv.FormatInt(topic.waiting, 10)+topic.suffix)
		}
	}
}

// unownedTopic sums up the partitions of a topic that have no owner.
type unownedTopic struct {
	name       string
	partitions []int32
	waiting    int64  // the lag, or all records of a partition without a commit
	suffix     string // "+" if that is unknown for a partition
}

// unownedIn returns nothing if the assignment is unknown or changing, or for a share group, whose partitions have no owners.
func unownedIn(g inspect.Group) (topics []unownedTopic) {
	lacksAssignment := slices.ContainsFunc(g.Members, func(m inspect.Member) bool { return m.Assigned == nil })
	hasTopics := slices.ContainsFunc(g.Members, func(m inspect.Member) bool { return len(m.Topics) > 0 || len(m.Assigned) > 0 })
	isSettled := output.OptionalName(g.State) == "Stable" && hasTopics && !lacksAssignment
	if !isSettled || output.OptionalName(g.Type) == "share" || g.Lag == nil {
		return nil
	}
	for _, p := range g.Lag.Partitions {
		if p.Member != nil || p.Unsubscribed {
			continue
		}
		if len(topics) == 0 || topics[len(topics)-1].name != p.Topic {
			topics = append(topics, unownedTopic{name: p.Topic})
		}
		topic := &topics[len(topics)-1]
		topic.partitions = append(topic.partitions, p.Partition)
		switch {
		case p.Lag != nil:
			topic.waiting += *p.Lag
		case p.Uncommitted && p.Start != nil && p.End != nil:
			topic.waiting += max(*p.End-*p.Start, 0)
		default:
			topic.suffix = "+"
		}
	}
	return topics
}
