package explaintest

import (
	"context"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/inspect/explain"
	"github.com/groupkit/groupkit/internal/xtime"
)

// Cases returns an incident for each cause, and healthy groups that resemble incidents.
func Cases() []Case { return slices.Concat(classicCases(), kip848Cases()) }

// three starts the members a, b and c.
func three(opts ...kgo.Opt) func(*Group) {
	return func(g *Group) {
		for _, name := range []string{"a", "b", "c"} {
			g.Start(name, opts...)
		}
		g.AwaitMembers(3)
	}
}

// threeStatic starts a, b and c as static members.
func threeStatic(opts ...kgo.Opt) func(*Group) {
	return func(g *Group) {
		for _, name := range []string{"a", "b", "c"} {
			g.startStatic(name, opts...)
		}
		g.AwaitMembers(3)
	}
}

func (g *Group) startStatic(name string, opts ...kgo.Opt) {
	g.Start(name, append([]kgo.Opt{kgo.InstanceID("instance-" + name)}, opts...)...)
}

// thirdBlocks starts three members, of which the last blocks rebalances while it handles a batch.
func thirdBlocks(g *Group) {
	g.Start("a")
	g.Start("b")
	g.Start("slow", kgo.BlockRebalanceOnPoll())
	g.AwaitMembers(3)
}

func flap(ctx context.Context, g *Group) {
	for ctx.Err() == nil {
		w := g.Start("flapper")
		xtime.Sleep(ctx, 3*time.Second)
		w.Leave()
		xtime.Sleep(ctx, 2*time.Second)
	}
}

func joinGarbled(ctx context.Context, g *Group) {
	xtime.Sleep(ctx, 3*time.Second)
	g.startPlain("garbled", kgo.Balancers(garbledBalancer{kgo.CooperativeStickyBalancer()}))
}

// evictedAtTimeout returns a case in which the member "slow" misses a rebalance. The first member leads.
func evictedAtTimeout(name string, members ...string) Case {
	timeout := kgo.RebalanceTimeout(12 * time.Second)
	return Case{
		Name: name, defaultLimits: true,
		setUp: func(g *Group) {
			for i, member := range members {
				g.Start(member, timeout, kgo.BlockRebalanceOnPoll())
				g.AwaitMembers(i + 1)
			}
		},
		provoke: func(ctx context.Context, g *Group) {
			g.started()[slices.Index(members, "slow")].slowDown(ctx, 20*time.Second)
			g.Start("d", timeout)
		},
		cause: explain.SlowToRejoin, says: "slow-", missedBy: []Source{fromLog},
	}
}

func classicCases() []Case {
	return []Case{
		{
			Name: "a healthy busy group", setUp: three(),
			cause: explain.Fine, says: "did not rebalance",
		},
		{
			Name: "a group that is scaled", setUp: three(),
			provoke: func(ctx context.Context, g *Group) {
				xtime.Sleep(ctx, 3*time.Second)
				g.Start("d")
				xtime.Sleep(ctx, 10*time.Second)
				g.started()[0].Leave()
			},
			cause: explain.Fine, says: "not back by the end of the observed period",
		},
		{
			// An idle member does not commit, which must not look like an expired session.
			Name: "a member that leaves after a long idle period", setUp: three(),
			provoke: func(ctx context.Context, g *Group) {
				xtime.Sleep(ctx, 5*time.Second)
				g.idle.Store(true)
				xtime.Sleep(ctx, 12*time.Second)
				g.started()[0].Leave()
			},
			cause: explain.Fine, says: "1 member went",
		},
		{
			Name: "a member that leaves repeatedly", setUp: three(), provoke: flap,
			duration: time.Minute, // at least three departures
			cause:    explain.LeavesRepeatedly, says: `"flapper"`,
		},
		{
			Name: "a member that is slow to rejoin", setUp: thirdBlocks,
			provoke: func(ctx context.Context, g *Group) {
				xtime.Sleep(ctx, 3*time.Second)
				g.started()[2].slowDown(ctx, 14*time.Second)
				g.Start("d")
			},
			cause: explain.SlowToRejoin, says: "slow-", missedBy: []Source{fromLog},
		},
		evictedAtTimeout("a leader that is evicted at the rebalance timeout", "slow", "a", "b"),
		// The leader starts a second rebalance at once, and polls see both as one.
		evictedAtTimeout("a follower that is evicted at the rebalance timeout", "a", "b", "slow"),
		{
			Name: "a rolling restart without static membership", setUp: three(),
			provoke: func(ctx context.Context, g *Group) {
				for i, name := range []string{"a", "b", "c"} {
					xtime.Sleep(ctx, 3*time.Second)
					g.started()[i].Leave()
					xtime.Sleep(ctx, 2*time.Second)
					g.Start(name)
				}
			},
			cause: explain.RollingRestart, says: "3 members",
		},
		{
			Name: "a session that expires", setUp: three(kgo.SessionTimeout(10 * time.Second)),
			provoke: func(ctx context.Context, g *Group) {
				xtime.Sleep(ctx, 8*time.Second)
				g.started()[1].setCut(true)
			},
			cause: explain.SessionExpired, says: `"b`,
		},
		{
			Name: "a static member that restarts too late", setUp: threeStatic(),
			provoke: func(ctx context.Context, g *Group) {
				xtime.Sleep(ctx, 4*time.Second)
				g.started()[1].Leave()
				xtime.Sleep(ctx, 14*time.Second)
				g.startStatic("b")
			},
			cause: explain.SessionExpired, says: `"instance-b"`,
		},
		{
			// Kafka writes a record of the same generation, with the time at which the group became stable.
			Name: "a static member that restarts in time", setUp: threeStatic(kgo.SessionTimeout(15 * time.Second)),
			provoke: func(ctx context.Context, g *Group) {
				xtime.Sleep(ctx, 8*time.Second)
				// Restart a follower, because a restarted leader triggers a rebalance.
				i := slices.IndexFunc(g.started(), func(w *Worker) bool { return !w.hooks.Leading() })
				g.started()[i].Leave()
				g.startStatic([]string{"a", "b", "c"}[i], kgo.SessionTimeout(15*time.Second))
			},
			cause: explain.Fine, says: "did not rebalance",
		},
		{
			Name: "a static member that restarts repeatedly", setUp: threeStatic(kgo.SessionTimeout(15 * time.Second)),
			provoke: func(ctx context.Context, g *Group) {
				for range 4 {
					xtime.Sleep(ctx, 5*time.Second)
					started := g.started()
					started[len(started)-1].Leave()
					g.startStatic("c", kgo.SessionTimeout(15*time.Second))
				}
			},
			cause: explain.LeavesRepeatedly, says: `"instance-c" restarts`,
		},
		{
			Name: "a member whose protocols do not match", setUp: three(),
			provoke: func(ctx context.Context, g *Group) {
				xtime.Sleep(ctx, 3*time.Second)
				g.startWith("stranger", protocols(assign.Range()))
			},
			cause: explain.ProtocolMismatch, says: "stranger", missedBy: []Source{fromPolls, fromLog},
		},
		{
			Name: "a subscription that changes", setUp: three(),
			provoke: func(ctx context.Context, g *Group) {
				other := g.env.NewTopic(2)
				xtime.Sleep(ctx, 4*time.Second)
				g.started()[0].client.AddConsumeTopics(other)
			},
			cause: explain.SubscriptionChanged, says: "changed its subscription",
		},
		{
			Name: "partitions that are added", setUp: three(),
			provoke: func(ctx context.Context, g *Group) {
				xtime.Sleep(ctx, 5*time.Second)
				g.env.SetPartitions(g.Topic, Partitions+3)
			},
			cause: explain.PartitionsChanged, says: "partition count of a subscribed topic changed",
		},
		{
			Name: "metadata that a plain leader cannot decode", provoke: joinGarbled,
			setUp: func(g *Group) {
				g.startPlain("a")
				g.startPlain("b")
				g.AwaitMembers(2)
			},
			cause: explain.UnreadableMetadata, says: "garbled", missedBy: []Source{fromLog}, warning: "lost",
		},
		{
			Name: "metadata that a groupkit leader isolates", provoke: joinGarbled,
			setUp: func(g *Group) {
				g.Start("a")
				g.Start("b")
				g.AwaitMembers(2)
			},
			cause: explain.UnreadableMetadata, says: "garbled",
		},
		{
			Name: "a leader that is slow to assign", defaultLimits: true,
			setUp: func(g *Group) {
				for _, name := range []string{"a", "b", "c"} {
					g.startSlowAssignor(name)
				}
				g.AwaitMembers(3)
			},
			provoke: func(ctx context.Context, g *Group) {
				xtime.Sleep(ctx, 3*time.Second)
				g.assignTime.Store(int64(7 * time.Second)) // 10 s or more would look like a missing assignment
				g.startSlowAssignor("d")
			},
			cause: explain.SlowPlan, says: "to compute the assignment",
		},
		{
			Name: "members that prefer different assignors",
			setUp: func(g *Group) {
				for _, name := range []string{"a", "b"} {
					g.startWith(name, protocols(assign.Range(), assign.RoundRobin()))
				}
				g.AwaitMembers(2)
			},
			provoke: func(ctx context.Context, g *Group) {
				xtime.Sleep(ctx, 2*time.Second)
				for _, name := range []string{"c", "d", "e"} {
					g.startWith(name, protocols(assign.RoundRobin(), assign.Range()))
				}
				xtime.Sleep(ctx, 12*time.Second)
				for _, w := range g.started()[2:] {
					w.Leave()
				}
			},
			cause: explain.ProtocolMismatch, says: "prefer different assignors",
		},
		{
			Name: "two causes at once", setUp: thirdBlocks, defaultLimits: true,
			provoke: func(ctx context.Context, g *Group) {
				g.started()[2].batchTime.Store(int64(7 * time.Second))
				flap(ctx, g)
			},
			duration: 80 * time.Second, // three joins, each of which waits for the slow member
			cause:    explain.LeavesRepeatedly, also: []explain.Cause{explain.SlowToRejoin},
			// The flapper may get the same partition each time, and leave before it commits. The group may
			// also be rebalancing at every poll.
			effects: []explain.Cause{explain.Stalled, explain.StuckRebalance},
		},
	}
}

func kip848Cases() []Case {
	kip848 := kgo.ServerSideBalancer()
	return []Case{
		{
			Name: "a group that is partly migrated to KIP-848",
			setUp: func(g *Group) {
				g.Start("classic")
				g.AwaitMembers(1)
				g.startPlain("modern", kip848)
			},
			cause: explain.BetweenTypes, says: "partly migrated",
		},
		{
			Name: "a KIP-848 member that is slow between polls",
			setUp: func(g *Group) {
				g.startPlain("a", kip848)
				g.startPlain("slow", kip848, kgo.BlockRebalanceOnPoll())
				g.AwaitMembers(2)
			},
			provoke: func(ctx context.Context, g *Group) {
				slow := g.started()[1]
				slow.slowDown(ctx, 20*time.Second)
				slow.batchTime.Store(0)
				g.startPlain("d", kip848)
			},
			cause: explain.SlowToRejoin, says: `the client "slow"`, missedBy: []Source{fromLog, fromEvents},
		},
		{
			Name: "a KIP-848 member that stays slow",
			setUp: func(g *Group) {
				g.startPlain("a", kip848)
				g.startPlain("slow", kip848, kgo.BlockRebalanceOnPoll())
				g.AwaitMembers(2)
			},
			provoke: func(ctx context.Context, g *Group) {
				g.started()[1].slowDown(ctx, 20*time.Second)
				g.startPlain("d", kip848)
			},
			cause: explain.SlowToRejoin, says: `the client "slow"`, missedBy: []Source{fromLog, fromEvents},
		},
		{
			Name: "a KIP-848 member that is slow to revoke",
			setUp: func(g *Group) {
				g.startPlain("a", kip848)
				g.AwaitMembers(1) // so that the next member revokes nothing yet
				g.startPlain("slow", kip848, kgo.OnPartitionsRevoked(func(ctx context.Context, _ *kgo.Client, _ map[string][]int32) {
					xtime.Sleep(ctx, time.Duration(g.revokeTime.Swap(0)))
				}))
				g.AwaitMembers(2)
			},
			provoke: func(ctx context.Context, g *Group) {
				xtime.Sleep(ctx, 3*time.Second)
				g.revokeTime.Store(int64(15 * time.Second))
				g.startPlain("d", kip848)
			},
			cause: explain.SlowToRejoin, says: `the client "slow"`, missedBy: []Source{fromLog, fromEvents},
		},
		{
			Name: "a KIP-848 group that is scaled",
			setUp: func(g *Group) {
				for _, name := range []string{"a", "b", "c"} {
					g.startPlain(name, kip848)
				}
				g.AwaitMembers(3)
			},
			provoke: func(ctx context.Context, g *Group) {
				xtime.Sleep(ctx, 2*time.Second)
				for _, name := range []string{"d", "e", "f"} {
					g.startPlain(name, kip848)
				}
				xtime.Sleep(ctx, 14*time.Second)
				g.started()[0].Leave()
			},
			cause: explain.Fine, says: "not back by the end of the observed period",
		},
	}
}
