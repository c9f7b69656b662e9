// Package changetest changes a cluster between any two requests of a call, in virtual time.
package changetest

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/internal/testutil/scripted"
	"github.com/groupkit/groupkit/internal/testutil/virtualtime"
)

const (
	callTimeout       = 20 * time.Second
	defaultTransition = 100 * time.Millisecond
)

// A Change takes a cluster from one state to another.
type Change struct {
	Before, After State
	// During, if set, is the state between them. It lasts for Lasts, by default 100 ms.
	During *State
	Lasts  time.Duration
	// Want lists the correct results. The first is required if the change precedes the call's first request.
	Want []string
}

// A Call returns a summary of its result.
type Call func(ctx context.Context, client *kgo.Client) string

// Run makes the call with each change before its first request, then before its second, and so on until the call
// returns before the change.
func Run(t *testing.T, call Call, changes map[string]Change) {
	t.Helper()
	for name, change := range changes {
		t.Run(name, func(t *testing.T) {
			for served := 0; change.try(t, call, served); served++ {
			}
		})
	}
}

// try makes the call with the change after a number of requests. It reports whether the change happened.
func (change Change) try(t *testing.T, call Call, served int) (happened bool) {
	virtualtime.Test(t, func(t *testing.T) {
		c := &cluster{change: change, untilChange: served}
		client := scripted.NewClient(t, scripted.Brokers{Count: brokers, Respond: c.respond, IsDown: c.isDown}.Options(t)...)
		ctx, cancel := context.WithTimeout(t.Context(), callTimeout)
		defer cancel()
		got := call(ctx, client)

		c.mu.Lock()
		defer c.mu.Unlock()
		happened = !c.changedAt.IsZero()
		want := change.Want
		if served == 0 {
			want = want[:1]
		}
		if !slices.Contains(want, got) {
			t.Errorf("got %q, want one of %q; the requests were %v", got, want, c.log)
		}
	})
	return happened
}

type cluster struct {
	change Change

	mu          sync.Mutex
	untilChange int // requests
	changedAt   time.Time
	log         []string
}

func (c *cluster) stateLocked() State {
	switch {
	case c.changedAt.IsZero():
		return c.change.Before
	case c.change.During != nil && time.Since(c.changedAt) < cmp.Or(c.change.Lasts, defaultTransition):
		return *c.change.During
	}
	return c.change.After
}

func (c *cluster) isDown(node int32) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Contains(c.stateLocked().Down, node)
}

func (c *cluster) respond(node int32, req kmsg.Request) kmsg.Response {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.untilChange == 0 {
		c.changedAt = time.Now()
		c.log = append(c.log, "(change)")
	}
	c.untilChange--
	c.log = append(c.log, kmsg.NameForKey(req.Key()))
	return c.stateLocked().respond(node, req)
}
