package start

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/internal/kgox"
	"github.com/groupkit/groupkit/internal/memberbytes"
	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
	"github.com/groupkit/groupkit/member/internal/channel"
)

func TestACommitIsStaleOnlyIfItsTopicWasDeleted(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		cluster := kafkatest.NewCluster(t, kfake.NumBrokers(1), kfake.SeedTopics(1, "t"))
		r := New(channel.For(cluster.NewClient(t), kgox.Settings{}), nil, true, nil)
		current, deleted, unknown := cluster.TopicInfo("t").TopicID, [16]byte{1}, [16]byte{}
		for name, c := range map[string]struct {
			own, noted, after [16]byte
			fails, stale      bool
		}{
			"a current commit":               {current, current, current, false, false},
			"no note":                        {current, unknown, current, false, false},
			"a stale commit":                 {current, deleted, current, false, true},
			"outdated metadata":              {deleted, current, current, false, false},
			"no metadata":                    {unknown, deleted, current, false, true},
			"a failed request":               {current, deleted, current, true, true},
			"no metadata and a failed query": {unknown, current, unknown, true, false},
		} {
			if c.fails {
				cluster.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.Metadata}, Err: kerr.TopicAuthorizationFailed, Count: 1})
			}
			check := r.CheckTopic("t")
			check.ID = c.own
			metadata := memberbytes.OffsetMetadata("").WithTopicID(memberbytes.TopicOffset{Cluster: check.cluster, TopicID: c.noted, Offset: 5})
			if got := check.IsStale(t.Context(), 5, metadata); got != c.stale || check.ID != c.after {
				t.Errorf("%s: got stale %t and ID %x, want %t and %x", name, got, check.ID, c.stale, c.after)
			}
		}
	})
}
