package member

import (
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// ErrNotAssigned: the member does not have the partition, or is about to give it up.
var ErrNotAssigned = errors.New("the partition is not assigned to this member")

// Pause stops handing out records of a partition until [Member.Resume] is called. It reports whether
// the member has the partition, and does nothing if not. The member stays in the group, keeps the
// partition and its lease, and commits what was handled. Records are fetched until the queue is
// full, see Config.BufferBytes.
//
// Pause does not wait for the handler that runs, and the handler may call it. [Halting] returns true
// there: a handler made by [Each] finishes the current record. What it does not finish, or fails on,
// comes again after Resume.
//
// A pause lasts through rebalances that leave the partition here or give it back at once. It ends
// when the partition goes to another member, whose handler is not paused, and when somebody changes
// the offsets of the running group ('groupctl group reset --live'). It is no stall, and
// [Member.Health] stays ready.
func (m *Member) Pause(topic string, number int32) bool {
	tp := m.placeOf(topic, number)
	m.mu.Lock()
	defer m.mu.Unlock()
	p := m.partitions[tp]
	if p == nil {
		return false
	}
	m.suspended[tp] = true
	p.mu.Lock()
	defer p.mu.Unlock()
	p.suspended = true
	for l := range p.lanesLocked() {
		if l.call != nil {
			l.call.askToStop()
		}
	}
	return true
}

// Resume continues a partition that [Member.Pause] or StopPartition had stopped, beginning with the
// first record that was not handled. It reports whether the partition was stopped or paused.
func (m *Member) Resume(topic string, number int32) bool {
	tp := m.placeOf(topic, number)
	m.mu.Lock()
	p, was := m.partitions[tp], m.suspended[tp]
	delete(m.suspended, tp)
	if p == nil {
		m.mu.Unlock()
		return was // between two assignments
	}
	p.mu.Lock()
	stopped := p.stopped != nil
	if stopped {
		p.stopped, p.paused = nil, false
	}
	if stopped || was {
		p.suspended, p.progress = false, time.Now()
	}
	p.mu.Unlock()
	m.mu.Unlock()
	if stopped {
		m.resumeFetching(p)
	}
	if stopped || was {
		p.notify()
	}
	return stopped || was
}

// Seek moves a partition of this member to an offset, back or forth. The next record that the handler
// gets is the first one from there on, and the offset is committed at once, also below the old one.
// Records that were fetched before are dropped. A partition that is paused or stopped stays so.
//
// Seek does not wait for the handler that runs, so the handler may call it, as consumers of Java and
// kgo do between two polls. [Halting] returns true there, its context does not end, and it returns
// before it is called again. Nothing that it has handled by then is committed, or tried again if it
// fails.
//
// If the offset is not in the log, the member goes on as Config.OnOutOfRange says. Seek returns
// [ErrNotAssigned] if the member does not have the partition. Afterwards the partition may move to
// another member at any time, which goes on from the offset. To begin elsewhere whenever a partition
// is assigned use kgo.AdjustFetchOffsetsFn.
func (m *Member) Seek(topic string, number int32, offset int64) error {
	if offset < 0 {
		return fmt.Errorf("%s[%d] cannot be moved to offset %d; give 0 or more", topic, number, offset)
	}
	var p *partition
	tp := m.placeOf(topic, number)
	m.polls.between(func() {
		m.mu.Lock()
		p = m.partitions[tp]
		m.mu.Unlock()
		if p == nil || !p.moveTo(offset) {
			p = nil
			return
		}
		m.client.SetOffsets(map[string]map[int32]kgo.EpochOffset{tp.topic: {tp.partition: {Epoch: -1, Offset: offset}}})
	})
	if p == nil {
		return fmt.Errorf("%s[%d] cannot be moved to offset %d: %w", topic, number, offset, ErrNotAssigned)
	}
	m.resumeFetching(p)
	m.mu.Lock()
	r := m.run
	m.mu.Unlock()
	if r != nil {
		r.toCommit()
	}
	return nil
}

// moveTo has the partition go on at an offset, and forgets everything that was polled, handled or
// committed before. It returns false if the partition is being given up.
func (p *partition) moveTo(offset int64) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.phase != open {
		return false
	}
	p.seeks++
	close(p.moved)
	p.moved = make(chan struct{})
	p.dropLocked()
	p.paused, p.trimmedAt, p.rewound = p.stopped != nil, nil, false
	p.position = kgo.EpochOffset{Epoch: -1, Offset: offset}
	// Unknown, because a commit of before may be on its way.
	p.committed = kgo.EpochOffset{Epoch: -1, Offset: -1}
	p.expected, p.begins, p.forgotten, p.outOfRange = offset, nil, false, nil
	for l := range p.lanesLocked() {
		if l.call != nil {
			l.call.counted = true // nothing that it reports moves the position
			l.call.askToStop()
		}
	}
	p.notify()
	return true
}

// wasMoved reports whether Seek dropped the records that the lane is at.
func (l *lane) wasMoved() bool { return closed(l.moving()) }

// moving returns a channel that is closed once Seek has dropped the records that the lane is at.
func (l *lane) moving() <-chan struct{} {
	l.of.mu.Lock()
	defer l.of.mu.Unlock()
	if l.taken != l.of.seeks {
		return alreadyClosed
	}
	return l.of.moved
}

var alreadyClosed = func() <-chan struct{} { c := make(chan struct{}); close(c); return c }()
