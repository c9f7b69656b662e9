package bench

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/groupkit/groupkit/inspect"
	"github.com/groupkit/groupkit/integration/cluster"
	"github.com/groupkit/groupkit/integration/internal/harness"
)

// interleaved runs two functions alternately and returns their median durations.
func interleaved(t *testing.T, runs int, one, other func()) (time.Duration, time.Duration) {
	t.Helper()
	var ones, others []time.Duration
	for range runs {
		start := time.Now()
		one()
		ones = append(ones, time.Since(start))
		start = time.Now()
		other()
		others = append(others, time.Since(start))
	}
	slices.Sort(ones)
	slices.Sort(others)
	return ones[runs/2], others[runs/2]
}

func TestLagOfAllGroupsComparedWithKadmAndJavaTool(t *testing.T) {
	cluster.Full(t)
	t.Parallel()
	nodes, n := 1, 100
	if harness.Benchmarking() {
		nodes, n = 3, 3000
	}
	c := cluster.Start(t, cluster.WithNodes(nodes)) // both peers fail if another test deletes a topic concurrently
	const partitions = 4
	topic := harness.NewTopic(t, c, partitions)
	harness.Produce(t, c, topic, 40)
	groups := harness.CreateGroups(t, c, n, topic, partitions)

	ctx, cancel := context.WithTimeout(t.Context(), 2*harness.Patience)
	defer cancel()
	in, admin := inspect.New(harness.NewClient(t, c)), kadm.NewClient(harness.NewClient(t, c))
	var mine inspect.Answer[[]inspect.Group]
	var theirs kadm.DescribedGroupLags
	ours, kadms := interleaved(t, 9, func() {
		var err error
		if mine, err = in.DescribeGroups(ctx, inspect.GroupDetails{Lag: true}); err != nil {
			t.Fatal(err)
		}
	}, func() {
		var err error
		if theirs, err = admin.Lag(ctx); err != nil {
			t.Fatal(err)
		}
	})
	for _, g := range mine.Data {
		if g.Lag == nil || len(g.Members) != 1 || g.Members[0].Lag == nil {
			t.Fatalf("got group %+v and errors %v, want a lag and one member with a lag", g, mine.Errors)
		}
		if g.Lag.Records != 40-(0+1+2+3) || g.Lag.Records != theirs[g.Group].Lag.Total() || len(g.Members) != 1 || *g.Members[0].Lag != g.Lag.Records {
			t.Fatalf("got lag %+v, want 34 records in the group and its member; kadm reports %d", g.Lag, theirs[g.Group].Lag.Total())
		}
	}
	if len(mine.Data) != n {
		t.Errorf("got %d groups, want %d", len(mine.Data), n)
	}
	start := time.Now()
	out, err := c.Exec(ctx, 1, "java", "-cp", "/opt/kafka/libs/*", "org.apache.kafka.tools.consumer.group.ConsumerGroupCommand",
		"--bootstrap-server", c.InternalSeeds()[0], "--describe", "--all-groups", "--timeout", "60000")
	java := time.Since(start)
	if err != nil || strings.Count(out, groups[n-1]) < partitions {
		t.Fatalf("kafka-consumer-groups.sh: got error %v and output %.2000s, want all groups", err, out)
	}
	t.Logf("%d groups, %d partitions each: groupkit %v, kadm %v (%.2f times), kafka-consumer-groups.sh %v (%.0f times)",
		len(mine.Data), partitions, ours.Round(time.Millisecond), kadms.Round(time.Millisecond), float64(ours)/float64(kadms), java.Round(time.Millisecond), float64(java)/float64(ours))
	if harness.Benchmarking() && (float64(ours) > 1.5*float64(kadms) || java < 20*ours) {
		t.Errorf("got %v, want at most 1.5 times kadm's %v and a twentieth of the Java tool's %v", ours, kadms, java)
	}
}
