package simulate

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/groupkit/groupkit/inspect"
	"github.com/groupkit/groupkit/inspect/act"
	"github.com/groupkit/groupkit/member"
)

// resetLive resets the running group "g" to an offset, as `groupctl group reset --live` does.
func (h *Host) resetLive(ctx context.Context, to int64) (inspect.Answer[*act.Reset], error) {
	client := h.Client(kgo.MaxVersions(kversion.V4_0_0())) // responses have topic names
	defer client.Close()
	actor := act.New(client)
	plan, err := actor.PlanReset(ctx, "g", act.ToOffset(to))
	// A shorter partition is reset to its end, which the plan would refuse.
	plan.Errors = slices.DeleteFunc(plan.Errors, func(p inspect.Problem) bool { return p.Code == act.CodeOutOfRange })
	if err == nil {
		plan, err = actor.PlanLive(ctx, plan)
	}
	if err != nil {
		return plan, err
	}
	return actor.ResetLive(ctx, plan, func(act.SavedOffsets) error { return nil })
}

// pausedBy reports whether a rebalance pauses the group.
func pausedBy(e member.Event) bool {
	return e.Kind == member.EventPlanned && slices.ContainsFunc(e.Causes, func(c member.Cause) bool { return c.Kind == member.CausePaused })
}

// A running group is reset despite crashes and failovers. CheckCommits verifies that all records from the new
// offset on are handled again before they are committed.
func TestAGroupIsResetWhileItRuns(t *testing.T) {
	for name, trouble := range map[string]struct {
		happens func(c *Cluster, leader, follower, groupctl *Host)
		fails   bool // the reset fails, and must change nothing
		full    bool // runs only in `make full`
	}{
		"nothing happens":       {happens: func(*Cluster, *Host, *Host, *Host) {}, full: true},
		"the leader dies":       {happens: func(_ *Cluster, leader, _, _ *Host) { leader.Cut(time.Hour) }},
		"a follower dies":       {happens: func(_ *Cluster, _, follower, _ *Host) { follower.Cut(time.Hour) }},
		"both die":              {happens: func(_ *Cluster, leader, follower, _ *Host) { leader.Cut(time.Hour); follower.Cut(time.Hour) }, full: true},
		"a member joins":        {happens: func(c *Cluster, _, _, _ *Host) { c.Host("late").Join(quick(), nil) }},
		"the coordinator moves": {happens: func(c *Cluster, _, _, _ *Host) { c.Move(1, 0) }},
		"responses are late":    {happens: func(_ *Cluster, leader, follower, groupctl *Host) { groupctl.Down.Hold(3 * time.Second) }},
		"connections break":     {happens: func(_ *Cluster, leader, follower, groupctl *Host) { leader.Break(); follower.Break(); groupctl.Break() }},
		"groupctl dies":         {happens: func(_ *Cluster, _, _, groupctl *Host) { groupctl.Cut(time.Hour) }, fails: true},
		"groupctl is cut off":   {happens: func(_ *Cluster, _, _, groupctl *Host) { groupctl.Cut(15 * time.Second) }},
	} {
		t.Run(name, func(t *testing.T) {
			if trouble.full {
				fullOnly(t)
			}
			simulate(t, Setup{Brokers: 2, Topics: map[string]int32{"t": 6}}, func(t *T, c *Cluster) {
				c.CheckCommits()
				groupctl, follower, leader := c.Host(resetter), c.Host("b"), c.Host("a")
				once := false
				cfg := quick()
				cfg.OnEvent = func(e member.Event) {
					if pausedBy(e) && !once {
						once = true
						c.t.Logf("injecting: %s", name)
						trouble.happens(c, leader, follower, groupctl)
					}
				}
				leader.Join(cfg, Work(200*time.Millisecond))
				time.Sleep(20 * time.Second)
				follower.Join(quick(), Work(200*time.Millisecond))
				c.Host("c").Join(quick(), Work(200*time.Millisecond))
				stop := c.Produce("t", 500*time.Millisecond)
				time.Sleep(time.Minute)

				ctx, cancel := context.WithTimeout(context.Background(), 2*time.Minute)
				defer cancel()
				response, err := groupctl.resetLive(ctx, 10)
				if done := err == nil && response.Data.Done && len(response.Errors) == 0; done == trouble.fails {
					t.Errorf("the reset returned %v, %v, want the opposite outcome", err, response.Errors)
				}
				if !once {
					t.Error("the leader saw no pause, want one")
				}
				if c.ledger.resets == 0 != trouble.fails {
					t.Errorf("%d offsets were reset, want some if and only if the reset succeeds", c.ledger.resets)
				}
				time.Sleep(time.Minute)
				stop()
				time.Sleep(time.Minute)
				for _, p := range c.PartitionInfos("t") {
					if at := c.ledger.committed("g", "t", p.Partition); at != p.HighWatermark {
						t.Errorf("got the committed offset %d, want %d for t-%d", at, p.HighWatermark, p.Partition)
					}
				}
			})
		})
	}
}

// quick configures a member with short timeouts.
func quick() member.Config {
	return member.Config{Client: []kgo.Opt{kgo.SessionTimeout(10 * time.Second), kgo.HeartbeatInterval(time.Second), kgo.RebalanceTimeout(20 * time.Second)}}
}
