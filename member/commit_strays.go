package member

import (
	"sync"
	"time"
)

// strays are commits that were sent on a connection which the client then gave up. They may still
// arrive, after later ones, and Kafka keeps the offset that comes last. So the member commits all its
// positions once more a session later, and those of partitions that it gives up before that.
type strays struct {
	mu        sync.Mutex
	fresh     bool      // no commit has succeeded since the last of them
	overtaken time.Time // when one did; zero if they have expired
}

func (s *strays) add() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.fresh = true
}

// overtake notes that a commit has succeeded.
func (s *strays) overtake() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.fresh {
		s.fresh, s.overtaken = false, time.Now()
	}
}

func (s *strays) areOvertaken() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return !s.overtaken.IsZero()
}

// expire reports, once, that they were overtaken so long ago.
func (s *strays) expire(after time.Duration) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.overtaken.IsZero() || time.Since(s.overtaken) < after {
		return false
	}
	s.overtaken = time.Time{}
	return true
}

// doubt has the positions of the partitions committed even if they were.
func doubt(parts []*partition) {
	for _, p := range parts {
		p.mu.Lock()
		p.doubted = true
		p.mu.Unlock()
	}
}
