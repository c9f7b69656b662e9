package features

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/groupkit/groupkit/inspect"
	"github.com/groupkit/groupkit/inspect/act"
	"github.com/groupkit/groupkit/inspect/predict"
	"github.com/groupkit/groupkit/integration/cluster"
	"github.com/groupkit/groupkit/integration/internal/harness"
)

// electPreferred runs a preferred election for all partitions. The preview, the controller's
// response and the resulting leaders must match.
func (l *electionLab) electPreferred() {
	l.t.Helper()
	ctx, cancel := context.WithTimeout(l.t.Context(), harness.Patience)
	defer cancel()
	actor := act.New(l.client)
	preview, err := actor.Preview(ctx, act.Preferred())
	if err != nil {
		l.t.Fatal(err)
	}
	answer, err := actor.Elect(ctx, act.Preferred())
	if err != nil || len(answer.Warnings) > 0 {
		l.t.Fatal(err, answer.Warnings)
	}
	l.elected(preview.Data, answer.Data)
	if (preview.Err() == nil) != (answer.Err() == nil) {
		l.t.Errorf("got preview error %v and election error %v, want both or neither", preview.Err(), answer.Err())
	}
}

// electUnclean runs an unclean election with groupctl, which requires both --execute and the
// consent flag.
func (l *electionLab) electUnclean() {
	l.t.Helper()
	ctx, cancel := context.WithTimeout(l.t.Context(), harness.Patience)
	defer cancel()
	if _, err := act.New(l.client).Elect(ctx, act.Unclean("")); !errors.Is(err, act.ErrConsent) {
		l.t.Errorf("without consent: got %v, want ErrConsent", err)
	}
	l.ctl.Run(l.t, 2, nil, "elect", "unclean", "--execute")
	code := 0
	preview, err := act.New(l.client).Preview(ctx, act.Unclean(""))
	if err != nil {
		l.t.Fatal(err)
	}
	if preview.Err() != nil {
		code = 5 // some partitions have no live replica
	}
	var before, after []act.Election
	l.ctl.Run(l.t, code, &before, "elect", "unclean")
	l.ctl.Run(l.t, code, &after, "elect", "unclean", "--execute", "--records-may-be-lost")
	if len(before) == 0 {
		l.t.Error("no partition needed the election")
	}
	l.elected(before, after)
}

func (l *electionLab) elected(before, after []act.Election) {
	l.t.Helper()
	if len(before) != len(after) {
		l.t.Fatalf("the preview has %d partitions and the election %d, want the same", len(before), len(after))
	}
	for i, row := range after {
		shown := before[i]
		if !row.Done || row.TopicPartition != shown.TopicPartition || row.Result != shown.Result || harness.Show(row.Predicted) != harness.Show(shown.Predicted) || harness.Show(row.To) != harness.Show(shown.Predicted) {
			l.t.Errorf("the preview was %+v and the result %+v, want the predicted leader", shown, row)
		}
	}
}

// preferredLeadersAreRestored reorders replicas, which moves no leader, and then runs a preferred
// election for some partitions and for the whole topic. Brokers learn of each change at different
// times.
func preferredLeadersAreRestored(t *testing.T, c *cluster.Cluster) {
	topic := harness.NewPlacedTopic(t, c, [][]int32{{1, 2, 3}, {2, 3, 1}, {3, 1, 2}})
	client := harness.NewClient(t, c)
	in := inspect.New(client)
	var moves kadm.AlterPartitionAssignmentsReq
	for partition, replicas := range [][]int32{{2, 1, 3}, {3, 2, 1}, {3, 2, 1}} {
		moves.Assign(topic, int32(partition), replicas)
	}
	if _, err := kadm.NewClient(client).AlterPartitionAssignments(t.Context(), moves); err != nil {
		t.Fatal(err)
	}
	leadersOfAll(t, c, topic, func(rows []inspect.Partition) bool {
		return len(rows) == 3 && rows[0].NotPreferred() && rows[1].NotPreferred() && !rows[2].NotPreferred() &&
			!slices.ContainsFunc(rows, func(p inspect.Partition) bool { return len(p.ISR) < 3 })
	})

	ctl := harness.BuildGroupctl(t, c)
	var rows []act.Election
	shown := func(partitions int) {
		t.Helper()
		harness.Eventually(t, fmt.Sprintf("%d partitions need the election", partitions), func() (bool, string) {
			_, err := ctl.TryJSON(t, 0, &rows, "elect", "preferred", topic)
			return err == nil && len(rows) == partitions, fmt.Sprintf("%v, %+v", err, rows)
		})
	}
	shown(2)
	if rows[0].Done || *rows[0].From != 1 || *rows[0].Predicted != 2 || rows[0].Reason != predict.RulePreferred {
		t.Fatalf("got %+v, want a preview of the move from broker 1 to 2", rows)
	}
	ctl.Run(t, 0, &rows, "elect", "preferred", topic+":2,1", "--execute")
	if len(rows) != 2 || rows[0].Result != predict.ElectionNotNeeded || *rows[1].To != 3 || !rows[1].Done {
		t.Fatalf("got %+v, want no election for partition 2, and leader 3 for partition 1", rows)
	}
	leadersOfAll(t, c, topic, func(rows []inspect.Partition) bool {
		return rows[0].Leader != nil && rows[1].Leader != nil && *rows[1].Leader == 3
	})
	if p := partitionOf(t, in, topic, 0); *p.Leader != 1 {
		t.Errorf("got %+v, want leader 1 because the election did not name partition 0", p)
	}
	shown(1)
	ctl.Run(t, 0, &rows, "elect", "preferred", topic, "--execute")
	if len(rows) != 1 || *rows[0].To != 2 {
		t.Fatalf("got %+v, want one move to broker 2", rows)
	}
	shown(0)
	ctl.Run(t, 3, nil, "elect", "preferred", topic+":7")
}
