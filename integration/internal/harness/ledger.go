package harness

import (
	"cmp"
	"encoding/json"
	"net"
	"slices"
	"sync"
	"testing"

	"golang.org/x/sys/unix"
)

// Clock reads the system-wide monotonic clock in nanoseconds. Values are comparable between
// processes, and advance while a process is paused.
func Clock() int64 {
	var now unix.Timespec
	if err := unix.ClockGettime(unix.CLOCK_MONOTONIC, &now); err != nil {
		panic(err)
	}
	return now.Nano()
}

// The kinds of ledger entries.
const (
	// Acted is a leader-only action at time At. The process checked afterwards that its term's
	// context was not canceled.
	Acted = "acted"
	// TermEnded means that Lead is returning.
	TermEnded = "ended"
	// LeaderResumed reports what Lead observed after it did not run for more than half a session.
	LeaderResumed = "woke"
	// HandlerResumed reports what a handler observed after it did not run for more than half a session.
	HandlerResumed = "resumed"
	// Paused means that the test paused the process with SIGSTOP.
	Paused = "stopped"
	// Draining means that the process started a long handler call.
	Draining = "draining"
	// Handled means that the owner of a partition handled records. Without Values, the call is
	// still in progress.
	Handled = "handled"
	// MemberEvent is a member event.
	MemberEvent = "happened"
)

// An Entry is one line in the ledger.
type Entry struct {
	Kind    string
	Process int   // the number of the process
	At      int64 // from Clock

	Member string `json:",omitempty"`
	Fence  int64  `json:",omitempty"` // Acted, TermEnded, LeaderResumed: the fencing token

	// LeaderResumed, HandlerResumed
	Canceled bool   `json:",omitempty"` // the context was already canceled at the first check
	Check    string `json:",omitempty"` // LeaderResumed: the error of Term.Check
	Commit   string `json:",omitempty"` // the response to a commit with the old member ID and generation

	// Handled
	Checked    bool     `json:",omitempty"` // the handler's context was not canceled when checked after At
	Generation int32    `json:",omitempty"`
	Partition  int32    `json:",omitempty"`
	Values     []string `json:",omitempty"`

	Event string `json:",omitempty"` // MemberEvent
	Err   string `json:",omitempty"`

	// Rejected means that the store rejected this write (Acted or LeaderResumed), because it had
	// seen a higher fencing token.
	Rejected bool `json:",omitempty"`
}

// A Ledger records the entries of all processes, outside those processes. It also acts as a fenced
// store, which rejects writes with an old fencing token.
type Ledger struct {
	Listener net.Listener
	serving  sync.WaitGroup

	mu      sync.Mutex
	entries []Entry
	highest int64
}

// NewLedger starts a ledger that listens on 127.0.0.1 until the test ends.
func NewLedger(t *testing.T) *Ledger {
	t.Helper()
	l := &Ledger{}
	l.Listener = ServeConns(t, &l.serving, l.serve)
	t.Cleanup(func() { // runs after the processes have exited and closed their connections
		l.Listener.Close()
		l.serving.Wait()
	})
	return l
}

func (l *Ledger) serve(conn net.Conn) {
	defer conn.Close()
	in, out := json.NewDecoder(conn), json.NewEncoder(conn)
	for {
		var e Entry
		if in.Decode(&e) != nil {
			return // the process exited
		}
		l.Add(&e)
		if out.Encode(e.Rejected) != nil {
			return
		}
	}
}

// Add appends an entry and sets its Rejected field.
func (l *Ledger) Add(e *Entry) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if e.Kind == Acted || e.Kind == LeaderResumed {
		e.Rejected = e.Fence < l.highest
		l.highest = max(l.highest, e.Fence)
	}
	l.entries = append(l.entries, *e)
}

// Latest returns the matching entry with the greatest At. Entries can arrive out of order, because
// a resumed process runs its checks before it reports.
func (l *Ledger) Latest(matches func(*Entry) bool) (latest Entry, ok bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for i := range l.entries {
		if e := &l.entries[i]; matches(e) && (!ok || e.At >= latest.At) {
			latest, ok = *e, true
		}
	}
	return latest, ok
}

// Last returns the matching entry that arrived last.
func (l *Ledger) Last(matches func(*Entry) bool) (Entry, bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for i := len(l.entries) - 1; i >= 0; i-- {
		if matches(&l.entries[i]) {
			return l.entries[i], true
		}
	}
	return Entry{}, false
}

// Entries returns a copy of all entries in arrival order.
func (l *Ledger) Entries() []Entry {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Clone(l.entries)
}

// A TermInterval is the period in which one term was observed to be active.
type TermInterval struct {
	fence       int64
	Process     int
	First, Last int64 // the first and last Acted
	Returned    int64 // when Lead returned; 0 if the process was killed
}

// Terms lists the terms in order of their start.
func Terms(entries []Entry) []TermInterval {
	byTerm := make(map[[2]int64]*TermInterval)
	for _, e := range entries {
		key := [2]int64{int64(e.Process), e.Fence}
		in := byTerm[key]
		switch e.Kind {
		case Acted:
			if in == nil {
				in = &TermInterval{fence: e.Fence, Process: e.Process, First: e.At, Last: e.At}
				byTerm[key] = in
			}
			in.First, in.Last = min(in.First, e.At), max(in.Last, e.At)
		case TermEnded:
			if in != nil {
				in.Returned = e.At
			}
		}
	}
	var all []TermInterval
	for _, in := range byTerm {
		all = append(all, *in)
	}
	slices.SortFunc(all, func(a, b TermInterval) int { return cmp.Compare(a.First, b.First) })
	return all
}

// Check fails the test if the entries violate a leadership or ownership guarantee. It returns the
// number of leader changes.
func (l *Ledger) Check(t *testing.T) (changes int) {
	t.Helper()
	entries := l.Entries()
	terms := Terms(entries)
	for i := 1; i < len(terms); i++ {
		before, after := terms[i-1], terms[i]
		if after.First <= before.Last {
			t.Errorf("terms overlap by %d ns: %+v and %+v", before.Last-after.First, before, after)
		}
		if after.fence <= before.fence {
			t.Errorf("got terms %+v and then %+v, want an increasing fencing token", before, after)
		}
		if before.Process != after.Process {
			changes++
		}
	}
	type place struct {
		generation, partition int32
	}
	owners := make(map[place]string)
	asleep := make(map[int]bool)
	for _, e := range entries {
		switch e.Kind {
		case Paused:
			asleep[e.Process] = true
		case Acted:
			asleep[e.Process] = false
		case LeaderResumed, HandlerResumed:
			if asleep[e.Process] && !e.Canceled {
				t.Errorf("process %d resumed with a live context, want it canceled: %+v", e.Process, e)
			}
		case Handled:
			at := place{e.Generation, e.Partition}
			if owner := owners[at]; owner != "" && owner != e.Member {
				t.Errorf("partition %d was handled by %s and %s in generation %d", e.Partition, owner, e.Member, e.Generation)
			}
			owners[at] = e.Member
		}
	}
	checkHandlers(t, entries)
	return changes
}

// checkHandlers verifies that no handler with a live context handled a partition after another
// member had taken it over.
func checkHandlers(t *testing.T, entries []Entry) {
	t.Helper()
	byTime := slices.Clone(entries)
	slices.SortStableFunc(byTime, func(a, b Entry) int { return cmp.Compare(a.At, b.At) })
	newest := make(map[int32]Entry) // by partition
	for _, e := range byTime {
		if e.Kind != Handled {
			continue
		}
		before, ok := newest[e.Partition]
		if ok && e.Checked && before.Member != e.Member && before.Generation >= e.Generation {
			t.Errorf("%s handled partition %d under generation %d, %d ns after %s did under %d",
				e.Member, e.Partition, e.Generation, e.At-before.At, before.Member, before.Generation)
		}
		if !ok || e.Generation >= before.Generation {
			newest[e.Partition] = e
		}
	}
}

// ServeConns accepts connections on a free port of 127.0.0.1 until the listener is closed, and
// serves each on a goroutine of the wait group.
func ServeConns(t *testing.T, serving *sync.WaitGroup, serve func(net.Conn)) net.Listener {
	t.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	serving.Go(func() {
		for {
			conn, err := listener.Accept()
			if err != nil {
				return
			}
			serving.Go(func() { serve(conn) })
		}
	})
	return listener
}
