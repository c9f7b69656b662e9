package scenarios

import (
	"log/slog"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/internal/testutil/capture"
	"github.com/groupkit/groupkit/member"
	"github.com/groupkit/groupkit/member/membertest"
)

func requiringBalancer(log *capture.Log, rule func(assign.Candidate) bool) kgo.GroupBalancer {
	return member.Balancer(assign.Require("tenants", rule), member.BalancerLogger(slog.New(slog.NewTextHandler(log, nil))))
}

func TestBalancerRecoversFromOneSlowCall(t *testing.T) {
	membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
		kafka.CreateTopic("t", 4)
		var isLoaded atomic.Bool
		client := startPlainClient(t, kafka, requiringBalancer(new(capture.Log), func(assign.Candidate) bool {
			if !isLoaded.Swap(true) {
				time.Sleep(6 * time.Second)
			}
			return true
		}))
		time.Sleep(20 * time.Second)
		if got := client.count(); got != 4 {
			t.Errorf("got %d partitions, want 4", got)
		}
	})
}

func TestBalancerRetriesALastingFailureWithBackoff(t *testing.T) {
	membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
		kafka.CreateTopic("t", 4)
		var log capture.Log
		var isRepaired atomic.Bool
		client := startPlainClient(t, kafka, requiringBalancer(&log, func(assign.Candidate) bool {
			if !isRepaired.Load() {
				panic("no table")
			}
			return true
		}))
		time.Sleep(time.Minute)
		before := len(log.LinesWith("no table"))
		time.Sleep(time.Minute)
		if got := len(log.LinesWith("no table")) - before; got == 0 || got > 12 {
			t.Errorf("got %d attempts in a minute, want 1 to 12", got)
		}
		isRepaired.Store(true)
		time.Sleep(15 * time.Second)
		if got := client.count(); got != 4 {
			t.Errorf("got %d partitions after the repair, want 4", got)
		}
	})
}

// A rejoin after an error would cost the leader its partitions, without a commit.
func TestBalancerRetriesNothingWhileMembersConsume(t *testing.T) {
	membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
		kafka.CreateTopic("t", 4)
		var log capture.Log
		var isBroken atomic.Bool
		rule := func(assign.Candidate) bool {
			if isBroken.Load() {
				panic("no table")
			}
			return true
		}
		leader := startPlainClient(t, kafka, requiringBalancer(&log, rule))
		isBroken.Store(true)
		startPlainClient(t, kafka, requiringBalancer(&log, rule))
		time.Sleep(time.Minute)
		if attempts := len(log.LinesWith("no table")); attempts != 1 || leader.count() != 4 {
			t.Errorf("got %d attempts and %d partitions, want 1 and 4", attempts, leader.count())
		}
	})
}

func TestBalancerRetriesNothingIfTheRuleAcceptsNobody(t *testing.T) {
	membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
		kafka.CreateTopic("t", 4)
		var calls atomic.Int32
		startPlainClient(t, kafka, requiringBalancer(new(capture.Log), func(assign.Candidate) bool {
			calls.Add(1)
			return false
		}))
		before := calls.Load()
		time.Sleep(time.Minute)
		if got := calls.Load() - before; before == 0 || got > 0 {
			t.Errorf("got %d calls at first and %d later, want only those of one rebalance", before, got)
		}
	})
}
