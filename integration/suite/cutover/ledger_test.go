package cutover

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/internal/memberbytes"
	"github.com/groupkit/groupkit/member"
)

// A hold keeps records waiting in Kafka, for as long as the test needs them there.
type hold int

const (
	holdNothing hold = iota
	holdFirstRetries
	holdEverything
)

// The attempts of a record: in its own topic, and in each of the two retry topics.
const (
	firstAttempt = 1
	firstRetry   = 2
	lastRetry    = 3
)

// A ledger is one group's handler and leader hook. It records what they did in both clusters.
type ledger struct {
	t      *testing.T
	group  string
	topics []string // that the handler may see

	mu        sync.Mutex
	hold      hold
	isHolding bool // whether the hold has stopped a record
	handled   map[order]int
	settled   map[order]bool // whose mirrored commit rules out another first attempt
	terms     []member.FencingToken
	faults    int
}

func newLedger(t *testing.T, group string, topics []string) *ledger {
	return &ledger{t: t, group: group, topics: topics, handled: make(map[order]int), settled: make(map[order]bool)}
}

func (l *ledger) handle(_ context.Context, record *kgo.Record) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	o, err := orderOf(record)
	if err != nil || !slices.Contains(l.topics, record.Topic) {
		l.fail("got the record %q with the topic %s, want an order with one of %v", record.Value, record.Topic, l.topics)
	}
	attempt := attemptOf(record)
	if attempt == firstAttempt && l.settled[o] {
		l.fail("got order %d again, from offset %d of %s, want only orders after the mirrored commit", o, record.Offset, record.Topic)
	}

	switch {
	case l.hold == holdEverything, l.hold == holdFirstRetries && attempt == firstRetry:
		l.isHolding = true
		return member.Unavailable(errors.New("held by the test"))
	case o.isInvalid():
		return member.Permanent(errors.New("invalid order"))
	case o.isFlaky() && attempt < lastRetry:
		return errors.New("try again later")
	}
	l.handled[o]++
	return nil
}

// fail reports the first few faults. The caller holds l.mu.
func (l *ledger) fail(format string, args ...any) {
	l.faults++
	if l.faults <= 5 {
		l.t.Errorf("%s: %s", l.group, fmt.Sprintf(format, args...))
	}
}

func attemptOf(record *kgo.Record) int {
	if retry, ok := memberbytes.ReadRetry(record.Headers); ok {
		return int(retry.Attempts)
	}
	return firstAttempt
}

func (l *ledger) lead(ctx context.Context, term member.Term) error {
	l.beginTerm(term.FencingToken())
	<-ctx.Done()
	return nil
}

func (l *ledger) beginTerm(token member.FencingToken) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.terms) > 0 && token.Number <= l.terms[len(l.terms)-1].Number {
		l.fail("got the token %v after %v, want a higher one", token, l.terms)
	}
	l.terms = append(l.terms, token)
}

// leader returns the member ID of the latest term. There must be one.
func (l *ledger) leader() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.terms[len(l.terms)-1].Member
}

func (l *ledger) setHold(h hold) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.hold, l.isHolding = h, false
}

// holdsARecord reports whether the current hold has stopped a record.
func (l *ledger) holdsARecord() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.isHolding
}

// settle makes it a fault to deliver the orders from first to before end again, except as retries.
func (l *ledger) settle(first, end order) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for o := first; o < end; o++ {
		l.settled[o] = true
	}
}

// unhandled returns the valid orders before end that have not succeeded.
func (l *ledger) unhandled(end order) (missing []order) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for o := range end {
		if !o.isInvalid() && l.handled[o] == 0 {
			missing = append(missing, o)
		}
	}
	return missing
}

// repeated returns how many orders have succeeded more than once.
func (l *ledger) repeated() (n int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, times := range l.handled {
		if times > 1 {
			n++
		}
	}
	return n
}
