package examples

import (
	"errors"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// startBroker starts examples/broker and returns its address.
func startBroker(t *testing.T) (address string) {
	t.Helper()
	broker := launch(t, "broker", "-port", "0")
	eventually(t, "the broker prints its address", func() bool {
		line, ok := broker.says("^Emulated Kafka cluster at ")
		if ok {
			address = strings.Fields(line)[4]
		}
		return ok
	})
	return address
}

func TestConsumePrintsTheOrdersOfBroker(t *testing.T) {
	t.Parallel()
	address := startBroker(t)
	consume := startAt(t, address, "consume")
	for _, order := range []string{"^order 1$", "^order 2$"} {
		eventually(t, order, func() bool { _, ok := consume.says(order); return ok })
	}
}

func TestStandbyCountsTheOrdersOfBroker(t *testing.T) {
	t.Parallel()
	standby := startAt(t, startBroker(t), "standby", "-store", t.TempDir(), "-load", "0s")
	eventually(t, "an order is counted", func() bool { _, ok := standby.says(`"msg":"counted"`); return ok })
}

func TestSinkFlushesABatchThatSpansPartitions(t *testing.T) {
	t.Parallel()
	sink := start(t, fakeCluster(t, 12), "sink", "-size", "12", "-wait", "1h")
	eventually(t, "the batch is flushed", func() bool { _, ok := sink.says("^flushed 12 records$"); return ok })
}

func TestSingletonReportsInOneMemberAtATime(t *testing.T) {
	t.Parallel()
	cluster := fakeCluster(t, 0)
	one, other := which(t, "^reporting", start(t, cluster, "singleton"), start(t, cluster, "singleton"))
	if _, both := other.says("^reporting"); both {
		t.Error("both members report, want one")
	}
	one.stop()
	if _, ok := one.says("^no longer reporting: the member was closed"); !ok {
		t.Error("the stopped member printed no end of its term, want it before the exit")
	}
	eventually(t, "the other member reports", func() bool { _, ok := other.says("^reporting"); return ok })
	eventually(t, "the other member handles records", func() bool {
		produce(t, cluster, 6)
		_, ok := other.says("^handled")
		return ok
	})
}

func TestElectPublishesTheLeadersAddress(t *testing.T) {
	t.Parallel()
	cluster := fakeCluster(t, 0)
	a, b := start(t, cluster, "elect", "-address", "a:1"), start(t, cluster, "elect", "-address", "b:1")
	leader, follower := which(t, "^leading", a, b)
	at := map[*program]string{a: "a:1", b: "b:1"}
	eventually(t, "the follower prints the leader's address", func() bool { _, ok := follower.says("^the leader is at " + at[leader]); return ok })
	high := start(t, cluster, "elect", "-address", "high:1", "-priority", "5")
	eventually(t, "the candidate with the higher priority leads", func() bool { _, ok := high.says("^leading"); return ok })
	if _, ok := leader.says("^no longer leading: .*a candidate with a higher priority is taking over"); !ok {
		t.Error("the former leader printed no cause, want the takeover by a higher priority")
	}
	eventually(t, "both followers print the new leader's address", func() bool {
		_, knowsA := a.says("^the leader is at high:1")
		_, knowsB := b.says("^the leader is at high:1")
		return knowsA && knowsB
	})
	high.stop()
	eventually(t, "one of the others leads again", func() bool {
		for _, p := range []*program{a, b} {
			if !strings.HasSuffix(p.last("^the leader is at"), "high:1") {
				return true
			}
		}
		return false
	})
}

func TestCanaryGetsOnePartition(t *testing.T) {
	t.Parallel()
	cluster := fakeCluster(t, 0)
	stable := start(t, cluster, "canary")
	eventually(t, "the stable version owns all partitions", func() bool { return stable.last("^stable has") == "stable has [{orders [0 1 2 3 4 5]}]" })
	canary := start(t, cluster, "canary", "-canary")
	eventually(t, "the canary owns one partition", func() bool {
		return strings.Count(canary.last("^canary has"), " ") == 3 && strings.Count(stable.last("^stable has"), " ") == 7
	})
	canary.stop()
	eventually(t, "the stable version owns all partitions again", func() bool { return stable.last("^stable has") == "stable has [{orders [0 1 2 3 4 5]}]" })
}

func TestLagWeighsPartitionsByLag(t *testing.T) {
	t.Parallel()
	cluster := fakeCluster(t, 12_000)
	p := start(t, cluster, "lag")
	eventually(t, "a plan is weighted by lag", func() bool {
		_, ok := p.says(`^assigned: highest member load 120\d\d, lowest 120\d\d$`)
		return ok
	})
}

func TestDrainLeavesWithoutPartitions(t *testing.T) {
	t.Parallel()
	cluster := fakeCluster(t, 0)
	a, b := start(t, cluster, "drain", "-limit", "10m"), start(t, cluster, "drain", "-limit", "1s")
	eventually(t, "each member owns half", func() bool {
		return strings.Count(a.last("^has"), " ") == 4 && strings.Count(b.last("^has"), " ") == 4
	})
	a.stop()
	if _, ok := a.says("^drained"); !ok || a.last("^has") != "has []" {
		t.Errorf("the last assignment is %q, want it empty and the member drained", a.last("^has"))
	}
	eventually(t, "the other member owns all partitions", func() bool { return b.last("^has") == "has [{orders [0 1 2 3 4 5]}]" })
}

func TestTransactionsCommitUnderALeader(t *testing.T) {
	t.Parallel()
	cluster := fakeCluster(t, 50)
	p := start(t, cluster, "transactions")
	for _, pattern := range []string{"^leading transactions", "^records: .* committed: true"} {
		eventually(t, pattern, func() bool { _, ok := p.says(pattern); return ok })
	}
}

func TestTransactionsOutlastRefusedConnections(t *testing.T) {
	t.Parallel()
	cluster := fakeCluster(t, 50)
	var accepts atomic.Bool
	cluster.Control(func(req kmsg.Request) (kmsg.Response, error, bool) {
		cluster.KeepControl()
		if accepts.Load() || req.Key() == kmsg.ApiVersions.Int16() {
			return nil, nil, false
		}
		return nil, errors.New("closed, as by a broker that requires SASL"), true
	})
	p := start(t, cluster, "transactions")
	eventually(t, "two polls report the refusal", func() bool {
		p.mustRun()
		return strings.Count(strings.Join(p.output(), "\n"), "[-1]: broker closed the connection") >= 2
	})
	accepts.Store(true)
	eventually(t, "a transaction commits", func() bool { _, ok := p.says("^records: .* committed: true"); return ok })
}

func TestExamplesReportAMissingTopic(t *testing.T) {
	t.Parallel()
	cluster := fakeCluster(t, 0)
	for _, name := range []string{"consume", "canary", "drain", "lag", "singleton"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			args := []string{"-topic", "missing"}
			if name == "drain" {
				args = append(args, "-limit", "0s")
			}
			p := start(t, cluster, name, args...)
			eventually(t, "the program names the missing topic", func() bool { _, ok := p.says(`topic .*missing.* does not exist`); return ok })
		})
	}
}
