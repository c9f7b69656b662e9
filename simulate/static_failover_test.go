package simulate

import (
	"errors"
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/member"
)

func asInstance(id string, protocol member.GroupProtocol) member.Config {
	return member.Config{GroupProtocol: protocol, Client: []kgo.Opt{kgo.InstanceID(id)}}
}

// runResult returns what Run returned within five minutes, and whether it did.
func runResult(m *Member) (returned bool, err error) {
	select {
	case err := <-m.closed:
		return true, err
	case <-time.After(5 * time.Minute):
		return false, nil
	}
}

func wantConsuming(t *T, m *Member) {
	if returned, err := runResult(m); returned || len(m.Partitions()) == 0 {
		t.Errorf("Run returned: %t (%v), and the member has %d partitions; want it to consume", returned, err, len(m.Partitions()))
	}
}

// Each new coordinator restarts the session of the process that crashed.
func TestARestartedInstanceOutwaitsFailoversOnKIP848(t *testing.T) {
	simulate(t, Setup{Brokers: 2}, func(t *T, c *Cluster) {
		crashed := c.Host("before")
		crashed.Join(asInstance("pod-0", member.ConsumerProtocol), nil)
		time.Sleep(time.Minute)
		crashed.Cut(time.Hour)
		restarted := c.Host("after").Join(asInstance("pod-0", member.ConsumerProtocol), nil)
		for _, broker := range []int32{1, 0, 1} {
			time.Sleep(30 * time.Second)
			c.Move(broker, 0)
		}
		wantConsuming(t, restarted)
	})
}

// The session of the crashed process expires while replication is slow. The join of its successor times
// out but is stored, and Kafka then refuses the instance id for another session, although the member id is
// the same.
func TestARestartedInstanceOutwaitsItsOwnJoinOnKIP848(t *testing.T) {
	simulate(t, Setup{}, func(t *T, c *Cluster) {
		crashed := c.Host("before")
		crashed.Join(asInstance("pod-0", member.ConsumerProtocol), nil)
		time.Sleep(time.Minute)
		crashed.Kill()
		restarted := c.Host("after").Join(asInstance("pod-0", member.ConsumerProtocol), nil)
		time.Sleep(35 * time.Second)
		c.SlowReplication(6 * time.Second)
		time.Sleep(18 * time.Second)
		c.SlowReplication(0)
		wantConsuming(t, restarted)
	})
}

func TestADuplicateInstanceIsFencedDespiteAFailoverOnKIP848(t *testing.T) {
	simulate(t, Setup{Brokers: 2}, func(t *T, c *Cluster) {
		first := c.Host("first").Join(asInstance("pod-0", member.ConsumerProtocol), nil)
		time.Sleep(time.Minute)
		second := c.Host("second").Join(asInstance("pod-0", member.ConsumerProtocol), nil)
		time.Sleep(30 * time.Second)
		c.Move(1, 0)
		if _, err := runResult(second); !errors.Is(err, member.ErrFenced) {
			t.Errorf("Run of the second process returned %v, want ErrFenced", err)
		}
		wantConsuming(t, first)
	})
}

func TestARestartedInstanceSurvivesAFailoverBeforeItsFirstSyncGroup(t *testing.T) {
	simulate(t, Setup{Brokers: 2}, func(t *T, c *Cluster) { wantConsuming(t, restartBeforeFailover(t, c)) })
}

// restartBeforeFailover restarts a static member, and moves the coordinator before the new member id is in
// the log.
func restartBeforeFailover(t *T, c *Cluster) *Member {
	var armed atomic.Bool
	leader := asInstance("pod-0", member.ClassicProtocol)
	leader.OnEvent = func(e member.Event) {
		if e.Kind == member.EventElected && armed.Swap(false) {
			c.Move(1, 0)
		}
	}
	c.Host("leader").Join(leader, nil)
	time.Sleep(time.Minute)
	stopped := c.Host("before").Join(asInstance("pod-1", member.ClassicProtocol), nil)
	time.Sleep(time.Minute)
	shut(t, stopped)
	armed.Store(true)
	c.Host("third").Join(asInstance("pod-2", member.ClassicProtocol), nil)
	time.Sleep(5 * time.Second)
	return c.Host("after").Join(asInstance("pod-1", member.ClassicProtocol), nil)
}

// The older process is replaced before it ever got an assignment.
func TestADuplicateInstanceIsFencedBeforeItsFirstSyncGroup(t *testing.T) {
	simulate(t, Setup{}, func(t *T, c *Cluster) {
		slow := c.Host("slow")
		slow.Join(member.Config{}, nil)
		time.Sleep(time.Minute)
		host := c.Host("older")
		cfg := asInstance("pod-0", member.ClassicProtocol)
		slow.Cut(10 * time.Second)
		older := host.Join(cfg, nil)
		time.Sleep(time.Second)
		host.Up.Hold(20 * time.Second) // its SyncGroup
		time.Sleep(12 * time.Second)
		newer := c.Host("newer").Join(cfg, nil)
		if _, err := runResult(older); !errors.Is(err, member.ErrFenced) {
			t.Errorf("Run of the older process returned %v, want ErrFenced", err)
		}
		wantConsuming(t, newer)
	})
}

// The coordinator moves away and back between two of the member's requests, and restarts the session of the
// dead process each time. No response shows it.
func TestARestartedInstanceOutwaitsUnnoticedFailovers(t *testing.T) {
	failOver := func(c *Cluster) {
		for range 2 {
			time.Sleep(40 * time.Second)
			c.Move(1-c.Coordinator(), 0)
			c.Move(1-c.Coordinator(), 0)
		}
	}
	t.Run("KIP-848", func(t *testing.T) {
		simulate(t, Setup{Brokers: 2}, func(t *T, c *Cluster) {
			crashed := c.Host("before")
			crashed.Join(asInstance("pod-0", member.ConsumerProtocol), nil)
			time.Sleep(time.Minute)
			crashed.Kill()
			restarted := c.Host("after").Join(asInstance("pod-0", member.ConsumerProtocol), nil)
			failOver(c)
			wantConsuming(t, restarted)
		})
	})
	t.Run("classic", func(t *testing.T) {
		simulate(t, Setup{Brokers: 2}, func(t *T, c *Cluster) {
			restarted := restartBeforeFailover(t, c)
			await(t, "the coordinator rejects the restarted process", func() (bool, string) {
				err := lastOf(restarted, member.EventLost).Err
				return errors.Is(err, kerr.FencedInstanceID), fmt.Sprint(err)
			})
			failOver(c)
			wantConsuming(t, restarted)
		})
	})
}

// The frozen broker handles the member's first JoinGroup after the member has joined through another broker. To
// the coordinator, that request comes from a second process.
func TestAStaticMemberSurvivesItsOwnDelayedJoin(t *testing.T) {
	simulate(t, Setup{Brokers: 2}, func(t *T, c *Cluster) {
		host := c.Host("pod")
		host.DelayJoins(2 * time.Second)
		m := host.Join(asInstance("pod-0", member.ClassicProtocol), nil)
		time.Sleep(time.Second)
		thaw := c.Freeze(0, 10*time.Second, 0)
		time.Sleep(2 * time.Minute)
		awaitOwned(t, 4, m)
		c.Move(0, 0) // before the thaw, or the broker could reject the request with NOT_COORDINATOR
		thaw()
		await(t, "the coordinator fences the member", func() (bool, string) {
			err := lastOf(m, member.EventLost).Err
			return errors.Is(err, kerr.FencedInstanceID), fmt.Sprint(err)
		})
		wantConsuming(t, m)
	})
}

func TestADuplicateInstanceIsFencedAfterALostJoin(t *testing.T) {
	simulate(t, Setup{}, func(t *T, c *Cluster) {
		c.Host("leader").Join(member.Config{}, nil)
		time.Sleep(time.Minute)
		host := c.Host("older")
		host.DelayJoins(2 * time.Second)
		older := host.Join(asInstance("pod-0", member.ClassicProtocol), nil)
		time.Sleep(time.Second)
		host.Break()
		time.Sleep(time.Minute)
		awaitOwned(t, 2, older)
		newer, began := c.Host("newer").Join(asInstance("pod-0", member.ClassicProtocol), nil), time.Now()
		_, err := runResult(older)
		if sessions := time.Since(began).Seconds() / 45; !errors.Is(err, member.ErrFenced) || sessions < 3.25 || sessions > 3.75 {
			t.Errorf("Run of the older process returned %v after %.2f sessions, want ErrFenced after about 3.25", err, sessions)
		}
		wantConsuming(t, newer)
	})
}
