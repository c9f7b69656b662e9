package planner

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/member/internal/events"
	"github.com/groupkit/groupkit/member/internal/groupmeta"
)

func failingWeights(context.Context, []assign.Topic) (map[string][]float64, error) {
	return nil, errors.New("no weights")
}

func TestEventsNameTheirRebalance(t *testing.T) {
	l := newLeader(t, Config{Weights: failingWeights, WatchesLoad: true})
	l.rebalance(1, l.member("me"))
	for _, kind := range []events.Kind{events.Elected, events.Fallback, events.Planned} {
		var got string
		for _, e := range l.eventsOf(kind) {
			got += fmt.Sprintln(e.Group, e.Member, e.Generation, e.Protocol)
		}
		if want := fmt.Sprintln("g", "me", 1, l.protocol.Name); got != want {
			t.Errorf("got the %s events %q, want %q", kind, got, want)
		}
	}
}

func TestFallbackNamesEveryFailureAndWaitsForSlowMembers(t *testing.T) {
	l := newLeader(t, Config{Weights: failingWeights})
	l.protocol = cooperative(assign.New("verbose", func(g assign.Group) (assign.Plan, error) {
		plan := assign.Keep(g)
		plan.Data = map[string][]byte{"me": make([]byte, groupmeta.MaxAssignmentData+1)}
		return plan, nil
	}))
	l.rebalance(1, l.member("me"))
	for _, want := range []string{"no weights", "Plan.Data"} {
		if got := fmt.Sprint(l.adopted.Failure()); !strings.Contains(got, want) {
			t.Errorf("got the failure %q, want %q in it", got, want)
		}
	}
	if got := l.adopted.FollowUps(time.Minute); len(got) != 1 || got[0].After != time.Minute {
		t.Errorf("got the follow-ups %v, want one after the heartbeat interval of 1m", got)
	}
}

func TestOmittedRetriesAreAddedToAPartialPlan(t *testing.T) {
	sources := map[string]string{"retry": "t"}
	protocol := cooperative(assign.New("partial", func(assign.Group) (assign.Plan, error) {
		return assign.Plan{Assignment: assign.Assignment{"me": inT(0)}, Partial: true}, nil
	}))
	r := newPlanner(Config{RetrySource: func(topic string) string { return sources[topic] }}, nil).Begin(Input{Protocol: protocol, Settings: settings})
	r.Read([]joinedMember{joined("me", groupmeta.EncodeSubscription(protocol.Name, []string{"retry", "t"}, nil, -1, nil))})
	r.SetBalanceInfo(kgo.BalanceInfo{LeaderID: "me"})
	r.Balance(map[string]int32{"retry": 1, "t": 2})
	if got, want := fmt.Sprint(r.Sent().Assignment.Owners()), "map[retry:map[0:me] t:map[0:me]]"; got != want {
		t.Errorf("got the owners %s, want %s", got, want)
	}
}
