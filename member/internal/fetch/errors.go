package fetch

import (
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/groupkit/groupkit/internal/kgox"
	"github.com/groupkit/groupkit/member/internal/blocked"
	"github.com/groupkit/groupkit/member/internal/xsync"
)

// errorLifetime is how long a fetch error counts after its last occurrence. kgo retries within 5 s,
// unless kgo.RetryBackoffFn says otherwise, and reports nothing if the retry returns no records.
const errorLifetime = 15 * time.Second

// errForgotten stands for an error that was forgotten meanwhile.
var errForgotten = errors.New("the partition was released")

// An errorLog tracks the partitions that cannot be fetched. Partition -1 stands for a whole topic. The
// zero value is ready to use.
type errorLog struct {
	any atomic.Bool // so that a poll without errors takes no lock

	mu     sync.Mutex
	errors map[kgox.TopicPartition]*fetchError
}

// A fetchError is a partition's run of failed fetches.
type fetchError struct {
	err     error
	times   int
	last    time.Time
	gap     time.Duration // between the last two occurrences
	reports xsync.Throttle
	dropped bool // kgo no longer fetches the partition
}

// persists reports whether the error has recurred, and recently.
func (t *fetchError) persists(now time.Time) bool {
	return t.times > 1 && now.Sub(t.last) < max(errorLifetime, 3*t.gap)
}

// Add records an error. It returns the number of consecutive failures, and whether to report this one.
func (f *errorLog) Add(tp kgox.TopicPartition, err error) (times int, report bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	now := time.Now()
	t := f.errors[tp]
	if t == nil || (t.times > 1 && !t.persists(now)) {
		t = &fetchError{last: now}
		if f.errors == nil {
			f.errors = make(map[kgox.TopicPartition]*fetchError)
		}
		f.errors[tp] = t
		f.any.Store(true)
	}
	t.err = err
	t.gap = now.Sub(t.last)
	t.last = now
	t.times++
	return t.times, t.reports.Allow(err)
}

// Forget clears the errors of a partition that has received records or was released. It reports whether
// one of them had recurred.
func (f *errorLog) Forget(tp kgox.TopicPartition) (persisted bool) {
	if !f.any.Load() {
		return false
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, tp := range []kgox.TopicPartition{tp, kgox.TP(tp.Topic, -1)} {
		if t := f.errors[tp]; t != nil {
			persisted = persisted || t.times > 1
			delete(f.errors, tp)
		}
	}
	f.any.Store(len(f.errors) > 0)
	return persisted
}

// Err returns why the partition cannot be fetched, or nil.
func (f *errorLog) Err(tp kgox.TopicPartition) error {
	if !f.any.Load() {
		return nil
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, of := range []kgox.TopicPartition{tp, kgox.TP(tp.Topic, -1)} {
		if t := f.errors[of]; t != nil && t.persists(time.Now()) {
			return fmt.Errorf("%s[%d] cannot be fetched; %s: %w", tp.Topic, tp.Partition, fetchAdvice(t.err), t.err)
		}
	}
	return nil
}

// Last returns the partition's last error since it received records.
func (f *errorLog) Last(tp kgox.TopicPartition) blocked.TimedError {
	if !f.any.Load() {
		return blocked.TimedError{}
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	if t := f.errors[tp]; t != nil {
		return blocked.TimedError{Err: t.err, At: t.last}
	}
	return blocked.TimedError{}
}

// Topics returns the topic of each partition with an error.
func (f *errorLog) Topics() []string {
	f.mu.Lock()
	defer f.mu.Unlock()
	var topics []string
	for tp := range f.errors {
		if tp.Partition >= 0 {
			topics = append(topics, tp.Topic)
		}
	}
	return topics
}

// IsDropped reports whether kgo may have stopped fetching the partition: its error did not recur.
func (f *errorLog) IsDropped(tp kgox.TopicPartition) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	t := f.errors[tp]
	return t != nil && (t.times == 1 || t.dropped)
}

// MarkDropped records that kgo does not fetch the partition, and returns the cause.
func (f *errorLog) MarkDropped(tp kgox.TopicPartition) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	t := f.errors[tp]
	if t == nil {
		return errForgotten
	}
	t.dropped = true
	return t.err
}

// fetchAdvice says what to do about a fetch error.
func fetchAdvice(err error) string {
	switch {
	case errors.Is(err, kerr.TopicAuthorizationFailed):
		return "grant the principal READ on the topic"
	case errors.Is(err, kerr.UnknownTopicID):
		return "the topic was deleted, or its leader has outdated metadata: check that broker's log"
	case errors.Is(err, kerr.OffsetOutOfRange):
		return "the committed offset is out of range: reset the group's offset, or remove kgo.NoResetOffset"
	}
	return "check the broker's log, or skip the unreadable records with Member.Seek or a reset of the group's offset"
}
