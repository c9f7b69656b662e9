package watch

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"
)

// evidence is a list of observations, one sentence each.
type evidence []string

func (e *evidence) note(format string, args ...any) { *e = append(*e, fmt.Sprintf(format, args...)) }

// election holds a partition and the live brokers, before and after an
// election.
type election struct {
	before, after Partition
	wereLive      []int32
	areLive       []int32
	unseen        int32
	gap           time.Duration // between the two polls
	// lost is the last leader of a partition that has been leaderless despite
	// electable replicas, or nil.
	lost *lostLeader
}

// lostLeader is a former leader and its epoch.
type lostLeader struct {
	node  int32
	epoch *int32
}

// longestGap is the longest time between polls that rules out an unobserved
// broker restart.
const longestGap = 5 * time.Second

// cause infers the cause from the controller's rules
// (PartitionChangeBuilder.electLeader): it keeps a live, in-sync leader except
// in a preferred election or a reassignment.
func (e election) cause() (Cause, []string) {
	before, after := e.before, e.after
	var seen evidence
	if e.unseen > 0 {
		seen.note("the epoch went from %d to %d: %s", *before.LeaderEpoch, *after.LeaderEpoch, describeUnseen(e.unseen))
		if left := slices.DeleteFunc(without(before.ISR, after.ISR), func(n int32) bool { return before.Leader != nil && n == *before.Leader }); len(left) > 0 {
			seen.note("or fewer: with ZooKeeper, and before Kafka 3.6, the epoch also increases when a follower leaves the ISR, as brokers %s did", list(left))
		}
	}
	moved := !slices.Equal(before.Replicas, after.Replicas)
	if moved {
		seen.note("the replicas changed from %s to %s", list(before.Replicas), list(after.Replicas))
	}

	if before.Leader == nil {
		return e.fromNone(&seen)
	}
	from := *before.Leader
	live, inSync := slices.Contains(e.areLive, from), slices.Contains(after.ISR, from)
	switch {
	case moved && !slices.Contains(after.Replicas, from):
		seen.note("broker %d is no longer a replica", from)
		return CauseReassignment, seen
	case equal(before.Leader, after.Leader):
		if moved {
			return CauseReassignment, seen
		}
		seen.note("broker %d is still the leader after an election", from)
		if left := without(before.ISR, after.ISR); len(left) > 0 {
			seen.note("brokers %s left the ISR", list(left))
		}
		return CauseUnknown, seen
	case !live:
		seen.note("broker %d is not among the live brokers %s", from, list(e.areLive))
	case slices.Contains(after.Offline, from):
		// A ZooKeeper-mode controller marks the replicas of a stopping broker offline
		// (ControllerContext.isReplicaOnline).
		seen.note("broker %d is live but its replica is offline, as in a controlled shutdown in ZooKeeper mode, or if its log directory is offline", from)
	case !inSync:
		seen.note("broker %d is live but left the ISR with the election, as in a controlled shutdown or after being fenced briefly", from)
	default:
		return e.fromLive(moved, &seen)
	}
	if after.Leader == nil {
		if electable := e.electable(); len(electable) > 0 {
			seen.note("brokers %s are live and in sync, but none has been elected yet", list(electable))
		} else {
			seen.note("no in-sync replica could take over")
		}
		return CauseBrokerGone, seen
	}
	return e.mayBeUnclean(CauseBrokerGone, &seen)
}

// electable returns the live, in-sync replicas. A leaderless partition that has
// any is about to get a leader: in ZooKeeper mode, brokers report none until
// the election completes.
func (e election) electable() []int32 {
	return slices.DeleteFunc(slices.Clone(e.after.ISR), func(node int32) bool {
		return !slices.Contains(e.areLive, node) || slices.Contains(e.after.Offline, node)
	})
}

// fromLive handles an election that replaced a live, in-sync leader.
func (e election) fromLive(moved bool, seen *evidence) (Cause, []string) {
	before, after := e.before, e.after
	seen.note("broker %d is live and in sync", *before.Leader)
	if e.gap > longestGap {
		seen.note("there was no successful poll for %v, so it may have failed and recovered", e.gap.Round(time.Second))
		return CauseUnknown, *seen
	}
	if after.Leader != nil && len(after.Replicas) > 0 && *after.Leader == after.Replicas[0] && e.unseen == 0 && !moved {
		seen.note("broker %d is the preferred replica", *after.Leader)
		return CausePreferred, *seen
	}
	return CauseUnknown, *seen
}

// fromNone handles a partition that had no leader.
func (e election) fromNone(seen *evidence) (Cause, []string) {
	before, after := e.before, e.after
	if after.Leader == nil {
		seen.note("the partition had no leader before or after")
		if e.lost != nil && slices.Contains(before.ISR, e.lost.node) && !slices.Contains(after.ISR, e.lost.node) {
			seen.note("broker %d, the last leader, left the ISR", e.lost.node)
			return CauseBrokerGone, *seen
		}
		return CauseUnknown, *seen
	}
	to := *after.Leader
	wasLive := slices.Contains(e.wereLive, to)
	switch {
	case slices.Contains(before.ISR, to):
		seen.note("broker %d was in the ISR %s", to, list(before.ISR))
	case slices.Contains(before.ELR, to):
		seen.note("broker %d was not in the ISR but was eligible: it was in the ELR %s", to, list(before.ELR))
	case len(before.ISR)+len(before.ELR) == 0 && before.ELR != nil && len(before.LastKnownELR) == 1 && before.LastKnownELR[0] == to:
		seen.note("the ISR and the ELR were empty, and broker %d is the last known leader", to)
	default:
		return e.mayBeUnclean(CauseUnknown, seen)
	}
	if wasLive && e.lost != nil && e.lost.node != to && !slices.Contains(e.areLive, e.lost.node) {
		seen.note("broker %d, the last leader%s, is not among the live brokers %s", e.lost.node, inEpoch(e.lost.epoch), list(e.areLive))
		return CauseBrokerGone, *seen
	}
	if wasLive {
		seen.note("broker %d was already live", to)
		return CauseUnknown, *seen
	}
	seen.note("broker %d was down and is live again", to)
	return CauseBrokerBack, *seen
}

// mayBeUnclean returns CauseUnclean if the new leader was not eligible, and
// otherwise the given cause. An ISR of only the new leader is not proof,
// because a clean election can also leave one.
func (e election) mayBeUnclean(otherwise Cause, seen *evidence) (Cause, []string) {
	before, after := e.before, e.after
	to := *after.Leader
	switch {
	case slices.Contains(before.ISR, to), slices.Contains(before.ELR, to):
		return otherwise, *seen
	case !slices.Equal(after.ISR, []int32{to}):
		seen.note("broker %d was not in the last observed ISR %s, and has joined it since", to, list(before.ISR))
		return otherwise, *seen
	case before.ELR == nil:
		seen.note("broker %d was not in the last observed ISR %s: the election was unclean unless it was in the ELR, which is unknown", to, list(before.ISR))
		return CauseUnknown, *seen
	}
	seen.note("broker %d was neither in the ISR %s nor in the ELR %s, and is now the only in-sync replica: records may be lost", to, list(before.ISR), list(before.ELR))
	return CauseUnclean, *seen
}

func inEpoch(epoch *int32) string {
	if epoch == nil {
		return ""
	}
	return fmt.Sprintf(" (epoch %d)", *epoch)
}

func describeUnseen(unseen int32) string {
	if unseen == 1 {
		return "one intermediate election was not observed"
	}
	return fmt.Sprintf("%d intermediate elections were not observed", unseen)
}

func list(nodes []int32) string {
	texts := make([]string, len(nodes))
	for i, n := range nodes {
		texts[i] = strconv.Itoa(int(n))
	}
	return "[" + strings.Join(texts, ",") + "]"
}
