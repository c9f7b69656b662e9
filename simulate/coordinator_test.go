package simulate

import (
	"testing"
	"time"

	"github.com/groupkit/groupkit/member"
)

// The coordinator moves to another broker, which loads slowly. The members, the generation and the leader do not
// change.
func TestATermOutlivesItsCoordinator(t *testing.T) {
	simulate(t, Setup{Brokers: 3}, func(t *T, c *Cluster) {
		e := c.Host("a").Elect("e", member.ElectionConfig{})
		time.Sleep(10 * time.Second)
		for broker := range int32(3) {
			c.Move((broker+1)%3, 4*time.Second)
			time.Sleep(time.Minute)
		}
		if terms := e.Events(member.EventLeading); len(terms) != 1 || !e.Leading() {
			t.Errorf("got %d terms and leading %t, want one term that continues", len(terms), e.Leading())
		}
	})
}
