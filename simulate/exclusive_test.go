package simulate

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// failures is a reporter that collects errors.
type failures []string

func (*failures) Logf(string, ...any) {}

func (f *failures) Errorf(format string, args ...any) { *f = append(*f, fmt.Sprintf(format, args...)) }

func TestExclusiveReportsOverlapsBeyondTheAllowance(t *testing.T) {
	type span struct {
		who      string
		from, to int // seconds
	}
	for _, test := range []struct {
		name    string
		allowed time.Duration
		turns   []span
		fails   bool
	}{
		{"a handover", 0, []span{{"a", 0, 5}, {"b", 5, 9}}, false},
		{"an overlap", 0, []span{{"a", 0, 6}, {"b", 5, 9}}, true},
		{"an instant call during another turn", 0, []span{{"a", 0, 9}, {"b", 5, 5}}, true},
		{"an allowed overlap", 10 * time.Second, []span{{"a", 0, 15}, {"b", 5, 99}}, false},
		{"a longer overlap", 10 * time.Second, []span{{"a", 0, 16}, {"b", 5, 99}}, true},
		{"a former owner's last call", 10 * time.Second, []span{{"a", 0, 99}, {"b", 5, 8}}, false},
		{"calls that continue past the allowance", 10 * time.Second, []span{{"a", 0, 99}, {"b", 5, 8}, {"b", 14, 17}}, true},
	} {
		t.Run(test.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var got failures
				e := exclusive{t: &got, what: "handling", allowed: func(_, _, _ string) time.Duration { return test.allowed }}
				var turns sync.WaitGroup
				for _, s := range test.turns {
					turns.Go(func() {
						time.Sleep(time.Duration(s.from) * time.Second)
						ctx, cancel := context.WithCancel(t.Context())
						defer cancel()
						e.begin(ctx, "t-0", s.who)
						time.Sleep(time.Duration(s.to-s.from) * time.Second)
					})
				}
				turns.Wait()
				synctest.Wait()
				if len(got) > 0 != test.fails {
					t.Errorf("got the failures %q, want a failure: %v", got, test.fails)
				}
			})
		})
	}
}
