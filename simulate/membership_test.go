package simulate

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/groupkit/groupkit/internal/testutil/greynet"
	"github.com/groupkit/groupkit/member"
)

// withoutKIP848 makes a client fall back to the classic protocol, as it does on older brokers.
func withoutKIP848() kgo.Opt {
	versions := kversion.Stable()
	versions.SetMaxKeyVersion(int16(kmsg.ConsumerGroupHeartbeat), -1)
	return kgo.MaxVersions(versions)
}

// The member started before the brokers supported KIP-848, so it fell back to the classic protocol.
// The subtest "classic" is the control.
func TestReadmissionIsDetectedAfterAFallback(t *testing.T) {
	for _, protocol := range []member.GroupProtocol{member.ClassicProtocol, member.ConsumerProtocol} {
		t.Run(protocol.String(), func(t *testing.T) {
			simulate(t, Setup{Topics: map[string]int32{"t": 1}}, func(t *T, c *Cluster) {
				c.CheckCommits()
				c.Produce("t", 100*time.Millisecond)
				a := c.Host("a")
				a.Join(member.Config{GroupProtocol: protocol, Client: []kgo.Opt{
					withoutKIP848(), kgo.SessionTimeout(10 * time.Second), kgo.HeartbeatInterval(time.Second),
				}}, Work(time.Second))
				time.Sleep(10 * time.Second)
				kip848 := member.Config{GroupProtocol: member.ConsumerProtocol}
				c.Host("b").Join(kip848, Work(100*time.Millisecond))
				time.Sleep(5 * time.Second)
				var stalled atomic.Bool
				a.OnRequest(func(_ *greynet.Conn, key kmsg.Key) {
					if key == kmsg.JoinGroup && !stalled.Swap(true) {
						a.Up.Hold(25 * time.Second)
						time.Sleep(25 * time.Second)
					}
				})
				c.Host("c").Join(kip848, Work(100*time.Millisecond))
				time.Sleep(time.Minute)
			})
		})
	}
}

// The group is converted, evicts and readmits the member, and is classic again before the member gets a response.
func TestReadmissionIsDetectedAfterAnUnnoticedConversion(t *testing.T) {
	simulate(t, Setup{Topics: map[string]int32{"t": 1}}, func(t *T, c *Cluster) {
		c.CheckCommits()
		c.Produce("t", 100*time.Millisecond)
		a := c.Host("a")
		var joinsLate atomic.Bool
		cfg := member.Config{MaxBatch: 10, Client: []kgo.Opt{kgo.SessionTimeout(10 * time.Second), kgo.HeartbeatInterval(time.Second)}}
		cfg.OnEvent = func(e member.Event) {
			if e.Kind == member.EventJoining && joinsLate.Swap(false) {
				a.Up.Hold(25 * time.Second)
				a.Down.Hold(30 * time.Second)
			}
		}
		var committedByB, repeated atomic.Int64
		m := a.Join(cfg, func(_ context.Context, records []*kgo.Record) error {
			for _, r := range records {
				if r.Offset < committedByB.Load() {
					repeated.Add(1)
				}
			}
			return nil
		})
		time.Sleep(10 * time.Second)
		joinsLate.Store(true)
		m.Client().ForceRebalance()
		time.Sleep(time.Second)
		b := c.Host("b").Join(member.Config{GroupProtocol: member.ConsumerProtocol}, func(_ context.Context, records []*kgo.Record) error {
			committedByB.Store(records[len(records)-1].Offset) // by Close at the latest
			return nil
		})
		time.Sleep(26 * time.Second)
		if err := b.Close(context.Background()); err != nil {
			t.Fatal(err)
		}
		a.Break()
		time.Sleep(30 * time.Second)
		if len(m.Partitions()) != 1 || repeated.Load() > 0 {
			t.Errorf("a has %d partitions and handled %d committed records again, want 1 and 0", len(m.Partitions()), repeated.Load())
		}
	})
}

// An operator raises the group's session timeout while a member cannot reach the coordinator.
func TestRaisedSessionTimeoutExtendsNoRunningLease(t *testing.T) {
	simulate(t, Setup{Brokers: 3}, func(t *T, c *Cluster) {
		cfg := member.Config{GroupProtocol: member.ConsumerProtocol}
		c.Produce("t", time.Second)
		c.Host("a").Join(cfg, Work(time.Second))
		b := c.Host("b")
		b.Join(cfg, Work(time.Hour))
		time.Sleep(63 * time.Second)
		cut := time.Now()
		b.Slow(address(c.Coordinator()), 3*time.Minute)
		time.Sleep(10 * time.Second)
		c.SetGroupConfig("g", map[string]string{"consumer.session.timeout.ms": "60000"})
		time.Sleep(2 * time.Minute)
		c.handling.wantTakeover("b", "a", cut)
		b.Heal()
		b.Break()
		time.Sleep(4 * time.Minute)
	})
}

// The leader crashes, and its successor's network stalls during the rebalance.
func TestElectionStateRecoversFromAnExpiryInARebalance(t *testing.T) {
	for stall := 8 * time.Second; stall <= 18*time.Second; stall += 2 * time.Second {
		t.Run(stall.String(), func(t *testing.T) {
			simulate(t, Setup{}, func(t *T, c *Cluster) {
				first, second := c.Host("first"), c.Host("second")
				first.Elect("e", member.ElectionConfig{})
				time.Sleep(5 * time.Second)
				e := second.Elect("e", member.ElectionConfig{})
				time.Sleep(10 * time.Second)
				first.Kill()
				c.Host("observer").Elect("e", member.ElectionConfig{Observer: true})
				time.Sleep(2 * time.Second)
				second.Cut(stall)
				time.Sleep(time.Minute)
				if !e.Leading() || e.State() != member.StateLeading {
					t.Errorf("got Leading %t in the state %s, want true and leading", e.Leading(), e.State())
				}
			})
		})
	}
}

// The coordinator freezes for almost a session timeout while the leader closes.
func TestElectionClosesIfItsLastRebalanceOutlastsTheLease(t *testing.T) {
	simulate(t, Setup{Brokers: 3}, func(t *T, c *Cluster) {
		cfg := member.ElectionConfig{TakeoverDelay: 10 * time.Second}
		host := c.Host("a")
		a := host.Elect("e", cfg)
		time.Sleep(5 * time.Second)
		c.Host("b").Elect("e", cfg)
		time.Sleep(30 * time.Second)
		time.AfterFunc(9700*time.Millisecond, c.Freeze(c.Coordinator(), time.Hour, 0))
		ctx, cancel := context.WithTimeout(context.Background(), 10*time.Minute)
		defer cancel()
		if err := a.Close(ctx); err != nil {
			t.Errorf("Close returned %v after 10 minutes, want nil", err)
			host.Kill()
		}
		time.Sleep(time.Minute)
	})
}

// A static member's first JoinGroup waits for a crashed member. Much later, another process takes its ID.
func TestFencingIsPromptLongAfterASlowFirstJoin(t *testing.T) {
	simulate(t, Setup{}, func(t *T, c *Cluster) {
		static := func(id string) member.Config { return member.Config{Client: []kgo.Opt{kgo.InstanceID(id)}} }
		c.Host("leader").Join(static("leader"), nil)
		time.Sleep(10 * time.Second)
		other := c.Host("other")
		other.Join(static("other"), nil)
		time.Sleep(10 * time.Second)
		other.Kill()
		old := c.Host("old").Join(static("x"), nil)
		time.Sleep(20 * time.Minute)
		began := time.Now()
		c.Host("new").Join(static("x"), nil)
		err := old.Wait()
		if took := time.Since(began); took > 10*time.Second || !errors.Is(err, member.ErrFenced) {
			t.Errorf("Run returned after %s, want ErrFenced within 10 s: %v", took, err)
		}
	})
}
