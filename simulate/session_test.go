package simulate

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/member"
)

// A member was cut off for longer than its session and lost its partitions. It reconnects while the restarted
// coordinator is loading the group, and so accepts every heartbeat.
func TestALoadingCoordinatorAcknowledgesAnybody(t *testing.T) {
	simulate(t, Setup{}, func(t *T, c *Cluster) {
		cfg := member.Config{Client: []kgo.Opt{kgo.SessionTimeout(6 * time.Second), kgo.HeartbeatInterval(time.Second)}}
		c.Produce("t", 100*time.Millisecond)
		c.Host("a").Join(cfg, Work(time.Second))
		time.Sleep(10 * time.Second)
		b := c.Host("b")
		b.Join(cfg, Work(time.Second))
		time.Sleep(10 * time.Second)
		cut := time.Now()
		b.Cut(7500 * time.Millisecond)
		time.Sleep(7400 * time.Millisecond)
		c.Move(0, 15*time.Second)
		time.Sleep(time.Minute)
		c.handling.wantTakeover("b", "a", cut)
	})
}

// The session timeout of a KIP-848 group is lowered while members run, and one is cut off.
func TestTheSessionTimeoutIsLowered(t *testing.T) {
	simulate(t, Setup{}, func(t *T, c *Cluster) {
		c.SetGroupConfig("g", map[string]string{"consumer.session.timeout.ms": "60000"})
		cfg := member.Config{GroupProtocol: member.ConsumerProtocol}
		c.Produce("t", time.Second)
		c.Host("a").Join(cfg, Work(time.Second))
		b := c.Host("b")
		b.Join(cfg, Work(time.Hour))
		time.Sleep(time.Minute)
		c.SetGroupConfig("g", map[string]string{"consumer.session.timeout.ms": "45000"})
		time.Sleep(time.Hour)
		cut := time.Now()
		b.Cut(5 * time.Minute)
		time.Sleep(5 * time.Minute)
		c.handling.wantTakeover("b", "a", cut)
	})
}

// Brokers with KIP-848 disabled still report its session timeout.
func TestTheSessionTimeoutOfAMemberThatFellBack(t *testing.T) {
	simulate(t, Setup{
		Config: map[string]string{"group.coordinator.rebalance.protocols": "classic"},
	}, func(t *T, c *Cluster) {
		cfg := member.Config{
			GroupProtocol: member.ConsumerProtocol,
			Client:        []kgo.Opt{kgo.SessionTimeout(6 * time.Second), kgo.HeartbeatInterval(time.Second)},
		}
		c.Produce("t", 100*time.Millisecond)
		c.Host("a").Join(cfg, Work(time.Second))
		time.Sleep(10 * time.Second)
		b := c.Host("b")
		b.Join(cfg, Work(time.Hour))
		time.Sleep(10 * time.Second)
		cut := time.Now()
		b.Cut(time.Minute)
		time.Sleep(time.Minute)
		c.handling.wantTakeover("b", "a", cut)
	})
}

// A KIP-848 member is evicted one rebalance timeout after the coordinator requested a revocation, regardless of
// its heartbeats. It is cut off before it can acknowledge the revocation.
func TestAMemberIsCutOffWhileItRevokes(t *testing.T) {
	for name, trouble := range map[string]func(*Cluster){
		"as it drains them": func(c *Cluster) {
			time.Sleep(20 * time.Second)
		},
		"before it learns of the revocation, because writes time out": func(c *Cluster) {
			c.SlowReplication(8 * time.Second)
			time.Sleep(45 * time.Second)
			c.SlowReplication(0)
		},
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, Setup{}, func(t *T, c *Cluster) {
				c.SetGroupConfig("g", map[string]string{"consumer.session.timeout.ms": "60000"})
				cfg := member.Config{GroupProtocol: member.ConsumerProtocol, DrainTimeout: 20 * time.Second}
				c.Produce("t", time.Second)
				a := c.Host("a").Join(cfg, func(ctx context.Context, records []*kgo.Record) error {
					if records[0].Partition == 0 {
						return nil // heartbeats wait for its commits
					}
					return Work(time.Hour)(ctx, records)
				})
				time.Sleep(59 * time.Second)
				b := c.Host("b").Join(cfg, Work(time.Second))
				trouble(c)
				if fenced := a.Events(member.EventFenced); len(fenced) > 0 {
					t.Errorf("a was fenced (%v), want it to continue until it could be evicted", fenced)
				}
				a.host.Cut(3 * time.Minute)
				time.Sleep(2 * time.Minute)
				if has := len(b.Partitions()); has != 4 {
					t.Errorf("b has %d partitions, want 4", has)
				}
			})
		})
	}
}

// A member that revokes in time, or has a few heartbeats time out, keeps its other partitions.
func TestAMemberThatRevokesInTimeIsNotFenced(t *testing.T) {
	simulate(t, Setup{}, func(t *T, c *Cluster) {
		cfg := member.Config{GroupProtocol: member.ConsumerProtocol, DrainTimeout: 20 * time.Second}
		c.Produce("t", time.Second)
		a := c.Host("a").Join(cfg, Work(time.Hour))
		for _, name := range []string{"b", "c", "d"} {
			time.Sleep(15 * time.Second)
			c.Host(name).Join(cfg, nil)
		}
		time.Sleep(2 * time.Minute)
		c.SlowReplication(8 * time.Second)
		time.Sleep(25 * time.Second)
		c.SlowReplication(0)
		time.Sleep(2 * time.Minute)
		if fenced := a.Events(member.EventFenced); len(fenced) > 0 || len(a.Partitions()) != 1 {
			t.Errorf("a has %d partitions and the fenced events %v, want 1 and none", len(a.Partitions()), fenced)
		}
	})
}

// Assignments follow each other, each with a drain, and the members check their lease less often than they send
// heartbeats.
func TestAssignmentsInARowFenceNobody(t *testing.T) {
	for _, interval := range []time.Duration{3 * time.Second, 10 * time.Second, 15 * time.Second} {
		t.Run(interval.String(), func(t *testing.T) {
			simulate(t, Setup{Topics: map[string]int32{"t": 60}}, func(t *T, c *Cluster) {
				cfg := member.Config{GroupProtocol: member.ConsumerProtocol, DrainTimeout: 20 * time.Second, Client: []kgo.Opt{kgo.HeartbeatInterval(interval)}}
				c.Produce("t", 5*time.Second)
				members := []*Member{c.Host("slow").Join(cfg, Work(time.Hour))}
				time.Sleep(31 * time.Second)
				for i := range 4 {
					members = append(members, c.Host(fmt.Sprint("m", i)).Join(cfg, nil))
					time.Sleep(18 * time.Second)
				}
				time.Sleep(time.Minute)
				for _, m := range members {
					if fenced := m.Events(member.EventFenced); len(fenced) > 0 {
						t.Errorf("%s got the fenced events %v, want none", m.host.Name, fenced)
					}
				}
			})
		})
	}
}
