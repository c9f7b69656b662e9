//go:build seeded

package simulate

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/member"
)

// controls checks the handler calls of one process against its calls of Pause, PauseAll and Seek. A
// handler call that begins at the same instant as one of those may have been dispatched before it.
type controls struct {
	mu     sync.Mutex
	paused map[place]time.Time
	all    time.Time      // when PauseAll was called; zero after ResumeAll
	sought map[place]seek // until the next handler call
}

type seek struct {
	offset int64
	at     time.Time
}

func newControls() *controls {
	return &controls{paused: map[place]time.Time{}, sought: map[place]seek{}}
}

// called returns an error text if a handler call must not begin with r, or "".
func (c *controls) called(ctx context.Context, r *kgo.Record, byKey bool) string {
	began, wrapped := ctx.Value(wrapperStartKey{}).(time.Time) // a pause lets a wrapper finish its call
	if !wrapped {
		began = time.Now()
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	at := place{r.Topic, r.Partition}
	if since, paused := c.paused[at]; paused && began.After(since) {
		return fmt.Sprintf("got offset %d of %s, want no call: it was paused %s ago", r.Offset, at, time.Since(since))
	}
	if !c.all.IsZero() && began.After(c.all) {
		return fmt.Sprintf("got offset %d of %s, want no call: PauseAll was called %s ago", r.Offset, at, time.Since(c.all))
	}
	s, sought := c.sought[at]
	if !sought || time.Since(s.at) == 0 {
		return ""
	}
	delete(c.sought, at)
	if ahead := r.Offset - s.offset; ahead == 0 || byKey && ahead > 0 && ahead < maxAhead {
		return ""
	}
	return fmt.Sprintf("got offset %d of %s, want %d after Seek", r.Offset, at, s.offset)
}

// event forgets the partitions that the member no longer owns.
func (c *controls) event(e member.Event) {
	c.mu.Lock()
	defer c.mu.Unlock()
	switch e.Kind {
	case member.EventLost:
		clear(c.paused)
		clear(c.sought)
	case member.EventRevoked:
		for _, topic := range e.Assigned {
			for _, partition := range topic.Partitions {
				delete(c.paused, place{topic.Topic, partition})
				delete(c.sought, place{topic.Topic, partition})
			}
		}
	}
}

// control calls Pause or Seek for a random partition of a random process, or PauseAll.
func (w *randomRun) control() {
	p := w.processes[w.roll(len(w.processes))]
	owned := slices.DeleteFunc(p.member.Partitions(), func(s member.PartitionStatus) bool { return !slices.Contains(runTopics, s.Topic) })
	if len(owned) == 0 {
		return
	}
	status := owned[w.roll(len(owned))]
	at := place{status.Topic, status.Partition}
	if w.seeks && (!w.pauses || w.roll(2) == 0) {
		w.seek(p, at)
	} else if w.roll(3) == 0 {
		w.pauseAll(p)
	} else if p.member.Pause(at.topic, at.partition) {
		w.t.Logf("%s pauses %s", p.host.Name, at)
		p.controls.mu.Lock()
		p.controls.paused[at] = time.Now()
		p.controls.mu.Unlock()
		w.paused++
		w.resumes = append(w.resumes, func() {
			w.t.Logf("%s resumes %s", p.host.Name, at)
			p.controls.mu.Lock()
			delete(p.controls.paused, at)
			p.controls.mu.Unlock()
			p.member.Resume(at.topic, at.partition)
		})
	}
}

func (w *randomRun) pauseAll(p *runProcess) {
	note := func(at time.Time) {
		p.controls.mu.Lock()
		defer p.controls.mu.Unlock()
		p.controls.all = at
	}
	w.t.Logf("%s pauses all partitions", p.host.Name)
	p.member.PauseAll()
	note(time.Now())
	w.paused++
	w.resumes = append(w.resumes, func() {
		w.t.Logf("%s resumes all partitions", p.host.Name)
		note(time.Time{})
		p.member.ResumeAll()
	})
}

func (w *randomRun) resumeAll() {
	for _, resume := range w.resumes {
		resume()
	}
	w.resumes = nil
}

// seek moves a partition a few records back or forward. Handlers call it too.
func (w *randomRun) seek(p *runProcess, at place) {
	owned := p.member.Partitions()
	i := slices.IndexFunc(owned, func(s member.PartitionStatus) bool { return place{s.Topic, s.Partition} == at })
	if i < 0 || owned[i].Position < 0 {
		return
	}
	from := owned[i].Position
	to := min(max(0, from-8+int64(w.roll(12))), w.c.PartitionInfo(at.topic, at.partition).HighWatermark)
	if p.member.Seek(at.topic, at.partition, to) != nil {
		return // it is being revoked
	}
	// No virtual time passes here, so the commit of the new offset is still on the network.
	w.t.Logf("%s seeks %s from %d to %d", p.host.Name, at, from, to)
	w.outcomes.skip(at, from, to)
	w.c.ledger.seek("g", at.topic, at.partition, p.host.Name)
	p.controls.mu.Lock()
	p.controls.sought[at] = seek{to, time.Now()}
	p.controls.mu.Unlock()
	w.mu.Lock()
	w.sought++
	w.mu.Unlock()
}
