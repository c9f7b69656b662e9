package caughtup

import (
	"cmp"
	"errors"

	"github.com/groupkit/groupkit/internal/kgox"
)

// Progress is the state of one partition in the latest snapshot. The partition is -1 for a topic that was never seen.
type Progress struct {
	kgox.TopicPartition
	End     int64 // -1 until it is listed
	Pending error // why the end does not count as committed; nil if it does
}

// IsBehind reports whether the partition is known not to have caught up. Otherwise, Pending says what is unknown.
func (p Progress) IsBehind() bool {
	_, isBehind := errors.AsType[behindError](p.Pending)
	return isBehind
}

// Progress returns the state of all partitions for an observer outside the group, sorted.
func (g *Goal) Progress() (all []Progress) {
	for _, topic := range g.topics {
		if topic.targets == nil {
			all = append(all, Progress{TopicPartition: kgox.TP(topic.name, -1), End: -1, Pending: topic.unseen})
		}
		for _, t := range topic.targets {
			p := Progress{TopicPartition: t.id, End: -1, Pending: cmp.Or(topic.unseen, t.pending)}
			if t.listed {
				p.End = t.log.End
			}
			all = append(all, p)
		}
	}
	return all
}
