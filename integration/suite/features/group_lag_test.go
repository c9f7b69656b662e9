package features

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/inspect"
	"github.com/groupkit/groupkit/integration/cluster"
	"github.com/groupkit/groupkit/integration/internal/harness"
)

func TestLagWithDeletedRecordsAndOpenTransactions(t *testing.T) {
	t.Parallel()
	c := cluster.Shared(t)
	topic, group := harness.NewTopic(t, c, 4), harness.UniqueName(t, "group")
	admin := kadm.NewClient(harness.NewClient(t, c))
	harness.Produce(t, c, topic, 40) // 10 per partition
	cut := kadm.Offsets{}
	cut.Add(kadm.Offset{Topic: topic, Partition: 1, At: 6})
	if _, err := admin.DeleteRecords(t.Context(), cut); err != nil {
		t.Fatal(err)
	}
	producer := harness.NewClient(t, c, kgo.TransactionalID(harness.UniqueName(t, "producer")), kgo.RecordPartitioner(kgo.ManualPartitioner()))
	if err := producer.BeginTransaction(); err != nil {
		t.Fatal(err)
	}
	for range 3 {
		if err := producer.ProduceSync(t.Context(), &kgo.Record{Topic: topic, Partition: 2, Value: []byte("x")}).FirstErr(); err != nil {
			t.Fatal(err)
		}
	}
	offsets := kadm.Offsets{}
	for p, at := range []int64{4, 2, 10} {
		offsets.Add(kadm.Offset{Topic: topic, Partition: int32(p), At: at, LeaderEpoch: -1})
	}
	if err := harness.CommitOffsets(t.Context(), admin, group, offsets); err != nil {
		t.Fatal(err)
	}

	answer := harness.WithLag(t, c, group)
	lag := answer.Data[0].Lag
	var got []string
	for _, p := range lag.Partitions {
		got = append(got, fmt.Sprintf("%d at %d of %d-%d-%d: %d, %d, lost %d", p.Partition, *p.Committed, *p.Start, *p.Stable, *p.End, *p.Lag, *p.StableLag, p.Lost))
	}
	want := []string{
		"0 at 4 of 0-10-10: 6, 6, lost 0",
		"1 at 2 of 6-10-10: 4, 4, lost 4",
		"2 at 10 of 0-10-13: 3, 0, lost 0",
	}
	if !slices.Equal(got, want) {
		t.Errorf("got\n%s\nwant\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
	if len(answer.Warnings) != 1 || answer.Warnings[0].Code != inspect.CodeCommittedBeforeStart || answer.Err() != nil {
		t.Errorf("got warnings %v and errors %v, want only the warning about a commit before the log start", answer.Warnings, answer.Errors)
	}
}

func TestLagGateOpensOnlyForAGroupThatHasCaughtUp(t *testing.T) {
	t.Parallel()
	c := cluster.Shared(t)
	ctl := harness.BuildGroupctl(t, c)
	topic, group := harness.NewTopic(t, c, 2), harness.UniqueName(t, "group")
	admin := kadm.NewClient(harness.NewClient(t, c))
	harness.Produce(t, c, topic, 20) // 10 per partition
	wantCodes := func(lenient, strict int) {
		t.Helper()
		ctl.Run(t, lenient, nil, "group", "describe", group, "--max-lag", "5", "--strict=false")
		ctl.Run(t, strict, nil, "group", "describe", group, "--max-lag", "5")
	}
	commit := func(partition int32, offset int64) {
		t.Helper()
		offsets := kadm.Offsets{}
		offsets.AddOffset(topic, partition, offset, -1)
		if err := harness.CommitOffsets(t.Context(), admin, group, offsets); err != nil {
			t.Fatal(err)
		}
	}

	// The first member stops before it commits.
	reader := harness.StartReader(t, c, group, topic, kgo.DisableAutoCommit())
	harness.WaitStable(t, c, group, topic, 1, 2)
	reader.Client.LeaveGroup()
	harness.Eventually(t, "the check fails for lack of partitions", func() (bool, string) {
		answer, err := ctl.TryJSON(t, 5, nil, "group", "describe", group, "--max-lag", "5")
		seen := fmt.Sprint(err, answer.Errors)
		// The coordinator deletes such a group every ten minutes.
		return strings.Contains(seen, "neither assigned partitions nor committed offsets") || strings.Contains(seen, "GROUP_NOT_FOUND"), seen
	})
	commit(0, 10)
	wantCodes(0, 5)
	commit(1, 4)
	wantCodes(4, 4)
	commit(1, 10)
	wantCodes(0, 0)
}

func TestSlowRevocationBlocksReconciliation(t *testing.T) {
	t.Parallel()
	c := cluster.Shared(t)
	topic, group := harness.NewTopic(t, c, 4), harness.UniqueName(t, "group")
	release := make(chan struct{})
	slow := harness.StartReader(t, c, group, topic, kgo.ServerSideBalancer(), kgo.ClientID("slow"),
		kgo.OnPartitionsRevoked(func(ctx context.Context, _ *kgo.Client, _ map[string][]int32) {
			select {
			case <-release:
			case <-ctx.Done():
			case <-time.After(harness.Patience):
			}
		}))
	defer close(release)
	harness.Eventually(t, "the first member owns all partitions", func() (bool, string) {
		rows, seen := groupsIfAny(t, c, group)
		return len(rows) == 1 && len(rows[0].Members) == 1 && len(rows[0].Members[0].Assigned) == 1 && len(rows[0].Members[0].Assigned[0].Partitions) == 4, seen
	})
	waiting := harness.StartReader(t, c, group, topic, kgo.ServerSideBalancer(), kgo.ClientID("waiting"))
	var group848 inspect.Group
	harness.Eventually(t, "the slow member blocks the other", func() (bool, string) {
		rows, seen := groupsIfAny(t, c, group)
		if len(rows) != 1 {
			return false, seen
		}
		group848 = rows[0]
		return len(group848.Members) == 2 && len(group848.HeldUpBy) == 1 && len(group848.HeldUpBy[0].Waiting) == 1 &&
			*group848.State == "Reconciling" && *group848.Epoch == *group848.TargetEpoch, fmt.Sprintf("%+v", group848)
	})
	slowID, _ := slow.Client.GroupMetadata()
	waitingID, _ := waiting.Client.GroupMetadata()
	held := group848.HeldUpBy[0]
	if held.Member != slowID || held.Waiting[0] != waitingID || len(held.Revoke) != 1 || len(held.Revoke[0].Partitions) != 2 || held.Revoke[0].Topic != topic {
		t.Errorf("got %+v, want %s to hold 2 partitions that %s waits for", held, slowID, waitingID)
	}
	if *held.Epoch >= *group848.TargetEpoch || group848.Since == nil {
		t.Errorf("got %+v, want a member epoch below the target epoch, and a start time", group848)
	}
	for _, m := range group848.Members {
		if m.ID == slowID && (len(m.Owned) != 1 || len(m.Owned[0].Partitions) != 4 || len(m.Target[0].Partitions) != 2) {
			t.Errorf("got %+v for the slow member, want 4 owned partitions and a target of 2", m)
		}
	}
}
