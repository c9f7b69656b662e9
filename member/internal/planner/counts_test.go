package planner

import (
	"maps"
	"math"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/internal/kgox"
	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
	"github.com/groupkit/groupkit/member/internal/channel"
)

func TestTopicCount(t *testing.T) {
	const failed = -1
	type step struct {
		times                    int
		expected, reported, want int32
		confirmed                bool
	}
	for name, steps := range map[string][]step{
		"grown":                   {{1, 4, 6, 6, true}},
		"no response":             {{100, 6, failed, 6, false}},
		"stale after current":     {{1, 4, 6, 6, true}, {1, 4, 4, 6, false}, {1, 4, 6, 6, true}},
		"one stale broker":        {{5, 6, 4, 6, false}, {1, 6, 6, 6, true}, {5, 6, 4, 6, false}},
		"outage between":          {{1, 6, 4, 6, false}, {100, 6, failed, 6, false}, {1, 6, 4, 6, false}},
		"recreated smaller":       {{5, 6, 2, 6, false}, {100, 6, 2, 2, true}, {1, 6, failed, 2, false}},
		"recreated and grown":     {{5, 6, 2, 6, false}, {1, 6, 2, 2, true}, {1, 6, 4, 4, true}, {1, 6, 2, 4, false}},
		"recreated, then claimed": {{5, 6, 2, 6, false}, {1, 6, 2, 2, true}, {1, 2, 2, 2, true}, {1, 4, failed, 4, false}},
		"deleted":                 {{5, 6, 0, 6, false}, {1, 6, 0, 0, true}},
	} {
		var count topicCount
		now := time.Now()
		for i, s := range steps {
			for range s.times {
				now = now.Add(recheckInterval)
				count = count.next(s.expected, s.reported, s.reported != failed, now)
				if count.count != s.want || count.confirmed != s.confirmed {
					t.Fatalf("%s, step %d: got count %d, confirmed %v; want %d, %v", name, i, count.count, count.confirmed, s.want, s.confirmed)
				}
			}
		}
	}
}

func TestALowerCountNeedsSeveralResponsesHoweverLongTheyTake(t *testing.T) {
	var count topicCount
	for i, want := range []int32{6, 6, 6, 6, 3} { // the highest of the responses
		if count = count.next(6, 3-int32(i%2), true, time.Now().Add(time.Duration(i)*time.Hour)); count.count != want {
			t.Errorf("response %d: got count %d, want %d", i, count.count, want)
		}
	}
}

func TestExpectedCountsBoundClaims(t *testing.T) {
	got := expectedCounts(map[string]struct{}{"t": {}, "u": {}}, map[string]int32{"t": 4, "u": 4}, []assign.Member{
		{Owned: []assign.TopicPartitions{{Topic: "t", Partitions: []int32{-1, 0, 5}}, {Topic: "unsubscribed", Partitions: []int32{0}}}},
		{Owned: []assign.TopicPartitions{{Topic: "u", Partitions: []int32{1_000_000, math.MaxInt32}}}},
	})
	if want := map[string]int32{"t": 6, "u": 4}; !maps.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
	for claim, want := range map[int32]int32{3: 4, 4: 5, 19: 20, 20: 4} {
		if got := expectedCounts(map[string]struct{}{"t": {}}, map[string]int32{"t": 4}, []assign.Member{{Owned: inT(claim)}})["t"]; got != want {
			t.Errorf("4 cached partitions and a claim on partition %d: got %d, want %d", claim, got, want)
		}
	}
}

// onCluster returns a leader whose broker has the given number of partitions.
func onCluster(t *testing.T, cfg Config, partitions int32) (*leader, *kafkatest.Cluster) {
	l, kafka := newLeader(t, cfg), kafkatest.NewCluster(t, kfake.NumBrokers(1), kfake.SeedTopics(partitions, "t"))
	l.channel = channel.For(kafka.NewClient(t), kgox.Settings{})
	return l, kafka
}

// The client has cached 4 partitions. An outage lasts for the first rebalance only.
func TestTheLeaderAssignsTheHigherCountUntilBrokersConfirmAnother(t *testing.T) {
	fail := func(kafka *kafkatest.Cluster) {
		kafka.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.Metadata}, Topic: "t", Err: kerr.LeaderNotAvailable, Count: 10})
	}
	for name, c := range map[string]struct {
		actual      int32
		fault       func(*kafkatest.Cluster)
		first, then int           // assigned partitions
		recheck     time.Duration // until the count is confirmed
	}{
		"grown":             {6, nil, 6, 6, 0},
		"grown, no broker":  {6, func(kafka *kafkatest.Cluster) { kafka.Hang() }, 4, 6, 3 * time.Second},
		"topic error":       {4, fail, 4, 4, 30 * time.Second},
		"recreated smaller": {2, nil, 4, 2, 15 * time.Second},
		"deleted":           {4, func(kafka *kafkatest.Cluster) { _ = kafka.DeleteTopic("t") }, 4, 0, 15 * time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			kafkatest.InVirtualTime(t, func(t *testing.T) {
				l, kafka := onCluster(t, Config{}, c.actual)
				if c.fault != nil {
					c.fault(kafka)
				}
				wantCount(t, l.rebalance(4, l.member("me")), c.first)
				kafka.Recover()
				began, unconfirmed := time.Now(), l.adopted.HasUnconfirmedCounts()
				if unconfirmed != (c.recheck > 0) {
					t.Errorf("got HasUnconfirmedCounts %t, want %t", unconfirmed, c.recheck > 0)
				}
				changed := l.adopted.RecheckCounts(t.Context(), func() bool { return time.Since(began) < time.Minute })
				if took := time.Since(began).Round(time.Second); changed != (c.first != c.then) || took != c.recheck {
					t.Errorf("got a changed count: %t after %s, want %t after %s", changed, took, c.first != c.then, c.recheck)
				}
				wantCount(t, l.rebalance(4, l.member("me")), c.then)
			})
		})
	}
}

func TestDeniedTopicIsRequestedRarely(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		l, kafka := onCluster(t, Config{}, 4)
		denied := kafka.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.Metadata}, Topic: "t", Err: kerr.TopicAuthorizationFailed, Count: -1})
		wantCount(t, l.rebalance(4, l.member("me")), 4)
		began := time.Now()
		l.adopted.RecheckCounts(t.Context(), func() bool { return time.Since(began) < time.Hour })
		if denied.Hits() != 7 { // in the rebalance, and after 1, 3, 7, 15, 31 and 47 minutes
			t.Errorf("got %d requests in an hour, want 7", denied.Hits())
		}
	})
}

// The client has cached 4 partitions, so it would trigger no rebalance for a growth from 2 to 3.
func TestALeaderRechecksACountBelowTheCachedOne(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		l, kafka := onCluster(t, Config{}, 2)
		recheckFor := func(limit time.Duration) (changed bool) {
			began := time.Now()
			current := func() bool { return time.Since(began) <= limit }
			return l.adopted.HasUnconfirmedCounts() && l.adopted.RecheckCounts(t.Context(), current)
		}
		wantCount(t, l.rebalance(4, l.member("me")), 4)
		recheckFor(time.Minute)
		wantCount(t, l.rebalance(4, l.member("me")), 2)
		if recheckFor(10 * time.Minute) {
			t.Error("got a changed count for an unchanged topic, want none")
		}
		wantCount(t, l.rebalance(4, l.member("me")), 2)

		if _, err := kadm.NewClient(kafka.NewClient(t)).UpdatePartitions(t.Context(), 3, "t"); err != nil {
			t.Fatal(err)
		}
		if !recheckFor(watchInterval) {
			t.Errorf("got no changed count within %s after the topic grew, want one", watchInterval)
		}
		wantCount(t, l.rebalance(4, l.member("me")), 3)
	})
}

func TestALeaderRemembersACountUntilAnotherMemberLeads(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		l, kafka := onCluster(t, Config{}, 6)
		l.rebalance(4, l.member("me"))
		kafka.Refuse()
		wantCount(t, l.rebalance(4, l.member("me")), 6)
		l.adopted = nil
		wantCount(t, l.rebalance(4, l.member("me", 0, 4)), 5) // as the claims imply
		if l.adopted.RecheckCounts(t.Context(), func() bool { return false }) {
			t.Error("got a changed count for an outdated rebalance, want none")
		}
	})
}

// The session timeout is 45s.
func TestAHangingBrokerAndAssignorDoNotGetTheLeaderEvicted(t *testing.T) {
	for name, c := range map[string]struct{ planTimeout, rebalanceTimeout, want time.Duration }{
		"defaults":                {0, time.Minute, 2*time.Second + 15*time.Second},
		"long PlanTimeout":        {43 * time.Second, time.Minute, time.Second + 43*time.Second},
		"short rebalance timeout": {time.Hour, 10 * time.Second, time.Second/2 + 9*time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			kafkatest.InVirtualTime(t, func(t *testing.T) {
				l, kafka := onCluster(t, Config{PlanTimeout: c.planTimeout}, 4)
				l.settings.Rebalance = c.rebalanceTimeout
				l.protocol = cooperative(assign.New("hangs", func(g assign.Group) (assign.Plan, error) {
					<-t.Context().Done()
					return assign.Keep(g), nil
				}))
				kafka.Hang()
				began := time.Now()
				wantCount(t, l.rebalance(4, l.member("me")), 4)
				if took := time.Since(began); took != c.want {
					t.Errorf("the rebalance took %s, want %s", took, c.want)
				}
			})
		})
	}
}
