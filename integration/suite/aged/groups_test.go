package aged

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/groupkit/groupkit/inspect"
	"github.com/groupkit/groupkit/inspect/metrics"
	"github.com/groupkit/groupkit/integration/internal/harness"
)

func (a *aged) checkElections(t *testing.T) {
	for _, g := range a.groups {
		var rows []inspect.Coordinator
		a.ctl.Run(t, 0, &rows, "group", "coordinator", g.name)
		want := a.admin.FindGroupCoordinators(t.Context(), g.name)[g.name].NodeID
		if got := rows[0]; value(got.Partition) != g.partition || value(got.Leader) != want || value(got.Coordinator) != want {
			t.Errorf("%s: got %+v, want partition %d on broker %d", g.name, got, g.partition, want)
		}
	}

	var controller inspect.Controller
	a.ctl.Run(t, 0, &controller, "cluster", "controller")
	agreed := harness.SameAsTool(t, a.cluster, inspect.New(a.client), controller)
	if value(controller.Node) != value(agreed.Node) || value(controller.Epoch) < 2 {
		t.Errorf("got the controller %+v, want %d as in Kafka's tool, in a later epoch", controller, value(agreed.Node))
	}

	var partitions []inspect.Partition
	a.ctl.Run(t, 0, &partitions, "topic", "leaders", prices, changelog, events, offsetsTopic)
	topics, err := a.admin.ListTopics(harness.Uncached(t), prices, changelog, events, offsetsTopic)
	must(t, err)
	for _, got := range partitions {
		want := topics[got.Topic].Partitions[got.Partition]
		if value(got.Leader) != want.Leader || value(got.LeaderEpoch) != want.LeaderEpoch || want.LeaderEpoch == 0 {
			t.Errorf("got %+v, want %+v, after an election", got, want)
		}
	}
	if len(partitions) != 3+offsetsPartitions {
		t.Errorf("got %d partitions, want %d", len(partitions), 3+offsetsPartitions)
	}
}

func (a *aged) describe(t *testing.T, group string) inspect.Group {
	t.Helper()
	var rows []inspect.Group
	a.ctl.Run(t, 0, &rows, "group", "describe", group)
	return rows[0]
}

func (a *aged) checkGroups(t *testing.T) {
	for _, g := range a.groups {
		if g.generation == 0 {
			continue
		}
		got := a.describe(t, g.name)
		if got.Leader == nil || *got.Leader != g.leader || value(got.Generation) != g.generation {
			t.Errorf("got %+v, want the leader %s of generation %d", got, g.leader, g.generation)
		}
	}
	if got := a.describe(t, a.groups["modern"].name); *got.Type != "consumer" || got.Leader != nil || len(got.Members) != 1 {
		t.Errorf("got %+v, want a KIP-848 group of one member, without a leader", got)
	}
	a.ctl.Run(t, 3, nil, "group", "describe", deleted)
}

func (a *aged) checkLag(t *testing.T) {
	var listed []inspect.Group
	a.ctl.Run(t, 0, &listed, "group", "list", "--lag")
	ofKafka := a.lagInKafkasTool(t)
	for _, g := range a.groups {
		i := slices.IndexFunc(listed, func(l inspect.Group) bool { return l.Group == g.name })
		if i < 0 {
			t.Fatalf("got no %s among the groups", g.name)
		}
		for topic, commit := range g.commits {
			log := a.logs[topic]
			want := fmt.Sprint(commit, log.start, log.stable, log.end, log.end-max(commit, log.start))
			began := time.Now()
			described := lagIn(t, a.describe(t, g.name), topic)
			for command, row := range map[string]inspect.PartitionLag{"list": lagIn(t, listed[i], topic), "describe": described} {
				if got := fmt.Sprint(value(row.Committed), value(row.Start), value(row.Stable), value(row.End), value(row.Lag)); got != want {
					t.Errorf("%s of %s in %s: got the commit, start, stable, end and lag %s, want %s", command, g.name, topic, got, want)
				}
			}
			if got, want := ofKafka[g.name+" "+topic], fmt.Sprint(commit, log.end); got != want && g != a.groups["transactional"] {
				t.Errorf("%s in %s: Kafka's tool has the commit and end %q, and the ledger %q", g.name, topic, got, want)
			}
			if waiting := log.committed(commit); len(waiting) > 0 {
				checkOldest(t, described, waiting[0].Offset, began.Sub(waiting[0].Timestamp), time.Since(began))
			}
		}
	}
}

// checkOldest checks the oldest waiting record, whose age was measured at some point of a duration.
func checkOldest(t *testing.T, row inspect.PartitionLag, offset int64, age, during time.Duration) {
	t.Helper()
	if value(row.Next) != offset || row.Age == nil {
		t.Errorf("got %+v with the next offset %d, want %d and an age", row, value(row.Next), offset)
	} else if got := time.Duration(*row.Age); got < age-time.Second || got > age+during+time.Second {
		t.Errorf("got the age %v in %s, want %v", got, row.Topic, age)
	}
}

func lagIn(t *testing.T, g inspect.Group, topic string) inspect.PartitionLag {
	t.Helper()
	if g.Lag != nil {
		for _, row := range g.Lag.Partitions {
			if row.Topic == topic {
				return row
			}
		}
	}
	t.Fatalf("got %+v, want a lag in %s", g, topic)
	return inspect.PartitionLag{}
}

// lagInKafkasTool returns "COMMIT END" of partition 0, by "GROUP TOPIC".
func (a *aged) lagInKafkasTool(t *testing.T) map[string]string {
	out, err := a.cluster.Tool(t.Context(), 1, "consumer.group.ConsumerGroupCommand",
		"--bootstrap-server", a.cluster.InternalSeeds()[0], "--describe", "--all-groups", "--timeout", "60000")
	must(t, err)
	rows := map[string]string{}
	for line := range strings.Lines(out) {
		if cells := strings.Fields(line); len(cells) > 4 && cells[2] == "0" {
			rows[cells[0]+" "+cells[1]] = cells[3] + " " + cells[4]
		}
	}
	return rows
}

func (a *aged) checkWaits(t *testing.T) {
	a.ctl.Run(t, 0, nil, "group", "wait", a.groups["done"].name) // only aborted records and markers are left
	for _, role := range []string{"stopped", "blocked"} {
		ctx, cancel := context.WithTimeout(t.Context(), harness.Patience)
		answer, err := inspect.New(a.client).WaitCaughtUp(ctx, a.groups[role].name, func(inspect.CatchUp) { cancel() })
		cancel()
		if err == nil || answer.Data.CaughtUp || len(answer.Data.Partitions) == 0 {
			t.Errorf("%s: got %+v and %v, want waiting records", role, answer, err)
		}
	}
}

func (a *aged) checkExporter(t *testing.T) {
	g := a.groups["ancient"]
	exporter := metrics.New(harness.NewClient(t, a.cluster), metrics.Options{Groups: []string{g.name}, Rate: 20, Every: time.Second})
	run(t, exporter.Run)
	for _, line := range []string{
		fmt.Sprintf("\ngroupkit_group_lag{group=%q} %d\n", g.name, a.logs[prices].end),
		fmt.Sprintf("\ngroupkit_group_generation{group=%q} %d\n", g.name, g.generation),
	} {
		harness.Eventually(t, "the exporter shows"+line, func() (bool, string) {
			text := string(exporter.Text())
			return strings.Contains(text, line), text
		})
	}
}

// commitsOf returns a group's offsets in a topic, by partition.
func commitsOf(t *testing.T, admin *kadm.Client, group, topic string) map[int32]kadm.OffsetResponse {
	var offsets kadm.OffsetResponses
	retry(t, "the offsets are fetched", func() (err error) {
		offsets, err = admin.FetchOffsets(t.Context(), group)
		return err
	})
	return offsets[topic]
}
