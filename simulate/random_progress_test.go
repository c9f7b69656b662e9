//go:build seeded

package simulate

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

// patience is how long a ready member may leave a record waiting once faults have stopped. It covers a
// request that times out, or a retry delay followed by BatchWait.
func (p pace) patience() time.Duration { return 3*p.session + 20*time.Second }

// A standstill is a position of a ready member in a partition that has more records.
type standstill struct {
	process *runProcess
	place
	position int64
}

// checkProgress takes a sample of all members, and fails the run if one is ready while a partition stands
// still. The end of each partition is the broker's, not the one that the member reports.
func (w *randomRun) checkProgress() {
	still := map[standstill]time.Time{}
	for _, p := range w.processes {
		if p.member == nil || !p.member.Health().Ready() {
			continue
		}
		for _, status := range p.member.Partitions() {
			s := standstill{p, place{status.Topic, status.Partition}, status.Position}
			if s.position < 0 {
				s.position = w.c.ledger.committed("g", s.topic, s.partition)
			}
			end := w.c.PartitionInfo(s.topic, s.partition).HighWatermark
			if s.position >= end {
				continue
			}
			if still[s] = w.still[s]; still[s].IsZero() {
				still[s] = time.Now()
			}
			if waited := time.Since(still[s]); waited > w.patience() {
				w.t.Errorf("%s is ready (%s), but has been at offset %d of %d in %s for %s without faults, want progress: %+v",
					p.host.Name, p.member.Health(), s.position, end, s.place, waited, status)
			}
		}
	}
	w.still = still
}

// watch sleeps for d and checks progress meanwhile.
func (w *randomRun) watch(d time.Duration) {
	for end := time.Now().Add(d); time.Now().Before(end); {
		time.Sleep(min(w.session, time.Until(end)))
		w.checkProgress()
	}
}

func isOnlyLeaderWithoutLead(err error) bool {
	text := fmt.Sprint(err)
	return strings.HasPrefix(text, "the group's leader is another client or lacks Lead") && strings.HasSuffix(text, "while the group has such members")
}

// checkHealthy requires every member of an idle group to be ready, with no lag. The only error is that of a
// member whose Lead cannot run, because the group has a KIP-848 member, or the plain client leads it.
func (w *randomRun) checkHealthy() {
	converted := slices.ContainsFunc(w.processes, usesKIP848)
	for _, p := range w.processes {
		health := p.member.Health()
		neverWorked := w.isFailedStandby(p, health) || p.hasOnlyFailed(health)
		switch {
		case neverWorked:
		case converted && p.canLead():
			if !health.Ready() || !isOnlyLeaderless(health.Err) {
				w.t.Errorf("the health of %s in the idle group is %q, want ready with only ErrLeaderless", p.host.Name, health)
			}
		case w.plainLeads() && health.Ready() && isOnlyLeaderWithoutLead(health.Err):
		case !health.Ready() || health.Err != nil:
			w.t.Errorf("the health of %s in the idle group is %q, want ready without an error", p.host.Name, health)
		}
		for _, status := range p.member.Partitions() {
			if status.Lag != 0 {
				w.t.Errorf("%s reports a lag of %d for %s-%d in the idle group, want 0", p.host.Name, status.Lag, status.Topic, status.Partition)
			}
		}
	}
}
