package group

import (
	"maps"
	"slices"
	"strconv"

	"github.com/groupkit/groupkit/cmd/groupctl/internal/output"
	"github.com/groupkit/groupkit/inspect"
	"github.com/groupkit/groupkit/internal/private"
	"github.com/groupkit/groupkit/internal/topicpart"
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

// unownedIn returns nothing if the assignment is unknown or changing.
func unownedIn(g inspect.Group) (topics []unownedTopic) {
	if g.Lag == nil {
		return nil
	}
	unowned := private.Of(g.Lag)
	for _, p := range slices.SortedFunc(maps.Keys(unowned), topicpart.ID.Compare) {
		if len(topics) == 0 || topics[len(topics)-1].name != p.Topic {
			topics = append(topics, unownedTopic{name: p.Topic})
		}
		topic := &topics[len(topics)-1]
		topic.partitions = append(topic.partitions, p.Partition)
		if records := unowned[p]; records != nil {
			topic.waiting += *records
		} else {
			topic.suffix = "+"
		}
	}
	return topics
}
