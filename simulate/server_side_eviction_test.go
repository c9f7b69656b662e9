package simulate

import (
	"context"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/internal/testutil/greynet"
	"github.com/groupkit/groupkit/member"
)

// A group with server-side assignment evicts a member whose JoinGroup is late, and reassigns its partition. When
// the request arrives, the member is readmitted under its old ID without an error, and revokes a partition that it
// lost long ago.
func TestAKIP848GroupEvictsAndReadmitsAClassicMember(t *testing.T) {
	simulate(t, Setup{Topics: map[string]int32{"t": 1}}, func(t *T, c *Cluster) {
		c.CheckCommits()
		var left atomic.Bool
		c.onResponse = func(e exchange) { left.CompareAndSwap(false, e.key() == kmsg.LeaveGroup) }
		c.Produce("t", 100*time.Millisecond)
		cfg := member.Config{Client: []kgo.Opt{kgo.SessionTimeout(10 * time.Second), kgo.HeartbeatInterval(time.Second)}}
		var joinsLate atomic.Bool
		a, late := c.Host("a"), cfg
		late.OnEvent = func(e member.Event) {
			if e.Kind == member.EventJoining && joinsLate.CompareAndSwap(true, false) {
				a.Up.Hold(25 * time.Second)
			}
		}
		m := a.Join(late, Work(time.Second))
		time.Sleep(10 * time.Second)
		c.Host("kip848").Join(member.Config{GroupProtocol: member.ConsumerProtocol}, Work(100*time.Millisecond))
		time.Sleep(5 * time.Second) // a later JoinGroup would need a new connection, and fail
		joinsLate.Store(true)
		c.Host("b").Join(cfg, Work(100*time.Millisecond)) // makes a rejoin
		time.Sleep(time.Minute)
		if lost := m.Events(member.EventLost); len(lost) != 1 || !strings.Contains(lost[0].Err.Error(), "may have evicted and readmitted the member") || m.State() != member.StateLeaderless {
			t.Errorf("a is %s after the losses %v, want it leaderless after one eviction", m.State(), lost)
		}
		if left.Load() {
			t.Errorf("a sent a LeaveGroup, want none: it could arrive after a has rejoined under the same ID")
		}
	})
}

// No heartbeat of the member succeeds before its eviction, so it handles nothing. Its start offset is outdated anyway.
func TestReadmissionIsDetectedBeforeTheFirstHeartbeat(t *testing.T) {
	simulate(t, Setup{Topics: map[string]int32{"t": 1, "u": 1}}, func(t *T, c *Cluster) {
		c.CheckCommits()
		c.Produce("t", 100*time.Millisecond)
		c.Host("keeper").Join(member.Config{GroupProtocol: member.ConsumerProtocol, Topics: []string{"u"}}, nil)
		time.Sleep(10 * time.Second)

		a := c.Host("a")
		healed := time.Now().Add(25 * time.Second)
		a.OnRequest(func(conn *greynet.Conn, key kmsg.Key) {
			if key == kmsg.Heartbeat {
				conn.Up.Hold(time.Until(healed))
				conn.Up.Wait(conn.Broken())
			}
		})
		m := a.Join(member.Config{Client: []kgo.Opt{kgo.SessionTimeout(10 * time.Second), kgo.HeartbeatInterval(time.Second)}}, Work(time.Second))
		time.Sleep(500 * time.Millisecond)
		a.DelayJoins(time.Until(healed))
		m.Client().ForceRebalance()

		time.Sleep(12 * time.Second)
		between := c.Host("b").Join(member.Config{GroupProtocol: member.ConsumerProtocol}, nil)
		time.Sleep(10 * time.Second)
		shut(t, between)
		time.Sleep(time.Minute)
		if lost := m.Events(member.EventLost); len(lost) != 1 {
			t.Errorf("got the losses %v, want one", lost)
		}
		c.handling.wantTakeover("b", "a", healed)
	})
}

// The readmitted member is the last one left, so the group is classic again when the member syncs, and elects it.
func TestReadmissionIsDetectedAfterTheGroupReturnsToClassic(t *testing.T) {
	simulate(t, Setup{Topics: map[string]int32{"t": 1}}, func(t *T, c *Cluster) {
		c.CheckCommits()
		c.Produce("t", 100*time.Millisecond)
		cfg := member.Config{Client: []kgo.Opt{kgo.SessionTimeout(10 * time.Second), kgo.HeartbeatInterval(time.Second)}}
		var joinsLate atomic.Bool
		a, late := c.Host("a"), cfg
		late.OnEvent = func(e member.Event) {
			if e.Kind == member.EventJoining && joinsLate.CompareAndSwap(true, false) {
				a.Up.Hold(25 * time.Second)
				a.Down.Hold(30 * time.Second)
			}
		}
		m := a.Join(late, Work(time.Second))
		time.Sleep(10 * time.Second)
		converts := c.Host("kip848").Join(member.Config{GroupProtocol: member.ConsumerProtocol}, nil)
		time.Sleep(5 * time.Second)
		joinsLate.Store(true)
		b := c.Host("b").Join(cfg, nil)
		time.Sleep(27 * time.Second) // a's JoinGroup has arrived, but not the response
		for _, other := range []*Member{b, converts} {
			if err := other.Close(context.Background()); err != nil {
				t.Fatal(err)
			}
		}
		a.Break() // the JoinGroup is repeated, in the classic group
		time.Sleep(20 * time.Second)
		if lost := m.Events(member.EventLost); len(lost) != 1 || !strings.Contains(lost[0].Err.Error(), "may have evicted and readmitted the member") {
			t.Errorf("got the losses %v, want one for the readmission", lost)
		}
		if !m.Leading() || len(m.Partitions()) != 1 {
			t.Errorf("a is %s with %d partitions, want it to lead and own the partition", m.State(), len(m.Partitions()))
		}
	})
}
