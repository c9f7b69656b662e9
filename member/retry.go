package member

import (
	"context"
	"errors"
	"fmt"
	"hash/fnv"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/internal/memberbytes"
)

// ErrRetryTopic is wrapped by Failure.Err when the record could not be written
// to its retry topic; see Config.RetryDelays.
var ErrRetryTopic = errors.New("the record was not acknowledged")

// errNotPostponed is why a lane waits, for the watchdog.
var errNotPostponed = errors.New("a record for a retry topic is not acknowledged")

// errNotDue is why the worker of a retry topic's partition waits.
var errNotDue = errors.New("the record is not due")

// maxRetryDelay is the longest of Config.RetryDelays.
const maxRetryDelay = 30 * 24 * time.Hour

// maxTopicName is Kafka's limit.
const maxTopicName = 249

// A retryTopic is where records of another topic wait.
type retryTopic struct {
	name, origin string
	number       string        // what the name ends with: "-10000" for 10 s
	delay        time.Duration // that the number stands for; the longest that it may be if that is not known
}

// retrySuffix stands between the name of a topic and the delay in those of its retry topics.
func (cfg *Config) retrySuffix() string {
	if cfg.RetrySuffix != "" {
		return cfg.RetrySuffix
	}
	return "-" + cfg.Group + "-retry"
}

// retryTopicOf returns the topic in which records of another wait for so long.
func (cfg *Config) retryTopicOf(origin string, delay time.Duration) retryTopic {
	number := "-" + strconv.FormatInt(delay.Milliseconds(), 10)
	return retryTopic{origin + cfg.retrySuffix() + number, origin, number, delay}
}

// retryNumber is what names of retry topics end with. Those of Spring Kafka have an index, or no number,
// if all delays are the same.
var retryNumber = regexp.MustCompile(`^(-[0-9]{1,12}){0,2}$`)

// asRetryTopic returns what a topic is by its name; nil if it is no retry topic of the member's. Its delay
// may be one that is not in RetryDelays any more.
func (cfg *Config) asRetryTopic(name string) *retryTopic {
	if len(cfg.RetryDelays) == 0 {
		return nil
	}
	for _, origin := range cfg.Topics {
		number, found := strings.CutPrefix(name, origin+cfg.retrySuffix())
		if !found || !retryNumber.MatchString(number) {
			continue
		}
		first, _, _ := strings.Cut(strings.TrimPrefix(number, "-"), "-")
		named, _ := strconv.ParseInt(first, 10, 64) // 0 if there is none
		delay := time.Duration(named) * time.Millisecond
		if delay == 0 || cfg.RetrySuffix != "" && !slices.Contains(cfg.RetryDelays, delay) { // it may be an index of Spring Kafka's
			delay = max(delay, slices.Max(cfg.RetryDelays))
		}
		return &retryTopic{name, origin, number, min(delay, maxRetryDelay)}
	}
	return nil
}

// retryDelay returns how long records wait in a topic before they are due, 0 if it is no retry topic.
func (cfg *Config) retryDelay(topic string) time.Duration {
	if t := cfg.asRetryTopic(topic); t != nil {
		return t.delay
	}
	return 0
}

// retryTopics returns the retry topics of all of Topics.
func (cfg *Config) retryTopics() (topics []retryTopic) {
	for _, origin := range cfg.Topics {
		if origin == cfg.ReplayTopic || cfg.asRetryTopic(origin) != nil {
			continue
		}
		for _, delay := range cfg.RetryDelays {
			if topic := cfg.retryTopicOf(origin, delay); !slices.Contains(topics, topic) {
				topics = append(topics, topic)
			}
		}
	}
	return topics
}

var topicName = regexp.MustCompile(`^[a-zA-Z0-9._-]+$`)

// checkRetries returns what is wrong with RetryDelays and RetrySuffix.
func (cfg *Config) checkRetries() (errs []error) {
	wrong := func(format string, args ...any) { errs = append(errs, fmt.Errorf(format, args...)) }
	if len(cfg.RetryDelays) == 0 {
		if cfg.RetrySuffix != "" {
			wrong("Config.RetrySuffix has no effect without retry topics: set Config.RetryDelays")
		}
		return errs
	}
	places := make(map[int32]time.Duration)
	for _, delay := range cfg.RetryDelays {
		if delay < time.Millisecond || delay > maxRetryDelay || delay%time.Millisecond != 0 {
			wrong("invalid delay %s in Config.RetryDelays: use whole milliseconds, up to %s", delay, maxRetryDelay)
			return errs
		}
		topic := cfg.retryTopicOf("", delay)
		place := topic.place(0)
		if other, taken := places[place]; taken && other != delay {
			wrong("Config.RetryDelays %s and %s map to the same record partition numbers: change one by a millisecond", other, delay)
		}
		places[place] = delay
	}
	if slices.ContainsFunc(cfg.Client, func(opt kgo.Opt) bool { return optionName(opt) == "ConsumeRegex" }) {
		wrong("Config.RetryDelays cannot be used with kgo.ConsumeRegex, because each topic needs its own retry topics: list the topics in Config.Topics")
		return errs
	}
	for _, topic := range cfg.retryTopics() {
		if len(topic.name) > maxTopicName || topicName.MatchString(topic.origin) && !topicName.MatchString(topic.name) {
			wrong("invalid retry topic name %q: set Config.RetrySuffix so that the name has only letters, digits, '.', '_' and '-', and at most %d characters", topic.name, maxTopicName)
			break
		}
		if topic.name == cfg.DeadLetterTopic || topic.name == cfg.ReplayTopic {
			wrong("the topic %q is also the name of a retry topic: use another name", topic.name)
		}
	}
	return errs
}

// placeBits is for the number of a partition in the Partition of a record from a retry topic. The bits
// above have which topic it was.
const placeBits = 16

// place returns the Partition of records that waited in a partition of the topic: negative, and
// different for each delay, so that a program that notes how far it is in each partition does not take one record
// for another.
func (t *retryTopic) place(partition int32) int32 {
	hash := fnv.New32a()
	_, _ = hash.Write([]byte(t.number))
	code := int32(hash.Sum32()%(1<<15-1)) + 1 // 0 is that of ReplayTopic
	return -1 - (code<<placeBits | partition&(1<<placeBits-1))
}

// isRetryPlace reports whether a Partition was made by retryTopic.place.
func isRetryPlace(partition int32) bool { return partition < 0 && (-1-partition)>>placeBits > 0 }

// restore gives records of the retry topic the topic and the timestamp that they had first, and a
// negative partition, see place. What was written later than now is due by a clock that is ahead of this
// one: it waits for its delay, and not for the difference too, with all behind it.
func (t *retryTopic) restore(records []*kgo.Record) {
	now := time.Now()
	for _, r := range records {
		if ahead := t.written(r).Sub(now); ahead > 0 {
			memberbytes.BringForward(r.Headers, ahead.Milliseconds())
		}
		retry, ok := memberbytes.ReadRetry(r.Headers)
		if !ok || retry.Topic != t.origin {
			continue
		}
		r.Topic, r.Partition = retry.Topic, t.place(r.Partition)
		if retry.Time >= 0 {
			r.Timestamp = time.UnixMilli(retry.Time)
		}
	}
}

// written returns when the record was written, by the clock that its due time is of. Its timestamp may be
// the broker's (LogAppendTime).
func (t *retryTopic) written(r *kgo.Record) time.Time {
	if due := memberbytes.DueOf(r.Headers); r.Attrs.TimestampType() > 0 && due >= 0 {
		return time.UnixMilli(due).Add(-t.delay)
	}
	return r.Timestamp
}

// isOfOthers reports whether another group wrote the record to a retry topic, whose name may be that of
// a topic of this one.
func (p *partition) isOfOthers(r *kgo.Record) bool {
	if p.retries == nil {
		return false
	}
	retry, _ := memberbytes.ReadRetry(r.Headers)
	return retry.Group != "" && retry.Group != p.group
}

// clockPatience is how much later than by its delay a record may be due: more is damage, or the clock of
// who wrote it.
const clockPatience = 24 * time.Hour

// notDue returns how long the record has to wait; 0 or less if it may be handled.
func (p *partition) notDue(r *kgo.Record, now time.Time) time.Duration {
	if p.retries == nil {
		return 0
	}
	due := memberbytes.DueOf(r.Headers)
	if due < 0 {
		return 0
	}
	wait := time.UnixMilli(due).Sub(now)
	if wait > p.retries.delay+clockPatience {
		return 0
	}
	return wait
}

// dueLocked returns the records up to the first that has to wait. If that is the first of all, the
// partition's worker is to look again at dueAt.
func (p *partition) dueLocked(records []*kgo.Record) []*kgo.Record {
	if p.retries == nil {
		return records
	}
	now := time.Now()
	for i, r := range records {
		if wait := p.notDue(r, now); wait > 0 {
			if i == 0 {
				p.dueAt = now.Add(wait)
			}
			return records[:i]
		}
	}
	return records
}

// clockInterval is how often who waits for a record looks at the clock, which may be set meanwhile.
const clockInterval = time.Minute

// untilDue returns a channel on which something comes when the oldest record of a retry topic is due, or
// may be because the clock was set; nil if none has to wait. over is called when the worker goes on: until then the watchdog knows that it
// waits, which is no stall.
func (p *partition) untilDue() (due <-chan time.Time, over func()) {
	p.mu.Lock()
	at := p.dueAt
	p.dueAt = time.Time{} // or the worker would spin while no handler may be called
	if !at.IsZero() {
		p.progress = at
	}
	p.mu.Unlock()
	if at.IsZero() {
		return nil, func() {}
	}
	return time.After(min(time.Until(at), clockInterval)), p.waitFor(errNotDue)
}

// laterTopic returns the retry topic in which the record is to wait, and how often it was written to one;
// false if there is none for it, or it was in all of them.
func (m *Member) laterTopic(r *kgo.Record) (topic retryTopic, times int, ok bool) {
	if len(m.cfg.RetryDelays) == 0 || !slices.Contains(m.cfg.Topics, r.Topic) || r.Topic == m.cfg.ReplayTopic || m.cfg.asRetryTopic(r.Topic) != nil {
		return topic, 0, false
	}
	times = timesPostponed(r)
	if times >= len(m.cfg.RetryDelays) {
		return topic, times, false
	}
	return m.cfg.retryTopicOf(r.Topic, m.cfg.RetryDelays[times]), times, true
}

// timesPostponed returns how often the record was written to a retry topic.
func timesPostponed(r *kgo.Record) int {
	if !isRetryPlace(r.Partition) {
		return 0 // its headers are those of another topic, or group
	}
	retry, _ := memberbytes.ReadRetry(r.Headers)
	return int(retry.Attempts) - 1
}

// isPostponed reports whether one of the failure's records is to be tried again later.
func (m *Member) isPostponed(f *Failure) bool {
	if len(f.Records) == 1 && isPermanent(f.Err) {
		return false
	}
	return slices.ContainsFunc(f.Records, func(r *kgo.Record) bool {
		_, _, ok := m.laterTopic(r)
		return ok
	})
}

// postpone writes the record to its retry topic. If that cannot be done, written is false and Err of the
// failure says why. ok is false if the partition was given up, or the run ended, before that.
func (r *run) postpone(l *lane, f *Failure) (written, ok bool) {
	defer l.setUnwritten(nil)
	l.setUnwritten(errNotPostponed)
	for attempt := 1; ; attempt++ {
		topic, times, _ := r.m.laterTopic(f.Records[0])
		if err := r.m.retryTopics.problem(topic.name); err != nil { // to try all the same would hold up the partition for minutes
			f.Err = fmt.Errorf("%w: %w; handler error: %w", ErrRetryTopic, err, f.Err)
			return false, true
		}
		// The error text is the only added header that a retry can do without, if the record is too large.
		ended, err := r.write(l, f,
			func(ctx context.Context) []*kgo.Record { return r.m.retries(ctx, f, topic, times, errorText(f.Err)) },
			func(ctx context.Context) []*kgo.Record { return r.m.retries(ctx, f, topic, times, "") },
		)
		if ended || err == nil {
			return !ended, !ended
		}
		l.setUnwritten(fmt.Errorf("%w by topic %q; %s: %w", errNotPostponed, topic.name, letterAdvice(err), err))
		err = fmt.Errorf("%w by retry topic %q; %s: %w", ErrRetryTopic, topic.name, letterAdvice(err), err)
		r.m.emit(Event{Kind: EventHandlerFailed, Topic: f.Topic, Partition: f.Partition, Offset: f.Records[0].Offset, Records: 1, Attempt: attempt, Err: err})
		if attempt >= r.m.cfg.writeAttempts() || isTooLarge(err) {
			f.Err = fmt.Errorf("%w; handler error: %w", err, f.Err)
			return false, true
		}
		if !r.sleep(l, r.m.backoff(attempt)) {
			return false, false
		}
	}
}

// writeAttempts is how often the member tries to write a record that failed.
func (cfg *Config) writeAttempts() int {
	if len(cfg.RetryDelays) > 0 {
		return max(cfg.Attempts, defaultAttempts) // Attempts is 1 for the sake of what waits behind the handler
	}
	return cfg.Attempts
}

// retries returns a copy of the failure's record for its retry topic.
func (m *Member) retries(ctx context.Context, f *Failure, to retryTopic, times int, errText string) []*kgo.Record {
	_, records := f.monitoring.lend(ctx, f.Records)
	r := records[0]
	topic, partition, offset := Origin(r)
	retry := memberbytes.Retry{
		Attempts: int32(times) + 2, Due: time.Now().Add(to.delay + time.Millisecond - 1).UnixMilli(), Time: r.Timestamp.UnixMilli(),
		Topic: topic, Partition: partition, Offset: offset, Group: m.cfg.Group, Error: errText,
	}
	return []*kgo.Record{{Topic: to.name, Key: r.Key, Value: r.Value, Headers: append(memberbytes.WithoutRetry(r.Headers), retry.Headers()...), Context: r.Context}}
}
