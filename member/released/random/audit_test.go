package random

import (
	"cmp"
	"time"

	"github.com/groupkit/groupkit/member"
)

// A result is what a user would see of a run.
type result struct {
	Style    style
	Traits   []string
	Measures map[string]int // less is better; tools/programs defines them
}

// A trail says what the members did with a row, apart from storing it.
type trail struct {
	forwarded    bool
	deadLettered bool
	skipped      bool // according to an event
	moved        bool // to the retry topic
	awaitsRetry  bool // it is not committed there
}

func (t trail) isDropped() bool { return t.deadLettered || t.skipped }

type place struct {
	topic     string
	partition int32
	offset    int64
}

func (r *run) skips() map[place]bool {
	skips := make(map[place]bool)
	for _, m := range r.started {
		for _, e := range m.Events() {
			if e.Kind == member.EventSkipped {
				skips[place{e.Topic, e.Partition, e.Offset}] = true
			}
		}
	}
	return skips
}

func (r *run) trails() []trail {
	skips := r.skips()
	trails := make([]trail, rows)
	for id := range trails {
		trails[id].skipped = skips[place{"in", int32(id % r.partitions), int64(id / r.partitions)}]
	}
	for _, record := range r.kafka.Records("out") {
		trails[rowOf(record)].forwarded = true
	}
	for _, record := range r.kafka.Records("dead") {
		trails[rowOf(record)].deadLettered = true
	}
	committed := r.kafka.Committed("g", retryTopic)
	for _, record := range r.kafka.Records(retryTopic) {
		trail := &trails[rowOf(record)]
		trail.moved = true
		trail.skipped = trail.skipped || skips[place{retryTopic, record.Partition, record.Offset}]
		trail.awaitsRetry = trail.awaitsRetry || record.Offset >= committed[record.Partition]
	}
	return trails
}

// audit checks and measures a run whose members have stopped.
func (r *run) audit() result {
	trails := r.trails()
	for id, trail := range trails {
		r.checkCommit(row(id), trail)
	}
	r.checkOrder(trails)
	return result{Style: r.style, Traits: r.traits(), Measures: r.measure(trails)}
}

func (r *run) checkCommit(id row, t trail) {
	committed, stored := r.committedAt[id], r.store.storedAt[id]
	isSwallowed := r.style == swallowing && r.store.isBad(id)
	needsNoWrite := r.consumer.filters(id) || isSwallowed || t.isDropped() || t.awaitsRetry
	switch {
	case committed.IsZero() || needsNoWrite:
	case stored.IsZero():
		r.t.Fatalf("row %d was committed, but never stored", id)
	case stored.After(committed) && !t.moved:
		r.t.Fatalf("row %d was committed %s before it was stored", id, stored.Sub(committed))
	case (r.style == forwarding || r.style == unchecked) && !t.forwarded:
		r.t.Fatalf("row %d was committed without its output", id)
	}
}

func (r *run) checkOrder(trails []trail) {
	if r.style == deferred && !r.stateful { // its writes run concurrently
		return
	}
	streams := r.partitions
	if r.byKey {
		streams = keys
	}
	newest := make([]row, streams)
	for _, id := range r.store.order {
		if trails[id].moved || trails[id].isDropped() {
			continue
		}
		stream := int(id) % streams
		if id < newest[stream] {
			r.t.Fatalf("got row %d after row %d, want the order of the input", id, newest[stream])
		}
		newest[stream] = id
	}
}

func (r *run) measure(trails []trail) map[string]int {
	var good, deadLettered, skipped, moved int
	var waited time.Duration
	for id := range row(rows) {
		if r.store.isBad(id) || r.store.isLate(id) || r.consumer.filters(id) {
			continue
		}
		good++
		stored := r.store.storedAt[id]
		waited += cmp.Or(stored, r.store.began.Add(horizon)).Sub(r.producedAt[id])
		isPassed := !r.committedAt[id].IsZero() && !trails[id].awaitsRetry
		if trails[id].deadLettered {
			deadLettered++
		} else if isPassed && stored.IsZero() {
			skipped++
		}
		if trails[id].moved {
			moved++
		}
	}
	return map[string]int{
		"wait":          int(waited.Seconds()) / good,
		"calls":         int(r.consumer.calls.Load()),
		"writes":        r.store.writes,
		"duplicates":    r.store.duplicates,
		"dead-lettered": deadLettered,
		"skipped":       skipped,
		"moved":         moved,
		"unready":       int(r.unready.Seconds()),
		"ended":         int(min(r.ended.Load(), 1)),
		"run-errors":    int(r.failed.Load()),
	}
}
