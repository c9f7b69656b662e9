package member

import (
	"context"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// begin is kgo's AdjustFetchOffsetsFn: it finds out at which offset each partition that was
// just assigned begins, and has that committed before anything is handled, as Kafka's own
// consumer does. A member that begins at the end would otherwise lose what is written until
// its next start. What a broker does not answer in time is left to kgo.
func (m *Member) begin(ctx context.Context, offsets map[string]map[int32]kgo.Offset) (map[string]map[int32]kgo.Offset, error) {
	fetched := m.ofPartitions(offsets)
	if m.adjustOffsets != nil {
		var err error
		if offsets, err = m.adjustOffsets(ctx, offsets); err != nil {
			return offsets, err
		}
	}
	starts := m.ofPartitions(offsets)
	if err := m.startRetryPartitions(ctx, starts); err != nil {
		return offsets, err
	}
	var begins []*beginning
	for p, offset := range starts {
		b := &beginning{partition: p, offset: offset, committed: kgo.EpochOffset{Epoch: -1, Offset: -1}}
		if was, ok := fetched[p]; ok && was != m.startOffset {
			b.committed = was.EpochOffset()
		}
		b.resumeOrWait()
		begins = append(begins, b)
	}
	if m.beginsAtEnd() {
		m.topics.share(ctx, m, slices.Collect(maps.Keys(offsets)))
	}
	m.locate(ctx, begins)
	for _, b := range begins {
		offsets[b.topic][b.partition.partition] = b.offset
	}
	m.mu.Lock()
	r := m.run
	m.mu.Unlock()
	if r != nil {
		r.toCommit()
	}
	return offsets, ctx.Err()
}

// beginsAtEnd reports whether partitions without an offset begin at their end.
func (m *Member) beginsAtEnd() bool { return originOf(m.startOffset).At == atEnd }

// ofPartitions returns the offsets of partitions that the member has.
func (m *Member) ofPartitions(offsets map[string]map[int32]kgo.Offset) map[*partition]kgo.Offset {
	of := make(map[*partition]kgo.Offset)
	m.mu.Lock()
	defer m.mu.Unlock()
	for topic, partitions := range offsets {
		for number, offset := range partitions {
			if p := m.partitions[topicPartition{topic, number}]; p != nil {
				of[p] = offset
			}
		}
	}
	return of
}

// A beginning is how a partition begins.
type beginning struct {
	*partition
	offset    kgo.Offset      // at which kgo begins to fetch
	committed kgo.EpochOffset // by the group, -1 if nothing is
	seeks     int             // of the partition; if there are more by now it begins elsewhere
}

// resumeOrWait has the partition begin where it began already, if kgo fetched its offset
// again before that was committed. Otherwise it notes that the beginning is to be found.
func (b *beginning) resumeOrWait() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.seeks = b.partition.seeks
	switch {
	case b.seeks > 0:
		b.offset = kgo.NewOffset().At(b.position.Offset)
	case b.committed.Offset >= 0:
		b.begins = nil
	case b.position.Offset >= 0:
		b.offset = kgo.NewOffset().At(b.position.Offset)
	default:
		b.begins = b
	}
}

// beginLate finds out where partitions begin that are given up before that was known: the
// next owner would begin at a later end. It reports whether there were any.
func (m *Member) beginLate(ctx context.Context, parts []*partition) bool {
	var late []*beginning
	for _, p := range parts {
		p.mu.Lock()
		if p.begins != nil {
			late = append(late, p.begins)
		}
		p.mu.Unlock()
	}
	if len(late) > 0 {
		m.locate(ctx, late)
	}
	return len(late) > 0
}

// locate finds out where partitions begin.
func (m *Member) locate(ctx context.Context, begins []*beginning) {
	var all, fresh []topicPartition
	timed := make(map[int64][]topicPartition) // by the timestamp at which they begin
	origins := make(map[*beginning]origin)
	for _, b := range begins {
		all = append(all, b.topicPartition)
		o := originOf(b.offset)
		if b.isExact(o, m.startOffset) {
			continue
		}
		if o.At == atEnd && m.isNew(ctx, b.topicPartition) {
			o = origin{At: atStart}
		}
		origins[b] = o
		fresh = append(fresh, b.topicPartition)
		if o.byTime {
			timed[o.At] = append(timed[o.At], b.topicPartition)
		}
	}
	logs := m.listEnds(ctx, all, readUncommitted)
	stable := logs
	if m.isolation() == readCommitted && len(fresh) > 0 {
		stable = m.listEnds(ctx, fresh, readCommitted)
	}
	since := make(map[topicPartition]int64)
	for timestamp, parts := range timed {
		for tp, offset := range m.listOffsets(ctx, parts, timestamp, m.isolation()) {
			since[tp] = offset
		}
	}
	for _, b := range begins {
		log, answered := logs[b.topicPartition]
		o, isFresh := origins[b]
		switch at := b.offset.EpochOffset(); {
		case !answered && !isFresh:
			b.expect(at.Offset)
		case !answered:
		case !isFresh && at.Offset >= log.start && at.Offset <= log.end:
			b.beginAt(at, b.committed, log.end)
		case !isFresh:
			m.beginOutOfRange(ctx, b, at, log)
		default:
			first, listed := since[b.topicPartition]
			if log, answered = stable[b.topicPartition]; !answered || o.byTime && !listed {
				continue
			}
			if offset, known := o.in(log, first); known {
				b.from(offset, log.end)
			}
		}
	}
}

// isExact reports whether the partition begins at an offset that has to be in the log: one
// that the group committed, or kgo.AdjustFetchOffsetsFn of the user gave.
func (b *beginning) isExact(o origin, start kgo.Offset) bool {
	return o.At >= 0 && !o.byTime && b.offset != start
}

// from has the partition begin at an offset that the group has not committed.
func (b *beginning) from(offset, end int64) {
	b.offset = kgo.NewOffset().At(offset)
	b.beginAt(b.offset.EpochOffset(), b.committed, end)
}

// expect notes where the partition begins to be fetched although it is not known whether that is
// in the log: findGap and checkEmptied compare it later.
func (b *beginning) expect(offset int64) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.seeks == b.partition.seeks {
		b.expected, b.partition.committed = offset, b.committed
	}
}

// beginAt takes note of where the partition begins.
func (b *beginning) beginAt(position, committed kgo.EpochOffset, end int64) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.seeks == b.partition.seeks {
		b.position, b.partition.committed, b.expected, b.begins = position, committed, position.Offset, nil
	}
	b.highest = max(b.highest, end)
}

// beginOutOfRange has a partition begin whose offset is not in its log.
func (m *Member) beginOutOfRange(ctx context.Context, b *beginning, at kgo.EpochOffset, log logEnds) {
	g := log.gapTo(at.Offset)
	if m.cfg.OnOutOfRange == OutOfRangeReset {
		if next, known := m.resetOffset(ctx, b.topicPartition, at, log); known {
			b.from(next, log.end)
			if g.next = next; g.deleted {
				g.records = next - at.Offset
			}
		}
	}
	b.mu.Lock()
	if b.seeks != b.partition.seeks {
		b.mu.Unlock()
		return
	}
	e := b.meetLocked(g, m.cfg.OnOutOfRange)
	b.mu.Unlock()
	m.emit(e)
}

// resetOffset returns where a partition goes on whose offset is not in its log: where the
// log lost its end, if the brokers know, otherwise where kgo.ConsumeResetOffset says.
func (m *Member) resetOffset(ctx context.Context, tp topicPartition, at kgo.EpochOffset, log logEnds) (offset int64, known bool) {
	reset := originOf(optValue[kgo.Offset](m.client, kgo.ConsumeResetOffset))
	if reset.noReset {
		return 0, false
	}
	if at.Epoch >= 0 && at.Offset > log.end {
		if end := m.endOfEpoch(ctx, tp, at.Epoch); end >= log.start && end <= log.end {
			return end, true
		}
	}
	since := int64(-1)
	if reset.byTime {
		listed, ok := m.listOffsets(ctx, []topicPartition{tp}, reset.At, m.isolation())[tp]
		if !ok {
			return 0, false
		}
		since = listed
	}
	return reset.in(log, since)
}

// endOfEpoch asks the leader of a partition where the records of a leader epoch end
// (KIP-320), -1 if it does not know.
func (m *Member) endOfEpoch(ctx context.Context, tp topicPartition, epoch int32) int64 {
	ctx, cancel := context.WithTimeout(ctx, listPatience)
	defer cancel()
	partition := kmsg.NewOffsetForLeaderEpochRequestTopicPartition()
	partition.Partition, partition.LeaderEpoch = tp.partition, epoch
	topic := kmsg.NewOffsetForLeaderEpochRequestTopic()
	topic.Topic, topic.Partitions = tp.topic, append(topic.Partitions, partition)
	req := kmsg.NewPtrOffsetForLeaderEpochRequest()
	req.ReplicaID, req.Topics = -1, append(req.Topics, topic)
	resp, err := req.RequestWith(ctx, m.client)
	if err != nil || len(resp.Topics) != 1 || len(resp.Topics[0].Partitions) != 1 || resp.Topics[0].Partitions[0].ErrorCode != 0 {
		return -1
	}
	return resp.Topics[0].Partitions[0].EndOffset
}
