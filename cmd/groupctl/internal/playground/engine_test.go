package playground

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
	"github.com/groupkit/groupkit/internal/testutil/slowtest"
)

// play runs f in virtual time, with five brokers and three members in the group billing.
func play(t *testing.T, f func(t *testing.T, e *Engine)) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		e, err := Start(5)
		if err != nil {
			t.Fatal(err)
		}
		defer e.Close()
		if err := e.Produce(); err != nil {
			t.Fatal(err)
		}
		defer func() {
			if t.Failed() {
				for _, event := range snapshot(t, e).Events {
					t.Logf("%6.2fs  %-11s  %s", event.After.Seconds(), event.About, event.Text)
				}
			}
		}()
		do(t, e, Action{Do: AddGroup, Group: "billing"})
		time.Sleep(time.Second)
		do(t, e, Action{Do: AddMember, Group: "billing"})
		time.Sleep(time.Second)
		do(t, e, Action{Do: AddMember, Group: "billing"})
		time.Sleep(10 * time.Second)
		f(t, e)
	})
}

func do(t *testing.T, e *Engine, a Action) {
	t.Helper()
	if err := e.Do(t.Context(), a); err != nil {
		t.Fatalf("%+v: %v", a, err)
	}
}

func snapshot(t *testing.T, e *Engine) Update {
	t.Helper()
	u, err := e.Next(t.Context(), 0)
	if err != nil {
		t.Fatal(err)
	}
	return u
}

// leaderOf returns the leader of the first group, and checks that each partition has one owner.
func leaderOf(t *testing.T, s State) string {
	t.Helper()
	var leaders []string
	readers := map[int32][]string{}
	for _, m := range s.Groups[0].Members {
		if m.Leader {
			leaders = append(leaders, m.Name)
		}
		for _, p := range m.Partitions {
			readers[p] = append(readers[p], m.Name)
		}
	}
	for p := range int32(partitions) {
		if len(readers[p]) != 1 {
			t.Errorf("partition %d: got owners %q, want one", p, readers[p])
		}
	}
	if len(leaders) != 1 {
		t.Fatalf("got group leaders %q, want one", leaders)
	}
	return leaders[0]
}

func wantEvent(t *testing.T, e *Engine, want string) {
	t.Helper()
	for _, event := range snapshot(t, e).Events {
		if strings.Contains(event.Text, want) {
			return
		}
	}
	t.Errorf("got events %+v, want one with %q", snapshot(t, e).Events, want)
}

func TestGroupLeaderFailover(t *testing.T) {
	slowtest.SkipIfShort(t)
	for _, verb := range []Verb{Kill, Cut} {
		t.Run(string(verb), func(t *testing.T) {
			play(t, func(t *testing.T, e *Engine) {
				if leader := leaderOf(t, snapshot(t, e).State); leader != "ann" {
					t.Errorf("got leader %s, want ann", leader)
				}
				do(t, e, Action{Do: verb, Member: "ann"})
				time.Sleep(15 * time.Second)
				if leader := leaderOf(t, snapshot(t, e).State); leader != "bob" {
					t.Errorf("got leader %s, want bob", leader)
				}
				wantEvent(t, e, "bob replaces ann as the leader of billing")
				do(t, e, Action{Do: Revive, Member: "ann"})
				time.Sleep(15 * time.Second)
				s := snapshot(t, e).State
				if leader := leaderOf(t, s); leader != "bob" {
					t.Errorf("got leader %s after ann rejoined, want bob", leader)
				}
				if len(s.Groups[0].Members[0].Partitions) == 0 {
					t.Error("got no partition for ann after it rejoined, want at least one")
				}
			})
		})
	}
}

// Kills the controller, a partition leader and the coordinator in turn.
func TestBrokerFailover(t *testing.T) {
	slowtest.SkipIfShort(t)
	play(t, func(t *testing.T, e *Engine) {
		for _, find := range []struct {
			what string
			who  func(State) *int32
		}{
			{"the controller", func(s State) *int32 {
				for _, b := range s.Brokers {
					if b.Controller {
						return &b.ID
					}
				}
				return nil
			}},
			{"the leader of partition 2", func(s State) *int32 { return s.Partitions[2].Leader }},
			{"the coordinator", func(s State) *int32 { return s.Groups[0].Coordinator }},
		} {
			before := find.who(snapshot(t, e).State)
			do(t, e, Action{Do: Kill, Broker: *before})
			time.Sleep(5 * time.Second)
			s := snapshot(t, e).State
			if after := find.who(s); after == nil || *after == *before {
				t.Errorf("%s: got no successor for broker %d, want another broker", find.what, *before)
			}
			if leader := leaderOf(t, s); leader != "ann" || s.Groups[0].Generation != snapshot(t, e).State.Groups[0].Generation {
				t.Errorf("got leader %s after %s was killed, want ann in the same generation", leader, find.what)
			}
			time.Sleep(2 * time.Second)
			for i, p := range snapshot(t, e).State.Partitions {
				if p.Written <= s.Partitions[i].Written {
					t.Errorf("partition %d: got no new records after %s was killed, want some", i, find.what)
				}
			}
			do(t, e, Action{Do: Revive, Broker: *before})
			time.Sleep(5 * time.Second)
		}
	})
}

func TestNoElectionWithoutAQuorum(t *testing.T) {
	slowtest.SkipIfShort(t)
	play(t, func(t *testing.T, e *Engine) {
		for id := range int32(3) {
			do(t, e, Action{Do: Kill, Broker: id + 1})
		}
		time.Sleep(5 * time.Second)
		wantEvent(t, e, "There is no controller: 2 of 5 voters are up and 3 are needed")
		do(t, e, Action{Do: Revive, Broker: 1})
		time.Sleep(20 * time.Second)
		wantEvent(t, e, "is the new controller")
		leaderOf(t, snapshot(t, e).State)
	})
}

func TestAnUncleanElection(t *testing.T) {
	slowtest.SkipIfShort(t)
	play(t, func(t *testing.T, e *Engine) {
		time.Sleep(produceInterval / 2) // between two records
		first := snapshot(t, e).State.Partitions[0]
		replicas := first.Replicas
		for _, id := range replicas { // the second has records that the first lacks
			do(t, e, Action{Do: Kill, Broker: id})
			time.Sleep(3 * time.Second)
		}
		do(t, e, Action{Do: Revive, Broker: replicas[0]})
		time.Sleep(3 * time.Second)
		if leader := snapshot(t, e).State.Partitions[0].Leader; leader != nil {
			t.Fatalf("got leader %d, want none while only an out-of-sync replica is up", *leader)
		}
		do(t, e, Action{Do: AllowUnclean, On: true})
		if leader := snapshot(t, e).State.Partitions[0].Leader; leader == nil || *leader != replicas[0] {
			t.Errorf("got %+v, want leader %d", snapshot(t, e).State.Partitions[0], replicas[0])
		}
		lost := snapshot(t, e).State.Partitions[0].Written - first.Written
		if lost == 0 {
			t.Error("got no records written while the first replica was down, want some")
		}
		wantEvent(t, e, fmt.Sprintf("because unclean election is enabled. The partition lost %d records", lost))
	})
}

func TestGroupActions(t *testing.T) {
	slowtest.SkipIfShort(t)
	play(t, func(t *testing.T, e *Engine) {
		do(t, e, Action{Do: Rename, Group: "billing", To: "invoices"})
		do(t, e, Action{Do: Choose, Group: "invoices", To: "range"})
		for range 2 {
			do(t, e, Action{Do: AddMember, Group: "invoices"})
		}
		do(t, e, Action{Do: AddGroup, Group: "audit"})
		time.Sleep(20*time.Second + produceInterval/2) // between two records
		s := snapshot(t, e).State
		leaderOf(t, s)
		if g := s.Groups[0]; g.Name != "invoices" || g.Partition != 38 || g.Assignor != "range" || len(g.Members) != 5 {
			t.Errorf("got %+v, want invoices on partition 38 with range and 5 members", g)
		}
		wantEvent(t, e, "has no partition")
		if audit := s.Groups[1].Members; len(audit) != 1 || len(audit[0].Partitions) != partitions {
			t.Errorf("got %+v, want one member with all partitions", audit)
		}
		for _, g := range s.Groups {
			for p, read := range g.Read {
				if written := s.Partitions[p].Written; read == 0 || read > written {
					t.Errorf("%s: got %d of %d records read in partition %d, want some but no more than were written", g.Name, read, written, p)
				}
			}
		}
	})
}

func TestGroupRestartLetsADisconnectedMemberRejoin(t *testing.T) {
	slowtest.SkipIfShort(t)
	for _, restart := range []Action{{Do: Choose, Group: "billing", To: "range"}, {Do: Rename, Group: "billing", To: "invoices"}} {
		play(t, func(t *testing.T, e *Engine) {
			do(t, e, Action{Do: Cut, Member: "bob"})
			do(t, e, restart)
			do(t, e, Action{Do: Revive, Member: "bob"})
			time.Sleep(15 * time.Second)
			if bob := snapshot(t, e).State.Groups[0].Members[1]; len(bob.Partitions) == 0 || bob.Handled == 0 {
				t.Errorf("after %+v: got %+v, want a member that consumes", restart, bob)
			}
		})
	}
}

// dan gets its partition only in the second of two cooperative rebalances.
func TestGroupCallsOnlyASpareMemberIdle(t *testing.T) {
	play(t, func(t *testing.T, e *Engine) {
		for range 2 {
			do(t, e, Action{Do: AddMember, Group: "billing"})
			u, err := e.Await(t.Context(), func(s State) bool {
				if dan := s.Groups[0].Members[3]; dan.Idle {
					t.Errorf("got %+v, want the fourth member not to be idle", dan)
				}
				return s.Settled()
			})
			if err != nil {
				t.Fatal(err)
			}
			for _, event := range u.Events {
				if strings.HasPrefix(event.Text, "dan has no partition") {
					t.Errorf("got the event %q, want none like it", event.Text)
				}
			}
		}
		wantEvent(t, e, "eve has no partition")
	})
}

func TestPreferredElectionSaysWhyNothingMoves(t *testing.T) {
	play(t, func(t *testing.T, e *Engine) {
		do(t, e, Action{Do: ElectPreferred})
		wantEvent(t, e, "Every partition of orders already has its preferred leader.")
		do(t, e, Action{Do: Kill, Broker: 1})
		time.Sleep(2 * brokerSession)
		do(t, e, Action{Do: ElectPreferred})
		wantEvent(t, e, "orders-0 cannot return to broker 1, which is not in sync.")
	})
}

func TestInvalidActions(t *testing.T) {
	play(t, func(t *testing.T, e *Engine) {
		for _, a := range []Action{
			{}, {Do: "dance"}, {Do: Kill}, {Do: Kill, Broker: 9}, {Do: Kill, Member: "zoe"}, {Do: Revive, Broker: 1}, {Do: Revive, Member: "ann"},
			{Do: AddMember}, {Do: AddGroup}, {Do: AddGroup, Group: "billing"}, {Do: Rename, Group: "billing"},
			{Do: Rename, Group: "billing", To: strings.Repeat("x", 101)}, {Do: Choose, Group: "billing", To: "best"},
			{Do: Rename, Group: "billing", To: "  "}, {Do: Rename, Group: "billing", To: "billing"}, {Do: AddGroup, Group: "billing "},
		} {
			if err := e.Do(t.Context(), a); !errors.Is(err, ErrAction) {
				t.Errorf("%+v: got %v, want ErrAction", a, err)
			}
		}
	})
}

func TestLeadOfADisconnectedMemberStopsForItsHeartbeats(t *testing.T) {
	slowtest.SkipIfShort(t)
	play(t, func(t *testing.T, e *Engine) {
		do(t, e, Action{Do: Cut, Member: "ann"})
		time.Sleep(e.session)
		wantEvent(t, e, "Lead stops on ann, because no coordinator acknowledged its heartbeats in time.")
	})
}
