package consume

import "sync/atomic"

// slots limits the number of running calls to Config.Concurrency. The zero value has no limit.
type slots struct {
	free    chan struct{} // holds one token per free slot
	waiters atomic.Int32
}

// setLimit must precede all other calls. A limit of 0 means none.
func (s *slots) setLimit(limit int) {
	if limit == 0 {
		return
	}
	s.free = make(chan struct{}, limit)
	for range limit {
		s.give()
	}
}

// tryTake takes a slot if one is free.
func (s *slots) tryTake() bool {
	if s.free == nil {
		return true
	}
	select {
	case <-s.free:
		return true
	default:
		return false
	}
}

func (s *slots) give() {
	if s.free != nil {
		s.free <- struct{}{}
	}
}
