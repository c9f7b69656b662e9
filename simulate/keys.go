package simulate

import (
	"fmt"
	"sync"

	"github.com/twmb/franz-go/pkg/kgo"
)

// A keyLedger checks that the records of a key are handled one at a time and in offset order, across all members.
type keyLedger struct {
	t     *T
	keyOf func(*kgo.Record) []byte // of a record that has a Key

	mu   sync.Mutex
	keys map[string]*handledKey // by group, partition and key
}

type handledKey struct {
	busy    map[string]int64 // the offset that each host is handling
	newest  int64            // the highest offset that was ever started
	handled map[int64]bool
}

// CheckKeys fails the scenario if a member handles records of one key concurrently or out of order. Call it before
// members start. Overlaps between members are always checked.
func (c *Cluster) CheckKeys() {
	c.keys = &keyLedger{t: c.t, keyOf: func(r *kgo.Record) []byte { return r.Key }, keys: map[string]*handledKey{}}
}

// startOver allows any record to be next, because the group's offsets were changed.
func (l *keyLedger) startOver() {
	if l == nil {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, k := range l.keys {
		k.newest = -1
	}
}

// key returns the entry for the key of a record, and its name; l.mu is held.
func (l *keyLedger) key(group string, r *kgo.Record) (string, *handledKey) {
	name := fmt.Sprintf("key %s of %s-%d in group %s", l.keyOf(r), r.Topic, r.Partition, group)
	if l.keys[name] == nil {
		l.keys[name] = &handledKey{busy: map[string]int64{}, newest: -1, handled: map[int64]bool{}}
	}
	return name, l.keys[name]
}

// begin records that a host handles a record until end is called.
func (l *keyLedger) begin(host, group string, r *kgo.Record) (end func(handled bool)) {
	if l == nil || r.Key == nil {
		return func(bool) {}
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	name, k := l.key(group, r)
	if other, busy := k.busy[host]; busy {
		l.t.Errorf("%s handles records %d and %d of %s concurrently, want one at a time", host, other, r.Offset, name)
	}
	if r.Offset < k.newest && !k.handled[r.Offset] {
		l.t.Errorf("%s starts record %d after record %d of %s, want offset order", host, r.Offset, k.newest, name)
	}
	k.busy[host], k.newest = r.Offset, max(k.newest, r.Offset)
	return func(handled bool) {
		l.mu.Lock()
		defer l.mu.Unlock()
		delete(k.busy, host)
		if handled {
			k.handled[r.Offset] = true
		}
	}
}
