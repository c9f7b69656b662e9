package soak

import (
	"fmt"
	"syscall"
	"time"

	"github.com/groupkit/groupkit/integration/internal/harness"
	"github.com/groupkit/groupkit/member"
)

// A fault makes the leader change once.
type fault func(s *soakGroup, leader *childProcess)

func killLeader(s *soakGroup, leader *childProcess) {
	since := harness.Clock()
	s.signal(leader, syscall.SIGKILL)
	s.awaitSuccessor(leader, since)
	s.replace(leader)
}

func partitionLeader(s *soakGroup, leader *childProcess) {
	s.keepBusy(leader)
	since := harness.Clock()
	leader.proxy.setPartitioned(true)
	s.awaitSuccessor(leader, since)
	leader.proxy.setPartitioned(false)
}

func pauseLeader(s *soakGroup, leader *childProcess) {
	var since int64
	for {
		s.keepBusy(leader)
		since = harness.Clock()
		s.signal(leader, syscall.SIGSTOP)
		harness.Eventually(s.t, "the leader is stopped", func() (bool, string) { return s.isPaused(leader) })
		last, _ := s.ledger.Latest(func(e *harness.Entry) bool {
			return e.Process == leader.number && (e.Kind == harness.Acted || e.Kind == harness.TermEnded)
		})
		if last.Kind == harness.Acted {
			break
		}
		// On a busy machine the term had already expired, so the pause would prove nothing.
		s.signal(leader, syscall.SIGCONT)
		leader = s.leader()
	}
	s.awaitSuccessor(leader, since)
	s.signal(leader, syscall.SIGCONT)
	s.checkFenced(leader, since)
}

// startLongCall makes the leader's next handler call take the given time, and waits until it starts.
func (s *soakGroup) startLongCall(leader *childProcess, takes time.Duration) {
	s.t.Helper()
	since := harness.Clock()
	s.send(leader, command{Do: doDrain, For: takes})
	harness.Eventually(s.t, "the leader is in a long handler call", func() (bool, string) {
		_, ok := s.ledger.Last(func(e *harness.Entry) bool { return e.Kind == harness.Draining && e.At > since })
		return ok, ""
	})
}

// keepBusy puts a leader that uses Run into a handler call that outlasts its session.
func (s *soakGroup) keepBusy(leader *childProcess) {
	s.t.Helper()
	if leader.usesRun {
		s.startLongCall(leader, 2*sessionTimeout)
	}
}

// blockRebalance makes the leader handle records for longer than the rebalance timeout, during a
// rebalance.
func blockRebalance(s *soakGroup, leader *childProcess) {
	isRebalance := func(e *harness.Entry) bool {
		return e.Event == string(member.EventJoining) || e.Event == string(member.EventAssigned)
	}
	for {
		s.startLongCall(leader, rebalanceTimeout+2*time.Second)
		var since int64
		s.rebalanceUntil(leader, "a rebalance proceeds without the leader", func() (bool, string) {
			own, _ := s.ledger.Latest(func(e *harness.Entry) bool { return e.Process == leader.number && isRebalance(e) })
			other, _ := s.ledger.Latest(func(e *harness.Entry) bool {
				return e.Process != leader.number && e.Event == string(member.EventJoining)
			})
			since = other.At
			return own.Event == string(member.EventAssigned) && other.At > own.At, fmt.Sprintf("%+v, %+v", own, other)
		})
		// The leader may have had a JoinGroup in flight before it became busy.
		joined := false
		harness.Eventually(s.t, "another process leads, or the leader has rejoined", func() (bool, string) {
			_, led := s.ledger.Last(func(e *harness.Entry) bool {
				return e.Kind == harness.Acted && e.Process != leader.number && e.At > since
			})
			if !led {
				_, joined = s.ledger.Last(func(e *harness.Entry) bool {
					return e.Process == leader.number && e.Event == string(member.EventAssigned) && e.At > since
				})
			}
			return led || joined, ""
		})
		if !joined {
			s.awaitSuccessor(leader, since)
			return
		}
		leader = s.leader()
	}
}

// delayLeadReturn makes Lead outlast the rebalance timeout after a resignation. No other process may lead
// until it returns.
func delayLeadReturn(s *soakGroup, leader *childProcess) {
	s.send(leader, command{Do: doSlow, For: rebalanceTimeout + time.Second})
	since := harness.Clock()
	s.send(leader, command{Do: doResign})
	s.awaitSuccessor(leader, since)
	returned, _ := s.ledger.Last(func(e *harness.Entry) bool { return e.Kind == harness.TermEnded && e.Process == leader.number })
	for _, in := range harness.Terms(s.ledger.Entries()) {
		if in.Process != leader.number && in.Last > since && in.First < returned.At {
			s.t.Errorf("term %+v started before the former leader's Lead returned at %d", in, returned.At)
		}
	}
}

func resignLeader(s *soakGroup, leader *childProcess) {
	since := harness.Clock()
	s.send(leader, command{Do: doResign})
	s.awaitSuccessor(leader, since)
}

func closeLeader(s *soakGroup, leader *childProcess) {
	since := harness.Clock()
	s.send(leader, command{Do: doLeave})
	s.awaitSuccessor(leader, since)
	s.replace(leader)
}

// killWhileJoining kills the leader between JoinGroup and SyncGroup.
func killWhileJoining(s *soakGroup, leader *childProcess) {
	s.send(leader, command{Do: doKillJoining})
	s.rebalanceUntil(leader, "the leader dies between JoinGroup and SyncGroup", func() (bool, string) {
		select {
		case <-leader.Exited():
			return true, ""
		default:
			return false, ""
		}
	})
	s.awaitSuccessor(leader, harness.Clock())
	s.replace(leader)
}

// pauseWhileJoining pauses the leader between JoinGroup and SyncGroup.
func pauseWhileJoining(s *soakGroup, leader *childProcess) {
	s.send(leader, command{Do: doStopJoining})
	s.rebalanceUntil(leader, "the leader is paused between JoinGroup and SyncGroup", func() (bool, string) { return s.isPaused(leader) })
	since := harness.Clock()
	s.awaitSuccessor(leader, since)
	s.signal(leader, syscall.SIGCONT)
	s.checkFenced(leader, since)
}
