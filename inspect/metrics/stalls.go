package metrics

import (
	"fmt"
	"time"

	"github.com/groupkit/groupkit/inspect/watch"
	"github.com/groupkit/groupkit/internal/topicpart"
)

// stall is a partition that makes no progress.
type stall struct {
	since       time.Time
	uncommitted bool
	transaction string // the label for the transaction that blocks it, or empty
}

// applyStall records that a stall began, changed its cause or ended.
func (g *group) applyStall(change *watch.LagChange, at time.Time) {
	key := topicpart.Of(change.Topic, change.Partition)
	if !change.Stalled {
		delete(g.stalled, key)
		return
	}
	g.stalled[key] = stall{since: at.Add(-change.For.Duration()), uncommitted: change.Committed < 0, transaction: transactionLabel(change.Transaction)}
}

// deletion is the event of a group's deletion, and the stalls that the group had.
type deletion struct {
	event   watch.Event
	stalled map[partitionKey]stall
}

// isUndoneBy reports whether an event recreates the group between the same two polls. The group's
// stalls then continue in Watch, which does not report them again.
func (d deletion) isUndoneBy(event watch.Event) bool {
	isSameGroup := d.event.Group != nil && d.event.Group.Group == event.Group.Group
	isSamePeriod := d.event.After.Equal(event.After) && d.event.At.Equal(event.At)
	return isSameGroup && isSamePeriod
}

// transactionLabel names a transaction, or returns "" for nil.
func transactionLabel(t *watch.Transaction) string {
	switch {
	case t == nil:
		return ""
	case t.ID != nil && *t.ID != "" && canBeLabel(*t.ID):
		return *t.ID
	case t.ProducerID != nil:
		return fmt.Sprintf("producer %d", *t.ProducerID)
	}
	return "unknown"
}

// stalls returns the stalls that the last lag poll does not contradict. Watch takes ten minutes to
// end the stall of a partition that was unsubscribed or deleted.
func (g *group) stalls() map[partitionKey]stall {
	current := make(map[partitionKey]stall, len(g.stalled))
	for key, s := range g.stalled {
		p := g.partitions[key]
		stillUncommitted := p == nil && s.uncommitted
		stillLagging := p != nil && p.lag > 0 && !p.unsubscribed
		if stillUncommitted || stillLagging {
			current[key] = s
		}
	}
	return current
}
