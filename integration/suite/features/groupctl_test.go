package features

import (
	"context"
	"fmt"
	"net"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/inspect"
	"github.com/groupkit/groupkit/integration/cluster"
	"github.com/groupkit/groupkit/integration/internal/harness"
)

func TestGroupctlShowsTheLeaderThatTheMembersSee(t *testing.T) {
	t.Parallel()
	c := cluster.Shared(t)
	g := harness.BuildGroupctl(t, c)
	topic, group := harness.NewTopic(t, c, 5), "-"+harness.UniqueName(t, "grüppe ☕")
	first := harness.StartConsumer(t, c, group, topic, nil)
	first.AwaitLeading(t)
	harness.StartConsumer(t, c, group, topic, nil)
	harness.WaitStable(t, c, group, topic, 2, 5)

	var shown inspect.Group
	harness.Eventually(t, "groupctl shows the leader and the generation", func() (bool, string) {
		var a harness.Envelope
		shown, a = g.Describe(t, group)
		id, generation := first.Client().GroupMetadata()
		return len(a.Warnings) == 0 && shown.Leader != nil && *shown.Leader == id && shown.Generation != nil && *shown.Generation == generation, fmt.Sprintf("%+v", shown)
	})
	if *shown.Type != "classic" || *shown.State != "Stable" || *shown.ProtocolType != "consumer" || len(shown.Members) != 2 {
		t.Errorf("got %+v, want a stable classic consumer group with 2 members", shown)
	}
	partitions := 0
	for _, m := range shown.Members {
		if !slices.Equal(m.Topics, []string{topic}) || m.Host == "" {
			t.Errorf("got %+v, want a member with the topic and a host", m)
		}
		for _, tp := range m.Assigned {
			partitions += len(tp.Partitions)
		}
	}
	if partitions != 5 {
		t.Errorf("got %d assigned partitions, want 5: %+v", partitions, shown.Members)
	}
	if *shown.OffsetsPartition != inspect.OffsetsPartition(group, 50) {
		t.Errorf("got offsets partition %d, want %d", *shown.OffsetsPartition, inspect.OffsetsPartition(group, 50))
	}
	coordinator, err := inspect.New(harness.NewClient(t, c)).Coordinators(t.Context(), group)
	if err != nil || coordinator.Err() != nil || *shown.Coordinator != *coordinator.Data[0].Coordinator {
		t.Errorf("got error %v and coordinator %d, want %+v", err, *shown.Coordinator, coordinator)
	}
}

func TestGroupctlForgetsALeaderThatIsGone(t *testing.T) {
	t.Parallel()
	c := cluster.Shared(t)
	g := harness.BuildGroupctl(t, c)
	topic, group := harness.NewTopic(t, c, 2), harness.UniqueName(t, "group")
	only := harness.StartConsumer(t, c, group, topic, nil)
	only.AwaitLeading(t)
	harness.WaitStable(t, c, group, topic, 1, 2)
	_, generation := only.Client().GroupMetadata()
	only.Leave(t)
	harness.Eventually(t, "the group is empty", func() (bool, string) {
		shown, _ := g.Describe(t, group)
		return *shown.State == "Empty" && shown.Leader == nil && len(shown.Members) == 0 && shown.Generation != nil && *shown.Generation > generation, fmt.Sprintf("%+v", shown)
	})
	if _, err := kadm.NewClient(harness.NewClient(t, c)).DeleteGroup(t.Context(), group); err != nil {
		t.Fatal(err)
	}
	a := g.Run(t, 3, nil, "group", "describe", group)
	if string(a.Data) != "[]" || len(a.Errors) != 1 || a.Errors[0].Code != inspect.CodeGroupNotFound {
		t.Errorf("deleted group: got %+v, want no data and group not found", a)
	}
	again := harness.StartConsumer(t, c, group, topic, nil)
	again.AwaitLeading(t)
	harness.WaitStable(t, c, group, topic, 1, 2)
	harness.Eventually(t, "the recreated group shows its new leader", func() (bool, string) {
		shown, _ := g.Describe(t, group)
		return shown.Leader != nil && *shown.Leader == again.ID(), fmt.Sprintf("%+v", shown)
	})
}

func TestGroupctlShowsGroupsByTheirRealType(t *testing.T) {
	t.Parallel()
	c := cluster.Shared(t)
	g := harness.BuildGroupctl(t, c)
	topic := harness.NewTopic(t, c, 4)
	t.Run("consumer", func(t *testing.T) {
		group := harness.UniqueName(t, "group")
		r := harness.StartReader(t, c, group, topic, kgo.ServerSideBalancer())
		var shown inspect.Group
		harness.Eventually(t, "the consumer group is stable", func() (bool, string) {
			_, epoch := r.Client.GroupMetadata()
			rows, seen := groupsIfAny(t, c, group)
			if len(rows) != 1 {
				return false, seen
			}
			shown = rows[0]
			return *shown.State == "Stable" && len(shown.Members) == 1 && len(shown.Members[0].Assigned) == 1 && *shown.Generation == epoch, fmt.Sprintf("%+v, epoch %d", shown, epoch)
		})
		shown, a := g.Describe(t, group)
		if *shown.Type != "consumer" || shown.Leader != nil || *shown.ProtocolType != "consumer" || *shown.Assignor != "uniform" || len(a.Warnings) > 0 {
			t.Errorf("got %+v and warnings %v, want a KIP-848 group with the uniform assignor and no leader", shown, a.Warnings)
		}
		if m := shown.Members[0]; !slices.Equal(m.Topics, []string{topic}) || !slices.Equal(m.Assigned[0].Partitions, []int32{0, 1, 2, 3}) {
			t.Errorf("got %+v, want a member with all 4 partitions", m)
		}
	})
	t.Run("share", func(t *testing.T) {
		group := harness.UniqueName(t, "group")
		client := harness.NewClient(t, c, kgo.ShareGroup(group), kgo.ConsumeTopics(topic))
		polling, stop := context.WithCancel(context.Background())
		polled := make(chan struct{})
		go func() {
			defer close(polled)
			for polling.Err() == nil {
				client.PollFetches(polling)
			}
		}()
		t.Cleanup(func() { stop(); <-polled })
		harness.Eventually(t, "the share group has a member", func() (bool, string) {
			rows, seen := groupsIfAny(t, c, group)
			return len(rows) == 1 && len(rows[0].Members) == 1 && len(rows[0].Members[0].Assigned) == 1, seen
		})
		shown, a := g.Describe(t, group)
		if *shown.Type != "share" || shown.Leader != nil || *shown.ProtocolType != "share" || shown.Generation == nil || len(a.Warnings) > 0 {
			t.Errorf("got %+v and warnings %v, want a share group with an epoch and no leader", shown, a.Warnings)
		}
	})
	t.Run("offsets only", func(t *testing.T) {
		group := harness.UniqueName(t, "group")
		admin := kadm.NewClient(harness.NewClient(t, c))
		offsets := kadm.Offsets{}
		offsets.Add(kadm.Offset{Topic: topic, Partition: 0, At: 0, LeaderEpoch: -1})
		if err := harness.CommitOffsets(t.Context(), admin, group, offsets); err != nil {
			t.Fatal(err)
		}
		shown, a := g.Describe(t, group)
		if *shown.Type != "classic" || *shown.State != "Empty" || shown.Leader != nil || shown.Members == nil || len(a.Warnings) > 0 {
			t.Errorf("got %+v and warnings %v, want an empty classic group", shown, a.Warnings)
		}
	})
}

// groupsIfAny describes a group. It returns nil if the group does not exist or the response is
// partial.
func groupsIfAny(t *testing.T, c *cluster.Cluster, group string) ([]inspect.Group, string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), harness.Patience)
	defer cancel()
	client, err := kgo.NewClient(kgo.SeedBrokers(c.Seeds()...))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	a, err := inspect.New(client).Groups(ctx, group)
	seen := fmt.Sprintf("%v, %+v", err, a)
	if err != nil || a.Err() != nil {
		return nil, seen
	}
	return a.Data, seen
}

func TestGroupctlShowsTheClusterAndItsTopics(t *testing.T) {
	t.Parallel()
	c := cluster.Shared(t)
	g := harness.BuildGroupctl(t, c)
	topic := harness.NewTopic(t, c, 3)

	var controller inspect.Controller
	if a := g.Run(t, 0, &controller, "cluster", "controller"); a.Schema != "groupctl/v1/cluster-controller" || len(controller.Voters) != 3 || controller.Node == nil || *controller.Mode != "kraft" {
		t.Errorf("got %+v, want a KRaft controller and 3 voters", a)
	}
	var partitions []inspect.Partition
	g.Run(t, 0, &partitions, "topic", "leaders", topic)
	if len(partitions) != 3 || partitions[0].Leader == nil || *partitions[0].Preferred != partitions[0].Replicas[0] || len(partitions[0].Replicas) != 3 {
		t.Errorf("got %+v, want 3 partitions with a leader and 3 replicas", partitions)
	}
	g.Run(t, 0, &partitions, "topic", "leaders")
	for _, p := range partitions {
		if strings.HasPrefix(p.Topic, "__") {
			t.Errorf("got %+v, want no internal topic by default", p)
		}
	}
	g.Run(t, 0, &partitions, "topic", "leaders", "__consumer_offsets")
	if len(partitions) != 50 {
		t.Errorf("got %d partitions of __consumer_offsets, want 50", len(partitions))
	}
	var coordinators []inspect.Coordinator
	g.Run(t, 0, &coordinators, "group", "coordinator", "--", "no such group", "", "-x", "日本")
	for _, row := range coordinators {
		if row.Agrees == nil || !*row.Agrees || *row.PartitionCount != 50 {
			t.Errorf("got %+v, want a confirmed coordinator and 50 offsets partitions", row)
		}
	}
	if len(coordinators) != 4 {
		t.Errorf("got %+v, want 4 rows", coordinators)
	}
}

func TestGroupctlReportsMissingResources(t *testing.T) {
	t.Parallel()
	c := cluster.Shared(t)
	g := harness.BuildGroupctl(t, c)
	topic := harness.NewTopic(t, c, 1)
	missing := harness.UniqueName(t, "missing")
	for _, test := range []struct {
		code int
		args []string
		want inspect.Code
	}{
		{3, []string{"topic", "leaders", missing}, inspect.CodeTopicNotFound},
		{5, []string{"topic", "leaders", topic, missing}, inspect.CodeTopicNotFound},
		{3, []string{"topic", "leaders", "not a topic"}, inspect.CodeTopicNotFound},
		{3, []string{"group", "describe", missing}, inspect.CodeGroupNotFound},
		{2, []string{"group", "describe"}, "USAGE"},
		{2, []string{"group", "frobnicate"}, "USAGE"},
	} {
		if a := g.Run(t, test.code, nil, test.args...); len(a.Errors) != 1 || a.Errors[0].Code != test.want {
			t.Errorf("%q: got %+v, want the error %s", test.args, a, test.want)
		}
	}
	closed, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	closed.Close()
	a := g.Run(t, 1, nil, "topic", "leaders", "-b", closed.Addr().String())
	if len(a.Errors) != 1 || a.Errors[0].Code != inspect.CodeUnreachable || string(a.Data) != "null" {
		t.Errorf("got %+v, want null data and the error unreachable", a)
	}
}
