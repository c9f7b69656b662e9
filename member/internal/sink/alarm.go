package sink

import (
	"sync"
	"time"

	"github.com/groupkit/groupkit/member/internal/xsync"
)

// An alarm wakes the goroutine that writes. It needs about one goroutine per partition, because consecutive
// acknowledgements share their channels.
type alarm struct {
	rung     chan struct{} // capacity 1
	stopped  chan struct{}
	watchers sync.WaitGroup

	mu      sync.Mutex
	watched map[<-chan struct{}]bool
}

func newAlarm() *alarm {
	return &alarm{rung: make(chan struct{}, 1), stopped: make(chan struct{}), watched: make(map[<-chan struct{}]bool)}
}

func (a *alarm) ring() { xsync.Signal(a.rung) }

// watch rings the alarm once a channel is closed.
func (a *alarm) watch(c <-chan struct{}) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.watched[c] {
		return
	}
	a.watched[c] = true
	a.watchers.Go(func() {
		select {
		case <-c:
		case <-a.stopped:
		}
		a.mu.Lock()
		defer a.mu.Unlock()
		delete(a.watched, c)
		a.ring()
	})
}

// sleep waits for d, or until the alarm rings.
func (a *alarm) sleep(d time.Duration) {
	select {
	case <-a.rung:
	case <-time.After(d):
	}
}

// stop must follow the last watch.
func (a *alarm) stop() {
	close(a.stopped)
	a.watchers.Wait()
}
