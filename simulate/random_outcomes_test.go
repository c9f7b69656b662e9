//go:build seeded

package simulate

import (
	"bytes"
	"fmt"
	"maps"
	"math"
	"slices"
	"sync"

	"github.com/twmb/franz-go/pkg/kgo"
)

const (
	resultTopic     = "results"
	deadLetterTopic = "dead-letters"
)

// deadLettered is the stage after all retry topics.
const deadLettered = math.MaxInt

// A place is a partition of a topic.
type place struct {
	topic     string
	partition int32
}

func (p place) String() string { return fmt.Sprintf("%s-%d", p.topic, p.partition) }

// An outcome is what became of one input record. Its copies and its result have the same unique value.
type outcome struct {
	copies  []*kgo.Record // as brokers stored them: the input, and those in retry topics
	failed  []*kgo.Record // as handlers got them
	stage   int           // the last one in which a copy was stored
	handled bool
	result  bool // its result was stored
	skipped bool // by Seek
}

// An outcomeLedger follows each input record through retry topics to its result or dead-letter record. It
// relies on what brokers stored and handlers returned, never on what members report.
type outcomeLedger struct {
	c        *Cluster
	stages   map[string]int // by topic: 0 for input, n for the nth retry topic
	forwards bool           // a record is not finished without its result

	mu       sync.Mutex
	outcomes map[string]*outcome // by value
	logs     map[place][]*kgo.Record
	checked  map[place]int64 // the highest commit
}

func newOutcomeLedger(c *Cluster, forwards bool) *outcomeLedger {
	return &outcomeLedger{
		c: c, forwards: forwards, stages: map[string]int{deadLetterTopic: deadLettered},
		outcomes: map[string]*outcome{}, logs: map[place][]*kgo.Record{}, checked: map[place]int64{},
	}
}

// of returns the outcome of a record; l.mu is held.
func (l *outcomeLedger) of(r *kgo.Record) *outcome {
	if l.outcomes[string(r.Value)] == nil {
		l.outcomes[string(r.Value)] = new(outcome)
	}
	return l.outcomes[string(r.Value)]
}

// stored tracks a record that a broker has accepted.
func (l *outcomeLedger) stored(r *kgo.Record) {
	l.mu.Lock()
	defer l.mu.Unlock()
	o, at, stage := l.of(r), place{r.Topic, r.Partition}, l.stages[r.Topic]
	if r.Topic == resultTopic {
		o.result = true
		return
	}
	for int64(len(l.logs[at])) <= r.Offset { // writes of the same instant are reported in any order
		l.logs[at] = append(l.logs[at], nil)
	}
	if l.logs[at][r.Offset] == nil { // else the producer repeated the batch
		l.logs[at][r.Offset], o.copies = r, append(o.copies, r)
	}
	o.stage = max(o.stage, stage)
	for _, earlier := range o.copies {
		if l.stages[earlier.Topic] < stage {
			l.c.ledger.handled("g", []*kgo.Record{earlier})
		}
	}
	for _, failed := range o.failed {
		l.c.keys.pass("g", failed)
	}
	o.failed = nil
}

// returned tracks the result of a handler call.
func (l *outcomeLedger) returned(records []*kgo.Record, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, r := range records {
		o := l.of(r)
		if err != nil {
			o.failed = append(o.failed, new(*r)) // the handler may scramble r
			continue
		}
		o.handled = true
		for _, stored := range o.copies {
			if l.stages[stored.Topic] > 0 { // the handler does not see the names of retry topics
				l.c.ledger.handled("g", []*kgo.Record{stored})
			}
		}
	}
}

// overtakes reports whether the previous input record with the same partition and key still has to be handled.
func (l *outcomeLedger) overtakes(r *kgo.Record) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	log := l.logs[place{r.Topic, r.Partition}] // empty for a record from a retry topic
	for _, earlier := range slices.Backward(log[:min(r.Offset, int64(len(log)))]) {
		if bytes.Equal(earlier.Key, r.Key) {
			o := l.of(earlier)
			return !o.handled && !o.skipped && o.stage == 0
		}
	}
	return false
}

// skip marks the records that Seek has skipped.
func (l *outcomeLedger) skip(at place, from, to int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for offset := from; offset < to; offset++ {
		r := l.logs[at][offset]
		l.of(r).skipped = true
		l.c.ledger.handled("g", []*kgo.Record{r})
		l.c.keys.pass("g", r)
	}
}

// missing returns why the group is not done with a record in a stage, or ""; l.mu is held.
func (l *outcomeLedger) missing(r *kgo.Record, stage int) string {
	switch o := l.of(r); {
	case o.stage > stage || o.skipped:
		return ""
	case !o.handled:
		return "was neither handled nor dead-lettered"
	case l.forwards && !o.result:
		return "has no result"
	}
	return ""
}

// committed checks the records below an offset that a host has committed.
func (l *outcomeLedger) committed(host, topic string, partition int32, offset int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	at := place{topic, partition}
	for ; l.checked[at] < min(offset, int64(len(l.logs[at]))); l.checked[at]++ {
		r := l.logs[at][l.checked[at]]
		if missing := l.missing(r, l.stages[topic]); missing != "" {
			l.c.t.Errorf("%s committed %d of %s, and the record at %d %s", host, offset, at, r.Offset, missing)
		}
	}
}

// checkFinished requires that no record of the topics still waits in a retry topic, or was lost there.
func (l *outcomeLedger) checkFinished(topics []string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, topic := range topics {
		for _, p := range l.c.PartitionInfos(topic) {
			log := l.logs[place{topic, p.Partition}]
			if int64(len(log)) != p.HighWatermark {
				l.c.t.Errorf("the ledger has %d records of %s-%d, want %d", len(log), topic, p.Partition, p.HighWatermark)
			}
			for _, r := range log {
				if missing := l.missing(r, deadLettered-1); missing != "" {
					l.c.t.Errorf("in the idle group, the record at %d of %s-%d %s", r.Offset, topic, p.Partition, missing)
				}
			}
		}
	}
}

func (l *outcomeLedger) summary() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	var retried, dead, results int
	for o := range maps.Values(l.outcomes) {
		if slices.ContainsFunc(o.copies, func(r *kgo.Record) bool { return l.stages[r.Topic] > 0 && r.Topic != deadLetterTopic }) {
			retried++
		}
		if o.stage == deadLettered {
			dead++
		}
		if o.result {
			results++
		}
	}
	return fmt.Sprintf("%d retried, %d dead-lettered, %d results", retried, dead, results)
}
