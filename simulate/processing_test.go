package simulate

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/member"
)

// onBoth runs a scenario on both protocols, with a session timeout of 10 s. With KIP-848, the brokers set the
// session timeout and the heartbeat interval.
func onBoth(t *testing.T, topics map[string]int32, scenario func(t *T, c *Cluster, on member.Config)) {
	for _, protocol := range []member.GroupProtocol{member.ClassicProtocol, member.ConsumerProtocol} {
		t.Run(protocol.String(), func(t *testing.T) {
			setup := Setup{Topics: topics, Config: map[string]string{
				"group.consumer.min.session.timeout.ms": "1000", "group.consumer.session.timeout.ms": "10000",
				"group.consumer.min.heartbeat.interval.ms": "100", "group.consumer.heartbeat.interval.ms": "1000",
			}}
			simulate(t, setup, func(t *T, c *Cluster) {
				scenario(t, c, member.Config{GroupProtocol: protocol, Client: []kgo.Opt{kgo.SessionTimeout(10 * time.Second), kgo.HeartbeatInterval(time.Second)}})
			})
		})
	}
}

// numbers returns the partitions that a member owns.
func numbers(m *Member) (all []int32) {
	for _, p := range m.Partitions() {
		all = append(all, p.Partition)
	}
	slices.Sort(all)
	return all
}

// Members join and leave while they consume. A partition is drained and committed before it is revoked, so no
// record is redelivered.
func TestPartitionsAreHandedOverWithoutRedelivery(t *testing.T) {
	onBoth(t, map[string]int32{"t": 6}, func(t *T, c *Cluster, on member.Config) {
		var l ledger
		c.Produce("t", 50*time.Millisecond)
		first := c.Host("first").Join(on, l.handler(20*time.Millisecond))
		awaitOwned(t, 6, first)
		second := c.Host("second").Join(on, l.handler(20*time.Millisecond))
		awaitOwned(t, 3, first, second)
		third := c.Host("third").Join(on, l.handler(20*time.Millisecond))
		awaitOwned(t, 2, first, second, third)
		shut(t, first)
		left := time.Now()
		awaitOwned(t, 3, second, third)
		if took := time.Since(left); took > 5*time.Second {
			t.Errorf("the partitions of a member that left were reassigned after %s, want at most 5 s", took)
		}
		time.Sleep(time.Minute)
		if total, redelivered := l.awaitHandled(t, c); redelivered > 0 {
			t.Errorf("%d of %d records were redelivered, want 0", redelivered, total)
		}
	})
}

// A static member restarts within its session, and the other member revokes nothing. Leave releases its partitions
// immediately.
func TestAStaticMemberKeepsItsPlaceUntilItLeaves(t *testing.T) {
	onBoth(t, nil, func(t *T, c *Cluster, on member.Config) {
		start := func(instance string) *Member {
			on := on
			on.Client = append(slices.Clone(on.Client), kgo.InstanceID(instance))
			return c.Host(instance).Join(on, nil)
		}
		other := start("other") // the leader, whose restart would trigger a rebalance
		awaitOwned(t, 4, other)
		static := start("static")
		awaitOwned(t, 2, other, static)
		time.Sleep(time.Minute)
		before, told := numbers(static), len(other.Events())
		shut(t, static)
		time.Sleep(5 * time.Second)
		static = start("static")
		awaitOwned(t, 2, other, static)
		time.Sleep(time.Minute)
		if now := numbers(static); !slices.Equal(now, before) {
			t.Errorf("the member had %v and has %v, want no change", before, now)
		}
		for _, e := range other.Events()[told:] {
			switch e.Kind {
			case member.EventJoining, member.EventAssigned, member.EventRevoked:
				t.Errorf("the other member got the event %s %v during the restart, want none", e.Kind, e.Assigned)
			}
		}
		if err := static.Leave(t.Context()); err != nil {
			t.Fatal(err)
		}
		left := time.Now()
		awaitOwned(t, 4, other)
		if took := time.Since(left); took > 5*time.Second {
			t.Errorf("the other member got the partitions after %s, want at most 5 s", took)
		}
	})
}

// A second process has the same instance ID. On the classic protocol it replaces the first; on KIP-848 it is
// rejected while the first is alive. One process continues.
func TestADuplicateInstanceFencesExactlyOne(t *testing.T) {
	onBoth(t, nil, func(t *T, c *Cluster, on member.Config) {
		on.Client = append(on.Client, kgo.InstanceID("double"))
		if on.GroupProtocol == member.ClassicProtocol {
			on.TakeoverDelay = 10 * time.Second // otherwise the replacement of a leader leads immediately
		}
		var l ledger
		first := c.Host("first").Join(on, l.handler(0))
		awaitOwned(t, 4, first)
		second := c.Host("second").Join(on, l.handler(0))
		fenced, stays := first, second
		if on.GroupProtocol == member.ConsumerProtocol {
			fenced, stays = second, first
		}
		await(t, "one process is fenced", func() (bool, string) {
			h := fenced.Health()
			return h.State == member.HealthFenced, h.String()
		})
		if err := <-fenced.closed; !errors.Is(err, member.ErrFenced) {
			t.Errorf("Run returned %v, want ErrFenced", err)
		}
		if refused := fenced.Events(member.EventLost); on.GroupProtocol == member.ConsumerProtocol &&
			!slices.ContainsFunc(refused, func(e member.Event) bool { return errors.Is(e.Err, kerr.UnreleasedInstanceID) }) {
			t.Errorf("got the events %v, want one with UNRELEASED_INSTANCE_ID", refused)
		}
		if failed := fenced.Events(member.EventFetchFailed); len(failed) > 0 {
			t.Errorf("got the failed fetches %v, want none", failed)
		}
		awaitOwned(t, 4, stays)
		c.Produce("t", time.Second)
		time.Sleep(time.Minute)
		l.awaitHandled(t, c)
		select {
		case err := <-stays.closed:
			t.Errorf("Run of the other process returned %v, want it to continue", err)
		default:
		}
	})
}

// A member is cut off while it consumes. It cancels its handlers before another member gets its partitions, and
// rejoins when the network heals.
func TestHandlersOfAMemberThatIsCutOffEndInTime(t *testing.T) {
	onBoth(t, nil, func(t *T, c *Cluster, on member.Config) {
		var l ledger
		c.Produce("t", 50*time.Millisecond)
		host := c.Host("cut off")
		cut := host.Join(on, l.handler(20*time.Millisecond))
		other := c.Host("other").Join(on, l.handler(20*time.Millisecond))
		awaitOwned(t, 2, cut, other)
		time.Sleep(10 * time.Second)
		host.Cut(time.Hour)
		awaitOwned(t, 4, other)
		if h := cut.Health(); h.State != member.HealthFenced {
			t.Errorf("the disconnected member is %v, want fenced", h)
		}
		time.Sleep(time.Minute)
		host.Heal()
		awaitOwned(t, 2, cut, other)
		l.awaitHandled(t, c)
	})
}

// An administrator removes a member while it handles a record. Another member gets the partition and commits. The
// first member then learns of its removal and rejoins, without rewinding the offset.
func TestARemovedMemberOverwritesNoCommit(t *testing.T) {
	onBoth(t, map[string]int32{"t": 1}, func(t *T, c *Cluster, on member.Config) {
		c.Produce("t", 100*time.Millisecond)
		// Join would report an overlap, which is expected here: no lease can anticipate a removal.
		var events recorder
		host, handles, ended := c.Host("first"), make(chan struct{}), make(chan error, 1)
		cfg := on
		cfg.Group, cfg.Topics, cfg.Client = "g", []string{"t"}, slices.Concat(host.Opts(), on.Client)
		events.on(host, &cfg.OnEvent)
		cfg.Logger = silent
		first, err := member.New(cfg)
		if err != nil {
			t.Fatal(err)
		}
		go first.Run(context.Background(), member.Each(func(ctx context.Context, r *kgo.Record) error {
			if r.Offset == 10 && len(ended) == 0 {
				close(handles)
				<-ctx.Done()
				ended <- context.Cause(ctx)
			}
			return nil // the in-flight record still completes
		}))
		defer first.Close(context.Background())
		<-handles
		id, _ := first.Client().GroupMetadata()
		second := c.Host("second").Join(on, nil)
		time.Sleep(5 * time.Second)
		host.Cut(time.Hour)
		if on.GroupProtocol == member.ConsumerProtocol {
			removeMemberOf848(t, c, id)
		} else {
			removeMember(t, c, id)
		}
		await(t, "the other member commits", func() (bool, string) {
			ps := second.Partitions()
			return len(ps) == 1 && ps[0].Committed > 100, fmt.Sprint(ps)
		})
		before := committedBy(t, c)
		host.Heal()
		if why := <-ended; !errors.Is(why, member.ErrLost) && !errors.Is(why, member.ErrLeaseExpired) {
			t.Errorf("the handler's context was canceled with %v, want ErrLost or ErrLeaseExpired", why)
		}
		for range 600 {
			time.Sleep(100 * time.Millisecond)
			if now := committedBy(t, c); now < before {
				t.Errorf("got the committed offset %d, want at least %d", now, before)
			} else {
				before = now
			}
		}
		if h := first.Health(); len(events.Events(member.EventLost)) == 0 || !h.Ready() {
			t.Errorf("the first member is %v, want it ready after EventLost", h)
		}
	})
}

// removeMemberOf848 is removeMember for a KIP-848 member.
func removeMemberOf848(t *T, c *Cluster, id string) {
	t.Helper()
	client := c.Host("administrator").Client()
	defer client.Close()
	heartbeat := kmsg.NewPtrConsumerGroupHeartbeatRequest()
	heartbeat.Group, heartbeat.MemberID, heartbeat.MemberEpoch = "g", id, -1
	if resp, err := heartbeat.RequestWith(t.Context(), client); err != nil || resp.ErrorCode != 0 {
		t.Fatalf("cannot remove member %s: %v, %+v", id, err, resp)
	}
}

// committedBy returns the committed offset of group "g" for partition 0.
func committedBy(t *T, c *Cluster) int64 {
	t.Helper()
	client := c.Host("observer").Client()
	defer client.Close()
	fetch := kmsg.NewPtrOffsetFetchRequest()
	group, topic := kmsg.NewOffsetFetchRequestGroup(), kmsg.NewOffsetFetchRequestGroupTopic()
	topic.Topic, topic.TopicID, topic.Partitions = "t", c.TopicInfo("t").TopicID, []int32{0}
	group.Group, group.Topics = "g", append(group.Topics, topic)
	fetch.Groups = append(fetch.Groups, group)
	resp, err := fetch.RequestWith(t.Context(), client)
	if err != nil || len(resp.Groups) != 1 || len(resp.Groups[0].Topics) != 1 {
		t.Fatalf("cannot fetch the offset: %v, %+v", err, resp)
	}
	return resp.Groups[0].Topics[0].Partitions[0].Offset
}

// A handler hangs and ignores its context. With StallLeave another member gets all partitions. With StallRelease,
// which needs a leader, it gets only the stalled partition.
func TestTheStalledPartitionOfAHangingHandlerIsReassigned(t *testing.T) {
	for name, action := range map[string]member.StallAction{"leave": member.StallLeave, "release": member.StallRelease} {
		t.Run(name, func(t *testing.T) {
			onBoth(t, nil, func(t *T, c *Cluster, on member.Config) {
				if action == member.StallRelease && on.GroupProtocol == member.ConsumerProtocol {
					return // KIP-848 has no leader
				}
				c.Produce("t", time.Second)
				release := make(chan struct{})
				hangs := on
				hangs.StallTimeout, hangs.DrainTimeout, hangs.OnStall = 10*time.Second, 10*time.Second, action
				stuck := c.Host("stuck").Join(hangs, func(_ context.Context, records []*kgo.Record) error {
					if records[0].Partition == 0 {
						<-release
					}
					return nil
				})
				awaitOwned(t, 4, stuck)
				await(t, "the stall is detected", func() (bool, string) {
					return len(stuck.Events(member.EventStalled)) > 0, stuck.Health().String()
				})
				var l ledger
				other := c.Host("other").Join(on, l.handler(0))
				if action == member.StallLeave {
					if err := <-stuck.closed; !errors.Is(err, member.ErrStalled) {
						t.Errorf("Run returned %v, want ErrStalled", err)
					}
					awaitOwned(t, 4, other)
				} else {
					awaitOwned(t, 2, stuck, other)
				}
				if !slices.Contains(numbers(other), 0) {
					t.Errorf("the other member has %v, want partition 0, whose handler hangs", numbers(other))
				}
				await(t, "the other member handles the partition", func() (bool, string) {
					l.mu.Lock()
					defer l.mu.Unlock()
					return len(l.handled[0]) > 10, fmt.Sprint(len(l.handled[0]))
				})
				close(release)
			})
		})
	}
}
