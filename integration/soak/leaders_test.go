package soak

import (
	"testing"
	"time"

	"github.com/groupkit/groupkit/integration/cluster"
	"github.com/groupkit/groupkit/integration/internal/harness"
)

func TestMain(m *testing.M) {
	ProcessMain()
	cluster.Main(m)
}

// Under every fault, terms never overlap, no partition has two owners in one generation, and no
// record is lost.
func TestSoakLeadersOfAGroupNeverOverlap(t *testing.T) {
	cluster.Full(t)
	t.Parallel()
	for name, inject := range map[string]fault{
		"killed": killLeader, "cut off": partitionLeader, "stopped": pauseLeader, "a drain that outlasts the rebalance": blockRebalance,
		"killed between JoinGroup and SyncGroup": killWhileJoining, "stopped between JoinGroup and SyncGroup": pauseWhileJoining,
		"left": closeLeader,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			of := mixedKind
			if name == "a drain that outlasts the rebalance" {
				of = hooksKind // Run revokes its partitions in time
			}
			newGroup(t, cluster.Shared(t), of).run(faultCount(t), inject)
		})
	}
}

// With GROUPKIT_FIGURES this also checks the median failover time, minus broker delays: a session,
// the successor's wait and a second after a crash, and a second after a resignation. It is the median because a crash
// during a rebalance is detected later. The simulation checks these limits in every run.
func TestSoakLeadersOfAnElectionNeverOverlap(t *testing.T) {
	cluster.Full(t)
	t.Parallel()
	const wait = heartbeatInterval + time.Second
	within := map[string]time.Duration{"killed": sessionTimeout + wait + time.Second, "resigned": time.Second}
	for name, inject := range map[string]fault{
		"killed": killLeader, "cut off": partitionLeader, "stopped": pauseLeader, "work that outlasts its term": delayLeadReturn,
		"killed between JoinGroup and SyncGroup": killWhileJoining, "stopped between JoinGroup and SyncGroup": pauseWhileJoining,
		"resigned": resignLeader, "left": closeLeader,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s, count := newGroup(t, cluster.Shared(t), electionKind), faultCount(t)
			if harness.Benchmarking() && within[name] > 0 {
				count, s.delays = max(count, 5), harness.MeasureDelays(t, s.c)
			}
			s.run(count, inject)
			if harness.Benchmarking() && !t.Failed() && within[name] > 0 {
				s.checkFailoverTimes(within[name])
			}
		})
	}
}
