package lifecycle

import (
	"context"
	"errors"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/groupkit/groupkit/internal/kgox"
	"github.com/groupkit/groupkit/member/internal/callstate"
	"github.com/groupkit/groupkit/member/internal/events"
)

const stallTimeout = 10 * time.Second

// checkStallsAfter returns the last stall that a check finds after the given time.
func (f *fixture) checkStallsAfter(d time.Duration, cancel bool) (stall error) {
	time.Sleep(d)
	f.CheckStalls(stallTimeout, cancel, func(_ kgox.TopicPartition, err error) { stall = err })
	synctest.Wait()
	return stall
}

func TestStallIsReportedOnceAndEndsWithProgress(t *testing.T) {
	reportLate := func(ctx context.Context) error {
		time.Sleep(stallTimeout + 3*time.Second/2)
		callstate.Of(ctx).Progress(0)
		return hang(ctx)
	}
	for name, s := range map[string]script{"the open function": {open: reportLate}, "Start": {start: reportLate}} {
		withScripts(t, s, script{}, func(t *testing.T, f *fixture) {
			if err := f.checkStallsAfter(stallTimeout-time.Second, false); err != nil {
				t.Errorf("got %v before the timeout, want no stall", err)
			}
			stall := f.checkStallsAfter(time.Second, false)
			if !errors.Is(stall, ErrStalled) || !strings.Contains(stall.Error(), name) {
				t.Errorf("got %v at the timeout, want a stall of %s", stall, name)
			}
			if err := f.checkStallsAfter(time.Second, false); err != nil {
				t.Errorf("got %v again, want one report", err)
			}
			f.wantStarting(t, "during the stall", true, ErrStalled)
			if got := f.eventsOf(events.Recovered); len(got) > 0 {
				t.Errorf("%s: got %d recoveries during the stall, want none", name, len(got))
			}

			f.checkStallsAfter(time.Second, false)
			f.checkStallsAfter(time.Second, false)
			if got := f.eventsOf(events.Recovered); len(got) != 1 {
				t.Errorf("%s: got %d recoveries after Progress, want 1", name, len(got))
			}
		})
	}
}

func TestStalledOpenIsCanceledAndItsHandlerReplaced(t *testing.T) {
	var opens, closes atomic.Int32
	s := script{
		open: func(ctx context.Context) error {
			if opens.Add(1) == 1 {
				<-ctx.Done()
			}
			return nil
		},
		close: func(context.Context) error {
			closes.Add(1)
			return nil
		},
	}
	withScripts(t, s, script{}, func(t *testing.T, f *fixture) {
		f.checkStallsAfter(stallTimeout, true)
		time.Sleep(5 * time.Second)
		if got := f.State(owned).Stage; got != Running {
			t.Errorf("got stage %d, want Running", got)
		}
		if opens.Load() != 2 || closes.Load() != 1 {
			t.Errorf("got %d opens and %d closes, want 2 and 1", opens.Load(), closes.Load())
		}
	})
}

func TestIsUnstarted(t *testing.T) {
	warmedUp := func() {}
	for name, c := range map[string]struct {
		instance *Instance
		want     bool
	}{
		"opening":                {&Instance{}, true},
		"starting":               {&Instance{state: State{Stage: Starting}}, true},
		"running":                {&Instance{state: State{Stage: Running}}, false},
		"warming up":             {&Instance{warmedUp: warmedUp}, true},
		"warmed up":              {&Instance{warmedUp: warmedUp, state: State{Stage: Starting}}, false},
		"warmed up, but failing": {&Instance{warmedUp: warmedUp, state: State{Stage: Starting, failure: errBroken}}, true},
		"proven":                 {&Instance{proven: true}, false},
		"proven, but stalled":    {&Instance{proven: true, state: State{Stalled: ErrStalled}}, true},
	} {
		if got := c.instance.IsUnstarted(); got != c.want {
			t.Errorf("%s: got %t, want %t", name, got, c.want)
		}
	}
}

func TestIsUnstartedOnlyUntilAnotherPartitionHasStarted(t *testing.T) {
	for want, first := range map[bool]script{true: {open: hang}, false: {}} {
		withScripts(t, first, script{open: hang}, func(t *testing.T, f *fixture) {
			second := f.run.NewDriver(sibling{new(fixture)})
			defer second.Close()
			if got := second.instance.IsUnstarted(); got != want {
				t.Errorf("got %t for the second partition, want %t", got, want)
			}
		})
	}
}
