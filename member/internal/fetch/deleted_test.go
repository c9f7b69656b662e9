package fetch

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/internal/kgox"
	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
	"github.com/groupkit/groupkit/member/internal/channel"
)

func TestDeletionNeedsConfirmation(t *testing.T) {
	for name, test := range map[string]struct {
		fetched, assigned string
		change            func(*kafkatest.Cluster)
		want              bool
	}{
		"transient":                 {"current", "current", nil, false},
		"transient, without IDs":    {"", "", nil, false},
		"deleted":                   {"current", "current", func(c *kafkatest.Cluster) { _ = c.DeleteTopic("t") }, true},
		"recreated":                 {"old", "old", nil, true},
		"recreated before assigned": {"old", "current", nil, true},
		"recreated before fetched":  {"", "old", nil, true},
		"no response":               {"old", "old", func(c *kafkatest.Cluster) { c.Hang() }, false},
	} {
		t.Run(name, func(t *testing.T) {
			withFetcher(t, func(t *testing.T, f *Fetcher, p *fakePartition) {
				cluster := kafkatest.NewCluster(t, kfake.SeedTopics(1, "t"))
				ids := map[string][16]byte{"old": {1}, "current": cluster.TopicInfo("t").TopicID}
				if test.change != nil {
					test.change(cluster)
				}
				got := false
				f.cfg.Channel = channel.For(cluster.NewClient(t), kgox.Settings{Session: time.Minute})
				f.cfg.ConfirmDeletion = true
				f.cfg.Recreated = func(string) bool {
					got = true
					return false
				}
				p.state.TopicID = ids[test.assigned]

				halted := make(chan struct{})
				poller := f.NewPoller(t.Context(), halted)
				topic := kgo.FetchTopic{Topic: "t", TopicID: ids[test.fetched], Partitions: []kgo.FetchPartition{{Err: kerr.UnknownTopicID}}}
				poller.recovery.fetchFailed(f.dispatch(kgo.Fetches{{Topics: []kgo.FetchTopic{topic}}}, false).failures[0])
				time.Sleep(time.Second)
				close(halted)
				began := time.Now()
				poller.Wait()
				if took := time.Since(began); got != test.want || took > 0 {
					t.Errorf("got deleted %t and a halt in %s, want %t and no delay", got, took, test.want)
				}
			})
		})
	}
}
