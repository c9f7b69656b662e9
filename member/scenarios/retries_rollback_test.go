package scenarios

import (
	"context"
	"fmt"
	"log/slog"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/internal/testutil/slowtest"
	"github.com/groupkit/groupkit/member"
	"github.com/groupkit/groupkit/member/membertest"
)

func quietConfig(topics ...string) member.Config {
	return member.Config{Group: "g", Topics: topics, HooksConfig: member.HooksConfig{Logger: slog.New(slog.DiscardHandler)}}
}

// leaveRetries runs a release with RetryDelays that moves 20 records of the topic to its retry topic.
func leaveRetries(t *testing.T, kafka *membertest.Kafka, topic string) {
	t.Helper()
	cfg := quietConfig(topic)
	cfg.RetryDelays = []time.Duration{2 * time.Minute}
	broken := kafka.Start(cfg, member.Each(func(context.Context, *kgo.Record) error { return errBad }))
	kafka.Produce(topic, make([]string, 20)...)
	time.Sleep(20 * time.Second)
	if err := broken.Stop(); err != nil {
		t.Fatal(err)
	}
}

func TestRetriesAreHandledAfterARollback(t *testing.T) {
	slowtest.SkipIfShort(t)
	for name, c := range map[string]struct {
		protocol      member.GroupProtocol
		subscriptions [][]string
	}{
		"one member":                 {member.ClassicProtocol, [][]string{{"in"}}},
		"KIP-848":                    {member.ConsumerProtocol, [][]string{{"in"}, {"in"}}},
		"another topic sorts first":  {member.ClassicProtocol, [][]string{{"a", "in"}, {"a", "in"}, {"a", "in"}}},
		"the first topic is missing": {member.ClassicProtocol, [][]string{{"absent", "in"}}},
		"different subscriptions":    {member.ClassicProtocol, [][]string{{"a"}, {"in"}}},
	} {
		t.Run(name, func(t *testing.T) {
			membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
				kafka.AllowMissingTopics()
				kafka.CreateTopic("a", 2)
				kafka.CreateTopic("in", 2)
				leaveRetries(t, kafka, "in")
				var handled atomic.Int32
				for _, topics := range c.subscriptions {
					cfg := quietConfig(topics...)
					cfg.GroupProtocol = c.protocol
					kafka.Start(cfg, member.Each(func(_ context.Context, r *kgo.Record) error {
						if r.Topic != "in" || r.Partition >= 0 {
							t.Errorf("got a record of %s[%d], want a retried one of in", r.Topic, r.Partition)
						}
						handled.Add(1)
						return nil
					}))
				}
				time.Sleep(time.Minute)
				if got := handled.Load(); got != 0 {
					t.Errorf("got %d retries before they were due, want none", got)
				}
				time.Sleep(2 * time.Minute)
				if got := handled.Load(); got != 20 {
					t.Errorf("got %d retries, want 20", got)
				}
			})
		})
	}
}

// A statelessHandler is a member.PartitionHandler that accepts every record.
type statelessHandler struct{}

func (statelessHandler) Start(context.Context, member.FencingToken) (int64, error) {
	return member.Committed, nil
}
func (statelessHandler) Handle(context.Context, []*kgo.Record) error { return nil }
func (statelessHandler) Close(context.Context, error) error          { return nil }

func TestRetriesAreReportedByAMemberThatCannotHandleThem(t *testing.T) {
	slowtest.SkipIfShort(t)
	const retryTopic = "in-g-retry-120000"
	for name, start := range map[string]func(*membertest.Kafka) *membertest.Member{
		"stateful": func(kafka *membertest.Kafka) *membertest.Member {
			return kafka.StartPartitions(quietConfig("in"), func(context.Context, member.Partition) (member.PartitionHandler, error) {
				return statelessHandler{}, nil
			})
		},
		"patterns": func(kafka *membertest.Kafka) *membertest.Member {
			cfg := quietConfig("^in$")
			cfg.Client = []kgo.Opt{kgo.ConsumeRegex()}
			return kafka.Start(cfg, ignore)
		},
	} {
		t.Run(name, func(t *testing.T) {
			membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
				kafka.CreateTopic("in", 1)
				leaveRetries(t, kafka, "in")
				m := start(kafka)
				time.Sleep(200 * time.Second)
				if h := m.Health(); !h.Ready() || h.Owned != 1 || !strings.Contains(fmt.Sprint(h.Err), retryTopic) {
					t.Errorf("got the health %v, want it ready with one partition and an error that names %s", h, retryTopic)
				}
				var discarded kadm.TopicsSet
				discarded.Add(retryTopic, 0)
				if _, err := kadm.NewClient(m.Client()).DeleteOffsets(t.Context(), "g", discarded); err != nil {
					t.Fatal(err)
				}
				time.Sleep(70 * time.Second)
				if err := m.Health().Err; err != nil {
					t.Errorf("got %v after the offsets were deleted, want no error", err)
				}
			})
		})
	}
}

type offsetFetchCount struct{ atomic.Int32 }

func (c *offsetFetchCount) OnBrokerWrite(_ kgo.BrokerMetadata, key int16, _ int, _, _ time.Duration, _ error) {
	if key == kmsg.OffsetFetch.Int16() {
		c.Add(1)
	}
}

func TestRetriesAreSearchedOnceAMinuteByAnIdleGroup(t *testing.T) {
	slowtest.SkipIfShort(t)
	const members, minutes = 5, 5
	var topics []string
	for i := range members {
		topics = append(topics, fmt.Sprint("topic-", i))
	}
	for name, subscription := range map[string]func(int) []string{
		"equal subscriptions": func(int) []string { return topics },
		"one topic each":      func(i int) []string { return topics[i : i+1] },
	} {
		t.Run(name, func(t *testing.T) {
			membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
				for _, topic := range topics {
					kafka.CreateTopic(topic, 1)
				}
				var searches offsetFetchCount
				for i := range members {
					cfg := quietConfig(subscription(i)...)
					cfg.Client = []kgo.Opt{kgo.WithHooks(&searches), kgo.HeartbeatInterval(3 * time.Second), kgo.FetchMaxWait(5 * time.Second)}
					kafka.Start(cfg, ignore)
				}
				time.Sleep(minutes*time.Minute + 30*time.Second) // early searches may not have seen all commits
				searches.Store(0)
				time.Sleep(minutes * time.Minute)
				if got := searches.Load(); got != minutes {
					t.Errorf("got %d OffsetFetch requests in %d minutes, want one a minute", got, minutes)
				}
			})
		})
	}
}

// A member without RetryDelays could not move a record to the next retry topic.
func TestRetriesStayWithTheMemberThatHasTheirDelays(t *testing.T) {
	slowtest.SkipIfShort(t)
	membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
		kafka.CreateTopic("in", 2)
		cfg := quietConfig("in")
		cfg.RetryDelays = []time.Duration{90 * time.Second, time.Hour}
		kafka.Start(cfg, func(context.Context, []*kgo.Record) error { return errBad })
		time.Sleep(10 * time.Second)
		kafka.Produce("in", make([]string, 20)...)
		time.Sleep(10 * time.Second)
		former := kafka.Start(quietConfig("in"), ignore) // it gets both partitions of the source, to even out the counts
		time.Sleep(4 * time.Minute)
		if got := former.Client().GetConsumeTopics(); len(got) != 1 || len(kafka.Records("in-g-retry-3600000")) != 20 {
			t.Errorf("the former release consumes %v, and %d records are in the last retry topic; want only in, and 20", got, len(kafka.Records("in-g-retry-3600000")))
		}
	})
}
