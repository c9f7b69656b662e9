package classic

import (
	"context"
	"log/slog"
	"time"

	"github.com/groupkit/groupkit/internal/memberbytes"
	"github.com/groupkit/groupkit/internal/xtime"
	"github.com/groupkit/groupkit/member/internal/groupmeta"
	"github.com/groupkit/groupkit/member/internal/request"
	"github.com/groupkit/groupkit/member/internal/xsync"
)

// Lead runs nowhere while another client leads the group. kgo does not tell a follower who leads, and a plain
// kgo leader writes the same assignments as ours. So a follower can only check whether other clients are present.

// leaderCheck is the state of that check. The Group's lock guards it.
type leaderCheck struct {
	doubtful  bool      // another client may have written the last assignment
	scheduled bool      // a goroutine is waiting to check
	next      time.Time // no check starts earlier, because the response grows with the group
}

// scheduleLeaderCheckLocked runs after each rebalance. led is true if this member led it.
func (g *Group) scheduleLeaderCheckLocked(s syncResult, led bool) {
	c := &g.leaderCheck
	// Only a Member marks its subscription. Without marks, the assignment itself has to be suspicious.
	marked := g.cfg.Owner != nil && s.protocol.Name != groupmeta.Sticky
	c.doubtful = !led && s.Leader == "" && s.AssignmentNote.IsZero() && (marked || s.Foreign || g.announce)
	if !c.doubtful || c.scheduled || g.cfg.Lead == nil || g.ctx.Err() != nil {
		return
	}
	c.scheduled = true
	delay := max(g.settings.Heartbeat, time.Until(c.next))
	g.background.Go(func() {
		if xtime.Sleep(g.ctx, delay) {
			g.checkLeader()
		}
	})
}

// checkLeader logs a warning if the group has a member of another client. During a rebalance it does
// nothing, because the end of the rebalance schedules the next check.
func (g *Group) checkLeader() {
	g.mu.Lock()
	c := &g.leaderCheck
	client := g.client
	s := g.settings
	c.scheduled = false
	due := c.doubtful && client != nil && !g.events.Rebalancing() && !g.isServerSide()
	g.mu.Unlock()
	if !due {
		return
	}
	ctx, cancel := context.WithTimeout(g.ctx, s.Session)
	defer cancel()
	group, err := request.DescribeGroup(ctx, g.channel.Load())
	if err != nil || group.State != "Stable" {
		return
	}
	g.mu.Lock()
	c.next = time.Now().Add(xsync.RepeatInterval)
	g.mu.Unlock()
	self, _ := client.GroupMetadata()
	for _, m := range group.Members {
		if m.MemberID != self && memberbytes.ReadPauseNote(m.ProtocolMetadata) == (memberbytes.PauseNote{}) {
			g.events.Warn("Lead may be running nowhere, because another client may lead the group; use Elect while the group has other clients",
				slog.String("group", s.Group), slog.String("otherMember", m.MemberID))
			return
		}
	}
}
