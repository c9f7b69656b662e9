package features

import (
	"context"
	"fmt"
	"maps"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/integration/cluster"
	"github.com/groupkit/groupkit/integration/internal/harness"
	"github.com/groupkit/groupkit/internal/memberbytes"
	"github.com/groupkit/groupkit/member"
)

// The leader has no partitions and no records arrive, so only the follower's extra commit can store the token.
func TestTokenIsStoredByAFollowerWithoutChangingAnOffset(t *testing.T) {
	t.Parallel()
	const partitions, records = 3, 12
	c := cluster.Shared(t)
	topic, group := harness.NewTopic(t, c, partitions), harness.UniqueName(t, "group")
	client := harness.NewClient(t, c)
	admin := kadm.NewClient(client)
	log := harness.NewRecordLog()
	onFollower := assign.Require("follower", func(c assign.Candidate) bool { return c.Member.Labels["role"] == "follower" })
	var latest atomic.Int64
	start := func(role string, opts ...kgo.Opt) *harness.Runner {
		return harness.StartRunner(t, c, group, topic, log, func(cfg *member.Config) {
			cfg.Client = append(cfg.Client, opts...)
			cfg.Protocols = []member.Protocol{{Assignor: onFollower}}
			cfg.Traits.Labels = map[string]string{"role": role}
			cfg.Lead = func(ctx context.Context, term member.Term) error {
				latest.Store(term.FencingToken().Number)
				<-ctx.Done()
				return nil
			}
		})
	}
	awaitTokenAbove := func(previous int64) int64 {
		harness.Eventually(t, fmt.Sprintf("a term has a token above %d", previous), func() (bool, string) {
			return latest.Load() > previous, fmt.Sprint(latest.Load())
		})
		return latest.Load()
	}
	awaitStored := func(token int64) (offsets map[int32]int64) {
		offsets = make(map[int32]int64)
		harness.Eventually(t, fmt.Sprintf("an offset stores the token %d", token), func() (bool, string) {
			commits, err := admin.FetchOffsets(t.Context(), group)
			var highest int64
			for partition, commit := range commits[topic] {
				offsets[partition] = commit.At
				_, stored := memberbytes.OffsetMetadata(commit.Metadata).Fence()
				highest = max(highest, stored)
			}
			return highest >= token, fmt.Sprint(commits, err)
		})
		return offsets
	}

	var initial kadm.Offsets
	for partition := range int32(partitions) {
		initial.AddOffset(topic, partition, 0, -1)
	}
	if err := harness.CommitOffsets(t.Context(), admin, group, initial); err != nil {
		t.Fatal(err)
	}
	static := kgo.InstanceID("leader") // so that it leads again after its restart
	leader := start("leader", static)
	first := awaitTokenAbove(0)
	follower := start("follower")
	awaitStored(first) // or that commit could race with the test's own
	harness.Produce(t, c, topic, records)
	harness.Eventually(t, "all records are committed", func() (bool, string) {
		sum := harness.CommittedSum(t, c, group)
		return sum == records, fmt.Sprint(sum)
	})

	// The follower does not learn that these offsets have moved.
	commitAsMember(t, client, follower.Client(), topic, group, map[int32]int64{0: 1, 2: 9})
	want := map[int32]int64{0: 1, 1: records / partitions, 2: 9}

	leader.MustClose(t)
	start("leader", static)
	second := awaitTokenAbove(first)
	if got := awaitStored(second); !maps.Equal(got, want) {
		t.Errorf("got the offsets %v, want %v", got, want)
	}
	if follower.Leading() {
		t.Error("the follower leads, want the restarted member")
	}
}
