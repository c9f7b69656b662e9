package consume

// A seekState counts a partition's Seek calls, so that work from before one is ignored.
type seekState struct {
	count  int
	offset int64         // of the last one
	moved  chan struct{} // closed and replaced by each
	skips  skipThrottle
}

func newSeekState() seekState { return seekState{moved: make(chan struct{})} }

func (s *seekState) seek(offset int64) {
	close(s.moved)
	s.count++
	s.offset = offset
	s.moved = make(chan struct{})
}

// since returns a channel that is closed once there have been more than count seeks.
func (s *seekState) since(count int) <-chan struct{} {
	if count != s.count {
		return alreadyClosed
	}
	return s.moved
}

// restart returns where to continue without the progress since the last commit.
func (s *seekState) restart(committed, position int64) int64 {
	if s.count > 0 && (committed < s.offset || committed > position) { // unknown, or from before the last Seek
		return s.offset
	}
	return committed
}

var alreadyClosed = func() <-chan struct{} { c := make(chan struct{}); close(c); return c }()
