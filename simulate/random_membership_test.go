//go:build seeded

package simulate

import (
	"fmt"
	"slices"
	"time"

	"github.com/groupkit/groupkit/member"
)

// timeoutRefresh is how often a KIP-848 member reads the group's session timeout.
const timeoutRefresh = 30 * time.Second

func usesKIP848(p *runProcess) bool { return p.kip848 }

func (w *randomRun) takeoverDelay() time.Duration {
	if w.delays {
		return w.session
	}
	return 0
}

// fallbackLeads reports whether the group leader has fallen back from KIP-848, and so has no Lead.
func (w *randomRun) fallbackLeads() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.ContainsFunc(w.processes, func(p *runProcess) bool {
		if !p.fallback {
			return false
		}
		id, _ := p.client.GroupMetadata()
		return id == w.leaderID
	})
}

// changeSession doubles the group's session timeout while a KIP-848 member reaches only the other brokers. It
// restores the timeout without faults, because no lease covers a shorter timeout that a member has not read.
func (w *randomRun) changeSession() {
	i := slices.IndexFunc(w.processes, usesKIP848)
	if i < 0 {
		return
	}
	set := func(session time.Duration) {
		w.t.Logf("the group's session timeout becomes %s", session)
		w.c.SetGroupConfig("g", map[string]string{"consumer.session.timeout.ms": fmt.Sprint(session.Milliseconds())})
	}
	host := w.processes[i].host
	outage := 3 * w.session
	w.t.Logf("%s cannot reach the coordinator for %s", host.Name, outage)
	w.health.hostFault(host, 2*outage)
	w.count(host)
	host.Slow(address(w.c.Coordinator()), outage)
	w.sleepUpTo(w.session / 5)
	set(2 * w.session)
	time.Sleep(outage)

	w.calm = true
	defer func() { w.calm = false }()
	w.thawBroker()
	w.checkLiveness()
	set(w.session)
	time.Sleep(timeoutRefresh + 2*w.session)
}

// checkStates requires that State and Health agree with what each process of an idle group is doing.
func (w *randomRun) checkStates() {
	for _, p := range w.processes {
		want := member.StateFollowing
		if p.leading() {
			want = member.StateLeading
		} else if slices.ContainsFunc(w.processes, usesKIP848) {
			want = member.StateLeaderless
		}
		if got := p.state(); got != want {
			w.t.Errorf("the state of %s in the idle group is %s, want %s", p.host.Name, got, want)
		}
		if p.member != nil {
			w.checkReportedWork(p)
		}
	}
}

func (w *randomRun) checkReportedWork(p *runProcess) {
	assigned := 0
	w.mu.Lock()
	for _, topic := range p.assigned {
		assigned += len(topic.Partitions)
	}
	w.mu.Unlock()
	h := p.member.Health()
	lacksLease := assigned > 0 && h.Lease == 0
	if h.Owned != assigned || !h.Runs || lacksLease {
		w.t.Errorf("the health of %s in the idle group is %#v, want it running with %d partitions under a lease", p.host.Name, h, assigned)
	}
}
