package simulate

import (
	"encoding/binary"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// resetter is the name prefix of hosts that reset the group's offsets. All records from the new offsets on must be
// handled again.
const resetter = "groupctl"

// A commitLedger checks that only handled records are committed, and that no member rewinds another member's
// commit, except in a reset or after Seek.
type commitLedger struct {
	t *T

	// allowed reports whether a host may rewind another host's commit of a partition. If nil, none may.
	allowed func(on, who, other string, otherAt time.Time) bool

	// onCommit, if set, is called for each offset that a member commits.
	onCommit func(host, topic string, partition int32, offset int64)

	mu         sync.Mutex
	partitions map[string]*handledPartition
	resets     int // number of offsets committed by resets
	excused    int // number of allowed rewinds
}

type handledPartition struct {
	handled   map[int64]bool // handled offsets at or after below
	below     int64          // all earlier offsets were handled
	committed int64
	by        string
	at        time.Time // of that commit
	seekers   []string  // hosts that called Seek, and may rewind until another host commits
}

// CheckCommits fails the scenario if a member commits a record that was not handled. Call it before members start.
// Do not use it in a scenario that skips records on purpose.
func (c *Cluster) CheckCommits() {
	c.ledger = &commitLedger{t: c.t, partitions: map[string]*handledPartition{}}
}

// partition returns the entry of a partition; l.mu is held.
func (l *commitLedger) partition(group, topic string, partition int32) *handledPartition {
	name := partitionName(group, topic, partition)
	p := l.partitions[name]
	if p == nil {
		p = &handledPartition{handled: map[int64]bool{}}
		l.partitions[name] = p
	}
	return p
}

// handled marks the records for which a handler returned nil.
func (l *commitLedger) handled(group string, records []*kgo.Record) {
	if l == nil {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	p := l.partition(group, records[0].Topic, records[0].Partition)
	for _, r := range records {
		if r.Offset >= p.below {
			p.handled[r.Offset] = true
		}
	}
	for p.handled[p.below] {
		delete(p.handled, p.below)
		p.below++
	}
}

// written checks a request that wrote to the log, if it is a commit. The response does not matter, because a
// commit that times out is stored too.
func (l *commitLedger) written(c *Cluster, host string, request []byte) {
	if l == nil || kmsg.Key(binary.BigEndian.Uint16(request)) != kmsg.OffsetCommit {
		return
	}
	req := kmsg.NewPtrOffsetCommitRequest()
	if err := readRequest(request, req); err != nil {
		l.t.Fatalf("%s: %v", host, err)
	}
	for _, topic := range req.Topics {
		name := topic.Topic
		if name == "" {
			name = c.topicName(topic.TopicID)
		}
		for _, partition := range topic.Partitions {
			if strings.HasPrefix(host, resetter) {
				l.reset(host, req.Group, name, partition.Partition, partition.Offset)
				c.keys.startOver()
				continue
			}
			l.commit(host, req.Group, name, partition.Partition, partition.Offset)
			if partition.Metadata != nil {
				c.owners.committed(partitionName(req.Group, name, partition.Partition), host, *partition.Metadata)
			}
			if l.onCommit != nil {
				l.onCommit(host, name, partition.Partition, partition.Offset)
			}
		}
	}
}

func (l *commitLedger) reset(host, group, topic string, partition int32, offset int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	*l.partition(group, topic, partition) = handledPartition{handled: map[int64]bool{}, below: offset, committed: offset, by: host}
	l.resets++
}

func (l *commitLedger) commit(host, group, topic string, partition int32, offset int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	p := l.partition(group, topic, partition)
	if offset > p.below {
		l.t.Errorf("%s committed offset %d of %s-%d, but record %d was not handled", host, offset, topic, partition, p.below)
	}
	switch {
	case offset >= p.committed || host == p.by || slices.Contains(p.seekers, host):
	case l.allowed != nil && l.allowed(partitionName(group, topic, partition), host, p.by, p.at):
		l.excused++
	default:
		l.t.Errorf("%s committed offset %d of %s-%d, want at least %d, which %s committed", host, offset, topic, partition, p.committed, p.by)
	}
	p.committed, p.by = offset, host
	p.at = time.Now()
	p.seekers = slices.DeleteFunc(p.seekers, func(seeker string) bool { return seeker != host })
}

// committed returns the last committed offset of a partition.
func (l *commitLedger) committed(group, topic string, partition int32) int64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.partition(group, topic, partition).committed
}
