package consume

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
)

func at(offset int64) kgo.EpochOffset { return kgo.EpochOffset{Epoch: -1, Offset: offset} }

func TestWhichPositionsAreToBeCommitted(t *testing.T) {
	for name, c := range map[string]struct {
		change   func(*offsetTracker)
		position int64
		want     bool
	}{
		"nothing new":              {func(*offsetTracker) {}, 5, false},
		"handled records":          {func(o *offsetTracker) { o.moveTo(at(6)) }, 6, true},
		"the log lost records":     {func(o *offsetTracker) { o.moveTo(at(0)) }, 0, true},
		"committed since":          {func(o *offsetTracker) { o.moveTo(at(6)); o.setCommitted(at(6)) }, 6, false},
		"no position":              {func(o *offsetTracker) { *o = newOffsetTracker(); o.inherit(at(5)) }, -1, false},
		"an unknown topic":         {func(o *offsetTracker) { o.moveTo(at(6)); o.setUnknown(true) }, 6, false},
		"a deleted topic":          {func(o *offsetTracker) { o.moveTo(at(6)); o.markDeleted() }, 6, false},
		"a seek to the commit":     {func(o *offsetTracker) { o.setUnknown(true); o.seek(5) }, 5, true},
		"a seek in a deleted one":  {func(o *offsetTracker) { o.markDeleted(); o.seek(2) }, 2, false},
		"overwritten by a delayed": {func(o *offsetTracker) { o.correct(at(3)) }, 5, true},
		"a poll moves nothing":     {func(o *offsetTracker) { o.polled(9) }, 5, false},
	} {
		o := newOffsetTracker()
		o.startAt(at(5))
		o.inherit(at(5))
		if c.change(&o); o.position != at(c.position) || o.isUncommitted(c.position) != c.want {
			t.Errorf("%s: got position %+v and uncommitted %t, want %d and %t", name, o.position, o.isUncommitted(c.position), c.position, c.want)
		}
	}
}

func TestAStoredOffsetIsUnexpectedOnlyIfAnotherWasCommitted(t *testing.T) {
	for _, c := range []struct {
		committed, stored int64
		want              bool
	}{{-1, 3, false}, {3, 3, false}, {5, 3, true}, {0, 3, true}} {
		o := offsetTracker{committed: at(c.committed)}
		if got := o.correct(at(c.stored)); got != c.want {
			t.Errorf("committed %d, stored %d: got unexpected %t, want %t", c.committed, c.stored, got, c.want)
		}
	}
}

func TestWhereAQueryStarts(t *testing.T) {
	fromKgo := kgo.NewOffset().AtEnd()
	for name, c := range map[string]struct {
		seeks               int
		position, committed int64
		want                kgo.Offset
		afterPoll           int64 // the position once offset 40 is polled
	}{
		"no commit":                   {0, -1, -1, fromKgo, 40},
		"a commit":                    {0, -1, 7, fromKgo, -1},
		"a commit of offset 0":        {0, 3, 0, fromKgo, 3},
		"resolved, but not committed": {0, 0, -1, kgo.NewOffset().At(0), 0},
		"a seek overrides the commit": {1, 3, 7, kgo.NewOffset().At(3), 3},
	} {
		o := offsetTracker{position: at(c.position)}
		q := &startQuery{offset: fromKgo, committed: at(c.committed), seeks: c.seeks}
		o.register(q)
		o.polled(40)
		if o.polled(50); q.offset != c.want || o.position != at(c.afterPoll) {
			t.Errorf("%s: got start %v and position %+v, want %v and %d", name, q.offset, o.position, c.want, c.afterPoll)
		}
	}
}
