package members

import (
	"math/rand/v2"
	"time"
)

const (
	group      = "job"
	topic      = "orders"
	otherTopic = "orders.other" // only some events subscribe to it
	deadTopic  = "dead"
	outTopic   = "out"
)

// A logKind says what is unusual about a job's log or its committed offsets.
type logKind string

const (
	plainLog        logKind = "plain"
	resumed         logKind = "resumed"
	transactions    logKind = "a tail of markers and aborted records"
	openTransaction logKind = "records after an open transaction"
	compactedTail   logKind = "a compacted tail"
	expired         logKind = "expired"
	startAtEnd      logKind = "a start at the end"
	commitPastEnd   logKind = "a commit past the end"
	foreignCommit   logKind = "a commit from a deleted topic"
)

var logKinds = []logKind{plainLog, resumed, transactions, openTransaction, compactedTail, expired, startAtEnd, commitPastEnd, foreignCommit}

type handlerKind string

const (
	each        handlerKind = "Each"
	batch       handlerKind = "a batch handler"
	byKey       handlerKind = "ByKey"
	sink        handlerKind = "Sink"
	skipping    handlerKind = "Skip"
	deadLetters handlerKind = "dead letters"
	retryTopics handlerKind = "retry topics"
	stateful    handlerKind = "RunPartitions"
	transacted  handlerKind = "transact.Run"
)

var handlerKinds = []handlerKind{each, batch, byKey, sink, skipping, deadLetters, retryTopics, stateful, transacted}

// A job is a random batch job, and what happens to it.
type job struct {
	Partitions, Copies int
	Calls              int // concurrent, of each copy
	Log                logKind
	Handler            handlerKind
	Event              string
	PerRecord, Latency time.Duration
	StartGap           time.Duration // between the copies

	Live          bool // traffic continues, faster than the slowest handler
	ReadCommitted bool
	KIP848        bool
	Eager         bool // with the classic protocol
	Patterns      bool
	Crash         bool // of the first copy
}

func pick[T any](r *rand.Rand, from ...T) T { return from[r.IntN(len(from))] }

func drawJob(r *rand.Rand, e event) job {
	j := job{
		Partitions: 1 + r.IntN(6), Copies: 1 + r.IntN(3), Calls: pick(r, 1, 1, 4),
		Log: pick(r, logKinds...), Handler: pick(r, handlerKinds...), Event: e.name,
		PerRecord: pick(r, 0, 5*time.Millisecond, 100*time.Millisecond),
		Latency:   pick(r, 0, 20*time.Millisecond),
		StartGap:  pick(r, 0, 300*time.Millisecond, 3*time.Second),
		Live:      r.IntN(3) == 0, ReadCommitted: r.IntN(2) == 0, KIP848: r.IntN(3) == 0,
		Eager: r.IntN(4) == 0, Patterns: r.IntN(4) == 0, Crash: r.IntN(3) == 0,
	}
	if e.adapt != nil {
		e.adapt(&j)
	}
	j.Crash = j.Crash && j.Copies > 1
	j.ReadCommitted = j.ReadCommitted || j.Handler == transacted
	j.Eager = j.Eager && !j.KIP848
	j.Patterns = j.Patterns && j.Handler != retryTopics
	if j.Log == commitPastEnd {
		j.Live = false // the log could grow past the commit before any copy has seen both
	}
	return j
}

// plainly removes what would obscure an event.
func plainly(j *job) {
	j.Log = plainLog
	j.Crash = false
	j.Live = false
}
