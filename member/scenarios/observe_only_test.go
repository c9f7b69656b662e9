package scenarios

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/internal/testutil/slowtest"
	"github.com/groupkit/groupkit/member"
	"github.com/groupkit/groupkit/member/membertest"
)

// logLines receives the log lines about moves.
type logLines chan string

func (l logLines) Write(line []byte) (int, error) {
	if strings.Contains(string(line), "moves=") {
		l <- string(line)
	}
	return len(line), nil
}

func TestObserveOnlyReportsMovesUntilItIsSwitchedOff(t *testing.T) {
	slowtest.SkipIfShort(t)
	membertest.Test(t, func(t *testing.T, k *membertest.Kafka) {
		k.CreateTopic("t", 4)
		events, lines := make(chan member.Event, 100), make(logLines, 100)
		var mu sync.Mutex
		var last member.Rebalance
		cfg := member.Config{Concurrency: 1, ObserveOnly: true}
		cfg.Logger = slog.New(slog.NewTextHandler(lines, nil))
		cfg.OnEvent = func(e member.Event) {
			if len(e.Moves) > 0 {
				events <- e
			}
		}
		cfg.OnPlan = func(_ context.Context, r member.Rebalance) (assign.Plan, error) {
			mu.Lock()
			defer mu.Unlock()
			last = r
			return r.Proposed, nil
		}
		leader := runAutoBalanced(t, k, cfg, 600*time.Millisecond)
		time.Sleep(5 * time.Second)
		follower := runAutoBalanced(t, k, cfg, 600*time.Millisecond)
		time.Sleep(10 * time.Second)
		owned := func() (list []int32) {
			for _, p := range follower.Partitions() {
				list = append(list, p.Partition)
			}
			return list
		}
		busy := owned()
		id, _ := follower.Client().GroupMetadata()

		follower.SetObserveOnly(false) // only the leader's setting counts
		produceEachSecond(k, 60, busy...)
		if len(events) != 1 {
			t.Fatalf("got %d events with moves, want 1", len(events))
		}
		e := <-events
		move := e.Moves[0]
		if e.Kind != member.EventLoadProposal || e.Subject != id || move.From != id || !slices.Contains(busy, move.Partition) || move.Weight < 0.5 || move.Weight > 0.7 {
			t.Errorf("got %s about %s with %+v, want a proposal to move a weight of 0.6 from %s", e.Kind, e.Subject, e.Moves, id)
		}
		if line, want := <-lines, fmt.Sprintf("t[%d] weight %.2g from %s to %s", move.Partition, move.Weight, id, move.To); !strings.Contains(line, want) || !strings.Contains(line, "subject="+id) {
			t.Errorf("got the log line %q, want the subject %s and %q", line, id, want)
		}

		leader.Replan("test")
		produceEachSecond(k, 5, busy...)
		mu.Lock()
		if weights := last.Problem.Topics[0].Weights; weights != nil || !slices.Equal(owned(), busy) {
			t.Errorf("got weights %v and partitions %v after a rebalance, want no weights and %v", weights, owned(), busy)
		}
		mu.Unlock()

		leader.SetObserveOnly(false)
		produceEachSecond(k, 20, busy...)
		if len(events) != 1 || (<-events).Kind != member.EventLoadRebalance || slices.Equal(owned(), busy) {
			t.Errorf("got partitions %v after the switch, want one load rebalance that changes them", owned())
		}
	})
}

// The default assignor ignores capacities, unlike the one that AutoBalance uses.
func TestObserveOnlyUsesTheDefaultAssignor(t *testing.T) {
	membertest.Test(t, func(t *testing.T, k *membertest.Kafka) {
		k.CreateTopic("t", 4)
		cfg := member.Config{ObserveOnly: true}
		small := runAutoBalanced(t, k, cfg, 0)
		cfg.Traits.Capacity = 3
		runAutoBalanced(t, k, cfg, 0)
		time.Sleep(15 * time.Second)
		if got := len(small.Partitions()); got != 2 {
			t.Errorf("got %d of 4 partitions on the smaller member, want 2", got)
		}
	})
}

func TestObserveOnlyNeedsAutoBalance(t *testing.T) {
	_, err := member.New(member.Config{Group: "g", Topics: []string{"t"}, ObserveOnly: true})
	if want := "ObserveOnly has no effect"; err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("got %v, want an error with %q", err, want)
	}
}
