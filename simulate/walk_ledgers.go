//go:build seeded

package simulate

import (
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// Only randomized runs use these methods.

// conversions returns how often a classic group with members was converted to KIP-848, and when last.
func (c *Cluster) conversions() (count int, last time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if count = len(c.converted); count > 0 {
		last = c.converted[count-1]
	}
	return count, last
}

// seek notes that a host has called Seek.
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
