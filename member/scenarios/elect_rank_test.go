package scenarios

import (
	"context"
	"testing"
	"time"

	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
	"github.com/groupkit/groupkit/member"
)

func TestElectionPrefersACandidateWithLead(t *testing.T) {
	lead := func(ctx context.Context, _ member.Term) error { <-ctx.Done(); return nil }
	for name, c := range map[string]struct {
		first, second member.ElectionConfig
		takesOver     bool
	}{
		"the second has Lead":      {second: member.ElectionConfig{Lead: lead}, takesOver: true},
		"the first has Lead":       {first: member.ElectionConfig{Lead: lead}},
		"neither has Lead":         {},
		"priority ranks above it":  {first: member.ElectionConfig{Priority: 1}, second: member.ElectionConfig{Lead: lead}},
		"NoTakeover still applies": {second: member.ElectionConfig{Lead: lead, NoTakeover: true}},
	} {
		t.Run(name, func(t *testing.T) {
			kafkatest.InVirtualTime(t, func(t *testing.T) {
				cluster := fakeCluster(t, 1)
				first := stand(t, cluster, c.first)
				eventually(t, "the first candidate leads", first.Leading)
				second := stand(t, cluster, c.second)
				time.Sleep(20 * time.Second)
				terms := len(first.all(member.EventLeading))
				if second.Leading() != c.takesOver || first.Leading() == c.takesOver || terms != 1 {
					t.Errorf("the first leads: %t, after %d terms; the second leads: %t; want one term, and a takeover: %t",
						first.Leading(), terms, second.Leading(), c.takesOver)
				}
			})
		})
	}
}
