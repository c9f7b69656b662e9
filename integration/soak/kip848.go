package soak

import (
	"fmt"
	"slices"
	"syscall"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/groupkit/groupkit/integration/cluster"
	"github.com/groupkit/groupkit/integration/internal/harness"
)

// awaitHandling waits until each process has handled records after since, and together they cover all
// partitions.
func (s *soakGroup) awaitHandling(since int64, processes ...*childProcess) {
	s.t.Helper()
	harness.Eventually(s.t, fmt.Sprintf("%d processes handle records of all partitions", len(processes)), func() (bool, string) {
		counts, partitions := make([]int, len(processes)), make(map[int32]bool)
		for _, e := range s.ledger.Entries() {
			i := slices.IndexFunc(processes, func(p *childProcess) bool { return p.number == e.Process })
			if e.Kind == harness.Handled && e.At > since && i >= 0 {
				counts[i]++
				partitions[e.Partition] = true
			}
		}
		return !slices.Contains(counts, 0) && len(partitions) == partitionCount, fmt.Sprint(counts, len(partitions))
	})
}

// CrashWithCoordinator runs three KIP-848 members and injects three faults at once: it kills their coordinator,
// kills one process, and pauses another in a handler call for longer than its session. The third
// process must handle all partitions until the others return. The broker is running again when the
// function returns. It runs only in `make full`.
func CrashWithCoordinator(t *testing.T, c *cluster.Cluster) {
	cluster.Full(t)
	s := newGroup(t, c, kip848Kind)
	stop := s.startProducer()
	defer stop()
	dead := s.processes[1]
	asleep := s.processes[2]
	stays := s.processes[3]
	s.awaitHandling(0, dead, asleep, stays)
	s.startLongCall(asleep, harness.Patience)

	coordinator := kadm.NewClient(harness.NewClient(t, c)).FindGroupCoordinators(t.Context(), s.group)[s.group].NodeID
	// Kill the broker last. Otherwise the client notices before it is paused, and reports its
	// partitions as lost.
	s.signal(dead, syscall.SIGKILL)
	s.signal(asleep, syscall.SIGSTOP)
	harness.Eventually(t, "the process is paused", func() (bool, string) { return s.isPaused(asleep) })
	since := harness.Clock()
	if err := c.Kill(t.Context(), coordinator); err != nil {
		t.Fatal(err)
	}
	<-dead.Exited()
	s.awaitHandling(since, stays)

	if err := c.Restart(t.Context(), coordinator); err != nil {
		t.Fatal(err)
	}
	s.signal(asleep, syscall.SIGCONT)
	harness.Eventually(t, "the paused process reports after resuming", func() (bool, string) {
		found, ok := s.ledger.Last(func(e *harness.Entry) bool {
			return e.Kind == harness.HandlerResumed && e.Process == asleep.number && e.At > since
		})
		if !ok {
			return false, ""
		}
		isRejected := found.Commit == kerr.UnknownMemberID.Message || found.Commit == kerr.StaleMemberEpoch.Message
		if !found.Canceled || !isRejected {
			t.Errorf("after the pause: got context canceled=%t and commit response %q, want true and a rejection", found.Canceled, found.Commit)
		}
		return true, ""
	})
	s.replace(dead)
	woken := harness.Clock()
	s.awaitHandling(woken, asleep, stays, s.processes[s.next])
	total := stop()
	harness.Eventually(t, fmt.Sprintf("all %d records are handled", total), func() (bool, string) {
		n := s.missing(total)
		return n == 0, fmt.Sprintf("%d are missing", n)
	})
	for _, p := range s.processes {
		p.stop(t)
		delete(s.processes, p.number)
	}
	s.ledger.Check(t)
	if sum := harness.CommittedSum(t, c, s.group); sum != int64(total) {
		t.Errorf("got %d committed offsets, want %d", sum, total)
	}
	t.Logf("%d records, none lost", total)
}
