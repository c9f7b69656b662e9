package features

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/inspect"
	"github.com/groupkit/groupkit/inspect/predict"
	"github.com/groupkit/groupkit/integration/cluster"
	"github.com/groupkit/groupkit/integration/internal/harness"
)

// Kafka 3.9 is the first version with a dynamic quorum, and the last with ZooKeeper.
func TestTheDynamicQuorumOfAnOlderKafka(t *testing.T) {
	cluster.Full(t)
	t.Parallel()
	const withConsumerGroups, without = 2, 3
	c := cluster.Start(t, cluster.WithVersion("3.9.2"), cluster.WithDynamicQuorum(),
		// As during a rolling change that enables KIP-848.
		cluster.WithNodeProperty(withConsumerGroups, "group.coordinator.rebalance.protocols", "classic,consumer"))
	topic := harness.NewPlacedTopic(t, c, [][]int32{{1, 2, 3}})
	in := inspect.New(harness.NewClient(t, c))
	found := harness.ControllerOf(t, in, func(c inspect.Controller) bool {
		return !slices.ContainsFunc(c.Voters, func(v inspect.QuorumNode) bool { return v.Lag == nil || v.LastCaughtUp == nil })
	}, harness.Patience)
	found = harness.SameAsTool(t, c, in, found)
	votersAreDynamic(t, found)
	sameReplication(t, c, in)
	partitions, err := in.Partitions(t.Context(), topic)
	if err != nil || partitions.Err() != nil || len(partitions.Warnings) > 0 || partitions.Data[0].ELR == nil || *partitions.Data[0].MinISR != 2 {
		t.Errorf("got %v, %+v; want a partition with ELR and min ISR 2", err, partitions)
	}
	brokers, err := in.Brokers(t.Context())
	if err != nil || brokers.Err() != nil || len(brokers.Warnings) > 0 || len(brokers.Data) != 3 {
		t.Errorf("got %v, %+v; want 3 brokers", err, brokers)
	}
	harness.GroupViewsAreComplete(t, c)
	harness.GroupIsWatchedAndExplained(t, c)
	consumerGroupsOfAnOlderKafka(t, c, withConsumerGroups, without)
	coordinatorOf(t, in, "orders")
	coordinatorOf(t, in, "日本")
	g := harness.BuildGroupctl(t, c)
	for _, command := range [][]string{{"cluster", "controller"}, {"cluster", "brokers"}, {"topic", "leaders", topic}} {
		groupctlShow(t, g, command...)
	}
}

// votersAreDynamic checks that each of three voters has its own directory ID and an endpoint.
func votersAreDynamic(t *testing.T, found inspect.Controller) {
	t.Helper()
	if found.Dynamic == nil || !*found.Dynamic || found.HighWatermark == nil || len(found.Voters) != 3 {
		t.Errorf("got %+v, want a dynamic quorum of 3 voters with a high watermark", found)
	}
	directories := map[string]bool{}
	for _, v := range found.Voters {
		if v.Directory == nil || len(v.Endpoints) != 1 || v.Endpoints[0].Listener != "CONTROLLER" || v.Endpoints[0].Port == 0 {
			t.Fatalf("got the voter %+v, want a directory and one CONTROLLER endpoint", v)
		}
		directories[*v.Directory] = true
	}
	if len(directories) != 3 {
		t.Errorf("got the directories %v, want 3", directories)
	}
}

// sameReplication compares every quorum node with Kafka's tool. The log keeps growing, so the
// tool's values must lie between two polls. It retries if the quorum changes.
func sameReplication(t *testing.T, c *cluster.Cluster, in *inspect.Inspector) (found inspect.Controller) {
	t.Helper()
	harness.Eventually(t, "the quorum matches Kafka's tool", func() (ok bool, differs string) {
		found, differs = compareReplication(t, c, in)
		return differs == "", differs
	})
	return found
}

func compareReplication(t *testing.T, c *cluster.Cluster, in *inspect.Inspector) (after inspect.Controller, differs string) {
	t.Helper()
	caughtUp := func(c inspect.Controller) bool {
		return !slices.ContainsFunc(slices.Concat(c.Voters, c.Observers), func(n inspect.QuorumNode) bool { return n.Lag == nil || n.LastCaughtUp == nil || n.LastFetch == nil })
	}
	before := harness.ControllerOf(t, in, caughtUp, harness.Patience)
	ctx, cancel := context.WithTimeout(t.Context(), harness.Patience)
	defer cancel()
	out, err := c.Tool(ctx, *before.Node, "MetadataQuorumCommand",
		"--bootstrap-server", c.InternalSeeds()[harness.SlotOf(c, *before.Node)], "describe", "--replication")
	if err != nil {
		return after, fmt.Sprint(err, out)
	}
	after = harness.ControllerOf(t, in, caughtUp, harness.Patience)
	reported := map[string][]string{} // the tool's rows by role and node
	for line := range strings.Lines(out) {
		if f := strings.Fields(line); len(f) == 7 && f[0] != "NodeId" {
			reported[f[6]+" "+f[0]] = f
		}
	}
	check := func(role string, before, after inspect.QuorumNode) {
		f := reported[fmt.Sprint(role, " ", before.Node)]
		if f == nil {
			differs += fmt.Sprintf("Kafka's tool has no %s %d:\n%s", role, before.Node, out)
			return
		}
		delete(reported, fmt.Sprint(role, " ", before.Node))
		end, errEnd := strconv.ParseInt(f[2], 10, 64)
		caught, errCaught := strconv.ParseInt(f[5], 10, 64)
		if errEnd != nil || errCaught != nil || before.Directory == nil || f[1] != *before.Directory ||
			end < *before.LogEndOffset || end > *after.LogEndOffset || caught < before.LastCaughtUp.UnixMilli() || caught > after.LastCaughtUp.UnixMilli() {
			differs += fmt.Sprintf("%s was %+v and then %+v; in between, Kafka's tool reported\n%s", role, before, after, out)
		}
	}
	if *before.Node != *after.Node || *before.Epoch != *after.Epoch || len(before.Voters) != len(after.Voters) || len(before.Observers) != len(after.Observers) {
		return after, fmt.Sprintf("the quorum changed: %+v, %+v", before, after)
	}
	for i, v := range before.Voters {
		role := "Follower"
		if v.Node == *before.Node {
			role = "Leader"
		}
		check(role, v, after.Voters[i])
	}
	for i, o := range before.Observers {
		check("Observer", o, after.Observers[i])
	}
	if len(reported) > 0 {
		differs += fmt.Sprintf("only Kafka's tool has %v", reported)
	}
	return after, differs
}

// controllerObserves removes a voter from the quorum.
func controllerObserves(t *testing.T, c *cluster.Cluster) {
	cluster.Full(t)
	client := harness.NewClient(t, c)
	in := inspect.New(client)
	before := harness.ControllerOf(t, in, func(inspect.Controller) bool { return true }, harness.Patience)
	votersAreDynamic(t, before)
	removed := *before.Node%3 + 1
	directory, err := base64.RawURLEncoding.DecodeString(*before.Voters[removed-1].Directory)
	if err != nil {
		t.Fatal(err)
	}
	req := kmsg.NewPtrRemoveRaftVoterRequest()
	req.VoterID = removed
	copy(req.VoterDirectoryID[:], directory)
	harness.Eventually(t, "the voter is removed", func() (bool, string) {
		resp, err := req.RequestWith(t.Context(), client)
		if err != nil {
			return false, err.Error()
		}
		err = kerr.ErrorForCode(resp.ErrorCode)
		// An earlier attempt may have succeeded and lost its response.
		return err == nil || errors.Is(err, kerr.VoterNotFound), fmt.Sprint(err)
	})
	harness.ControllerOf(t, in, func(c inspect.Controller) bool {
		return len(c.Voters) == 2 && len(c.Observers) == 1 && c.Observers[0].Node == removed && c.Observers[0].Lag != nil && *c.Observers[0].Lag < 100
	}, harness.Patience)
	after := sameReplication(t, c, in)
	if o := after.Observers[0]; o.Endpoints != nil || *o.Directory != *before.Voters[removed-1].Directory {
		t.Errorf("got %+v, want the former voter's directory and no endpoints", o)
	}
	g := harness.BuildGroupctl(t, c)
	shown := regexp.MustCompile(fmt.Sprintf(`(?m)^%d +observer +\d+ +\d+ +\S+( ago)? +- +%s$`, removed, *after.Observers[0].Directory))
	harness.Eventually(t, "groupctl shows the observer", func() (bool, string) {
		out, err := g.Try(t, "cluster", "controller")
		return err == nil && shown.MatchString(out), fmt.Sprint(err, out)
	})
	// An observer does not count toward the majority.
	harness.Eventually(t, "the quorum survives the observer's crash", func() (bool, string) {
		answer, err := in.Predict(t.Context(), predict.Crash(removed))
		q := answer.Data.Controller.Quorum
		return err == nil && len(q.Voters) == 2 && *q.Majority == 2 && *q.Kept, fmt.Sprintf("%v, %+v: %v", err, answer.Data.Controller, answer.Errors)
	})
}

// fencedBrokerVotes stops a broker's heartbeats while its controller keeps running. It is the last
// test on this cluster, which then has two voters.
func fencedBrokerVotes(t *testing.T, c *cluster.Cluster) {
	cluster.Full(t)
	in := inspect.New(harness.NewClient(t, c))
	before := harness.ControllerOf(t, in, func(c inspect.Controller) bool { return len(c.Voters) == 2 }, harness.Patience)
	voter := before.Voters[0].Node
	if voter == *before.Node {
		voter = before.Voters[1].Node
	}
	if err := c.StopToChange(t.Context(), voter, map[string]string{"broker.heartbeat.interval.ms": "3600000"}); err != nil {
		t.Fatal(err)
	}
	// On a slow machine the broker is fenced before all its replicas are in sync, and Restart would
	// wait forever.
	restarting, cancel := context.WithTimeout(t.Context(), 10*time.Second)
	defer cancel()
	if err := c.Restart(restarting, voter); err != nil && !errors.Is(err, context.DeadlineExceeded) {
		t.Fatal(err)
	}
	harness.Eventually(t, "the broker is fenced", func() (bool, string) {
		state, err := in.ElectionState(t.Context())
		return err == nil && slices.ContainsFunc(state.Data.Brokers, func(b predict.Broker) bool { return b.ID == voter && b.Fenced && b.Down }), fmt.Sprint(err, state.Data.Brokers)
	})
	// Poll, because its coordinators are moving.
	predicted := func(what string, step predict.Step, wanted func(predict.Quorum) bool) {
		t.Helper()
		harness.Eventually(t, what, func() (bool, string) {
			answer, err := in.Predict(t.Context(), step)
			return err == nil && answer.Err() == nil && len(answer.Warnings) == 0 && wanted(answer.Data.Controller.Quorum),
				fmt.Sprintf("%v, %+v: %v %v", err, answer.Data.Controller, answer.Errors, answer.Warnings)
		})
	}
	predicted("the controller of the fenced broker votes", predict.ElectPreferred(), func(q predict.Quorum) bool {
		return len(q.Voters) == 2 && len(q.Up) == 2 && *q.Kept
	})
	predicted("both votes are needed, so a crash loses the quorum", predict.Crash(voter), func(q predict.Quorum) bool {
		return len(q.Up) == 1 && !*q.Kept
	})
	harness.ControllerOf(t, in, func(now inspect.Controller) bool {
		return slices.ContainsFunc(now.Voters, func(v inspect.QuorumNode) bool {
			return v.Node == voter && v.LastFetch != nil && v.Lag != nil && *v.Lag <= 100
		})
	}, harness.Patience)
}

// groupctlShow runs groupctl with table output, and logs it.
func groupctlShow(t *testing.T, g harness.Groupctl, args ...string) {
	t.Helper()
	out, err := g.Try(t, args...)
	if err != nil {
		t.Errorf("%q: %v", args, err)
	}
	t.Logf("groupctl %s\n%s", strings.Join(args, " "), out)
}
