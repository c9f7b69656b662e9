package playground

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"net"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/internal/emulator"
	"github.com/groupkit/groupkit/member"
)

// shutdownTimeout is the timeout for a member's graceful shutdown.
const shutdownTimeout = 2 * time.Second

// names are given to members in this order, whatever their group.
var names = []string{"ann", "bob", "cid", "dan", "eve", "fay", "gus", "hal", "ida", "jon", "kim", "leo"}

func assignors() []assign.Assignor {
	return []assign.Assignor{assign.New("by-number", byNumber), assign.CooperativeSticky(), assign.Sticky(), assign.RoundRobin(), assign.Range()}
}

// byNumber is the demo's custom assignor: partition p goes to member p modulo the member count.
// That is easy to follow on screen, but not sticky.
func byNumber(g assign.Group) (assign.Plan, error) {
	members := slices.SortedFunc(slices.Values(g.Members), func(a, b assign.Member) int {
		return cmp.Compare(a.ID, b.ID)
	})
	plan := assign.NewPlan(g)
	for _, topic := range g.Topics {
		for p := range topic.Partitions {
			plan.Give(members[int(p)%len(members)].ID, topic.Name, p)
		}
	}
	return plan, nil
}

// Assignors returns the names of the assignors that a group can use. The first is the default.
func Assignors() []string {
	var all []string
	for _, a := range assignors() {
		all = append(all, a.Name())
	}
	return all
}

// A consumerGroup holds the demo's members of one group. The engine's lock guards all fields.
type consumerGroup struct {
	name       string
	assignor   string
	members    []*participant
	generation int32
	leader     string
	elected    *participant      // the leader's process, which a restart under its name does not replace
	read       [partitions]int64 // the next offset of each partition
	created    int64             // the version at which it was added
	failedOver int64             // the version at which the leader replaced a failed one, or 0
}

func (e *Engine) groupLocked(group string) *consumerGroup {
	i := slices.IndexFunc(e.groups, func(c *consumerGroup) bool { return c.name == group })
	if i < 0 {
		return nil
	}
	return e.groups[i]
}

// A participant is one member. The engine's lock guards the fields that change.
type participant struct {
	name      string
	host      *host
	member    *member.Member
	done      chan struct{} // closed when Run returns
	condition Condition
	leading   bool  // Lead is running
	token     int64 // the fencing token of its last term
	handled   int64
	id        string // the member ID
	membership
}

// A membership is a member's place in its group. It is zero until the first assignment, and after an eviction.
type membership struct {
	generation int32 // of its last assignment
	assigned   []int32
	idle       bool  // a completed rebalance left it without a partition
	promoted   int64 // the version at which it last stopped being idle, or 0
}

// join starts a member with the given name.
func (e *Engine) join(g *consumerGroup, name string) error {
	// New starts joining at once, but the group must list a member before that member can be elected.
	listed := make(chan struct{})
	defer close(listed)
	dial := func(ctx context.Context, network, address string) (net.Conn, error) {
		<-listed
		return e.dial(ctx, network, address)
	}
	p := &participant{name: name, host: &host{dial: dial}, condition: Up, done: make(chan struct{})}
	e.mu.Lock()
	groupName, chosen := g.name, g.assignor
	e.mu.Unlock()
	all := assignors()
	assignor := all[slices.IndexFunc(all, func(a assign.Assignor) bool { return a.Name() == chosen })]
	m, err := member.New(member.Config{
		Group: groupName, Topics: []string{e.topic}, StopTimeout: shutdownTimeout, CommitInterval: produceInterval,
		HooksConfig: member.HooksConfig{
			Protocols: []member.Protocol{{Assignor: assignor}},
			Lead:      func(ctx context.Context, term member.Term) error { return e.lead(ctx, p, term) },
			Logger:    slog.New(slog.DiscardHandler),
			OnEvent:   func(event member.Event) { e.observe(g, p, event) },
		},
		Client: append(e.client(p.host.Dial, name),
			kgo.SessionTimeout(e.session), kgo.HeartbeatInterval(e.session/20), kgo.RebalanceTimeout(2*e.session),
			kgo.RequestRetries(100), // with the short backoff, kgo would drop its membership before the session ends
			kgo.ConsumeResetOffset(kgo.NewOffset().AtStart())),
	})
	if err != nil {
		return fmt.Errorf("%s cannot join %s: %w", name, groupName, err)
	}
	p.member = m
	e.mu.Lock()
	if i := slices.IndexFunc(g.members, func(old *participant) bool { return old.name == name }); i >= 0 {
		g.members[i] = p
	} else {
		g.members = append(g.members, p)
	}
	e.notifyLocked()
	e.mu.Unlock()
	e.running.Go(func() {
		defer close(p.done)
		// Run returns when the member is closed; the handler never fails.
		_ = m.Run(context.Background(), func(_ context.Context, records []*kgo.Record) error {
			e.mu.Lock()
			defer e.mu.Unlock()
			p.handled += int64(len(records))
			for _, r := range records {
				g.read[r.Partition] = max(g.read[r.Partition], r.Offset+1)
			}
			e.notifyLocked()
			return nil
		})
	})
	return nil
}

// lead is the Lead function of every member.
func (e *Engine) lead(ctx context.Context, p *participant, term member.Term) error {
	report := func(leading bool, text string) {
		e.mu.Lock()
		defer e.mu.Unlock()
		p.leading = leading
		p.token = term.FencingToken().Number
		if p.condition != Killed && !e.ended { // a killed process reports nothing
			e.emitLocked(AboutLead, text)
		}
	}
	report(true, fmt.Sprintf("Lead starts on %s with fencing token %d.", p.name, term.FencingToken().Number))
	<-ctx.Done()
	report(false, fmt.Sprintf("Lead stops on %s, because %s.", p.name, explainEndOfTerm(context.Cause(ctx))))
	return nil
}

// observe is the OnEvent of every member.
func (e *Engine) observe(g *consumerGroup, p *participant, event member.Event) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if p.condition == Killed || p.condition == Stopped || e.ended {
		return
	}
	p.id = cmp.Or(event.Member, p.id)
	switch event.Kind {
	case member.EventAssigned:
		if e.real != nil {
			e.trackGenerationLocked(g, p, event)
		}
		e.assignLocked(p, event)
		e.findIdleLocked(g)
		e.notifyLocked()
	case member.EventFenced:
		e.emitLocked(AboutGroup, fmt.Sprintf("%s stops consuming, because its lease expired and its partitions may have been reassigned.", p.name))
	}
}

// assignLocked records and reports a member's assignment.
func (e *Engine) assignLocked(p *participant, event member.Event) {
	var has []int32
	for _, tp := range event.Assigned {
		has = append(has, tp.Partitions...)
	}
	slices.Sort(has)
	changed := !slices.Equal(has, p.assigned)
	p.generation = event.Generation
	p.assigned = has
	if !changed || len(has) == 0 {
		return
	}
	if p.idle {
		p.idle = false
		p.promoted = e.version
	}
	e.emitLocked(AboutAssignment, fmt.Sprintf("%s is assigned %s.", p.name, partitionList(has)))
}

// findIdleLocked records and reports the members that a completed rebalance has left without a partition.
// An empty assignment alone does not show that, because a cooperative assignor needs two rebalances.
func (e *Engine) findIdleLocked(g *consumerGroup) {
	owners := 0
	for _, p := range g.members {
		if g.includes(p) && len(p.assigned) > 0 {
			owners++
		}
	}
	if owners < partitions {
		return
	}
	for _, p := range g.members {
		spare := g.includes(p) && len(p.assigned) == 0
		if spare && !p.idle {
			p.idle = true
			e.emitLocked(AboutAssignment, fmt.Sprintf("%s has no partition, because each one already has an owner.", p.name))
		}
	}
}

// includes reports whether a member has its assignment of the current generation.
func (g *consumerGroup) includes(p *participant) bool {
	return p.generation > 0 && p.generation == g.generation
}

func partitionList(list []int32) string {
	if len(list) == 1 {
		return fmt.Sprintf("partition %d", list[0])
	}
	return "partitions " + enumerate(list)
}

// enumerate returns "1", "1 and 2" or "1, 2 and 3".
func enumerate[T any](list []T) string {
	texts := make([]string, len(list))
	for i, v := range list {
		texts[i] = fmt.Sprint(v)
	}
	if len(texts) < 2 {
		return strings.Join(texts, "")
	}
	return strings.Join(texts[:len(texts)-1], ", ") + " and " + texts[len(texts)-1]
}

// stopMembers closes all members of a group and waits for them.
func (e *Engine) stopMembers(g *consumerGroup) {
	e.mu.Lock()
	members := slices.Clone(g.members)
	e.mu.Unlock()
	var closing sync.WaitGroup
	for _, p := range members {
		closing.Go(func() { p.close() })
	}
	closing.Wait()
}

func (p *participant) close() {
	ctx, cancel := context.WithTimeout(context.Background(), shutdownTimeout)
	defer cancel()
	_ = p.member.Close(ctx) // a disconnected member cannot send LeaveGroup
	<-p.done
}

// setLeaderLocked records and reports a group's new leader.
func (e *Engine) setLeaderLocked(g *consumerGroup, leader string) {
	var text string
	switch g.leader {
	case "":
		text = fmt.Sprintf("%s is the leader of %s, because it joined first.", leader, g.name)
	case leader:
		text = fmt.Sprintf("%s is the leader of %s again.", leader, g.name)
	default:
		text = fmt.Sprintf("%s replaces %s as the leader of %s, because the coordinator picks one of the remaining members.", leader, g.leader, g.name)
	}
	g.failedOver = 0
	if former := g.elected; former != nil && former.condition != Stopped { // it may have reconnected too late
		g.failedOver = e.version
	}
	g.leader = leader
	for _, p := range g.members {
		if p.name == leader {
			g.elected = p
		}
	}
	e.emitLocked(AboutGroup, text)
}

// onGeneration records a rebalance on the emulated cluster.
func (e *Engine) onGeneration(generation emulator.Generation) {
	e.mu.Lock()
	defer e.mu.Unlock()
	g := e.groupLocked(generation.Group)
	if g == nil {
		return
	}
	g.generation = generation.Number
	for _, p := range g.members {
		if !slices.Contains(generation.Clients, p.name) {
			p.membership = membership{} // its partitions are reassigned
		}
	}
	switch {
	case len(generation.Clients) == 0:
		g.leader, g.elected = "", nil
		e.emitLocked(AboutGroup, g.name+" is empty, so it has no leader and no partition is assigned.")
	case generation.NewLeader:
		e.setLeaderLocked(g, generation.Clients[0])
	}
	e.notifyLocked()
}
