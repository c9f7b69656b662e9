package scenarios

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/internal/memberbytes"
	"github.com/groupkit/groupkit/member"
	"github.com/groupkit/groupkit/member/membertest"
)

// sentBack returns a record as 'groupctl dead-letters replay' writes it.
func sentBack(to, value string) *kgo.Record {
	replay := memberbytes.Replay{Count: 1, To: to, Topic: "t", Partition: 3, Offset: 1500, Time: 1_700_000_000_123}
	return &kgo.Record{Topic: to, Value: []byte(value), Headers: replay.Headers()}
}

func TestReplayedRecordsReachTheHandlerWithTheirOrigin(t *testing.T) {
	for name, patterns := range map[string]bool{"topics": false, "patterns": true} {
		t.Run(name, func(t *testing.T) {
			membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
				for _, topic := range []string{"t", "dead", "g.replay", "gxreplay"} {
					kafka.CreateTopic(topic, 1)
				}
				kafka.Produce("t", "new")
				kafka.ProduceRecords(sentBack("g.replay", "old"), sentBack("g.replay", "x bad"), &kgo.Record{Topic: "g.replay", Value: []byte("by hand")}, sentBack("gxreplay", "of others"))
				var failures []member.Failure
				cfg := poisoned(&failures)
				cfg.ReplayTopic = "g.replay"
				var retryTopics []string
				if patterns {
					cfg.Topics, cfg.Client = []string{"^t$"}, []kgo.Opt{kgo.ConsumeRegex()}
				} else {
					cfg.RetryDelays = []time.Duration{5 * time.Second, 10 * time.Second}
					retryTopics = []string{"t-g-retry-5000", "t-g-retry-10000"}
				}
				m := kafka.Start(cfg, rejectX)
				time.Sleep(time.Minute)
				m.WaitCommitted()
				for _, topic := range retryTopics { // a replayed record gets all delays again
					expectValues(t, topic, kafka.Records(topic), "x bad")
				}
				var got []string
				for _, r := range m.Handled() {
					topic, partition, offset := member.Origin(r)
					got = append(got, fmt.Sprintf("%s: %s[%d] %d, of %s[%d] %d", r.Value, r.Topic, r.Partition, r.Offset, topic, partition, offset))
					if string(r.Value) == "old" && r.Timestamp.UnixMilli() != 1_700_000_000_123 {
						t.Errorf("the timestamp is %v, want the original one", r.Timestamp)
					}
				}
				slices.Sort(got)
				if want := []string{
					"by hand: g.replay[0] 2, of g.replay[0] 2",
					"new: t[0] 0, of t[0] 0",
					"old: t[-1] 0, of t[3] 1500",
				}; !slices.Equal(got, want) {
					t.Errorf("handled:\n%s\nwant:\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
				}
				var headers []string
				for _, h := range kafka.Records("dead")[0].Headers {
					headers = append(headers, h.Key+"="+string(h.Value))
				}
				for _, want := range []string{"groupkit.dead-letter.topic=t", "groupkit.dead-letter.partition=3", "groupkit.dead-letter.offset=1500", "groupkit.dead-letter.time=1700000000123", "groupkit.replay.count=1"} {
					if !slices.Contains(headers, want) {
						t.Errorf("the dead-letter record has the headers %q, want %s among them", headers, want)
					}
				}
			})
		})
	}
}

// A record's Topic and Partition identify its partition, for the ReplayTopic too.
func TestAHandlerMayPauseAndSeekWithAReplayedRecord(t *testing.T) {
	membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
		kafka.CreateTopic("t", 1)
		kafka.CreateTopic("g.replay", 2)
		for _, value := range []string{"a", "b", "c"} {
			r := sentBack("g.replay", value)
			r.Partition = 1
			kafka.ProduceRecords(r)
		}
		var m *membertest.Member
		began := make(chan struct{})
		var calls atomic.Int32
		m = kafka.Start(member.Config{Group: "g", Topics: []string{"t"}, ReplayTopic: "g.replay"}, member.Each(func(_ context.Context, r *kgo.Record) error {
			<-began
			if calls.Add(1) > 1 {
				return nil
			}
			if !m.Pause(r.Topic, r.Partition) {
				t.Errorf("Pause(%s, %d) = false, want true", r.Topic, r.Partition)
			}
			return m.Seek(r.Topic, r.Partition, 2)
		}))
		close(began)
		time.Sleep(time.Minute)
		if n := calls.Load(); n != 1 {
			t.Errorf("%d records were handled, want 1 before the pause", n)
		}
		if r := m.Handled()[0]; !m.Resume(r.Topic, r.Partition) {
			t.Errorf("Resume(%s, %d) = false, want true", r.Topic, r.Partition)
		}
		m.WaitCommitted()
		if all := m.Handled(); len(all) != 2 || string(all[1].Value) != "c" {
			t.Errorf("%d records were handled, want a and c", len(all))
		}
	})
}

// A missing replay topic blocks no other topic, and is consumed once it exists.
func TestAMissingReplayTopicBlocksNothing(t *testing.T) {
	membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
		kafka.CreateTopic("t", 1)
		kafka.Produce("t", "new")
		m := kafka.Start(member.Config{Group: "g", Topics: []string{"t"}, ReplayTopic: "g.replay", Client: []kgo.Opt{rareFetches}}, member.Each(func(context.Context, *kgo.Record) error { return nil }))
		time.Sleep(10 * time.Minute)
		if health := m.Health(); !health.Ready() || len(m.Handled()) != 1 {
			t.Errorf("%d records were handled and health is %s, want 1 and ready", len(m.Handled()), health)
		}
		kafka.CreateTopic("g.replay", 1)
		kafka.ProduceRecords(sentBack("g.replay", "old"))
		time.Sleep(10 * time.Minute)
		if len(m.Handled()) != 2 {
			t.Errorf("%d records were handled after the topic was created, want 2", len(m.Handled()))
		}
	})
}
