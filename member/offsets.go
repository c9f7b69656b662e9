package member

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// An origin is a kgo.Offset taken apart: where a partition begins of which the group has
// no offset, or whose offset is gone from the log.
type origin struct {
	At, Relative int64
	Lookback     string

	byTime  bool // At is a timestamp in milliseconds
	rewinds bool // it is a kgo.RewindOffset
	noReset bool // as a reset offset it means an error
}

// Values of At that stand for an end of the log.
const (
	atEnd   = -1
	atStart = -2
)

// originOf takes an offset apart. kgo shows its parts as JSON only, and whether it is a
// time by comparing.
func originOf(o kgo.Offset) (parts origin) {
	text, err := o.MarshalJSON()
	if err == nil {
		err = json.Unmarshal(text, &parts)
	}
	if err != nil {
		return origin{At: atStart}
	}
	timed := kgo.NoResetOffset().AfterMilli(parts.At)
	parts.byTime = o == kgo.NewOffset().AfterMilli(parts.At) || o == timed
	parts.noReset = o == timed || o == kgo.NoResetOffset().At(parts.At).Relative(parts.Relative)
	lookback, _ := time.ParseDuration(parts.Lookback)
	parts.rewinds = o == kgo.RewindOffset(lookback)
	return parts
}

// logEnds are the first offset of a partition's log and the one behind its last record.
type logEnds struct{ start, end int64 }

func (l logEnds) bound(offset int64) int64 { return min(max(offset, l.start), l.end) }

// in returns the offset in a log, as kgo does. timed is the first one since the origin's
// time, -1 if there is none. It returns false if only kgo can find it.
func (o origin) in(log logEnds, timed int64) (offset int64, known bool) {
	switch {
	case o.rewinds: // nothing was consumed from which to rewind
		return log.start, true
	case o.Lookback != "":
		return log.start, log.start == log.end
	case o.byTime && timed < 0:
		return log.end, true
	case o.byTime:
		return log.bound(timed), true
	case o.At == atStart:
		return log.bound(log.start + o.Relative), true
	case o.At == atEnd:
		return log.bound(log.end + o.Relative), true
	case o.At >= 0:
		return log.bound(o.At + o.Relative), true
	}
	return 0, false // kgo.Offset.AtCommitted
}

// listPatience bounds how long a partition that was just assigned waits for the ends of
// its log: other partitions wait with it.
const listPatience = 3 * time.Second

// Isolation levels of ListOffsets: whether the end is that of committed transactions.
const (
	readUncommitted int8 = 0
	readCommitted   int8 = 1
)

// isolation returns the level at which the client fetches.
func (m *Member) isolation() int8 { return isolationOf(m.client) }

func isolationOf(client *kgo.Client) int8 {
	return optValue[int8](client, kgo.FetchIsolationLevel) // kgo returns the wire value
}

// listEnds asks for both ends of logs. Partitions whose leader does not answer in time are
// left out.
func (m *Member) listEnds(ctx context.Context, parts []topicPartition, isolation int8) map[topicPartition]logEnds {
	var starts, ends map[topicPartition]int64
	var both sync.WaitGroup
	both.Go(func() { starts = m.listOffsets(ctx, parts, atStart, isolation) })
	both.Go(func() { ends = m.listOffsets(ctx, parts, atEnd, isolation) })
	both.Wait()
	logs := make(map[topicPartition]logEnds, len(starts))
	for tp, start := range starts {
		if end, ok := ends[tp]; ok {
			logs[tp] = logEnds{start, max(start, end)} // asked at different moments
		}
	}
	return logs
}

// listOffsets asks the leaders of partitions for the first offset since a timestamp in
// milliseconds, -1 if there is none, or for atStart and atEnd.
func (m *Member) listOffsets(ctx context.Context, parts []topicPartition, timestamp int64, isolation int8) map[topicPartition]int64 {
	return listOffsets(ctx, m.client, parts, timestamp, isolation)
}

func listOffsets(ctx context.Context, client *kgo.Client, parts []topicPartition, timestamp int64, isolation int8) map[topicPartition]int64 {
	ctx, cancel := context.WithTimeout(ctx, listPatience)
	defer cancel()
	return requestOffsets(ctx, client, parts, timestamp, isolation)
}

// requestOffsets is listOffsets without a timeout of its own.
func requestOffsets(ctx context.Context, client *kgo.Client, parts []topicPartition, timestamp int64, isolation int8) map[topicPartition]int64 {
	topics := make(map[string]*kmsg.ListOffsetsRequestTopic)
	for _, tp := range parts {
		topic := topics[tp.topic]
		if topic == nil {
			topic = new(kmsg.NewListOffsetsRequestTopic())
			topic.Topic = tp.topic
			topics[tp.topic] = topic
		}
		partition := kmsg.NewListOffsetsRequestTopicPartition()
		partition.Partition, partition.Timestamp = tp.partition, timestamp
		topic.Partitions = append(topic.Partitions, partition)
	}
	req := kmsg.NewPtrListOffsetsRequest()
	req.ReplicaID, req.IsolationLevel = -1, isolation
	for topic := range maps.Values(topics) {
		req.Topics = append(req.Topics, *topic)
	}
	offsets := make(map[topicPartition]int64, len(parts))
	for _, shard := range client.RequestSharded(ctx, req) { // one for each leader
		resp, ok := shard.Resp.(*kmsg.ListOffsetsResponse)
		if shard.Err != nil || !ok {
			continue
		}
		for _, topic := range resp.Topics {
			for _, partition := range topic.Partitions {
				if partition.ErrorCode == 0 {
					offsets[topicPartition{topic.Topic, partition.Partition}] = partition.Offset
				}
			}
		}
	}
	return offsets
}

// An OutOfRangeAction selects what happens when the group's next offset is
// outside the log. Either retention deleted records before they were handled,
// or the offset is past the log end offset, for example after offsets or the
// topic were restored from a backup. EventOutOfRange is emitted with either
// action.
type OutOfRangeAction int

const (
	// OutOfRangeReset continues at the earliest available record. If the member
	// has not consumed the partition yet, it continues at
	// kgo.ConsumeResetOffset, which defaults to the same.
	OutOfRangeReset OutOfRangeAction = iota
	// OutOfRangeStop makes Run return [ErrOutOfRange] before any record past
	// the gap is handled. The committed offset is unchanged, so the next Run
	// and the partition's next owner also stop, until you reset the group's
	// offset to one within the log.
	//
	// Transaction markers count as missed records, because Kafka does not
	// report what was deleted. If another client committed the offset just
	// before a marker, and retention then emptied the log, Run stops even
	// though no record was missed.
	OutOfRangeStop
)

// ErrOutOfRange means that the group's next offset is outside the log; see
// [OutOfRangeAction].
var ErrOutOfRange = errors.New("the offset is out of range")

// A gap is what of a partition is not in its log.
type gap struct {
	from    int64 // the first offset
	records int64 // how many at most: markers of transactions and compacted records count
	next    int64 // where handling goes on, -1 if that is not known
	deleted bool  // by retention; otherwise the log ends at from
	why     error // what kgo found, if it did
}

// gapTo returns what is missing between a log and an offset outside of it.
func (l logEnds) gapTo(offset int64) gap {
	if offset < l.start {
		return gap{from: offset, records: l.start - offset, next: -1, deleted: true}
	}
	return gap{from: l.end, records: offset - l.end, next: -1}
}

// event reports a gap in a partition.
func (g gap) event(tp topicPartition, action OutOfRangeAction) Event {
	why := g.why
	switch {
	case why != nil:
	case g.deleted:
		why = fmt.Errorf("%d records starting at offset %d were deleted before the group handled them", g.records, g.from)
	default:
		why = fmt.Errorf("the log ends at offset %d, %d before the group's offset", g.from, g.records)
	}
	then := ""
	switch {
	case action == OutOfRangeStop:
		then = "; reset the group's offset to one within the log, or set Config.OnOutOfRange to OutOfRangeReset"
	case g.next >= 0:
		then = fmt.Sprintf("; continuing at offset %d", g.next)
	}
	return Event{Kind: EventOutOfRange, Topic: tp.topic, Partition: tp.partition, Offset: g.from, Records: int(g.records),
		Err: fmt.Errorf("%s[%d]: %w: %w%s", tp.topic, tp.partition, ErrOutOfRange, why, then)}
}

// meetLocked returns the event of a gap, and has nothing more handled of the partition if
// that is chosen: its worker ends the run.
func (p *partition) meetLocked(g gap, action OutOfRangeAction) Event {
	e := g.event(p.topicPartition, action)
	if action == OutOfRangeStop {
		p.outOfRange = e.Err
		p.notify()
	}
	return e
}

// isOutOfRange returns why nothing of the partition may be handled, see OutOfRangeStop.
func (p *partition) isOutOfRange() error {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.outOfRange
}

// findGap looks for offsets that are missing between what was polled before and now, and
// returns their event.
func (p *partition) findGap(polled *kgo.FetchPartition, action OutOfRangeAction) (e Event, found bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.phase != open || p.outOfRange != nil {
		return Event{}, false
	}
	if lost, ok := errors.AsType[*kgo.ErrDataLoss](polled.Err); ok {
		if p.trimmedAt == nil {
			p.expected = lost.ResetTo
		} else if lost.ResetTo < p.expected {
			p.rewindLocked(lost.ResetTo)
		}
		return p.meetLocked(gap{from: lost.ResetTo, records: lost.ConsumedTo - lost.ResetTo, next: lost.ResetTo, why: lost}, action), true
	}
	if len(polled.Records) == 0 || p.trimmedAt != nil {
		return Event{}, false
	}
	from, first, rewound := p.expected, polled.Records[0].Offset, p.rewound
	p.rewound = false
	p.expected = polled.Records[len(polled.Records)-1].Offset + 1
	if first < from && polled.HighWatermark < from {
		return p.meetLocked(gap{from: polled.HighWatermark, records: from - polled.HighWatermark, next: first}, action), true
	}
	// Offsets are also missing if the log was compacted, or a transaction aborted.
	if from < 0 || first <= from || polled.LogStartOffset <= from {
		return Event{}, false
	}
	if rewound && first > polled.LogStartOffset {
		first = polled.LogStartOffset
		p.rewindLocked(first)
	}
	return p.meetLocked(gap{from: from, records: polled.LogStartOffset - from, next: first, deleted: true}, action), true
}

// checkEmptied handles a log that was emptied before the offset expected was fetched: kgo continues
// at its new start, and reports nothing until a record arrives.
func (r *run) checkEmptied(ctx context.Context, p *partition, expected int64, log logEnds) {
	m := r.m
	if log.start > expected || log.end < expected && log.start == log.end {
		if e, found := p.emptied(expected, log, m.afterEmptied(ctx, p, expected, log), m.cfg.OnOutOfRange); found {
			m.emit(e)
			r.toCommit()
		}
	}
}

// isIdleLocked reports whether the partition is being fetched from a known offset, and has nothing queued.
func (p *partition) isIdleLocked() bool {
	return p.phase == open && len(p.queue) == 0 && p.keys.isEmpty() && !p.paused && p.trimmedAt == nil && p.outOfRange == nil && p.expected >= 0
}

// afterEmptied returns where kgo goes on in a log that holds nothing at the offset expected, -1 if
// it does not: at its start, or where kgo.ConsumeResetOffset says if nothing was consumed yet.
func (m *Member) afterEmptied(ctx context.Context, p *partition, expected int64, log logEnds) int64 {
	p.mu.Lock()
	consumed := p.position.Offset >= 0
	p.mu.Unlock()
	if consumed && !originOf(optValue[kgo.Offset](m.client, kgo.ConsumeResetOffset)).noReset {
		return log.start
	}
	if next, known := m.resetOffset(ctx, p.topicPartition, kgo.EpochOffset{Epoch: -1, Offset: expected}, log); known {
		return next
	}
	return -1
}

// emptied has the partition go on at the offset next, or not at all, because its log holds nothing
// at the offset expected, unless it was polled meanwhile.
func (p *partition) emptied(expected int64, log logEnds, next int64, action OutOfRangeAction) (e Event, found bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.phase != open || p.expected != expected || p.outOfRange != nil {
		return Event{}, false
	}
	if action == OutOfRangeReset {
		if p.expected = next; next >= 0 {
			if p.position.Epoch, p.position.Offset = -1, next; p.rewound {
				p.rewindLocked(next)
			}
		}
		p.highest = max(p.highest, log.end)
	}
	g := log.gapTo(expected)
	if g.next = next; g.deleted && next > expected {
		g.records = next - expected
	}
	return p.meetLocked(g, action), true
}
