package features

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/inspect"
	"github.com/groupkit/groupkit/inspect/act"
	"github.com/groupkit/groupkit/integration/cluster"
	"github.com/groupkit/groupkit/integration/internal/harness"
	"github.com/groupkit/groupkit/member"
)

// startWithOneController starts three brokers, of which only broker 3 is a controller.
func startWithOneController(t *testing.T) *cluster.Cluster {
	options := []cluster.Option{
		cluster.WithProperty("controller.quorum.voters", "3@kafka-3:19094"),
		cluster.WithProperty("offsets.topic.replication.factor", "1"),
		cluster.WithProperty("min.insync.replicas", "1"),
	}
	for _, id := range []int32{1, 2} {
		options = append(options, cluster.WithNodeProperty(id, "process.roles", "broker"),
			cluster.WithNodeProperty(id, "listeners", "EXTERNAL://:19092,INTERNAL://:19093"))
	}
	return cluster.Start(t, options...)
}

// awaitLeaderAt waits until a broker names leader for partition 0, and returns the leader's epoch.
func awaitLeaderAt(t *testing.T, c *cluster.Cluster, broker int32, topic string, leader int32) (epoch int32) {
	seed := harness.NewClient(t, c, kgo.SeedBrokers(c.Address(broker))).SeedBrokers()[0]
	harness.Eventually(t, fmt.Sprintf("broker %d names the leader %d", broker, leader), func() (bool, string) {
		req := kmsg.NewPtrMetadataRequest()
		req.Topics = []kmsg.MetadataRequestTopic{{Topic: &topic}}
		resp, err := req.RequestWith(t.Context(), seed)
		if err != nil || len(resp.Topics[0].Partitions) == 0 {
			return false, fmt.Sprint(resp, err)
		}
		p := resp.Topics[0].Partitions[0]
		epoch = p.LeaderEpoch
		return p.Leader == leader, fmt.Sprint(p)
	})
	return epoch
}

// Broker 1 is suspended while broker 2 takes over its partition, and wakes up after the controller has died. It then
// responds as the leader of 100 records, while broker 2 has 200. All clients have broker 1 as their only seed.
func TestIsolatedBrokerIsNotBelieved(t *testing.T) {
	cluster.Full(t)
	t.Parallel()
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	c := startWithOneController(t)
	topic := harness.NewPlacedTopic(t, c, [][]int32{{1, 2}})
	group := harness.GroupAt(t, c, 2)
	harness.Produce(t, c, topic, 100)

	must(c.Pause(t.Context(), 1))
	epoch := awaitLeaderAt(t, c, 2, topic, 2)
	healthy := harness.NewClient(t, c, kgo.SeedBrokers(c.Address(2)), kgo.DefaultProduceTopic(topic))
	for i := range 100 {
		must(healthy.ProduceSync(t.Context(), kgo.StringRecord(fmt.Sprint(100+i))).FirstErr())
	}
	must(c.Kill(t.Context(), 3))
	waking, cancel := context.WithTimeout(t.Context(), 5*time.Second)
	defer cancel()
	_ = c.Unpause(waking, 1) // it waits in vain for the cluster to recover
	awaitLeaderAt(t, c, 1, topic, 1)

	isolated := kgo.SeedBrokers(c.Address(1))
	commit := func() {
		var offsets kadm.Offsets
		offsets.AddOffset(topic, 0, 150, epoch)
		must(harness.CommitOffsets(t.Context(), kadm.NewClient(healthy), group, offsets))
	}
	commit()
	for range 5 {
		leaders, err := inspect.New(harness.NewClient(t, c, isolated), inspect.SkipMinISR()).Partitions(withoutController(t), topic)
		must(err)
		isNamed := slices.ContainsFunc(leaders.Warnings, func(p inspect.Problem) bool { return p.Code == inspect.CodeNoController })
		if *leaders.Data[0].Leader != 2 || !isNamed {
			t.Errorf("got the leader %d and the warnings %v, want 2 and a warning of outdated metadata", *leaders.Data[0].Leader, leaders.Warnings)
		}
		groups, err := inspect.New(harness.NewClient(t, c, isolated)).DescribeGroups(withoutController(t), inspect.GroupDetails{Lag: true}, group)
		must(err)
		if got := groups.Data[0].Lag.Records; got != 50 {
			t.Errorf("got a lag of %d, want 50", got)
		}
		reset, err := act.New(harness.NewClient(t, c, isolated)).PlanReset(withoutController(t), group, act.ToEnd())
		must(err)
		if got := reset.Data.Partitions[0].To.Offset; got != 200 {
			t.Errorf("got a reset to %d, want 200", got)
		}
	}

	for range 5 {
		commit()
		log := harness.NewRecordLog()
		r := harness.StartRunner(t, c, group, topic, log, func(cfg *member.Config) { cfg.Client = append(cfg.Client, isolated) })
		ctx, cancel := context.WithTimeout(t.Context(), harness.Patience)
		must(r.WaitCaughtUp(ctx))
		if gaps := r.All(member.EventOutOfRange); log.Distinct() != 50 || len(gaps) > 0 {
			t.Errorf("got %d records and the events %v, want 50 records and no gap", log.Distinct(), gaps)
		}
		_, err := inspect.New(harness.NewClient(t, c, isolated)).WaitCaughtUp(ctx, group, nil)
		must(err)
		cancel()
		r.MustClose(t)
	}
}

// withoutController returns a context for a call with optional requests that need the dead controller.
func withoutController(t *testing.T) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
	t.Cleanup(cancel)
	return ctx
}
