package playground

import (
	"errors"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/groupkit/groupkit/internal/testutil/slowtest"
)

// killAllBrokers starts an outage that outlasts the members' sessions.
func killAllBrokers(t *testing.T, e *Engine) {
	t.Helper()
	for id := range int32(5) {
		do(t, e, Action{Do: Kill, Broker: id + 1})
		time.Sleep(2 * time.Second)
	}
	time.Sleep(2 * memberSession)
}

// As in Kafka 4.4, a partition whose replicas were both in sync when the quorum was lost returns on
// the replica that the controller fences last.
func TestOutageExplainsWhyAFollowerLeads(t *testing.T) {
	slowtest.SkipIfShort(t)
	play(t, func(t *testing.T, e *Engine) {
		killAllBrokers(t, e)
		for id := range int32(4) {
			do(t, e, Action{Do: Revive, Broker: id + 1})
		}
		wantEvent(t, e, "orders-3 has no leader, because no in-sync replica is running. It waits for broker 5")
		do(t, e, Action{Do: Revive, Broker: 5})
		wantEvent(t, e, "Broker 5 is the new leader of orders-3, because it is the last known leader. "+
			"After the outage the controller fenced the failed brokers one at a time, so the leadership passed from broker 4 to broker 5")
		time.Sleep(20 * time.Second)
		leaderOf(t, snapshot(t, e).State)
		wantEvent(t, e, "Lead stops on ann, because ")
		for _, event := range snapshot(t, e).Events {
			for _, unwanted := range []string{"dial", "partition lost", "is empty", "replaces"} {
				if strings.Contains(event.Text, unwanted) {
					t.Errorf("got the event %q, want none with %q", event.Text, unwanted)
				}
			}
		}
	})
}

// As in Kafka 4.4, a broker that restarts without a quorum serves no request.
func TestOutageLeavesARestartedBrokerUnavailable(t *testing.T) {
	slowtest.SkipIfShort(t)
	play(t, func(t *testing.T, e *Engine) {
		killAllBrokers(t, e)
		before := snapshot(t, e)
		do(t, e, Action{Do: Revive, Broker: 5})
		time.Sleep(20 * time.Second)
		after := snapshot(t, e)
		if g := after.State.Groups[0]; g.Coordinator != nil || g.Generation != before.State.Groups[0].Generation || g.Members[0].Leading {
			t.Errorf("got %+v, want no coordinator, no rebalance and no Lead", g)
		}
		if seeds := e.Seeds(); len(seeds) > 0 {
			t.Errorf("got the reachable brokers %q, want none", seeds)
		}
		wantEvent(t, e, "Broker 5 serves no clients yet")
		for _, a := range []Action{{Do: ElectPreferred}, {Do: AllowUnclean, On: true}} {
			if err := e.Do(t.Context(), a); !errors.Is(err, ErrAction) {
				t.Errorf("%+v without a controller: got %v, want ErrAction", a, err)
			}
		}
	})
}

func TestOutageOfAllMembersEmptiesTheGroup(t *testing.T) {
	play(t, func(t *testing.T, e *Engine) {
		for _, name := range names[:3] {
			do(t, e, Action{Do: Kill, Member: name})
		}
		time.Sleep(memberSession + time.Second)
		for _, m := range snapshot(t, e).State.Groups[0].Members {
			if m.Leader || len(m.Partitions) > 0 {
				t.Errorf("got %+v, want no leadership and no partitions", m)
			}
		}
		wantEvent(t, e, "billing is empty")
		do(t, e, Action{Do: Revive, Member: "cid"})
		time.Sleep(10 * time.Second)
		wantEvent(t, e, "cid is the leader of billing, because it joined first")
	})
}

// Whatever was done to the cluster, the tour offers a valid action.
func TestOutageAtRandomLeavesTheTourUsable(t *testing.T) {
	slowtest.SkipIfShort(t)
	play(t, func(t *testing.T, e *Engine) {
		random := rand.New(rand.NewPCG(1, 2))
		for range 150 {
			verb := []Verb{Kill, Cut, Revive, Revive, Revive}[random.IntN(5)]
			a := []Action{
				{Do: verb, Broker: 1 + random.Int32N(5)}, {Do: verb, Broker: 1 + random.Int32N(2)},
				{Do: verb, Member: names[random.IntN(3)]}, {Do: AllowUnclean, On: random.IntN(2) == 0},
				{Do: Show, To: Steps()[random.IntN(len(Steps()))].ID},
			}[random.IntN(5)]
			if err := e.Do(t.Context(), a); err != nil && !errors.Is(err, ErrAction) {
				t.Fatalf("%+v: %v", a, err)
			}
			if random.IntN(3) == 0 {
				do(t, e, Action{Do: Advance})
			}
			time.Sleep(time.Duration(random.IntN(1200))*time.Millisecond + time.Microsecond) // never just as a session ends
		}
	})
}
