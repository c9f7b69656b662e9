//go:build seeded

package simulate

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/groupkit/groupkit/member"
)

// checkIdle stops the faults and, once the group is live, the producer. Then the leader must not change, no
// rebalance may happen, and all records must be committed.
func (w *randomRun) checkIdle(stopProducing func()) {
	w.stopFaults()
	stopped := time.Now()
	w.checkLiveness()
	if wait := metadataMaxAge - time.Since(w.grown); wait > 0 { // a new partition may still cause a rebalance
		w.watch(wait)
		stopped = time.Now()
		w.checkLiveness()
	}
	if w.awaitRefusals() {
		stopped = time.Now()
		w.checkLiveness()
	}
	w.thawBroker()
	stopProducing()
	w.watch(w.rest - time.Since(stopped))
	if w.removeDead() {
		w.watch(w.rest)
	}
	w.mu.Lock()
	joins := w.joins
	w.mu.Unlock()
	for range 2 {
		if problem := w.leaderProblem(); problem != "" {
			w.t.Errorf("%s after the last fault, %s", w.rest, problem)
		}
		w.watch(time.Minute)
	}
	w.mu.Lock()
	joins = w.joins - joins
	w.mu.Unlock()
	if joins > 0 {
		w.t.Errorf("the group still rebalances %s after the last fault: members joined %d times, want 0", w.rest, joins)
	}
	if w.kind == "Run" {
		stored := w.fetchOffsets()
		for _, end := range w.logEnds(true) {
			committed := stored[end.topic][end.partition].At
			if noted := w.c.ledger.committed("g", end.topic, end.partition); noted != committed {
				w.t.Errorf("the ledger has offset %d for %s-%d, want the coordinator's %d", noted, end.topic, end.partition, committed)
			}
			if committed != end.offset {
				w.t.Errorf("got the committed offset %d, want %d for %s-%d in the idle group%s", committed, end.offset, end.topic, end.partition, w.describeGroup())
			}
		}
		if !w.resets {
			w.outcomes.checkFinished(w.subscribed())
		}
		w.awaitPanicsCleared()
		w.checkHealthy()
		w.checkHandlers()
	}
	w.checkStates()
	w.checkData()
	w.checkRule()
	w.calm = false
}

func (w *randomRun) fetchOffsets() kadm.OffsetResponses {
	client := w.c.Host("administrator").Client(kgo.MaxVersions(kversion.V4_0_0())) // responses have topic names
	defer client.Close()
	offsets, err := kadm.NewClient(client).FetchOffsets(w.t.Context(), "g")
	if err != nil {
		w.t.Fatalf("cannot fetch the group's offsets: %v", err)
	}
	return offsets
}

// observe records a coordinator's response.
func (w *randomRun) observe(e exchange) {
	w.health.observe(e)
	if w.clocks && w.kind != "Elect" {
		w.c.tokens.observe(e)
	}
	if w.mixed {
		w.conversions.observe(e)
		w.conversions.observeRead(e)
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if *requests >= 0 && e.responded.Sub(w.t.began) >= *requests {
		w.exchanges = append(w.exchanges, e)
	}
	if !w.mixed && !w.plain || e.key() != kmsg.JoinGroup {
		return
	}
	_, response, err := e.decode()
	if err != nil {
		w.t.Fatalf("%s: %v", e.host, err)
	}
	switch joined := response.(*kmsg.JoinGroupResponse); {
	case joined.ErrorCode == kerr.CoordinatorNotAvailable.Code && w.mixed:
		w.timedOut[e.host] = true
	case joined.ErrorCode == 0:
		delete(w.timedOut, e.host)
		if w.leaderID = joined.LeaderID; joined.MemberID == joined.LeaderID && strings.HasPrefix(e.host, plainHost) {
			w.plainLed++
		}
	}
}

// removeDead acts as an operator. It removes the members that Kafka keeps because their process died after a
// JoinGroup timed out, and reports whether there were any. See TestKafkaKeepsAMemberWhoseJoinGroupTimedOut.
func (w *randomRun) removeDead() (removed bool) {
	w.mu.Lock()
	dead := maps.Clone(w.timedOut)
	clear(w.timedOut)
	w.mu.Unlock()
	for _, p := range w.processes {
		delete(dead, p.host.Name)
	}
	if len(dead) == 0 || w.kind != "Run" {
		return false
	}
	w.thawBroker() // the operator's client is not under test
	for _, m := range w.c.describeConsumerGroup().Members {
		if dead[m.ClientID] {
			w.t.Logf("removing %s, which the coordinator has kept", m.ClientID)
			w.c.removeMember(m.MemberID)
			w.removed++
			removed = true
		}
	}
	return removed
}

// describeGroup returns a line for each member of a group with server-side assignment.
func (w *randomRun) describeGroup() (lines string) {
	partitions := func(a kmsg.Assignment) (all []int32) {
		for _, topic := range a.TopicPartitions {
			all = append(all, topic.Partitions...)
		}
		return all
	}
	g := w.c.describeConsumerGroup()
	for _, m := range g.Members {
		lines += fmt.Sprintf("\n\t%s, epoch %d of %d: assigned %v, target %v", m.ClientID, m.MemberEpoch, g.Epoch, partitions(m.Assignment), partitions(m.TargetAssignment))
	}
	return lines
}

// awaitRefusals waits until no member refuses a partition, and reports whether one did. The end of a refusal
// may trigger a rebalance. One lasts 5 minutes longer than all earlier ones of that partition together.
func (w *randomRun) awaitRefusals() (waited bool) {
	refuses := func(p *runProcess) bool {
		return p.member != nil && errors.Is(p.member.Health().Err, member.ErrStalled)
	}
	deadline := time.Now().Add(time.Since(w.t.began) + 6*time.Minute)
	for slices.ContainsFunc(w.processes, refuses) {
		if time.Now().After(deadline) {
			// The Health of a failed standby keeps the stall, and does not show when its refusal ends.
			certainlyRefuses := func(p *runProcess) bool { return refuses(p) && !w.isFailedStandby(p, p.member.Health()) }
			if slices.ContainsFunc(w.processes, certainlyRefuses) {
				w.t.Errorf("a member still refuses a partition, want every refusal to expire")
			}
			break
		}
		waited = true
		w.watch(10 * time.Second)
	}
	return waited
}

// awaitPanicsCleared waits for as long as Health may report a panic that has stopped recurring.
func (w *randomRun) awaitPanicsCleared() {
	reportsPanic := func(p *runProcess) bool {
		_, panicked := errors.AsType[*member.PanicError](p.member.Health().Err)
		return panicked
	}
	deadline := time.Now().Add(20 * time.Minute)
	for slices.ContainsFunc(w.processes, reportsPanic) && time.Now().Before(deadline) {
		w.watch(10 * time.Second)
	}
}
