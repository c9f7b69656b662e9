package looking

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/inspect/internal/ask"
	"github.com/groupkit/groupkit/inspect/internal/wire"
	"github.com/groupkit/groupkit/inspect/problem"
	"github.com/groupkit/groupkit/inspect/watch"
)

// eligible is the state of a partition whose ELR is known.
type eligible struct {
	epoch int32
	isr   []int32
}

// elrAsker asks which replicas may lead without being in sync. It asks only for partitions
// with a replica that is out of sync, because only there it matters.
type elrAsker struct {
	*watcher
	known map[ask.PartitionID]eligible
	// next is the first partition that the last look had no time for.
	next ask.PartitionID
	// unsupportedAt is the broker that does not know such replicas. There are none then,
	// unless another broker knows them, as during an upgrade.
	unsupportedAt *int32
	// failing is whether the last request failed. The next one waits until due.
	failing bool
	due     time.Time
}

// elrAgain is how long no such request is sent after one failed. Looks at metadata wait for
// the answer, and a broker that hangs delays the requests behind it.
const elrAgain = 10 * time.Second

const (
	// elrAtOnce is how many partitions are asked for in one look, and in one request. Brokers
	// answer for 2,000 at most by default (max.request.partition.size.limit).
	elrAtOnce = 1000
	// elrPages is how many requests a look takes at most. An answer also has the partitions
	// that follow in the same topics, wanted or not.
	elrPages = 2
)

func (e *elrAsker) look(ctx context.Context, node int32, partitions []watch.Partition) bool {
	if e.unsupportedAt != nil && *e.unsupportedAt != node {
		e.unsupportedAt = nil
		clear(e.known)
	}
	present := make(map[ask.PartitionID]bool, len(e.known))
	wanted := map[ask.PartitionID]watch.Partition{}
	for _, p := range partitions {
		name := ask.PartitionID{Topic: p.Topic, Partition: p.Partition}
		was, known := e.known[name]
		if known {
			present[name] = true
		}
		switch {
		case !p.Degraded() || p.LeaderEpoch == nil:
			delete(e.known, name)
		case known && was.epoch == *p.LeaderEpoch && slices.Equal(was.isr, p.ISR), len(wanted) >= elrAtOnce:
		default:
			wanted[name] = p
		}
	}
	maps.DeleteFunc(e.known, func(name ask.PartitionID, _ eligible) bool { return !present[name] })
	if len(wanted) == 0 {
		if e.failing {
			e.failing = false
			return e.saw(ctx, sight{part: partELR}, time.Now(), nothingMore)
		}
		return true
	}
	if time.Now().Before(e.due) {
		return true
	}
	found := make([]watch.Partition, 0, len(wanted))
	if e.unsupportedAt != nil {
		for _, p := range wanted {
			p.ELR, p.LastKnownELR = []int32{}, []int32{}
			found = append(found, p)
		}
	} else {
		found = e.ask(ctx, node, wanted) // what is left out is asked for again at the next look
	}
	if len(found) == 0 {
		return true
	}
	for _, p := range found {
		e.known[ask.PartitionID{Topic: p.Topic, Partition: p.Partition}] = eligible{*p.LeaderEpoch, p.ISR}
	}
	return e.send(ctx, func(d *watch.Differ) []watch.Event {
		d.Eligible(found)
		return nil
	})
}

// ask asks for the first wanted partition and those after it, then for the first that the
// answer did not reach. The next look starts where this one ended.
func (e *elrAsker) ask(ctx context.Context, node int32, wanted map[ask.PartitionID]watch.Partition) []watch.Partition {
	names := slices.SortedFunc(maps.Keys(wanted), ask.ComparePartitions)
	// Those that were not answered for at the last look do not hold up the others.
	start, _ := slices.BinarySearchFunc(names, e.next, ask.ComparePartitions)
	names = slices.Concat(names[start:], names[:start])
	found := []watch.Partition{}
	for range elrPages {
		if len(names) == 0 {
			break
		}
		first := names[0]
		var topics []string
		for _, name := range names {
			if ask.ComparePartitions(name, first) >= 0 && !slices.Contains(topics, name.Topic) {
				topics = append(topics, name.Topic)
			}
		}
		slices.Sort(topics)
		req := ask.PartitionsRequest(topics, &ask.Place{Topic: first.Topic, Partition: first.Partition}).(*kmsg.DescribeTopicPartitionsRequest)
		req.ResponsePartitionLimit = elrAtOnce
		resp, began, err := askInTurn[*kmsg.DescribeTopicPartitionsResponse](ctx, e.watcher, node, true, metadataTimeout, req)
		if err != nil {
			err = e.lacks(ctx, node, req.Key(), err)
			p := problem.From(err, "", "read the eligible leader replicas, so the causes of elections may be unknown", "DESCRIBE on each topic")
			if errors.Is(err, kerr.UnsupportedVersion) {
				e.unsupportedAt = &node
			} else {
				e.failing, e.due = true, time.Now().Add(elrAgain)
				e.failed(ctx, sight{part: partELR}, began, p)
			}
			break
		}
		if e.failing {
			e.failing = false
			e.saw(ctx, sight{part: partELR}, began, nothingMore)
		}
		passed := map[ask.PartitionID]bool{first: true}
		for _, topic := range resp.Topics {
			if topic.Topic == nil || topic.ErrorCode != 0 {
				continue
			}
			for _, p := range topic.Partitions {
				name := ask.PartitionID{Topic: *topic.Topic, Partition: p.Partition}
				want, ok := wanted[name]
				if !ok || passed[name] && name != first || p.ErrorCode != 0 || p.LeaderEpoch < 0 {
					continue
				}
				passed[name] = true
				want.Leader, want.LeaderEpoch, want.ISR = wire.Known(p.LeaderID), wire.Known(p.LeaderEpoch), p.ISR
				want.ELR, want.LastKnownELR = wire.EmptyIfNil(p.EligibleLeaderReplicas), wire.EmptyIfNil(p.LastKnownELR)
				found = append(found, want)
			}
		}
		names = slices.DeleteFunc(names, func(name ask.PartitionID) bool { return passed[name] })
		if e.next = (ask.PartitionID{}); len(names) > 0 {
			e.next = names[0]
		}
	}
	return found
}
