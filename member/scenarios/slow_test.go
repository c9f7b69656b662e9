package scenarios

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
	"github.com/groupkit/groupkit/member"
)

// Each new term would expire too, and no lease resumes during a rebalance.
func TestATermThatExpiresOnASlowCoordinatorCausesNoRebalanceLoop(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		cluster := fakeCluster(t, 1)
		link, events := cluster.NewLink(t), new(recorder)
		m, err := member.New(member.Config{
			Group: "g", Topics: []string{"t"}, HooksConfig: member.HooksConfig{OnEvent: events.add},
			Client: cluster.Client(kgo.Dialer(link.Dial), kgo.SessionTimeout(10*time.Second), kgo.HeartbeatInterval(time.Second), rareFetches),
		})
		if err != nil {
			t.Fatal(err)
		}
		defer m.Close(t.Context())
		eventually(t, "the member leads", m.Leading)
		coordinator := cluster.ListenAddrs()[cluster.CoordinatorFor("g")]
		link.Slow(coordinator, 4800*time.Millisecond)
		time.Sleep(time.Minute)
		if n := len(events.all(member.EventAssigned)); n > 2 || m.Leading() { // the first term may expire before a slow response
			t.Errorf("got %d rebalances, and leading %t; want at most 2, and false", n, m.Leading())
		}
		link.Slow(coordinator, 0)
		if time.Sleep(15 * time.Second); !m.Leading() {
			t.Errorf("the member is %s after the coordinator has recovered, want it to lead", m.State())
		}
	})
}
