package simulate

import (
	"context"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/member"
)

// A callLedger is a member.Monitor that checks the reports of handler calls.
type callLedger struct {
	t *T

	mu     sync.Mutex
	joined int
	next   int
	open   map[int]string // calls whose outcome was not reported, by number
}

type callNumber struct{}

// newCallLedger fails the scenario if a call has no reported outcome after all members are closed.
func newCallLedger(t *T) *callLedger {
	l := &callLedger{t: t, open: make(map[int]string)}
	t.Cleanup(func() {
		for range 60 { // a handler may outlast its member
			if len(l.unreported()) == 0 {
				return
			}
			time.Sleep(time.Minute)
		}
		t.Errorf("the calls %v have no reported outcome, want one each", l.unreported())
	})
	return l
}

func (l *callLedger) unreported() (calls []string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, call := range l.open {
		calls = append(calls, call)
	}
	return calls
}

// joins counts a member, and reports whether it gets a monitor.
func (l *callLedger) joins() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.joined++
	return l.joined%2 == 0
}

// monitor returns the monitor of a member on the host.
func (l *callLedger) monitor(host string) member.Monitor {
	return func(ctx context.Context, records []*kgo.Record) (context.Context, func(member.HandlerCall)) {
		l.mu.Lock()
		defer l.mu.Unlock()
		l.next++
		number := l.next
		l.open[number] = host + " " + records[0].Topic
		return context.WithValue(ctx, callNumber{}, number), func(call member.HandlerCall) {
			l.mu.Lock()
			defer l.mu.Unlock()
			if _, open := l.open[number]; !open {
				l.t.Errorf("%s reports the call %+v twice, want once", host, call)
			}
			delete(l.open, number)
			if call.Handled+call.Left != len(records) || call.Outcome == member.OutcomeHandled != (call.Left == 0) {
				l.t.Errorf("%s reports a call of %d records as %+v, want consistent counts and outcome", host, len(records), call)
			}
		}
	}
}
