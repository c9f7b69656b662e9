package simulate

import (
	"context"
	"errors"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/internal/testutil/capture"
	"github.com/groupkit/groupkit/member"
)

// A classic member's Close takes longer than its session. Kafka does not wait for it if the group is converted
// meanwhile, so the member cancels it. Revocations before and after a conversion are not canceled.
func TestAConversionCancelsADrain(t *testing.T) {
	const heartbeat = time.Second
	classic := func(opts ...kgo.Opt) member.Config {
		return member.Config{Client: append(opts, kgo.SessionTimeout(6*time.Second), kgo.HeartbeatInterval(heartbeat))}
	}
	kip848 := func(opts ...kgo.Opt) member.Config {
		return member.Config{GroupProtocol: member.ConsumerProtocol, Client: opts}
	}
	for name, test := range map[string]struct {
		second   member.Config  // starts the revocation
		third    *member.Config // joins during it
		replaces bool           // the third replaces the second
		fallback bool           // the draining member has fallen back from KIP-848
		want     error
	}{
		"to KIP-848":           {second: classic(), third: new(kip848()), want: member.ErrLost},
		"back to classic":      {second: kip848(kgo.InstanceID("i")), third: new(classic(kgo.InstanceID("i"))), replaces: true, want: member.ErrLost},
		"fallback, to KIP-848": {fallback: true, second: classic(), third: new(kip848()), want: member.ErrLost},
		"fallback, converted":  {fallback: true, second: kip848(), want: member.ErrRevoked},
		"no conversion":        {second: classic(), want: member.ErrRevoked},
		"after the conversion": {second: kip848(), want: member.ErrRevoked},
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, Setup{Topics: map[string]int32{"t": 6}}, func(t *T, c *Cluster) {
				if test.third != nil {
					c.handling.allowed = func(string, string, string) time.Duration { return heartbeat }
				}
				const closes = 12 // a conversion back to classic also interrupts the lease, which closes the other handlers
				closing := make(chan struct{}, closes)
				ended := make(chan error, closes)
				first := classic()
				if test.fallback {
					first = kip848(classic(withoutKIP848()).Client...)
				}
				c.Host("a").JoinPartitions(first, Stateful{Close: func(ctx context.Context, cause error) error {
					closing <- struct{}{}
					if Work(14*time.Second)(ctx, nil) != nil {
						cause = context.Cause(ctx)
					}
					ended <- cause
					return nil
				}})
				time.Sleep(10 * time.Second)
				second := c.Host("b").JoinPartitions(test.second, Stateful{})
				<-closing
				time.Sleep(3 * heartbeat / 2)
				if test.replaces {
					shut(t, second)
				}
				if test.third != nil {
					c.Host("c").JoinPartitions(*test.third, Stateful{})
				}
				if cause := <-ended; !errors.Is(cause, test.want) {
					t.Errorf("Close ended with the cause %v, want %v", cause, test.want)
				}
				time.Sleep(2 * time.Minute)
				if open := c.owners.unclosed(); len(open) != 6 {
					t.Errorf("got the open handlers %+v, want 6", open)
				}
			})
		})
	}
}

// Kafka clears all assignments if a rebalance restarts before the leader's SyncGroup. A conversion then takes
// every partition for free, although its cooperative owner still has a session.
func TestAConversionAfterAnInterruptedRebalanceReassignsOwnedPartitions(t *testing.T) {
	for name, interrupted := range map[string]bool{"interrupted": true, "not interrupted": false} {
		t.Run(name, func(t *testing.T) {
			simulate(t, Setup{}, func(t *T, c *Cluster) {
				host := c.Host("a")
				cut := sync.OnceFunc(func() { host.Cut(30 * time.Second) })
				owner := host.Join(member.Config{HooksConfig: member.HooksConfig{OnPlan: func(_ context.Context, r member.Rebalance) (assign.Plan, error) {
					if len(r.Problem.Members) > 1 {
						cut()
					}
					return r.Proposed, nil
				}}}, nil)
				time.Sleep(10 * time.Second)
				c.Host("b").Join(member.Config{}, nil)
				if time.Sleep(5 * time.Second); interrupted {
					c.Host("c").Join(member.Config{}, nil)
					time.Sleep(time.Second)
				}
				converter := c.Host("d").Join(member.Config{GroupProtocol: member.ConsumerProtocol}, nil)
				time.Sleep(10 * time.Second)
				if kept, taken := owner.Health().Owned, converter.Health().Owned; kept != 4 || (taken > 0) != interrupted {
					t.Errorf("the owner has %d partitions and the KIP-848 member %d, want 4, and an overlap: %t", kept, taken, interrupted)
				}
				time.Sleep(time.Minute)
			})
		})
	}
}

// An owner that is waiting for that restarted rebalance learns of the conversion, which fails its JoinGroup. It
// must stop its handlers then, because its next assignment may come much later than that of the new owner.
func TestAConversionAfterAnInterruptedRebalanceStopsTheHandlersOfAWaitingOwner(t *testing.T) {
	simulate(t, Setup{}, func(t *T, c *Cluster) {
		planning := make(chan struct{})
		delayPlan := sync.OnceFunc(func() {
			close(planning)
			time.Sleep(2 * time.Second)
		})
		var cfg member.Config
		cfg.OnPlan = func(_ context.Context, r member.Rebalance) (assign.Plan, error) {
			if len(r.Problem.Members) > 1 {
				delayPlan()
			}
			return r.Proposed, nil
		}
		host := c.Host("a")
		owner := host.JoinPartitions(cfg, Stateful{})
		time.Sleep(10 * time.Second)
		slow := c.Host("b")
		follower := slow.JoinPartitions(member.Config{}, Stateful{})
		<-planning
		third, converter := restartAndConvert(c, host, slow)
		awaitOwned(t, 1, owner, follower, third, converter)
	})
}

// If the owner's JoinGroup arrives after the conversion, it succeeds. The owner must not drain and commit then.
func TestAConversionAfterAnInterruptedRebalanceStopsTheHandlersOfALateOwner(t *testing.T) {
	simulate(t, Setup{}, func(t *T, c *Cluster) {
		const late = 20 * time.Second
		c.handling.allowed = func(string, string, string) time.Duration { return late }
		host := c.Host("a")
		planning := make(chan struct{})
		delayPlan := sync.OnceFunc(func() {
			close(planning)
			time.Sleep(2 * time.Second)
			host.DelayJoins(late)
		})
		var cfg member.Config
		cfg.OnPlan = func(_ context.Context, r member.Rebalance) (assign.Plan, error) {
			if len(r.Problem.Members) > 1 {
				delayPlan()
			}
			return r.Proposed, nil
		}
		var causes capture.Events[error]
		owner := host.JoinPartitions(cfg, Stateful{Close: func(_ context.Context, cause error) error {
			causes.Add(cause)
			return nil
		}})
		time.Sleep(10 * time.Second)
		follower := c.Host("b").JoinPartitions(member.Config{}, Stateful{})
		<-planning
		third := c.Host("c").JoinPartitions(member.Config{}, Stateful{})
		time.Sleep(5 * time.Second)
		converter := c.Host("d").JoinPartitions(member.Config{GroupProtocol: member.ConsumerProtocol}, Stateful{})
		time.Sleep(late)

		awaitOwned(t, 1, owner, follower, third, converter)
		lost := causes.Where(func(cause error) bool { return errors.Is(cause, member.ErrLost) })
		if len(lost) != 4 {
			t.Errorf("got the causes %v, want ErrLost for all 4 partitions", causes.All())
		}
	})
}

// This owner never saw the first attempt of the rebalance, because its JoinGroup response was lost.
func TestAConversionAfterAnInterruptedRebalanceStopsTheHandlersOfAnOwnerThatMissedIt(t *testing.T) {
	simulate(t, Setup{}, func(t *T, c *Cluster) {
		host := c.Host("a")
		owner := host.JoinPartitions(member.Config{}, Stateful{})
		time.Sleep(10 * time.Second)
		host.SetLatency(200*time.Millisecond, 0) // the follower gets its response first

		syncing := make(chan struct{})
		noteSyncing := sync.OnceFunc(func() { close(syncing) })
		var cfg member.Config
		cfg.OnEvent = func(e member.Event) {
			if e.Kind == member.EventSyncing {
				noteSyncing()
			}
		}
		slow := c.Host("b")
		follower := slow.JoinPartitions(cfg, Stateful{})
		<-syncing
		host.DelayJoins(2 * time.Second)
		host.Break()
		host.SetLatency(roundTrip, 0)
		third, converter := restartAndConvert(c, host, slow)
		awaitOwned(t, 1, owner, follower, third, converter)
	})
}

// restartAndConvert restarts the current rebalance with a third member, and then adds a KIP-848 member. It checks that
// the handlers on host "a" have stopped when that member takes over.
func restartAndConvert(c *Cluster, host, slow *Host) (third, converter *Member) {
	slow.DelayJoins(20 * time.Second) // keeps the next rebalance waiting
	third = c.Host("c").JoinPartitions(member.Config{}, Stateful{})
	time.Sleep(5 * time.Second)

	began := time.Now()
	host.DelayJoins(10 * time.Second)
	converter = c.Host("d").JoinPartitions(member.Config{GroupProtocol: member.ConsumerProtocol}, Stateful{})
	time.Sleep(5 * time.Second)
	c.handling.wantTakeover("a", "d", began)
	return third, converter
}

// A group with server-side assignment starts a timer when it tells a classic member to rejoin. The timer survives a
// conversion to the classic protocol and the rebalance after it, and evicts the member after the next conversion.
func TestConversionLeavesAJoinTimerThatNoLeaseOutlives(t *testing.T) {
	for name, interrupted := range map[string]bool{"during a rebalance": true, "in a stable group": false} {
		t.Run(name, func(t *testing.T) {
			simulate(t, Setup{}, func(t *T, c *Cluster) {
				kip848 := member.Config{GroupProtocol: member.ConsumerProtocol}
				host := c.Host("a")
				owner := host.Join(member.Config{Client: []kgo.Opt{kgo.SessionTimeout(45 * time.Second), kgo.RebalanceTimeout(90 * time.Second)}}, nil)
				time.Sleep(10 * time.Second)
				first := c.Host("b").Join(kip848, nil)
				time.Sleep(30 * time.Second)

				began := time.Now()
				if interrupted {
					host.DelayJoins(6 * time.Second)
					second := c.Host("c").Join(kip848, nil)
					time.Sleep(4 * time.Second)
					shut(t, second)
				}
				shut(t, first)

				time.Sleep(time.Until(began.Add(75 * time.Second)))
				host.Cut(30 * time.Second) // shorter than the lease
				successor := c.Host("d").Join(kip848, nil)
				time.Sleep(28 * time.Second)
				evicted := successor.Health().Owned == 4
				if lease := owner.Health().Lease; evicted != interrupted || evicted == (lease > 0) {
					t.Errorf("got an eviction: %t, and a lease of %s; want %t, and a lease only without an eviction", evicted, lease, interrupted)
				}
				time.Sleep(time.Minute)
				if h := owner.Health(); !h.Ready() || h.Owned != 2 {
					t.Errorf("the classic member is %v, want it ready with 2 partitions", h)
				}
			})
		})
	}
}
