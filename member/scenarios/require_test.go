package scenarios

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/internal/memberbytes"
	"github.com/groupkit/groupkit/internal/testutil/capture"
	"github.com/groupkit/groupkit/internal/testutil/slowtest"
	"github.com/groupkit/groupkit/member"
	"github.com/groupkit/groupkit/member/membertest"
)

// mayTake gives even partitions to "even" members, odd ones to "odd" members, and all to "any" members.
func mayTake(kind string, partition int32) bool {
	return kind == "any" || kind == []string{"even", "odd"}[partition%2]
}

// A splitGroup consumes the two partitions of "in" under the rule mayTake, and saves records in a store.
type splitGroup struct {
	t     *testing.T
	kafka *membertest.Kafka
	log   capture.Log

	isDown atomic.Bool
	saved  capture.Counter[string]
	next   int // the value of the next record
}

func withSplitGroup(t *testing.T, test func(t *testing.T, g *splitGroup)) {
	membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
		kafka.CreateTopic("in", 2)
		test(t, &splitGroup{t: t, kafka: kafka})
	})
}

func (g *splitGroup) config(kind string, delays ...time.Duration) member.Config {
	cfg := member.Config{Group: "g", Topics: []string{"in"}, RetryDelays: delays}
	cfg.Logger = slog.New(slog.NewTextHandler(&g.log, &slog.HandlerOptions{Level: slog.LevelWarn}))
	cfg.Traits.Labels = map[string]string{"kind": kind}
	rule := func(c assign.Candidate) bool { return mayTake(c.Member.Labels["kind"], c.Partition) }
	cfg.Protocols = []member.Protocol{{Assignor: assign.Require("kinds", rule)}}
	return cfg
}

func (g *splitGroup) configAtEnd(kind string) member.Config {
	cfg := g.config(kind)
	cfg.Client = []kgo.Opt{kgo.ConsumeStartOffset(kgo.NewOffset().AtEnd())}
	return cfg
}

func (g *splitGroup) handler(cfg member.Config) member.Handler {
	return member.Each(func(_ context.Context, r *kgo.Record) error {
		kind := cfg.Traits.Labels["kind"]
		if _, partition, _ := member.Origin(r); !mayTake(kind, partition) {
			g.t.Errorf("an %q member got a record of partition %d, want none", kind, partition)
		}
		if g.isDown.Load() {
			return errBad
		}
		g.saved.Add(string(r.Value))
		return nil
	})
}

// start starts a member, and gives it time to join.
func (g *splitGroup) start(cfg member.Config) *membertest.Member {
	m := g.kafka.Start(cfg, g.handler(cfg))
	time.Sleep(10 * time.Second)
	return m
}

func (g *splitGroup) stop(m *membertest.Member) {
	g.t.Helper()
	if err := m.Stop(); err != nil {
		g.t.Fatal(err)
	}
}

// produce writes three records to each of the partitions.
func (g *splitGroup) produce(partitions ...int32) {
	for _, partition := range partitions {
		for range 3 {
			g.kafka.ProduceRecords(&kgo.Record{Topic: "in", Partition: partition, Value: fmt.Append(nil, g.next)})
			g.next++
		}
	}
}

func (g *splitGroup) wantSaved(want int) {
	g.t.Helper()
	if got := g.saved.Distinct(); got != want {
		g.t.Errorf("got %d saved records, want %d", got, want)
	}
}

func (g *splitGroup) wantRecords(topic string, want int) {
	g.t.Helper()
	if got := len(g.kafka.Records(topic)); got != want {
		g.t.Errorf("got %d records in %s, want %d", got, topic, want)
	}
}

func TestRequireRetriesInPlaceWhileNobodyMayTakeTheRetryTopic(t *testing.T) {
	slowtest.SkipIfShort(t)
	for name, order := range map[string]member.Order{"by partition": member.ByPartition, "by key": member.ByKey} {
		t.Run(name, func(t *testing.T) {
			withSplitGroup(t, func(t *testing.T, g *splitGroup) {
				g.isDown.Store(true)
				g.produce(0, 1) // they fail before the leader knows the retry topic
				var members []*membertest.Member
				for _, kind := range []string{"even", "odd"} {
					cfg := g.config(kind, 5*time.Minute)
					cfg.Order = order
					members = append(members, g.start(cfg))
				}
				time.Sleep(2 * time.Minute)
				for _, m := range members {
					if h := m.Health(); !strings.Contains(fmt.Sprint(h.Err), "retried in place") {
						t.Errorf("got the health %v, want it to explain the blocked partition", h)
					}
				}
				g.isDown.Store(false)
				time.Sleep(time.Minute)
				g.wantSaved(6)
				g.wantRecords("in-g-retry-300000", 0)
			})
		})
	}
}

func TestRequireUsesTheRetryTopicOnceAMemberMayTakeIt(t *testing.T) {
	withSplitGroup(t, func(t *testing.T, g *splitGroup) {
		even := g.start(g.config("even", time.Hour))
		g.isDown.Store(true)
		g.produce(0)
		time.Sleep(time.Minute)
		g.wantRecords("in-g-retry-3600000", 0)
		g.start(g.config("any", time.Hour))
		time.Sleep(time.Minute)
		g.wantRecords("in-g-retry-3600000", 3)
		if h := even.Health(); h.Owned != 1 {
			t.Errorf("got the health %v, want the first member to keep its partition", h)
		}
	})
}

func TestRequireWritesRetriesWithoutWordFromTheLeader(t *testing.T) {
	withSplitGroup(t, func(t *testing.T, g *splitGroup) {
		g.start(g.config("even", time.Hour)).SetAnnounce(false)
		time.Sleep(10 * time.Second)
		g.isDown.Store(true)
		g.produce(0)
		time.Sleep(10 * time.Second)
		g.wantRecords("in-g-retry-3600000", 3)
	})
}

func TestRequireCallsOnFailureNoSoonerThanThroughRetryTopics(t *testing.T) {
	slowtest.SkipIfShort(t)
	for _, attempts := range []int{1, 3} {
		type outcome struct {
			after time.Duration
			calls int32
		}
		run := func(kind string) (o outcome) {
			withSplitGroup(t, func(t *testing.T, g *splitGroup) {
				var calls atomic.Int32
				decided := make(chan struct{})
				cfg := g.config(kind, 20*time.Second, time.Minute)
				cfg.Attempts = attempts
				cfg.Backoff = func(int) time.Duration { return 3 * time.Second }
				cfg.OnFailure = func(context.Context, member.Failure) member.Decision {
					close(decided)
					return member.Skip
				}
				g.kafka.Start(cfg, func(context.Context, []*kgo.Record) error {
					calls.Add(1)
					return errBad
				})
				time.Sleep(10 * time.Second)
				g.kafka.ProduceRecords(&kgo.Record{Topic: "in"})
				began := time.Now()
				select {
				case <-decided:
				case <-time.After(5 * time.Minute):
					t.Fatal("OnFailure was not called")
				}
				o = outcome{time.Since(began).Round(time.Second), calls.Load()}
			})
			return o
		}
		moved, inPlace := run("any"), run("even")
		if inPlace.after < moved.after || inPlace.after > moved.after+10*time.Second || inPlace.calls < moved.calls {
			t.Errorf("%d attempts: got %+v in place, want a little more than the %+v of retry topics", attempts, inPlace, moved)
		}
	}
}

func TestRequireOutlastsARestartOfTheOnlyUnrestrictedMember(t *testing.T) {
	slowtest.SkipIfShort(t)
	for name, deadLetters := range map[string]string{"with a dead-letter topic": "dead", "without": ""} {
		t.Run(name, func(t *testing.T) {
			withSplitGroup(t, func(t *testing.T, g *splitGroup) {
				g.kafka.CreateTopic("dead", 1)
				start := func(kind string) *membertest.Member {
					cfg := g.config(kind, 10*time.Second, time.Minute)
					cfg.DeadLetterTopic = deadLetters
					if deadLetters != "" {
						cfg.OnFailure = func(context.Context, member.Failure) member.Decision { return member.DeadLetter }
					}
					return g.start(cfg)
				}
				even, odd := start("even"), start("odd")
				g.stop(start("any"))
				time.Sleep(5 * time.Second)
				g.isDown.Store(true)
				g.produce(0, 1)
				time.Sleep(40 * time.Second)
				start("any")
				g.isDown.Store(false)
				time.Sleep(2 * time.Minute)
				g.wantSaved(6)
				g.wantRecords("dead", 0)
				if !even.Health().Runs || !odd.Health().Runs {
					t.Errorf("got the health %v and %v, want both members running", even.Health(), odd.Health())
				}
			})
		})
	}
}

func TestRequireDeadLettersAPermanentErrorWithoutDelay(t *testing.T) {
	withSplitGroup(t, func(t *testing.T, g *splitGroup) {
		g.kafka.CreateTopic("dead", 1)
		cfg := g.config("even", time.Hour)
		cfg.DeadLetterTopic = "dead"
		var calls atomic.Int32
		g.kafka.Start(cfg, member.Each(func(context.Context, *kgo.Record) error {
			if calls.Add(1) < 3 {
				return errBad
			}
			return member.Permanent(errBad)
		}))
		g.produce(0)
		time.Sleep(30 * time.Second)
		g.wantRecords("dead", 3)
	})
}

func TestRequireAdoptsRetriesAfterTheDelaysAreRemoved(t *testing.T) {
	slowtest.SkipIfShort(t)
	withSplitGroup(t, func(t *testing.T, g *splitGroup) {
		former := g.start(g.config("any", time.Minute))
		g.isDown.Store(true)
		g.produce(0, 1)
		time.Sleep(10 * time.Second)
		g.stop(former)
		g.isDown.Store(false)

		even := g.start(g.config("even")) // it owns partition 0, and so finds the retries
		g.start(g.config("odd"))
		time.Sleep(4 * time.Minute)
		if h := even.Health(); !strings.Contains(fmt.Sprint(h.Err), "in-g-retry-60000") {
			t.Errorf("got the health %v, want a report of the retry topic", h)
		}
		unrestricted := g.start(g.config("any"))
		time.Sleep(10 * time.Second)
		g.wantSaved(6)

		g.stop(unrestricted)
		time.Sleep(70 * time.Second)
		if h := even.Health(); h.Err != nil || h.Owned != 1 {
			t.Errorf("got the health %v with nothing pending, want one partition and no error", h)
		}
	})
}

func TestRequireLeavesDiscardedRetriesAlone(t *testing.T) {
	slowtest.SkipIfShort(t)
	withSplitGroup(t, func(t *testing.T, g *splitGroup) {
		former := g.start(g.config("any", time.Minute))
		g.isDown.Store(true)
		g.produce(0)
		time.Sleep(10 * time.Second)
		g.stop(former)
		g.isDown.Store(false)
		m := g.start(g.config("any"))
		var retries kadm.TopicsSet
		retries.Add("in-g-retry-60000", 0, 1)
		if _, err := kadm.NewClient(m.Client()).DeleteOffsets(t.Context(), "g", retries); err != nil {
			t.Fatal(err)
		}
		time.Sleep(4 * time.Minute)
		g.wantSaved(0)
	})
}

func TestRequireAdoptsTheRetriesOfACanaryWithAnotherDelay(t *testing.T) {
	slowtest.SkipIfShort(t)
	withSplitGroup(t, func(t *testing.T, g *splitGroup) {
		g.start(g.config("even", time.Second)) // it keeps partition 0, and so finds the retries
		unrestricted := g.start(g.config("any", time.Second))
		if err := unrestricted.SetTraits(member.Traits{Labels: map[string]string{"kind": "any"}, Draining: true}); err != nil {
			t.Fatal(err)
		}
		canary := g.start(g.config("any", time.Minute))
		time.Sleep(20 * time.Second)
		g.isDown.Store(true)
		g.produce(1)
		time.Sleep(10 * time.Second)
		g.wantRecords("in-g-retry-60000", 3)
		g.stop(canary)
		g.isDown.Store(false)
		time.Sleep(4 * time.Minute)
		g.wantSaved(3)
	})
}

func TestRequireAssignsADefaultRetryTopicUnderALeaderWithAShorterSuffix(t *testing.T) {
	withSplitGroup(t, func(t *testing.T, g *splitGroup) {
		leader := g.config("none", time.Minute)
		leader.RetrySuffix = "-retry"
		g.start(leader)
		g.start(g.config("any", time.Minute))
		g.isDown.Store(true)
		g.produce(0)
		time.Sleep(10 * time.Second)
		g.isDown.Store(false)
		time.Sleep(55 * time.Second)
		g.wantSaved(3)
	})
}

func TestRequireSharesOneSearchForRetriesInASplitGroup(t *testing.T) {
	slowtest.SkipIfShort(t)
	withSplitGroup(t, func(t *testing.T, g *splitGroup) {
		for _, kind := range []string{"even", "odd", "even"} {
			g.start(g.config(kind, time.Minute))
		}
		time.Sleep(time.Minute)
		var searches atomic.Int32
		g.kafka.Fake().ControlKey(kmsg.OffsetFetch.Int16(), func(kmsg.Request) (kmsg.Response, error, bool) {
			searches.Add(1)
			return nil, nil, false
		})
		time.Sleep(5 * time.Minute)
		if got := searches.Load(); got > 6 {
			t.Errorf("got %d requests for the group's offsets in five minutes, want one a minute", got)
		}
	})
}

func TestRequireHoldsForRetryTopicsWhoseSuffixTheLeaderLacks(t *testing.T) {
	slowtest.SkipIfShort(t)
	for name, isConfigured := range map[string]bool{"adopted": false, "configured": true} {
		t.Run(name, func(t *testing.T) {
			withSplitGroup(t, func(t *testing.T, g *splitGroup) {
				withSuffix := func(kind string) member.Config {
					cfg := g.config(kind, time.Minute)
					cfg.RetrySuffix = "-again"
					return cfg
				}
				former := g.start(withSuffix("any"))
				g.isDown.Store(true)
				for key := range 8 { // for both retry partitions
					g.kafka.ProduceRecords(&kgo.Record{Topic: "in", Partition: 1, Key: fmt.Append(nil, key), Value: fmt.Append(nil, key)})
				}
				time.Sleep(10 * time.Second)
				g.stop(former)
				g.isDown.Store(false)

				g.start(g.config("odd")) // it leads, and does not own partition 0
				follower := g.config("even")
				if isConfigured {
					follower = withSuffix("even")
				}
				g.start(follower)
				time.Sleep(4 * time.Minute)
				g.wantSaved(0)
				g.start(g.config("any"))
				time.Sleep(time.Minute)
				g.wantSaved(8)
			})
		})
	}
}

func TestRequireUsesRetryTopicsWhileManyTenantsHaveNoMember(t *testing.T) {
	slowtest.SkipIfShort(t)
	withSplitGroup(t, func(t *testing.T, g *splitGroup) {
		cfg := g.config("any", time.Hour)
		cfg.Protocols = []member.Protocol{{Assignor: assign.Require("tenants", func(c assign.Candidate) bool { return c.Topic.Name == "in" })}}
		for i := range 30 {
			topic := fmt.Sprint("orders-of-an-absent-tenant-", i)
			g.kafka.CreateTopic(topic, 1)
			cfg.Topics = append(cfg.Topics, topic)
		}
		g.start(cfg)
		g.isDown.Store(true)
		g.produce(0)
		time.Sleep(time.Minute)
		g.wantRecords("in-g-retry-3600000", 3)
	})
}

// Such a Backoff suits a few attempts, but not a delay that is spent in place.
func TestRequireRetriesInPlaceWithoutTheProgramsBackoff(t *testing.T) {
	withSplitGroup(t, func(t *testing.T, g *splitGroup) {
		cfg := g.config("even", time.Minute)
		cfg.Attempts = 2
		cfg.Backoff = func(attempt int) time.Duration {
			if attempt > cfg.Attempts {
				t.Errorf("got a call of Backoff for attempt %d, want at most %d", attempt, cfg.Attempts)
				return time.Hour
			}
			return 0
		}
		g.start(cfg)
		g.isDown.Store(true)
		g.produce(0)
		time.Sleep(30 * time.Second)
		g.isDown.Store(false)
		time.Sleep(20 * time.Second)
		g.wantSaved(3)
	})
}

func TestRequireKeepsTheRecordsOfAnUnassignedPartitionWithAtEnd(t *testing.T) {
	withSplitGroup(t, func(t *testing.T, g *splitGroup) {
		g.produce(0, 1) // the history
		cfg := g.configAtEnd("even")
		first := g.kafka.Start(cfg, g.handler(cfg))
		for !first.Health().Ready() {
			time.Sleep(time.Millisecond)
		}
		g.produce(1)
		g.stop(first)
		g.start(g.configAtEnd("even")) // the next leader keeps that start
		g.start(g.configAtEnd("odd"))
		g.wantSaved(3)
		if lines := g.log.LinesWith("AtEnd has skipped"); len(lines) > 0 {
			t.Errorf("got the log %q, want no report of a new group's history", lines)
		}
	})
}

func TestRequireStartsANewUnassignedPartitionAtItsFirstRecord(t *testing.T) {
	withSplitGroup(t, func(t *testing.T, g *splitGroup) {
		g.produce(0, 1)
		first := g.start(g.configAtEnd("odd")) // partition 0, which stores the count, has no owner
		admin := kadm.NewClient(first.Client())
		commits, err := admin.FetchOffsets(t.Context(), "g")
		if got := commits["in"][0]; err != nil || !memberbytes.OffsetMetadata(got.Metadata).IsGuess(3) {
			t.Errorf("got the commit %+v and the error %v, want a guess, which transact.Run overrides", got, err)
		}
		if _, err := admin.UpdatePartitions(t.Context(), 3, "in"); err != nil {
			t.Fatal(err)
		}
		g.stop(first)
		g.produce(2)
		cfg := g.configAtEnd("none")
		g.start(cfg)
		if got, want := g.kafka.Committed("g", "in"), (map[int32]int64{0: 3, 1: 3, 2: 0}); !maps.Equal(got, want) {
			t.Errorf("got the commits %v, want %v", got, want)
		}
	})
}

func TestRequireCommitsNoStartThatItNeedNot(t *testing.T) {
	withSplitGroup(t, func(t *testing.T, g *splitGroup) {
		g.kafka.CreateTopic("other", 2)
		g.kafka.CreateTopic("g.replay", 1)
		leader := g.configAtEnd("none")
		leader.RetryDelays = []time.Duration{time.Minute}
		leader.ReplayTopic = "g.replay"
		first := g.start(leader)
		follower := g.config("none")
		follower.Topics = []string{"other"}
		g.start(follower)
		g.stop(first) // the next leader starts at the earliest record
		time.Sleep(10 * time.Second)
		for topic, want := range map[string]int{"in": 2, "other": 0, "g.replay": 0, "in-g-retry-60000": 0} {
			if got := g.kafka.Committed("g", topic); len(got) != want {
				t.Errorf("got the commits %v in %s, want %d", got, topic, want)
			}
		}
	})
}

func TestRequireRepeatsAFailedCommitOfAStartButNotADeniedOne(t *testing.T) {
	for failure, want := range map[*kerr.Error]map[int32]int64{kerr.RebalanceInProgress: {0: 0, 1: 0}, kerr.TopicAuthorizationFailed: {}} {
		withSplitGroup(t, func(t *testing.T, g *splitGroup) {
			failed := make(chan struct{})
			g.kafka.Fake().ControlKey(kmsg.OffsetCommit.Int16(), func(req kmsg.Request) (kmsg.Response, error, bool) {
				resp := req.ResponseKind().(*kmsg.OffsetCommitResponse)
				resp.Topics = []kmsg.OffsetCommitResponseTopic{{Topic: "in", Partitions: []kmsg.OffsetCommitResponseTopicPartition{{ErrorCode: failure.Code}}}}
				close(failed)
				return resp, nil, true
			})
			m := g.kafka.Start(g.configAtEnd("none"), ignore)
			<-failed
			g.produce(0)
			time.Sleep(time.Minute)
			if got := g.kafka.Committed("g", "in"); !maps.Equal(got, want) || !m.Health().Ready() {
				t.Errorf("%v: got the commits %v and the health %v, want %v and a ready member", failure, got, m.Health(), want)
			}
			if lines := g.log.LinesWith("cannot commit the start"); (len(lines) == 1) != (len(want) == 0) {
				t.Errorf("%v: got the log %q, want a warning only for a denial", failure, lines)
			}
		})
	}
}

func TestAtEndLogsTheRecordsThatItSkipsInAGroupWithCommits(t *testing.T) {
	withSplitGroup(t, func(t *testing.T, g *splitGroup) {
		g.kafka.CreateTopic("other", 1)
		g.produce(0, 1)
		cfg := g.configAtEnd("any")
		cfg.Topics = []string{"other"}
		g.stop(g.start(cfg))
		g.start(g.configAtEnd("any"))
		g.start(g.configAtEnd("any"))
		time.Sleep(2 * time.Minute)
		if lines := g.log.LinesWith("AtEnd has skipped"); len(lines) != 1 || !strings.Contains(lines[0], "topic=in records=6") {
			t.Errorf("got the log %q, want one line with the topic and 6 records", lines)
		}
	})
}

func TestCoPartitionReportsUnequalPartitionCounts(t *testing.T) {
	withSplitGroup(t, func(t *testing.T, g *splitGroup) {
		g.kafka.CreateTopic("joined", 4)
		cfg := g.config("any")
		cfg.Topics = []string{"in", "joined"}
		cfg.Protocols = []member.Protocol{{Assignor: assign.Balanced{CoPartition: [][]string{cfg.Topics}}}}
		m := g.start(cfg)
		if h := m.Health(); h.Err != nil {
			t.Errorf("got the health %v at first, want time to grow both topics", h)
		}
		time.Sleep(3 * time.Minute)
		const report = "have 2 and 4 partitions"
		if h := m.Health(); !h.Ready() || h.Owned != 6 || !strings.Contains(fmt.Sprint(h.Err), report) || len(g.log.LinesWith(report)) != 1 {
			t.Errorf("got the health %v and the log %q, want 6 partitions, and one report in each", h, &g.log)
		}
		if _, err := kadm.NewClient(m.Client()).UpdatePartitions(t.Context(), 4, "in"); err != nil {
			t.Fatal(err)
		}
		m.Client().ForceMetadataRefresh()
		time.Sleep(30 * time.Second)
		if h := m.Health(); h.Err != nil || h.Owned != 8 {
			t.Errorf("got the health %v with equal counts, want 8 partitions and no error", h)
		}
	})
}
