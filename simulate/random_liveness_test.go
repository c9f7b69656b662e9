//go:build seeded

package simulate

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/groupkit/groupkit/member"
)

// metadataMaxAge is kgo's default. A leader may take this long to notice a new partition.
const metadataMaxAge = 5 * time.Minute

// recovery is the time that a group has to become live after the last fault: one session for requests
// in flight to time out, one for dead members to expire, and one rebalance timeout each for the rebalance
// in progress and for the two of a cooperative reassignment. Hold and TakeoverDelay add their time.
func (w *randomRun) recovery() time.Duration {
	return 2*w.session + 3*w.rebalance + w.holdFor() + w.takeoverDelay()
}

// A logEnd is a partition and its high watermark at some time.
type logEnd struct {
	place
	offset int64
	input  string // the subscribed topic, which differs for a retry topic
}

// stopFaults heals the network and waits for the coordinator. A broker that is frozen stays so: once it is
// fenced, the cluster is healthy without it.
func (w *randomRun) stopFaults() {
	w.t.Logf("faults stop")
	w.calm, w.still = true, nil
	w.resumeAll()
	w.c.heal()
	w.slowReplication(0)
	time.Sleep(time.Until(w.health.clusterReady()))
}

// checkLiveness stops the faults until the group is live, which has to be within the recovery time.
func (w *randomRun) checkLiveness() {
	defer func(calm bool) { w.calm = calm }(w.calm)
	w.stopFaults()
	for _, topic := range w.subscribed()[1:] { // only now, or a backlog would grow while nobody subscribes
		defer w.produce(topic)()
	}
	took, problem := w.awaitLive()
	if problem != "" && w.removeDead() {
		took, problem = w.awaitLive()
	}
	if problem != "" {
		w.t.Errorf("the group is not live %s after the last fault: %s%s", w.recovery(), problem, w.describeProcesses())
		return
	}
	w.t.Logf("the group was live after %s", took)
	w.checks, w.slowest = w.checks+1, max(w.slowest, took)
}

// awaitLive returns how long the group took to become live, or why it did not. The leader and the owners
// have to last for a session, because a lease from before the last fault may still be running.
func (w *randomRun) awaitLive() (took time.Duration, problem string) {
	stopped := time.Now()
	all := stopped.Sub(w.grown) >= metadataMaxAge
	var since time.Time
	var written []logEnd
	for ; ; time.Sleep(w.session / 10) {
		w.checkProgress()
		ends := w.logEnds(all)
		if problem = cmp.Or(w.leaderProblem(), w.ownerProblem(ends)); problem != "" {
			if since = (time.Time{}); time.Since(stopped) >= w.recovery() {
				return 0, problem
			}
			continue
		}
		if since.IsZero() {
			since, written = time.Now(), ends
		}
		if time.Since(since) < w.session {
			continue
		}
		if problem = w.handlerProblem(written); problem == "" || time.Since(stopped) >= w.recovery()+w.session {
			return since.Sub(stopped), problem
		}
	}
}

// logEnds returns the subscribed partitions. Unless all is set it omits those that were never assigned.
func (w *randomRun) logEnds(all bool) (ends []logEnd) {
	if w.kind == "Elect" {
		return nil
	}
	for _, topic := range w.subscribed() {
		w.mu.Lock()
		noticed := max(w.noticed[topic], runPartitions[topic])
		w.mu.Unlock()
		for _, p := range w.c.PartitionInfos(topic) {
			if all || p.Partition < noticed {
				ends = append(ends, logEnd{place{topic, p.Partition}, p.HighWatermark, topic})
			}
		}
		for _, retry := range w.retryTopics(topic) {
			ends = append(ends, logEnd{place{retry, 0}, w.c.PartitionInfo(retry, 0).HighWatermark, topic})
		}
	}
	return ends
}

func (w *randomRun) leaderProblem() string {
	leading, want := 0, 0
	for _, p := range w.processes {
		if p.leading() {
			leading++
		}
		if !p.observer {
			want = 1
		}
	}
	if slices.ContainsFunc(w.processes, func(p *runProcess) bool { return p.kip848 }) {
		want = 0 // server-side assignment has no leader
	}
	if w.plainLeads() || w.fallbackLeads() {
		want = 0
	}
	if leading != want {
		return fmt.Sprintf("%d of %d processes lead, want %d", leading, len(w.processes), want)
	}
	return ""
}

// couldMoveAny reports whether another process is eligible for a partition of the owner. If not, Balanced exceeds
// the owner's cap.
func (w *randomRun) couldMoveAny(owner *runProcess, partitions []logEnd) bool {
	for _, end := range partitions {
		if !owner.owns(end.topic, end.partition) {
			continue
		}
		accepts := func(p *runProcess) bool { return p != owner && !w.refusesPartition(p, end) }
		if w.refusesPartition(owner, end) || slices.ContainsFunc(w.processes, accepts) {
			return true
		}
	}
	return false
}

// refusesPartition reports whether p has released the partition after a stall, and still reports a refusal.
func (w *randomRun) refusesPartition(p *runProcess, end logEnd) bool {
	w.mu.Lock()
	released := slices.Contains(p.stalled, partitionName("g", end.topic, end.partition))
	w.mu.Unlock()
	return released && errors.Is(p.member.Health().Err, member.ErrStalled)
}

// ownerProblem requires one owner for each partition, which subscribes to it and keeps to its traits.
func (w *randomRun) ownerProblem(partitions []logEnd) string {
	owned := map[*runProcess]int32{}
	for _, end := range partitions {
		owners := 0
		for _, p := range w.processes {
			if !slices.Contains(p.topics, end.input) || !p.owns(end.topic, end.partition) {
				continue
			}
			owners++
			owned[p]++
			exceedsCap := p.traits.MaxPartitions > 0 && owned[p] > p.traits.MaxPartitions
			if exceedsCap && w.couldMoveAny(p, partitions) {
				return fmt.Sprintf("%s owns more partitions than its MaxPartitions of %d", p.host.Name, p.traits.MaxPartitions)
			}
		}
		if owners != 1 {
			return fmt.Sprintf("%d subscribers own %s-%d, want 1", owners, end.topic, end.partition)
		}
	}
	return ""
}

// handlerProblem requires that the first record written after each log end was handled, if the run consumes.
// A retry topic may get no new record, so it only has to be handled up to its end.
func (w *randomRun) handlerProblem(ends []logEnd) string {
	if w.kind != "Run" {
		return ""
	}
	for _, end := range ends {
		want := end.offset
		if end.topic == end.input {
			want++
		}
		if handled := w.c.ledger.handledBelow("g", end.topic, end.partition); handled < want {
			now := w.c.PartitionInfo(end.topic, end.partition)
			return fmt.Sprintf("%d of the %d records of %s on broker %d are handled, want at least %d", handled, now.HighWatermark, end.place, now.Leader, want)
		}
	}
	return ""
}

func (w *randomRun) describeProcesses() (lines string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, p := range w.processes {
		lines += fmt.Sprintf("\n\t%s: %s; assigned %v", p.host.Name, p.processConfig, p.assigned)
	}
	return lines
}

// handledBelow returns the offset of the first record of a partition that was not handled.
func (l *commitLedger) handledBelow(group, topic string, partition int32) int64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.partition(group, topic, partition).below
}
