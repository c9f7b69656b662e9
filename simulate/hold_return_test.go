package simulate

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/member"
)

// The returning member has nothing to revoke, so only the leader can complete the move.
func TestAPartitionMovesAwayFromAMemberThatReturnsFromHold(t *testing.T) {
	simulate(t, Setup{Topics: map[string]int32{"t": 3}}, func(t *T, c *Cluster) {
		join := func(instance string, most int32) *Member {
			defer time.Sleep(20 * time.Second)
			return c.Host(instance).Join(member.Config{Client: []kgo.Opt{kgo.InstanceID(instance)}, HooksConfig: member.HooksConfig{
				Protocols: []member.Protocol{{Assignor: assign.Balanced{}}}, Hold: member.Hold{For: time.Hour}, Traits: member.Traits{MaxPartitions: most},
			}}, nil)
		}
		join("leader", 1)
		if err := join("away", 0).Leave(t.Context()); err != nil {
			t.Fatal(err)
		}
		time.Sleep(20 * time.Second)
		newcomer, returned := join("new", 0), join("away", 0)
		if a, b := len(newcomer.Partitions()), len(returned.Partitions()); a != 1 || b != 1 {
			t.Errorf("the new member has %d partitions and the one that returned %d, want 1 each", a, b)
		}
	})
}
