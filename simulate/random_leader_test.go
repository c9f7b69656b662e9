//go:build seeded

package simulate

import (
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/member"
)

// leaderHealth checks that a healthy, reachable leader keeps its term, whatever other processes do.
// doc.go defines healthy and reachable.
type leaderHealth struct {
	t      *T
	c      *Cluster
	phases *joinPhases

	// quiet is how long a fault may still end a term: a request that it delayed times out within a
	// session, and the lease counts from at most a rebalance timeout before that.
	quiet time.Duration

	mu        sync.Mutex
	cluster   time.Time              // when the last fault of the cluster ends
	slow      time.Duration          // the delay of replication
	hosts     map[*Host]time.Time    // when the last fault of each host ends
	processes map[string]*runProcess // by host name
	joined    map[int32]time.Time    // by priority, when a candidate last got a JoinGroup response
	kip848    time.Time              // when a KIP-848 member last got a response
	leader    *runProcess
	ledSince  time.Time
	applied   int       // faults of other processes while the leader was healthy
	disturbed time.Time // when the last fault or crash of any process ends
	excused   int       // terms that ended because other processes exhausted a join phase
}

func newLeaderHealth(c *Cluster, p pace) *leaderHealth {
	return &leaderHealth{
		t: c.t, c: c, quiet: p.session + p.rebalance,
		phases: &joinPhases{c: c, session: p.session, rebalance: p.rebalance, interval: p.classic, phases: map[string]joinPhase{}},
		hosts:  map[*Host]time.Time{}, processes: map[string]*runProcess{}, joined: map[int32]time.Time{},
	}
}

func (l *leaderHealth) started(p *runProcess) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.processes[p.host.Name] = p
}

// hostFault records a fault of a host's network that lasts for d.
func (l *leaderHealth) hostFault(h *Host, d time.Duration) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if end := time.Now().Add(d); end.After(l.hosts[h]) {
		l.hosts[h] = end
		l.disturbUntil(end)
	}
}

// disturbUntil records a fault or crash of a process; l.mu is held.
func (l *leaderHealth) disturbUntil(end time.Time) {
	if end.After(l.disturbed) {
		l.disturbed = end
	}
}

// clusterFault records a fault of the cluster that lasts for d.
func (l *leaderHealth) clusterFault(d time.Duration) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if end := time.Now().Add(d); end.After(l.cluster) {
		l.cluster = end
	}
}

// replication records a new replication delay. Writes in flight keep the former delay.
func (l *leaderHealth) replication(delay time.Duration) {
	l.mu.Lock()
	former := l.slow
	l.slow = delay
	l.mu.Unlock()
	if former > 0 {
		l.clusterFault(former)
	}
}

// clusterReady returns when the last fault of the cluster ends.
func (l *leaderHealth) clusterReady() time.Time {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.cluster
}

// observe records the responses that can justify the end of a term.
func (l *leaderHealth) observe(e exchange) {
	l.mu.Lock()
	defer l.mu.Unlock()
	switch p := l.processes[e.host]; {
	case e.key() == kmsg.ConsumerGroupHeartbeat:
		l.kip848 = e.responded
	case e.key() == kmsg.JoinGroup && p != nil && !p.observer:
		if !p.steppedDown.Load() { // otherwise it may not take over
			l.joined[p.priority] = e.responded
		}
	case p != nil && p == l.leader:
		l.phases.observe(e)
	}
}

// healthy reports whether a process is healthy and reachable; l.mu is held.
func (l *leaderHealth) healthy(p *runProcess) bool {
	return !p.stopping.Load() && l.sparedLocked(p)
}

// spared reports whether no recent fault has hit a process or the cluster.
func (l *leaderHealth) spared(p *runProcess) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.sparedLocked(p)
}

func (l *leaderHealth) sparedLocked(p *runProcess) bool {
	return !p.host.killed() && l.slow == 0 && time.Since(l.cluster) >= l.quiet && time.Since(l.hosts[p.host]) >= l.quiet
}

// count counts a fault of a host if the check applies to it.
func (l *leaderHealth) count(h *Host) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.disturbUntil(time.Now())
	if l.leader != nil && l.leader.host != h && l.healthy(l.leader) {
		l.applied++
	}
}

func (l *leaderHealth) event(p *runProcess, e member.Event) {
	l.mu.Lock()
	defer l.mu.Unlock()
	switch e.Kind {
	case member.EventLeading:
		l.leader, l.ledSince = p, time.Now()
	case member.EventResigned:
		if l.leader == p {
			l.leader = nil
		}
		steppedDown := errors.Is(e.Err, errBrokenLead) // addStepDown checks whether that was due
		if steppedDown || !l.healthy(p) || l.displaced(p, e.Err) {
			return
		}
		// Without a fault during the join phase, nothing excuses a member that is late.
		if began, ok := l.phases.exhausted(p.host.Name); ok && errors.Is(e.Err, member.ErrLeaseExpired) && l.disturbed.After(began) {
			l.t.Logf("the term of %s may end: other processes have held the join phase for %s", p.host.Name, time.Since(began))
			l.excused++
			return
		}
		l.t.Errorf("the term of %s ended (%v), want it to continue: no fault has hit it or the cluster for %s", p.host.Name, e.Err, l.quiet)
	}
}

// displaced reports whether a term ended by design: a KIP-848 member converted the group, or a candidate
// of higher priority took over; l.mu is held.
func (l *leaderHealth) displaced(p *runProcess, why error) bool {
	if errors.Is(why, member.ErrLeaderless) && time.Since(l.kip848) < l.quiet {
		return true
	}
	// The leader may rejoin as a follower before it learns of the conversion. If the KIP-848 member leaves before
	// the leader's next heartbeat, the group is classic again, in a new generation.
	_, converted := l.c.conversions()
	follows := errors.Is(why, member.ErrSuperseded) && time.Since(converted) < l.quiet
	if converted.After(l.ledSince) && (follows || errors.Is(why, kerr.IllegalGeneration)) {
		return true
	}
	for priority, joined := range l.joined {
		outranks := priority > p.priority || p.steppedDown.Load()
		if errors.Is(why, member.ErrSuperseded) && outranks && time.Since(joined) < l.quiet {
			return true
		}
	}
	return false
}

func (l *leaderHealth) summary() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	summary := fmt.Sprintf("%d tests of a healthy leader", l.applied)
	if l.excused > 0 {
		summary += fmt.Sprintf(", %d terms ended by a long join phase", l.excused)
	}
	return summary
}
