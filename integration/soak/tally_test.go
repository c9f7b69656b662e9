package soak

import (
	"cmp"
	"encoding/json"
	"net"
	"slices"
	"sync"
	"testing"

	"github.com/groupkit/groupkit/integration/internal/harness"
)

// A tally collects the reports of one group in the long soak, and finds violations.
type tally struct {
	listener net.Listener
	serving  sync.WaitGroup

	mu          sync.Mutex
	calls       map[int32][]longReport // handler calls by partition
	generations map[int32]bool
	stale       map[string]int // responses to stale commits
	usage       map[int][]longReport
	records     int64 // handled, including redeliveries
}

func newTally(t *testing.T) *tally {
	t.Helper()
	l := &tally{calls: make(map[int32][]longReport), generations: make(map[int32]bool), stale: make(map[string]int), usage: make(map[int][]longReport)}
	l.listener = harness.ServeConns(t, &l.serving, l.serve)
	return l
}

func (l *tally) serve(conn net.Conn) {
	defer conn.Close()
	in := json.NewDecoder(conn)
	for {
		var r longReport
		if in.Decode(&r) != nil {
			return // the process exited
		}
		l.add(r)
	}
}

// close waits for the remaining reports. The processes must have exited.
func (l *tally) close() {
	l.listener.Close()
	l.serving.Wait()
}

func (l *tally) add(r longReport) {
	l.mu.Lock()
	defer l.mu.Unlock()
	switch {
	case r.Assigned != 0:
		l.generations[r.Assigned] = true
	case r.Stale != "":
		l.stale[r.Stale]++
	case r.Goroutines != 0:
		l.usage[r.Process] = append(l.usage[r.Process], r)
	default:
		l.calls[r.Partition] = append(l.calls[r.Partition], r)
		l.records += r.Next - r.First
	}
}

// sum returns the number of rebalances and of handled records.
func (l *tally) sum() (rebalances int, records int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return len(l.generations), l.records
}

// lost returns the first unhandled offset below end, or -1.
func (l *tally) lost(partition int32, end int64) int64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	calls := slices.SortedFunc(slices.Values(l.calls[partition]), func(a, b longReport) int { return cmp.Compare(a.First, b.First) })
	next := int64(0)
	for _, r := range calls {
		if r.First > next {
			return next
		}
		next = max(next, r.Next)
	}
	if next < end {
		return next
	}
	return -1
}

// overlaps calls found for each pair of calls in which two processes handled a partition at once.
func (l *tally) overlaps(found func(a, b longReport)) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, calls := range l.calls {
		slices.SortFunc(calls, func(a, b longReport) int { return cmp.Compare(a.From, b.From) })
		var longest longReport // the earlier call that ended last
		for _, r := range calls {
			if r.From < longest.To && r.Process != longest.Process {
				found(longest, r)
			}
			if r.To > longest.To {
				longest = r
			}
		}
	}
}

// goroutinesAfter returns the goroutine counts that a process sampled after the given time, in order.
func (l *tally) goroutinesAfter(process int, after int64) (counts []int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, r := range l.usage[process] {
		if r.At > after {
			counts = append(counts, r.Goroutines)
		}
	}
	return counts
}

// heapGrowth returns the lowest heap size of a process in the second quarter of the run, when it has
// warmed up, and in the last quarter. It ignores samples after end, when the process is idle.
// A leak raises every sample, but queued records raise only those during a backlog.
func (l *tally) heapGrowth(process int, end int64) (lowest [2]uint64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	var sizes []uint64
	for _, r := range l.usage[process] {
		if r.At <= end {
			sizes = append(sizes, r.Heap)
		}
	}
	quarter := len(sizes) / 4
	if quarter == 0 {
		return lowest
	}
	for i, part := range [][]uint64{sizes[quarter : 2*quarter], sizes[len(sizes)-quarter:]} {
		lowest[i] = slices.Min(part)
	}
	return lowest
}

// Two processes handle one partition at once, and one offset is never handled.
func TestTallyFindsOverlapsAndLostRecords(t *testing.T) {
	l := newTally(t)
	defer l.close()
	for _, r := range []longReport{
		{Process: 1, From: 10, To: 20, First: 0, Next: 5},
		{Process: 2, From: 19, To: 30, First: 6, Next: 9},
		{Process: 2, From: 30, To: 31, First: 9, Next: 10},
	} {
		l.add(r)
	}
	overlaps := 0
	l.overlaps(func(a, b longReport) { overlaps++ })
	if overlaps != 1 {
		t.Errorf("got %d overlaps, want 1", overlaps)
	}
	if lost := l.lost(0, 10); lost != 5 {
		t.Errorf("got first lost offset %d, want 5", lost)
	}
	l.add(longReport{Process: 3, From: 40, To: 41, First: 5, Next: 6})
	if lost := l.lost(0, 10); lost != -1 {
		t.Errorf("got first lost offset %d, want none", lost)
	}
	if lost := l.lost(0, 11); lost != 10 {
		t.Errorf("got first lost offset %d, want 10", lost)
	}
}
