package scenarios

import (
	"context"
	"errors"
	"log/slog"
	"maps"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/internal/testutil/capture"
	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
	"github.com/groupkit/groupkit/member"
)

func onKIP848(cfg *member.Config) {
	cfg.GroupProtocol, cfg.Protocols = member.ConsumerProtocol, nil
}

func fakeCluster848(t *testing.T, partitions int32) *kafkatest.Cluster {
	t.Helper()
	return fakeCluster848With(t, partitions, nil)
}

// fakeCluster848With is fakeCluster848 with additional broker configs.
func fakeCluster848With(t *testing.T, partitions int32, settings map[string]string) *kafkatest.Cluster {
	t.Helper()
	all := map[string]string{"group.consumer.heartbeat.interval.ms": "100"}
	maps.Copy(all, settings)
	cluster := kafkatest.NewCluster(t, kfake.NumBrokers(3), kfake.SeedTopics(partitions, "t"), kfake.BrokerConfigs(all))
	return cluster
}

// With KIP-848, partitions are drained and committed before they are revoked, with the same events.
func TestOnKIP848HandlersAreDrainedAndCommitted(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		const partitions, perPartition = 4, 40
		cluster := fakeCluster848(t, partitions)
		produce(t, cluster, partitions, perPartition)
		var handled ledger
		slow := member.Each(handled.slowly)
		first := startRun(t, cluster, onKIP848, slow)
		eventually(t, "records are handled", func() bool { return handled.Distinct() > 5 })
		if h := first.Health(); h.State != member.HealthWorking || h.Owned != partitions {
			t.Errorf("health is %v, want working with %d partitions", h, partitions)
		}
		if first.Leading() || first.SetTraits(member.Traits{Capacity: 2}) == nil {
			t.Error("the member leads or SetTraits succeeded, want neither with KIP-848")
		}
		if s := first.State(); s != member.StateLeaderless {
			t.Errorf("the state is %s, want leaderless", s)
		}
		second := startRun(t, cluster, onKIP848, slow)
		if e := first.await(t, member.EventRevoked); len(e.Assigned) == 0 {
			t.Errorf("got %+v, want revoked partitions", e)
		}
		eventually(t, "all records are handled", func() bool { return handled.Distinct() == partitions*perPartition })
		shut(t, first.Member)
		shut(t, second.Member)
		second.closedAfter(t, member.EventRevoked)
		handled.checkOnce(t)
	})
}

// With KIP-848 too, an eviction cancels the handlers.
func TestOnKIP848HandlersEndWithTheSession(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		cluster := fakeCluster848(t, 1)
		produce(t, cluster, 1, 1)
		causes := make(chan error, 8)
		var stuck sync.Once
		r := startRun(t, cluster, onKIP848, func(ctx context.Context, _ []*kgo.Record) (err error) {
			stuck.Do(func() {
				<-ctx.Done()
				causes <- context.Cause(ctx)
				err = ctx.Err()
			})
			return err
		})
		eventually(t, "the handler runs", func() bool { return r.Health().State == member.HealthWorking })
		cluster.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.ConsumerGroupHeartbeat}, Err: kerr.FencedMemberEpoch, Count: 1})
		if err := <-causes; !errors.Is(err, member.ErrLost) {
			t.Errorf("the context's cause is %v, want ErrLost", err)
		}
		r.await(t, member.EventLost)
		committedAt(t, r, 1)
	})
}

// As on the classic protocol, a rejected join is reported only by EventLost: once, and then every five
// minutes.
func TestOnKIP848ARejectedJoinIsReportedAsLost(t *testing.T) {
	rejection := kerr.GroupAuthorizationFailed
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		cluster := fakeCluster848(t, 1)
		fault := cluster.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.ConsumerGroupHeartbeat}, Err: rejection, Count: -1})
		var log capture.Log
		r := startRun(t, cluster, func(cfg *member.Config) {
			onKIP848(cfg)
			cfg.Logger, cfg.CommitInterval = slog.New(slog.NewJSONHandler(&log, nil)), time.Second
		}, ignore, kgo.ClientID("me"), kgo.SessionTimeout(time.Minute), kgo.RebalanceTimeout(time.Minute),
			kgo.RetryBackoffFn(func(int) time.Duration { return time.Second }))
		time.Sleep(time.Minute)
		if n := len(r.all(member.EventLost)); n != 1 {
			t.Errorf("%d events in the first minute, want 1", n)
		}
		if h := r.Health(); h.State != member.HealthJoining || !errors.Is(h.Err, rejection) {
			t.Errorf("health is %v, want joining with %v", h, rejection)
		}
		fault.Remove()
		eventually(t, "the member is admitted", func() bool { return r.Health().Owned == 1 })
		shut(t, r.Member)
		r.checkStates(t)
		for _, e := range r.all(member.EventLost) {
			if !errors.Is(e.Err, rejection) || e.State != member.StateFenced {
				t.Errorf("got %+v, want StateFenced with %v", e, rejection)
			}
		}
		if failed := r.all(member.EventFetchFailed); len(failed) > 0 {
			t.Errorf("got %d FetchFailed events, want none; the first is %v", len(failed), failed[0].Err)
		}
		logged := 0
		for line := range strings.Lines(log.String()) {
			if !strings.Contains(line, rejection.Message) {
				continue
			}
			logged++
			if !strings.Contains(line, `"level":"WARN","msg":"group member lost"`) || !strings.Contains(line, `"clientId":"me"`) {
				t.Errorf("logged %s, want a warning about the lost member, with its client ID", line)
			}
		}
		if n := len(r.all(member.EventLost)); logged != n {
			t.Errorf("got %d log records, want one for each of %d events", logged, n)
		}
	})
}

// Neither a rejected heartbeat nor kgo restarting its session with the same partitions may renew the lease:
// another coordinator may have reassigned them.
func TestOnKIP848RejectedHeartbeatsDoNotRenewTheLease(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		cluster := fakeCluster848With(t, 1, map[string]string{
			"group.consumer.session.timeout.ms": "6000", "group.consumer.min.session.timeout.ms": "6000",
		})
		produce(t, cluster, 1, 1)
		ended := make(chan error, 1)
		var once sync.Once
		r := startRun(t, cluster, onKIP848, func(ctx context.Context, _ []*kgo.Record) (err error) {
			once.Do(func() {
				<-ctx.Done()
				ended <- context.Cause(ctx)
				err = ctx.Err()
			})
			return err
		}, kgo.RequestRetries(2))
		eventually(t, "the handler runs", func() bool { return r.Health().State == member.HealthWorking })
		assigned := len(r.all(member.EventAssigned))
		fault := cluster.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.ConsumerGroupHeartbeat, kmsg.OffsetFetch}, Err: kerr.NotCoordinator, Count: -1})
		select {
		case err := <-ended:
			if !errors.Is(err, member.ErrLeaseExpired) {
				t.Errorf("the context's cause is %v, want ErrLeaseExpired", err)
			}
		case <-time.After(30 * time.Second):
			t.Fatalf("the handler is still running with health %v and a lease of %s, want it canceled", r.Health(), r.Health().Lease)
		}
		eventually(t, "kgo restarts its session", func() bool { return len(r.all(member.EventAssigned)) > assigned })
		r.await(t, member.EventFenced)
		fault.Remove()
		committedAt(t, r, 1)
	})
}
