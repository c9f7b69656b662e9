package scenarios

import (
	"context"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
	"github.com/groupkit/groupkit/member"
)

// A program may first create a client from the same options, for example to check the connection.
func TestHooksServeTheAttachedClient(t *testing.T) {
	for _, first := range [][]kgo.Opt{nil, {kgo.ConsumerGroup("other")}} {
		kafkatest.InVirtualTime(t, func(t *testing.T) {
			cluster, leading := fakeCluster(t, 1), make(chan struct{}, 1)
			hooks, err := member.NewHooks(member.HooksConfig{Protocols: []member.Protocol{{Assignor: assign.CooperativeSticky()}}, Lead: func(ctx context.Context, _ member.Term) error {
				leading <- struct{}{}
				<-ctx.Done()
				return nil
			}})
			if err != nil {
				t.Fatal(err)
			}
			cluster.NewClient(t, append(hooks.Opts(), first...)...)
			if err := hooks.Attach(cluster.NewClient(t, append(hooks.Opts(), kgo.ConsumerGroup("g"), kgo.ConsumeTopics("t"))...)); err != nil {
				t.Fatal(err)
			}
			defer hooks.Close()
			eventually(t, "Lead runs", func() bool { return len(leading) == 1 })
			if time.Sleep(time.Minute); !hooks.Leading() {
				t.Error("the term ended, want its heartbeats to go to the attached client's group")
			}
		})
	}
}
