package consume

import "sync/atomic"

// slots limits the number of running calls to Config.Concurrency. The zero value has no limit.
type slots struct {
	free    chan struct{} // holds one token per slot that was given back
	unused  atomic.Int64  // slots that were never taken, if positive; a token for each would make a huge limit slow
	waiters atomic.Int32
}

// setLimit must precede all other calls. A limit of 0 means none.
func (s *slots) setLimit(limit int) {
	if limit == 0 {
		return
	}
	s.free = make(chan struct{}, limit)
	s.unused.Store(int64(limit))
}

// tryTake takes a slot if one is free. Otherwise the caller may wait for a token.
func (s *slots) tryTake() bool {
	if s.free == nil {
		return true
	}
	select {
	case <-s.free:
		return true
	default:
		return s.unused.Add(-1) >= 0
	}
}

func (s *slots) give() {
	if s.free != nil {
		s.free <- struct{}{}
	}
}
