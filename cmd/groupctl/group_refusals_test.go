package main

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/cmd/groupctl/internal/exit"
	"github.com/groupkit/groupkit/inspect"
	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
)

func TestResetLiveKeepsTheRangeCheckOfASavedPlan(t *testing.T) {
	t.Chdir(t.TempDir())
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		fake := newCluster(t)
		reset := func(args string) outcome {
			return fake.run(t, strings.Fields("group reset old "+args)...)
		}
		produceAndCommit(t, fake, "old", 0, 10, 6)
		reset("--to 2 --topic orders:0 --save-plan plan.json").wantCode(exit.OK)
		produceAndCommit(t, fake, "old", 0, 0, 8)
		reset("--plan plan.json --live").wantCode(exit.OK)

		deleted := kadm.Offsets{}
		deleted.AddOffset("orders", 0, 5, -1)
		if _, err := kadm.NewClient(fake.NewClient(t)).DeleteRecords(t.Context(), deleted); err != nil {
			t.Fatal(err)
		}
		reset("--plan plan.json --live --execute").wantCode(exit.Failure).wantStderr("does not have the planned offset 2")
		reset("--plan plan.json --live --execute --anyway").wantCode(exit.OK)
	})
}

func TestRemoveMemberPreviewRefusesAShareGroup(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		fake := newCluster(t)
		sharing := fake.NewClient(t, kgo.ShareGroup("queue"), kgo.ConsumeTopics("orders"))
		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
		defer cancel()
		sharing.PollFetches(ctx)
		described, err := inspect.New(fake.NewClient(t)).DescribeGroups(t.Context(), inspect.GroupDetails{}, "queue")
		if err != nil || len(described.Data) != 1 || len(described.Data[0].Members) != 1 {
			t.Fatalf("got %+v and %v, want a group with one member", described, err)
		}
		result := fake.run(t, "group", "remove-member", "queue", "--member", described.Data[0].Members[0].ID)
		result.wantCode(exit.Failure).wantStderr("only classic and consumer groups")
		if strings.Contains(result.stderr, "--execute") {
			t.Errorf("got %q, want no advice to add --execute", result.stderr)
		}
	})
}
