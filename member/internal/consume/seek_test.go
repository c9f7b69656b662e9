package consume

import (
	"testing"

	"github.com/groupkit/groupkit/member/internal/xsync"
)

func TestASeekInvalidatesEarlierWork(t *testing.T) {
	s := newSeekState()
	for range 2 {
		taken := s.count
		waiting := s.since(taken)
		early := xsync.Closed(waiting)
		if s.seek(5); early || !xsync.Closed(waiting) || !xsync.Closed(s.since(taken)) || xsync.Closed(s.since(s.count)) {
			t.Errorf("seek %d: got work that is moved too early or not at all, want only work from before it moved", s.count)
		}
	}
}

func TestARestartNeverPassesTheLastSeekUnhandled(t *testing.T) {
	for name, c := range map[string]struct {
		seek                      bool // to offset 10
		committed, position, want int64
	}{
		"no seek":                    {false, 30, 20, 30},
		"committed since":            {true, 15, 20, 15},
		"all is committed":           {true, 20, 20, 20},
		"nothing is committed":       {true, -1, 20, 10},
		"a commit from further back": {true, 9, 20, 10},
		"a commit from further on":   {true, 21, 20, 10},
	} {
		s := newSeekState()
		if c.seek {
			s.seek(10)
		}
		if got := s.restart(c.committed, c.position); got != c.want {
			t.Errorf("%s: got offset %d, want %d", name, got, c.want)
		}
	}
}
