package consume

import (
	"errors"
	"time"
)

// If a hard rule leaves a retry topic without a consumer, a record would never return from it. It is then retried in
// place instead. It gets its attempts after each delay, as in the retry topics, and its failures in between use none.
// So it reaches OnFailure no sooner than otherwise.

var errStranded = errors.New("the record is retried in place, because the rule of assign.Require gives its retry topic to no member")

// An inPlaceRetry is a record's progress through the delays of its retry topics.
type inPlaceRetry struct {
	delays int       // that have begun
	due    time.Time // when the last of them ends
}

// isStranded reports whether the next retry topic of a single failed record is usable, but has no consumer.
func (t *task) isStranded(f *failure) bool {
	if len(f.Records) > 1 || !t.hasRetryTopic(f) {
		return false
	}
	topic, _ := t.run.cfg.Retry.Next(f.Records[0])
	return t.run.cfg.Writer.IsStranded(topic.Name) && t.run.cfg.Writer.Problem(topic.Name) == nil
}

// isDelayedInPlace reports whether the record would still be waiting in a retry topic.
func (t *task) isDelayedInPlace(f *failure) bool {
	return time.Now().Before(t.inPlace.due) && t.isStranded(f)
}

// beginDelayInPlace begins the next delay of a stranded record, and returns false if it has none left.
func (t *task) beginDelayInPlace(f *failure) bool {
	delays := t.run.cfg.Retry.DelaysLeft(f.Records[0])
	if t.inPlace.delays >= len(delays) {
		return false
	}
	t.inPlace.due = time.Now().Add(delays[t.inPlace.delays])
	t.inPlace.delays++
	return true
}
