package cluster

import (
	"strings"
	"sync"
)

// A testLimit admits a number of tests at a time. An admitted test and its subtests count once,
// because they would otherwise wait for themselves.
type testLimit struct {
	size    int
	changed *sync.Cond
	holds   map[string]int // by the name of the admitted test
}

func newTestLimit(size int) *testLimit {
	return &testLimit{size: size, changed: sync.NewCond(new(sync.Mutex)), holds: map[string]int{}}
}

// acquire waits until the named test is admitted.
func (l *testLimit) acquire(test string) (release func()) {
	l.changed.L.Lock()
	defer l.changed.L.Unlock()
	for {
		if holder, ok := l.slotFor(test); ok {
			l.holds[holder]++
			return func() { l.release(holder) }
		}
		l.changed.Wait()
	}
}

// slotFor returns the name under which the test can be admitted now.
func (l *testLimit) slotFor(test string) (holder string, ok bool) {
	for holder := range l.holds {
		if test == holder || strings.HasPrefix(test, holder+"/") {
			return holder, true
		}
	}
	return test, len(l.holds) < l.size
}

func (l *testLimit) release(holder string) {
	l.changed.L.Lock()
	defer l.changed.L.Unlock()
	l.holds[holder]--
	if l.holds[holder] == 0 {
		delete(l.holds, holder)
		l.changed.Broadcast()
	}
}
