//go:build seeded

package simulate

import (
	"github.com/twmb/franz-go/pkg/kgo"
)

// Only randomized runs use these methods.

// seek records that a host has called Seek.
func (l *commitLedger) seek(group, topic string, partition int32, host string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	p := l.partition(group, topic, partition)
	p.seekers = append(p.seekers, host)
}

// pass lets later records overtake one that was not handled: it was written to a retry or dead-letter
// topic, or skipped by Seek.
func (l *keyLedger) pass(group string, r *kgo.Record) {
	if l == nil {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	_, k := l.key(group, r)
	k.handled[r.Offset] = true
}
