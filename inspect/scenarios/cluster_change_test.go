package scenarios

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/inspect"
	"github.com/groupkit/groupkit/inspect/internal/changetest"
	"github.com/groupkit/groupkit/internal/testutil/slowtest"
)

// Whenever the cluster changes during a call, the answer is complete and was true at some moment of the call, or
// says what is missing. A move that a retry can follow is followed.

type (
	clusterState   = changetest.State
	clusterChanges = map[string]changetest.Change
	topicLeaders   = map[string][]int32
)

func orDash[T any](value *T) string {
	if value == nil {
		return "-"
	}
	return fmt.Sprint(*value)
}

// withCodes appends the distinct codes of problems to the summary of an answer.
func withCodes(summary string, problems ...[]inspect.Problem) string {
	all := codes(slices.Concat(problems...))
	slices.Sort(all)
	for _, code := range slices.Compact(all) {
		summary += " " + string(code)
	}
	return strings.TrimSpace(summary)
}

// Group "g" is on partition 1.
var (
	groupOnBroker1 = clusterState{Offsets: []int32{0, 1, 2}, Epoch: 1}
	groupOffline   = clusterState{Offsets: []int32{0, changetest.None, 2}, Epoch: 2}
	groupOnBroker2 = clusterState{Offsets: []int32{0, 2, 2}, Epoch: 3}
	groupFailover  = clusterState{Offsets: []int32{0, 2, 2}, Epoch: 3, Down: []int32{1}}
)

func summarizeCoordinator(group string) changetest.Call {
	return func(ctx context.Context, client *kgo.Client) string {
		answer, err := inspect.New(client).Coordinators(ctx, group)
		if err != nil {
			return err.Error()
		}
		c := answer.Data[0]
		summary := fmt.Sprintf("%s, leader %s, epoch %s, agrees %s", orDash(c.Coordinator), orDash(c.Leader), orDash(c.LeaderEpoch), orDash(c.Agrees))
		return withCodes(summary, answer.Errors, answer.Warnings)
	}
}

func TestClusterChangeDuringCoordinators(t *testing.T) {
	slowtest.SkipIfShort(t)
	const (
		before  = "1, leader 1, epoch 1, agrees true"
		offline = "-, leader -, epoch 2, agrees - COORDINATOR_NOT_AVAILABLE LEADER_NOT_AVAILABLE"
		after   = "2, leader 2, epoch 3, agrees true"
		resized = " " + string(inspect.CodeStateTopicResized)
		absent  = "-, leader -, epoch -, agrees - OFFSETS_TOPIC_ABSENT"
	)
	changetest.Run(t, summarizeCoordinator("g"), clusterChanges{
		"moves":             {Before: groupOnBroker1, After: groupOnBroker2, Want: []string{after, before}},
		"crashes":           {Before: groupOnBroker1, After: groupFailover, Want: []string{after, before}},
		"goes offline":      {Before: groupOnBroker1, After: groupOffline, Want: []string{offline, before}},
		"comes online":      {Before: groupOffline, After: groupOnBroker2, Want: []string{after, offline}},
		"moves after a gap": {Before: groupOnBroker1, During: &groupOffline, After: groupOnBroker2, Want: []string{offline, before, after}},
		"moves in a resized topic": {
			Before: clusterState{Offsets: []int32{0, 1, 2, 0}, Modulus: 3, Epoch: 1},
			After:  clusterState{Offsets: []int32{0, 2, 2, 0}, Modulus: 3, Epoch: 3},
			Want:   []string{after + resized, before + resized},
		},
		"topic is created": {After: groupOnBroker2, Want: []string{after, absent}},
	})

	// Group "j" does not exist, so no broker lists it. It is on partition 1 too.
	const concealed = ", leader -, epoch -, agrees - OFFSETS_TOPIC_CONCEALED"
	changetest.Run(t, summarizeCoordinator("j"), clusterChanges{
		"moves up in a concealed topic": {
			Before: clusterState{Offsets: []int32{0, 1, 2}, Concealed: true},
			After:  clusterState{Offsets: []int32{0, 2, 2}, Concealed: true},
			Want:   []string{"2" + concealed, "1" + concealed},
		},
		"moves down in a concealed topic": {
			Before: clusterState{Offsets: []int32{0, 2, 2}, Concealed: true},
			After:  clusterState{Offsets: []int32{0, 1, 2}, Concealed: true},
			Want:   []string{"1" + concealed, "2" + concealed},
		},
	})
}

func TestClusterChangeDuringDescribeGroups(t *testing.T) {
	call := func(ctx context.Context, client *kgo.Client) (summary string) {
		answer, _ := inspect.New(client).DescribeGroups(ctx, inspect.GroupDetails{}, "g")
		for _, g := range answer.Data {
			summary += g.Group + " on " + orDash(g.Coordinator)
		}
		return withCodes(summary, answer.Errors)
	}
	either := []string{"g on 2", "g on 1"}
	changetest.Run(t, call, clusterChanges{
		"moves":             {Before: groupOnBroker1, After: groupOnBroker2, Want: either},
		"crashes":           {Before: groupOnBroker1, After: groupFailover, Want: either},
		"moves after a gap": {Before: groupOnBroker1, During: &groupOffline, After: groupOnBroker2, Want: either},
	})
}

func TestClusterChangeDuringAwaitedFailover(t *testing.T) {
	summarize := func(groups ...string) changetest.Call {
		return func(ctx context.Context, client *kgo.Client) (summary string) {
			impatient, err := kgo.NewClient(append(client.Opts(), kgo.RequestRetries(1))...)
			if err != nil {
				return err.Error()
			}
			defer impatient.Close()
			answer, _ := inspect.New(impatient).DescribeGroups(ctx, inspect.GroupDetails{AwaitFailover: true}, groups...)
			for _, g := range answer.Data {
				summary += g.Group + orDash(g.Coordinator) + " "
			}
			return withCodes(strings.TrimSpace(summary), answer.Errors)
		}
	}
	unfenced := clusterState{Offsets: groupOnBroker1.Offsets, Epoch: 1, Down: []int32{1}, Unfenced: true}
	lost := clusterState{Offsets: groupOffline.Offsets, Epoch: 2, Down: []int32{1}}
	crash := func(after clusterState, want ...string) changetest.Change {
		return changetest.Change{Before: groupOnBroker1, During: &unfenced, Lasts: 5 * time.Second, After: after, Want: want}
	}
	changetest.Run(t, summarize("g"), clusterChanges{"one group": crash(groupFailover, "g2", "g1")})
	changetest.Run(t, summarize(), clusterChanges{
		"all groups":       crash(groupFailover, "f0 g2 h2", "f0 g1 h2"),
		"no other replica": crash(lost, "f0 h2 LEADER_NOT_AVAILABLE", "f0 g1 h2 COORDINATOR_NOT_AVAILABLE", "f0 g1 h2"),
	})
}

func TestClusterChangeDuringController(t *testing.T) {
	call := func(ctx context.Context, client *kgo.Client) string {
		answer, _ := inspect.New(client).Controller(ctx)
		return withCodes(orDash(answer.Data.Node)+", epoch "+orDash(answer.Data.Epoch), answer.Errors, answer.Warnings)
	}
	before := clusterState{Controller: 1, Epoch: 1}
	election := clusterState{Controller: changetest.None, Epoch: 2}
	after := clusterState{Controller: 2, Epoch: 2}
	failover := clusterState{Controller: 2, Epoch: 2, Down: []int32{1}}
	either := []string{"2, epoch 2", "1, epoch 1"}
	changetest.Run(t, call, clusterChanges{
		"moves":        {Before: before, After: after, Want: either},
		"crashes":      {Before: before, After: failover, Want: either},
		"resigns":      {Before: before, During: &clusterState{Resigned: true}, After: after, Want: either},
		"is elected":   {Before: before, During: &election, After: after, Want: either},
		"loses quorum": {Before: before, After: election, Want: []string{"-, epoch 2 LEADER_NOT_AVAILABLE", "1, epoch 1"}},
	})

	for _, state := range []*clusterState{&before, &election, &after, &failover} {
		state.ZooKeeper = true
	}
	either = []string{"2, epoch -", "1, epoch -"}
	changetest.Run(t, call, clusterChanges{
		"moves with ZooKeeper":      {Before: before, After: after, Want: either},
		"crashes with ZooKeeper":    {Before: before, After: failover, Want: either},
		"is elected with ZooKeeper": {Before: before, During: &election, After: after, Want: either},
	})
}

// summarizeLeaders lists the leaders of each topic, and the targets of the errors.
func summarizeLeaders(topics ...string) changetest.Call {
	return func(ctx context.Context, client *kgo.Client) (summary string) {
		answer, _ := inspect.New(client).Partitions(ctx, topics...)
		for _, p := range answer.Data {
			if p.Partition == 0 {
				summary += " " + p.Topic + ":"
			}
			summary += orDash(p.Leader)
		}
		for _, p := range answer.Errors {
			summary += " missing " + p.Target
		}
		return strings.TrimSpace(summary)
	}
}

// A page has two partitions, so both topics span two pages.
func TestClusterChangeDuringPartitions(t *testing.T) {
	slowtest.SkipIfShort(t)
	const unchanged = "a:001 b:22"
	before := clusterState{Topics: topicLeaders{"a": {0, 0, 1}, "b": {2, 2}}}
	withA := func(leaders ...int32) topicLeaders { return topicLeaders{"a": leaders, "b": {2, 2}} }
	to := func(after clusterState, want ...string) changetest.Change {
		return changetest.Change{Before: before, After: after, Want: append(want, unchanged)}
	}
	common := clusterChanges{
		"leader moves":      to(clusterState{Topics: withA(0, 0, 2)}, "a:002 b:22"),
		"leader crashes":    to(clusterState{Topics: withA(0, 0, 2), Down: []int32{1}}, "a:002 b:22"),
		"goes offline":      to(clusterState{Topics: withA(0, 0, changetest.None)}, "a:00- b:22"),
		"topic grows":       to(clusterState{Topics: withA(0, 0, 1, 1, 1)}, "a:00111 b:22"),
		"recreated":         to(clusterState{Topics: withA(2, 2, 2), TopicID: 1}, "a:222 b:22"),
		"recreated smaller": to(clusterState{Topics: withA(2), TopicID: 1}, "a:2 b:22"),
		"leader moves with ZooKeeper": {
			Before: clusterState{Topics: before.Topics, ZooKeeper: true},
			After:  clusterState{Topics: withA(0, 0, 2), ZooKeeper: true},
			Want:   []string{"a:002 b:22", unchanged},
		},
	}
	deleted := clusterState{Topics: topicLeaders{"b": {2, 2}}}
	outage := clusterState{Down: []int32{0, 1, 2}}

	t.Run("named topics", func(t *testing.T) {
		changetest.Run(t, summarizeLeaders("a", "b"), common)
		changetest.Run(t, summarizeLeaders("a", "b"), clusterChanges{
			"deleted": to(deleted, "b:22 missing a"),
			"outage":  to(outage, "missing cluster", "a:00 missing a missing b", "a:001 b:2 missing b"),
		})
	})
	t.Run("all topics", func(t *testing.T) {
		changetest.Run(t, summarizeLeaders(), common)
		changetest.Run(t, summarizeLeaders(), clusterChanges{
			"deleted": to(deleted, "b:22"),
			"outage":  to(outage, "missing cluster", "a:00 missing cluster", "a:001 b:2 missing cluster"),
		})
	})
}

func TestClusterChangeInventsNoLossOrTransaction(t *testing.T) {
	call := func(ctx context.Context, client *kgo.Client) string {
		answer, err := inspect.New(client).DescribeGroups(ctx, inspect.GroupDetails{Lag: true}, "g")
		if err != nil || len(answer.Errors) > 0 {
			return fmt.Sprint(err, answer.Errors)
		}
		p := answer.Data[0].Lag.Partitions[0]
		if *p.Start > *p.End || *p.Committed > *p.End {
			return "an offset past the end"
		}
		return fmt.Sprintf("lost %d, open %d", p.Lost, *p.End-*p.Stable)
	}
	state := func(start, committed, stable, end int64) clusterState {
		s := groupOnBroker1
		s.Topics = topicLeaders{"a": {0}}
		s.Log = &changetest.Log{Start: start, Committed: committed, Stable: stable, End: end}
		return s
	}
	const healthy = "lost 0, open 0"
	before := state(0, 5, 5, 5)
	changetest.Run(t, call, clusterChanges{
		"records are written":          {Before: before, After: state(0, 5, 9, 9), Want: []string{healthy}},
		"records are consumed":         {Before: before, After: state(0, 9, 9, 9), Want: []string{healthy}},
		"consumed records are deleted": {Before: before, After: state(9, 9, 9, 9), Want: []string{healthy}},
		"waiting records are deleted":  {Before: before, After: state(9, 5, 9, 9), Want: []string{"lost 4, open 0", healthy}},
		"a transaction begins":         {Before: before, After: state(0, 5, 5, 9), Want: []string{"lost 0, open 4", healthy}},
		"a transaction ends":           {Before: state(0, 5, 5, 9), After: state(0, 5, 10, 10), Want: []string{healthy, "lost 0, open 4"}},
	})
}
