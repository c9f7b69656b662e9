package consume

import (
	"slices"
	"sync/atomic"
)

// A callStage says how far a call is from its end.
type callStage int32

const (
	callRunning  callStage = iota // user code runs, and nil from it means that all records are handled
	callYielded                   // Each is returning nil before its last record
	callRejected                  // user code runs, but has done what its style forbids, so no more records count as handled
	callSettling                  // user code has returned, and the call waits for acknowledgements or output
	callOver                      // it waits for nothing more
)

// callTransitions lists all allowed changes of stage.
var callTransitions = [...][]callStage{
	callRunning:  {callYielded, callRejected, callSettling, callOver},
	callYielded:  {callRejected, callSettling, callOver},
	callRejected: {callSettling, callOver},
	callSettling: {callOver},
	callOver:     nil,
}

// A callState holds the stage of a call. Any goroutine may read it. It changes with the partition's lock held.
type callState struct{ stage atomic.Int32 }

func (s *callState) get() callStage { return callStage(s.stage.Load()) }

// enterLocked changes the stage if that is allowed. A goroutine that outlasts user code can try it too late.
func (s *callState) enterLocked(next callStage) {
	if slices.Contains(callTransitions[s.get()], next) {
		s.stage.Store(int32(next))
	}
}

// hasReturned reports whether user code has returned.
func (s *callState) hasReturned() bool {
	stage := s.get()
	return stage == callSettling || stage == callOver
}
