package planner

import (
	"cmp"
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/internal/memberbytes"
	"github.com/groupkit/groupkit/internal/testutil/randomtest"
	"github.com/groupkit/groupkit/internal/testutil/slowtest"
	"github.com/groupkit/groupkit/member/internal/events"
	"github.com/groupkit/groupkit/member/internal/groupmeta"
)

func TestCombinedFeaturesKeepTheLimitAndConverge(t *testing.T) {
	slowtest.SkipIfShort(t)
	seen := make(map[string]int)
	for random := range randomtest.Cases(t, 200) {
		synctest.Test(t, func(t *testing.T) {
			g := newRandomGroup(t, random, seen)
			g.step()
			for range 12 {
				g.change()
				g.step()
				g.followUp(random.IntN(3))
			}
			clear(g.faults)
			if rests := g.followUp(100); !rests {
				t.Fatalf("got the follow-ups %v after 100 steps without a failure, want none", g.adopted.FollowUps(time.Second))
			}
			g.wantConverged()
			seen["fallbacks"] += len(g.eventsOf(events.Fallback))
		})
	}
	for _, what := range []string{"fallbacks", "holds", "refusals", "handovers", "paced steps"} {
		randomtest.Showed(t, what, seen[what], 20)
	}
	randomtest.Showed(t, "canaries", seen["canaries"], 5)
}

// A randomGroup is a model of a group whose leader has a random combination of features.
type randomGroup struct {
	*leader
	random *rand.Rand
	seen   map[string]int

	partitions int32
	limit      int
	sendsData  bool
	hasRule    bool
	faults     map[string]callbackFault // by callback
	postponed  int                      // by the assignor in the current step

	members []*modelMember
	started int
}

type modelMember struct {
	id, name       string // a restart keeps the name
	owned, refused []int32
	draining       bool
	data           string
}

type callbackFault int

const (
	works callbackFault = iota
	returnsError
	panics
	timesOut
)

func pick[T any](random *rand.Rand, options ...T) T { return options[random.IntN(len(options))] }

func newRandomGroup(t *testing.T, random *rand.Rand, seen map[string]int) *randomGroup {
	g := &randomGroup{
		random: random, seen: seen, faults: make(map[string]callbackFault),
		partitions: 8 + random.Int32N(24), limit: 1 + random.IntN(3), sendsData: pick(random, false, true),
	}
	g.leader = newLeader(t, Config{
		HonorRefusals: true,
		MoveInterval:  pick(random, 2*time.Second, time.Hour),
		Hold:          pick(random, Hold{}, Hold{For: time.Minute, Label: "name"}),
		Weights:       pick(random, nil, g.newWeights(), g.newWeights()),
		OnPlan:        pick(random, nil, g.acceptPlan, g.rebuildPlan),
	})
	g.protocol = pick(random, cooperative, cooperative, eager)(g.newAssignor())
	g.start("first")
	return g
}

// fail injects the current fault of a callback.
func (g *randomGroup) fail(callback string) error {
	switch g.faults[callback] {
	case works:
		return nil
	case panics:
		panic(errUnavailable)
	case timesOut:
		time.Sleep(settings.Session)
	}
	return errUnavailable
}

func (g *randomGroup) newWeights() WeightsFunc {
	weights := make([]float64, g.partitions)
	for p := range weights {
		weights[p] = pick(g.random, 1.0, 1, 2, 10)
	}
	return func(context.Context, []assign.Topic) (map[string][]float64, error) {
		return map[string][]float64{"t": weights}, g.fail("Weights")
	}
}

// canary is the name of the member that the rule restricts.
const canary = "a"

// addRacks puts each member in the rack of its name.
func addRacks(group assign.Group) {
	for i, m := range group.Members {
		group.Members[i].Rack = m.Labels["name"]
	}
	t := &group.Topics[0]
	for p := range t.Partitions {
		t.Racks = append(t.Racks, []string{string('a' + p%3)})
	}
}

func (g *randomGroup) newAssignor() assign.Assignor {
	preferring := assign.Prefer("canary", func(c assign.Candidate) bool { return c.Member.Labels["name"] != canary || c.Partition%4 == 0 })
	preferring.RacksFirst = pick(g.random, false, true)
	local := assign.Balanced{RacksFirst: true, MaxMoves: g.limit, IgnoreTopics: pick(g.random, false, true)}
	limited := pick[assign.Assignor](g.random, local, assign.Balanced{MaxMoves: g.limit}, assign.LimitMoves(assign.Balanced{}, g.limit),
		assign.LimitMoves(assign.CooperativeSticky(), g.limit), assign.LimitMoves(assign.Rendezvous{}, g.limit))
	g.hasRule = pick(g.random, false, false, true)
	if g.hasRule { // MaxMoves does not apply to the moves that a rule requires
		limited = assign.LimitMoves(preferring, g.limit)
	}
	partial := pick(g.random, false, false, true)
	a := assign.New("limited", func(group assign.Group) (assign.Plan, error) {
		if err := g.fail("the assignor"); err != nil {
			return assign.Plan{}, err
		}
		if partial {
			group.Topics[0].Partitions--
		}
		addRacks(group)
		plan, err := limited.Assign(group)
		plan.Partial = partial
		if g.sendsData {
			plan.Data = make(map[string][]byte)
			for _, m := range group.Members {
				plan.Data[m.ID] = []byte(m.ID)
			}
		}
		g.postponed = plan.Postponed
		return plan, err
	})
	if partial {
		return pick(g.random, a, assign.Partial(a))
	}
	return a
}

func (g *randomGroup) acceptPlan(_ context.Context, p Proposal) (assign.Plan, error) {
	return p.Proposed, g.fail("OnPlan")
}

func (g *randomGroup) rebuildPlan(_ context.Context, p Proposal) (assign.Plan, error) {
	return assign.Plan{Assignment: p.Proposed.Assignment, Data: p.Proposed.Data}, g.fail("OnPlan")
}

func (g *randomGroup) start(name string) {
	g.started++
	g.members = append(g.members, &modelMember{id: fmt.Sprint("m", g.started), name: name})
}

// change changes the members, the leader or the fault of a callback.
func (g *randomGroup) change() {
	m := pick(g.random, g.members...)
	switch g.random.IntN(9) {
	case 0, 1, 2:
		name := pick(g.random, "a", "b", "c", "d")
		if !slices.ContainsFunc(g.members, func(m *modelMember) bool { return m.name == name }) {
			g.start(name)
		}
	case 3:
		if len(g.members) > 1 {
			g.members = slices.DeleteFunc(g.members, func(other *modelMember) bool { return other == m })
		}
	case 4:
		m.draining = !m.draining
		g.seen["handovers"]++
	case 5:
		m.refused = m.owned[:min(len(m.owned), g.random.IntN(2))]
		g.seen["refusals"] += len(m.refused)
	case 6: // another member leads
		g.adopted = nil
		g.planner.Follow()
	default:
		callback := pick(g.random, "Weights", "Weights", "the assignor", "OnPlan")
		g.faults[callback] = pick(g.random, works, returnsError, panics, timesOut)
	}
}

// step runs a rebalance, and those that its revocations cause. It checks their number of moves and the pause after them.
func (g *randomGroup) step() (moves int) {
	g.postponed = 0
	for rebalances := 1; ; rebalances++ {
		optional, revoked := g.rebalanceMembers()
		moves += optional
		if moves > g.limit || rebalances > 2 {
			g.t.Fatalf("got %d moves in %d rebalances without a pause, want at most %d in 2", moves, rebalances, g.limit)
		}
		if !revoked || g.adopted.IsComplete() {
			break
		}
	}
	g.seen["holds"] += len(g.adopted.held)
	if moves > 0 && g.postponed > 0 {
		g.seen["paced steps"]++
		g.wantFollowUpsAfter(g.planner.cfg.MoveInterval)
	}
	if slices.Contains([]callbackFault{g.faults["Weights"], g.faults["the assignor"], g.faults["OnPlan"]}, timesOut) {
		time.Sleep(settings.Session) // until the call has returned
		synctest.Wait()
	}
	return moves
}

// rebalanceMembers runs one rebalance. It counts the revocations that the limit applies to, and reports whether there were any at all.
func (g *randomGroup) rebalanceMembers() (optional int, revoked bool) {
	var joins []joinedMember
	for _, m := range g.members {
		joins = append(joins, g.join(m))
	}
	sent := g.sync(g.partitions, joins...)
	for _, m := range g.members {
		a, err := groupmeta.DecodeAssignment(sent[m.id])
		if err != nil {
			g.t.Fatal(err)
		}
		for _, p := range m.owned {
			if slices.Contains(a.Partitions["t"], p) {
				continue
			}
			revoked = true
			_, hasNextOwner := g.adopted.target.Owner("t", p)
			if hasNextOwner && !m.draining && !slices.Contains(m.refused, p) {
				optional++
			}
		}
		m.owned = a.Partitions["t"]
		m.data = string(a.Data)
		g.t.Logf("generation %d: %+v", g.generation, *m)
	}
	g.t.Logf("faults %v, %d postponed", g.faults, g.postponed)
	return optional, revoked
}

func (g *randomGroup) join(m *modelMember) joinedMember {
	refused := make(map[string][]int32)
	if len(m.refused) > 0 {
		refused["t"] = m.refused
	}
	traits, err := groupmeta.WithRefused(memberbytes.Traits{Labels: map[string]string{"name": m.name}, Draining: m.draining}, refused)
	if err != nil {
		g.t.Fatal(err)
	}
	return g.memberWith(m.id, traits, m.owned...)
}

// followUp runs the steps that the leader triggers, up to a number. It reports whether the leader has stopped.
func (g *randomGroup) followUp(steps int) (rests bool) {
	for range steps {
		pending := g.adopted.FollowUps(time.Second)
		if len(pending) == 0 {
			return true
		}
		first := slices.MinFunc(pending, func(a, b FollowUp) int { return cmp.Compare(a.After, b.After) })
		time.Sleep(first.After)
		g.step()
	}
	return false
}

func (g *randomGroup) wantConverged() {
	if err := g.adopted.Failure(); err != nil || !g.adopted.IsComplete() || g.postponed > 0 {
		g.t.Errorf("got the failure %v, the withheld partitions %v and %d postponed moves, want none", err, g.adopted.sent.Withheld, g.postponed)
	}
	takesAnything := func(m *modelMember) bool { return m.name != canary && !m.draining && len(m.refused) == 0 }
	for _, m := range g.members {
		if g.hasRule && m.name == canary && slices.ContainsFunc(g.members, takesAnything) {
			g.seen["canaries"]++
			if slices.ContainsFunc(m.owned, func(p int32) bool { return p%4 != 0 }) {
				g.t.Errorf("got the partitions %v for the canary, want multiples of 4", m.owned)
			}
		}
		if g.sendsData && m.data != m.id {
			g.t.Errorf("got the data %q for %s, want its ID", m.data, m.id)
		}
	}
	if moves := g.step(); moves > 0 {
		g.t.Errorf("got %d moves in another rebalance, want 0", moves)
	}
	g.wantFollowUp(false)
}
