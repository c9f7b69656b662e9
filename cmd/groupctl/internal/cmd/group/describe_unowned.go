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
				row("GROUP", "UNOWNED", "PARTITIONS", "LAG")
				first = false
			}
			row(output.Name(g.Group), output.Name(topic.name), output.Ranges(topic.partitions), strconv.FormatInt(topic.lag, 10)+topic.lagSuffix)
		}
	}
}

// unownedTopic sums up the partitions of a topic that have no owner.
type unownedTopic struct {
	name       string
	partitions []int32
	lag        int64
	lagSuffix  string // "+" if the lag of a partition is unknown
}

// unownedIn returns nothing if the assignment is unknown or changing, or for a share group, whose partitions have no owners.
func unownedIn(g inspect.Group) (topics []unownedTopic) {
	isSettled := output.OptionalName(g.State) == "Stable" && !slices.ContainsFunc(g.Members, func(m inspect.Member) bool { return m.Assigned == nil })
	if !isSettled || output.OptionalName(g.Type) == "share" || g.Lag == nil {
		return nil
	}
	assigned := assignedTopics(g) // the broker does not report the topics that match a pattern
	for _, p := range g.Lag.Partitions {
		if p.Member != nil {
			continue
		}
		subscribes := func(m inspect.Member) bool { return slices.Contains(m.Topics, p.Topic) }
		if !slices.Contains(assigned, p.Topic) && !slices.ContainsFunc(g.Members, subscribes) {
			continue
		}
		if len(topics) == 0 || topics[len(topics)-1].name != p.Topic {
			topics = append(topics, unownedTopic{name: p.Topic})
		}
		topic := &topics[len(topics)-1]
		topic.partitions = append(topic.partitions, p.Partition)
		if p.Lag == nil {
			topic.lagSuffix = "+"
		} else {
			topic.lag += *p.Lag
		}
	}
	return topics
}
