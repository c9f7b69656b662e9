package blocked

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/internal/kgox"
	"github.com/groupkit/groupkit/member/internal/xsync"
)

// errorLifetime is how long a fetch error counts after its last occurrence. kgo retries within 5 s,
// unless kgo.RetryBackoffFn says otherwise, and reports nothing if the retry returns no records.
const errorLifetime = 15 * time.Second

// errForgotten stands for an error that was forgotten meanwhile.
var errForgotten = errors.New("the partition was released")

// FetchErrors tracks the partitions that cannot be fetched. Partition -1 stands for a whole topic. The
// zero value is ready to use.
type FetchErrors struct {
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
func (f *FetchErrors) Add(tp kgox.TopicPartition, err error) (times int, report bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	now := time.Now()
	t := f.errors[tp]
	if t == nil || t.times > 1 && !t.persists(now) {
		t = &fetchError{last: now}
		if f.errors == nil {
			f.errors = make(map[kgox.TopicPartition]*fetchError)
		}
		f.errors[tp] = t
		f.any.Store(true)
	}
	t.err, t.gap, t.last = err, now.Sub(t.last), now
	t.times++
	return t.times, t.reports.Allow(err)
}

// Forget clears the errors of a partition that has received records or was released. It reports whether
// one of them had recurred.
func (f *FetchErrors) Forget(tp kgox.TopicPartition) (persisted bool) {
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
func (f *FetchErrors) Err(tp kgox.TopicPartition) error {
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
func (f *FetchErrors) Last(tp kgox.TopicPartition) Setback {
	if !f.any.Load() {
		return Setback{}
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	if t := f.errors[tp]; t != nil {
		return Setback{t.err, t.last}
	}
	return Setback{}
}

// Topics returns the topic of each partition with an error.
func (f *FetchErrors) Topics() []string {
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
func (f *FetchErrors) IsDropped(tp kgox.TopicPartition) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	t := f.errors[tp]
	return t != nil && (t.times == 1 || t.dropped)
}

// MarkDropped records that kgo does not fetch the partition, and returns the cause.
func (f *FetchErrors) MarkDropped(tp kgox.TopicPartition) error {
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
	case errors.Is(err, kerr.OffsetOutOfRange):
		return "the committed offset is out of range: reset the group's offset, or remove kgo.NoResetOffset"
	}
	return "check the broker's log, or reset the group's offset past the unreadable records"
}

// A FetchWatch is a kgo hook that observes fetch requests, because kgo retries those that get no response
// without reporting them.
type FetchWatch struct {
	maxBytes  atomic.Int32
	failed    atomic.Pointer[Setback]
	saturated atomic.Pointer[time.Time]
}

// SetMaxBytes sets kgo.FetchMaxBytes, by which a response counts as full.
func (f *FetchWatch) SetMaxBytes(n int32) { f.maxBytes.Store(n) }

// Fill sets LastWire and Saturated.
func (f *FetchWatch) Fill(facts *Facts) {
	if failed := f.failed.Load(); failed != nil {
		facts.LastWire = *failed
	}
	if at := f.saturated.Load(); at != nil {
		facts.Saturated = *at
	}
}

// OnBrokerE2E implements kgo.HookBrokerE2E.
func (f *FetchWatch) OnBrokerE2E(broker kgo.BrokerMetadata, key int16, e2e kgo.BrokerE2E) {
	switch err := e2e.Err(); {
	case key != int16(kmsg.Fetch) || errors.Is(err, context.Canceled):
	case err != nil:
		f.failed.Store(&Setback{fmt.Errorf("broker %d: %w", broker.NodeID, err), time.Now()})
	case e2e.BytesRead >= int(f.maxBytes.Load())/2:
		f.saturated.Store(new(time.Now()))
	}
}
