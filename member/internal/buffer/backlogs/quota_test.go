package backlogs

import (
	"sync"
	"time"
)

// quotaWindow is how long an unused quota can be saved up.
const quotaWindow = time.Second

// A quota limits the bytes that one broker sends over all its connections.
type quota struct {
	rate int // bytes per second; 0 for no limit

	mu        sync.Mutex
	usedUntil time.Time
}

// throttle returns how long the client has to wait for further records.
func (q *quota) throttle() time.Duration {
	q.mu.Lock()
	defer q.mu.Unlock()
	return max(time.Until(q.usedUntil), 0)
}

func (q *quota) use(bytes int) {
	if q.rate == 0 {
		return
	}
	q.mu.Lock()
	defer q.mu.Unlock()
	saved := min(time.Since(q.usedUntil), quotaWindow)
	cost := time.Duration(bytes) * time.Second / time.Duration(q.rate)
	q.usedUntil = time.Now().Add(cost - saved)
}
