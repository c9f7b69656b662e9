package planner

import (
	"context"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/internal/memberbytes"
	"github.com/groupkit/groupkit/internal/testutil/capture"
	"github.com/groupkit/groupkit/member/internal/events"
)

// leadFor calls LogViolations for the last rebalance, which stays current for d.
func (l *leader) leadFor(d time.Duration) {
	ctx, cancel := context.WithTimeout(l.t.Context(), d)
	defer cancel()
	l.adopted.LogViolations(ctx, func() bool { return true })
	<-ctx.Done()
}

func newLoggingLeader(t *testing.T, a assign.Assignor) (*leader, *capture.Log) {
	log := new(capture.Log)
	l := newLeader(t, Config{})
	l.protocol = cooperative(a)
	l.planner.cfg.Events = events.New(events.Config{Logger: slog.New(slog.NewTextHandler(log, &slog.HandlerOptions{Level: slog.LevelWarn}))})
	return l, log
}

func TestViolationsAreLoggedOnceAfterAMinute(t *testing.T) {
	for word, c := range map[string]struct {
		assignor assign.Assignor
		traits   memberbytes.Traits
	}{
		"tier=gold":     {assignor: assign.Balanced{Pins: []assign.Pin{{Topic: "t", Label: "tier=gold"}}}},
		"odrers":        {assignor: assign.Balanced{Pins: []assign.Pin{{Topic: "odrers", Label: "tier=gold"}}}},
		"paymnets":      {assignor: assign.LimitMoves(assign.Balanced{CoPartition: [][]string{{"t", "paymnets"}}}, 1)},
		"followers":     {assignor: assign.Prefer("followers", func(c assign.Candidate) bool { return !c.Member.Leader })},
		"maxPartitions": {assign.Balanced{}, memberbytes.Traits{MaxPartitions: 1}},
	} {
		synctest.Test(t, func(t *testing.T) {
			l, log := newLoggingLeader(t, c.assignor)
			for step, want := range []int{0, 0, 1, 1, 1, 1} {
				l.rebalance(4, l.memberWith("me", c.traits))
				l.leadFor(25 * time.Second)
				if got := strings.Count(log.String(), word); got != want {
					t.Errorf("step %d: got the log %q, want %d warnings with %q", step, log, want, word)
				}
			}
		})
	}
}

func TestViolationsDuringRestartsAreNotLogged(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, log := newLoggingLeader(t, assign.Prefer("by-id", func(c assign.Candidate) bool { return c.Member.ID == string('a'+c.Partition) }))
		for _, present := range []string{"a", "b", "a", "b"} {
			l.rebalance(2, l.member("me"), l.member(present))
			l.leadFor(50 * time.Second)
		}
		l.adopted.LogViolations(t.Context(), func() bool { return false })
		if log.String() != "" {
			t.Errorf("got the log %q, want none", log)
		}
	})
}
