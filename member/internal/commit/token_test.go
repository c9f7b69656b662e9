package commit

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/internal/memberbytes"
)

// A classic coordinator accepts commits in a generation that a failover can still discard. A KIP-848 epoch is
// stored before the member learns it.
func TestACommitCarriesOnlyAStoredGeneration(t *testing.T) {
	for classic, want := range map[bool]int64{true: 53, false: 55} {
		c := &Committer{cfg: Config{Classic: classic}}
		c.raiseToken(53)
		req := &kmsg.OffsetCommitRequest{MemberID: "m", Generation: 55, Topics: []kmsg.OffsetCommitRequestTopic{
			{Topic: "t", Partitions: make([]kmsg.OffsetCommitRequestTopicPartition, 1)},
		}}
		c.writeTokens(req, nil)
		if _, got := memberbytes.ReadFence(*req.Topics[0].Partitions[0].Metadata); got != want {
			t.Errorf("classic %t: got the token bound %d, want %d", classic, got, want)
		}
	}
}
