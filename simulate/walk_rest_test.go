//go:build seeded

package simulate

import (
	"fmt"
	"maps"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"
)

// checkRest stops the faults and, once the group is live, the producer. Then the leader has to stay, no
// rebalances may happen, and all records have to be committed.
func (w *walk) checkRest(stopProducing func()) {
	w.stopFaults()
	stopped := time.Now()
	w.checkLiveness()
	if wait := metadataMaxAge - time.Since(w.grown); wait > 0 { // a new partition may still cause a rebalance
		w.watch(wait)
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
			w.t.Errorf("%s after the last fault %s", w.rest, problem)
		}
		w.watch(time.Minute)
	}
	w.mu.Lock()
	joins = w.joins - joins
	w.mu.Unlock()
	if joins > 0 {
		w.t.Errorf("the group did not come to rest within %s after the last fault: members joined %d times", w.rest, joins)
	}
	if w.kind == "Run" {
		stored := w.fetchOffsets()
		for _, end := range w.logEnds(true) {
			committed := stored[end.topic][end.partition].At
			if noted := w.c.ledger.committed("g", end.topic, end.partition); noted != committed {
				w.t.Errorf("the ledger has %d for %s-%d, and the coordinator %d", noted, end.topic, end.partition, committed)
			}
			if committed != end.offset {
				w.t.Errorf("%d of the %d records of %s-%d are committed at rest%s", committed, end.offset, end.topic, end.partition, w.describeGroup())
			}
		}
		if !w.resets {
			w.outcomes.checkFinished(w.subscribed())
		}
		w.checkHealthy()
	}
	w.calm = false
}

func (w *walk) fetchOffsets() kadm.OffsetResponses {
	client := w.c.Host("administrator").Client(kgo.MaxVersions(kversion.V4_0_0())) // with names of topics
	defer client.Close()
	offsets, err := kadm.NewClient(client).FetchOffsets(w.t.Context(), "g")
	if err != nil {
		w.t.Fatalf("the group's offsets cannot be read: %v", err)
	}
	return offsets
}

// answered notes what a coordinator has answered.
func (w *walk) answered(e exchange) {
	w.health.answered(e)
	w.mu.Lock()
	defer w.mu.Unlock()
	if *requests >= 0 && e.answered.Sub(w.t.began) >= *requests {
		w.exchanges = append(w.exchanges, e)
	}
	if !w.mixed || e.key() != kmsg.JoinGroup {
		return
	}
	_, response, err := e.decode()
	if err != nil {
		w.t.Fatalf("%s: %v", e.host, err)
	}
	switch response.(*kmsg.JoinGroupResponse).ErrorCode {
	case kerr.CoordinatorNotAvailable.Code:
		w.timedOut[e.host] = true
	case 0:
		delete(w.timedOut, e.host)
	}
}

// removeDead does an operator's work, and reports whether there was any: it removes the members that
// Kafka keeps because their process ended after a JoinGroup that timed out, and no others. See
// TestKafkaKeepsAMemberWhoseJoinGroupTimedOut.
func (w *walk) removeDead() (removed bool) {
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
	for _, m := range w.c.describeHosted().Members {
		if dead[m.ClientID] {
			w.t.Logf("the coordinator still has %s, which is removed", m.ClientID)
			w.c.removeMember(m.MemberID)
			w.removed++
			removed = true
		}
	}
	return removed
}

// describeGroup returns a line for each member as the coordinator has it, if that assigns the partitions.
func (w *walk) describeGroup() (lines string) {
	partitions := func(a kmsg.Assignment) (all []int32) {
		for _, topic := range a.TopicPartitions {
			all = append(all, topic.Partitions...)
		}
		return all
	}
	g := w.c.describeHosted()
	for _, m := range g.Members {
		lines += fmt.Sprintf("\n\t%s, epoch %d of %d: has %v, is to have %v", m.ClientID, m.MemberEpoch, g.Epoch, partitions(m.Assignment), partitions(m.TargetAssignment))
	}
	return lines
}
