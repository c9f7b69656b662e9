package simulate

import (
	"fmt"
	"testing"
	"time"

	"github.com/groupkit/groupkit/member"
)

// With ten times the members and partitions, each member needs no more requests for the initial assignment, or for
// the reassignment after a member leaves. With GROUPKIT_FULL, the large group has 200 members and 5,000
// partitions.
func TestRequestsPerMemberDoNotGrowWithTheGroup(t *testing.T) {
	const joining, leaving = 0, 1
	requests := func(members int, partitions int32) (perMember [2]float64) {
		simulate(t, Setup{Topics: map[string]int32{"t": partitions}, Last: 60}, func(t *T, c *Cluster) {
			sent := func() float64 {
				c.mu.Lock()
				defer c.mu.Unlock()
				return float64(c.token) / float64(members)
			}
			group := make([]*Member, members)
			for i := range group {
				group[i] = c.Host(fmt.Sprint("m", i)).Join(member.Config{}, nil)
			}
			check := func(group []*Member) {
				assigned := 0
				for _, m := range group {
					for _, topic := range m.Events(member.EventAssigned)[len(m.Events(member.EventAssigned))-1].Assigned {
						assigned += len(topic.Partitions)
					}
				}
				if assigned != int(partitions) {
					t.Errorf("%d members have %d partitions, want %d", len(group), assigned, partitions)
				}
			}
			time.Sleep(time.Minute)
			check(group)
			perMember[joining] = sent()
			if err := group[0].Close(t.Context()); err != nil {
				t.Error(err)
			}
			time.Sleep(time.Minute)
			check(group[1:])
			perMember[leaving] = sent() - perMember[joining]
		})
		return perMember
	}
	size := sized(4, 20)
	few, many := requests(size, int32(25*size)), requests(10*size, int32(250*size))
	t.Logf("requests per member: %.1f with %d members, %.1f with %d", few, size, many, 10*size)
	for i, what := range []string{"to join", "when one leaves"} {
		if many[i] > 1.5*few[i] {
			t.Errorf("%s, each of %d members sends %.1f requests, want at most 1.5 times as many as with %d members (%.1f)", what, 10*size, many[i], size, few[i])
		}
	}
}
