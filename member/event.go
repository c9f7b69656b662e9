package member

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"runtime/debug"
	"strconv"
	"strings"
	"time"

	"github.com/groupkit/groupkit/assign"
)

// An EventKind names what happened to a member.
type EventKind string

// The kinds of events, in the order in which a round brings them.
const (
	// EventJoining: the member sends JoinGroup. When it first joins it does so twice, and the first
	// request only brings its id (KIP-394). That is logged at debug level.
	EventJoining EventKind = "joining"
	// EventSyncing: the member joined, does not lead the round, and sends SyncGroup.
	EventSyncing EventKind = "syncing"
	// EventElected: the coordinator elected this member, which now plans the round. Its term begins
	// later, with EventLeading. In an [Election] the elected process counts the votes, and another
	// one may lead.
	EventElected EventKind = "elected"
	// EventIsolated: the metadata of member Subject cannot be read, for the reason in Err, and it
	// is given nothing.
	EventIsolated EventKind = "isolated"
	// EventVetoed: OnPlan vetoed the proposed plan; what is owned stays.
	EventVetoed EventKind = "vetoed"
	// EventFallback: an assignor or hook failed with Err. Members keep what they own in this round,
	// or, if Weights failed or the lag is not known, all partitions weigh the same.
	EventFallback EventKind = "fallback"
	// EventPlanned: the leader sends Plan. Stats holds its cost.
	EventPlanned EventKind = "planned"
	// EventAssigned: SyncGroup was answered, and Assigned is what this member has from now on. If
	// this member leads, the group has adopted its plan.
	EventAssigned EventKind = "assigned"
	// EventLeading: a term of this member begins.
	EventLeading EventKind = "leading"
	// EventLeadFailed: Lead panicked, or returned during its term something else than ErrTermDone.
	// It is called again after the pause in Reason.
	EventLeadFailed EventKind = "lead-failed"
	// EventLeadDone: Lead returned ErrTermDone, which Err is or wraps, and does not run again in
	// this term.
	EventLeadDone EventKind = "lead-done"
	// EventLoadUnknown: Weights, or the request for the group's lag, failed with Err when
	// ReplanOnLoad checked the load. The next check is made as usual.
	EventLoadUnknown EventKind = "load-unknown"
	// EventResigned: the term ended, for the reason in Err. Lead may still be running.
	EventResigned EventKind = "resigned"
	// EventLeadReturned: Lead and everything else of the term that ended has returned.
	EventLeadReturned EventKind = "lead-returned"
	// EventLeaderless: the broker assigns partitions in this group, because a member that speaks
	// KIP-848 joined it. No member leads.
	EventLeaderless EventKind = "leaderless"
	// EventLed: after EventLeaderless, another member leads the group.
	EventLed EventKind = "led"
	// EventLost: the member lost its membership and all its partitions, or the group did not take
	// it in, for the reason in Err. It joins again. If the group goes on refusing it, that is
	// reported every five minutes, and when the reason changes.
	EventLost EventKind = "lost"
	// EventUnattached: the client is in its group, and Hooks.Attach was not called within 3 s after
	// its first round. Err says what does not work without it. Emitted once.
	EventUnattached EventKind = "unattached"
	// EventClosed: Hooks, the client or the Member were closed. It is the last event of a Member.
	EventClosed EventKind = "closed"
)

// The kinds of events of a [Member] beside those of its Hooks. Topic and Partition name
// the partition that it is about.
const (
	// EventWaiting: the member cannot ask the group to take it in, for the reason in Err: no broker
	// can be reached, a topic does not exist, or no topic matches the patterns. This is checked once
	// in each heartbeat interval until the member is in the group, and reported again when the reason
	// changes.
	EventWaiting EventKind = "waiting"
	// EventRevoked: the partitions in Assigned were drained, committed and given up.
	EventRevoked EventKind = "revoked"
	// EventAbandoned: a handler did not return in time when its partition was given up or the
	// member closed, see Config.DrainTimeout. Its Records records from Offset on, which it has
	// not reported by Progress, are not committed, and another member may handle them at the
	// same time.
	EventAbandoned EventKind = "abandoned"
	// EventHandlerFailed: the handler failed with Err on Records records from Offset on, for the
	// Attempt-th time. Records is 0 if it had reported all of them by Progress. It is also emitted
	// if dead letters, or a record for a retry topic, were not acknowledged.
	EventHandlerFailed EventKind = "handler-failed"
	// EventProduceFailed: a result could not be written, see Err, before the handler that produced it
	// by [Member.Client] was done with Records records from Offset on. They are committed without it.
	EventProduceFailed EventKind = "produce-failed"
	// EventSkipped: OnFailure chose Skip for Records records from Offset on.
	EventSkipped EventKind = "skipped"
	// EventRetryLater: the record at Offset, on which the handler failed with Err, was written to a retry
	// topic, and is tried again when the next of Config.RetryDelays is over.
	EventRetryLater EventKind = "retry-later"
	// EventRetryTopic: the retry topic in Topic cannot be created or used, see Err. This is checked at
	// the start, and every minute until it is mended.
	EventRetryTopic EventKind = "retry-topic"
	// EventDeadLettered: OnFailure chose DeadLetter for Records records from Offset
	// on, and the brokers acknowledged them.
	EventDeadLettered EventKind = "dead-lettered"
	// EventDeadLetterTopic: Config.DeadLetterTopic, in Topic, does not exist or may not be written,
	// see Err. This is checked at the start, and every minute until it is mended.
	EventDeadLetterTopic EventKind = "dead-letter-topic"
	// EventPartitionStopped: OnFailure chose StopPartition for Records records from Offset on. Err
	// is the *Failure.
	EventPartitionStopped EventKind = "partition-stopped"
	// EventStalled: Records records from Offset on wait and the handler makes no progress, see
	// Config.StallTimeout. It is also emitted, and Config.OnStall is not followed, if the handler
	// cannot be called: because an abandoned handler of the partition has not returned, because
	// the handlers of others take all of Config.Concurrency and make no progress either, or
	// because dead letters or results have not been acknowledged for as long.
	EventStalled EventKind = "stalled"
	// EventBlocked: the partition has made no progress for a minute, or for Config.StallTimeout if that
	// is shorter. Reason is the [Blocker], and Err has the details. Config.OnStall is not followed.
	// Conditions that have their own event, such as a stalled handler, are not reported again.
	EventBlocked EventKind = "blocked"
	// EventHeldUp: with [ByKey], the record at Offset is not handled, Records behind it are, and
	// Config.MaxAhead or BufferBytes has let no further ones begin for a second. It is reported every
	// five minutes at most.
	EventHeldUp EventKind = "held-up"
	// EventRecovered: a partition is no longer stalled or blocked, or can be fetched again.
	EventRecovered EventKind = "recovered"
	// EventFenced: the coordinator has not acknowledged the member in time, or refuses it, see Err,
	// so that another member may have its partitions. The contexts of all handlers have ended. The
	// member has not left its group, so that its State stays the same.
	EventFenced EventKind = "fenced"
	// EventAcknowledged: after EventFenced, the coordinator acknowledges the member again and
	// handlers resume.
	EventAcknowledged EventKind = "acknowledged"
	// EventCommitFailed: offsets could not be committed, for the Attempt-th time in a row. The
	// commit is tried again.
	EventCommitFailed EventKind = "commit-failed"
	// EventFetchFailed: records could not be fetched, for the Attempt-th time in a row. That is
	// tried again after 5 s at most. An error that stays is reported once, and then every five
	// minutes. A Partition of -1 stands for the whole topic. On KIP-848 an event without Topic says
	// that heartbeats have failed for long.
	EventFetchFailed EventKind = "fetch-failed"
	// EventOutOfRange: Records records from Offset on were deleted before the group handled them,
	// or the group's offset lies that far behind the end of the log, which is at Offset. Err says
	// which, and where the member goes on. See Config.OnOutOfRange.
	EventOutOfRange EventKind = "out-of-range"
	// EventRecreated: Topic was deleted, and perhaps created again, see Config.OnRecreated.
	EventRecreated EventKind = "recreated"
)

// An Event is something that happened to a member. Fields that do not belong to the
// kind, and those whose value is not known, are zero.
type Event struct {
	Kind       EventKind
	Time       time.Time
	Group      string
	Member     string // this member's id
	Generation int32  // 0 when not known
	Protocol   string

	// From and State are the member's states before and after the event. They are equal unless the
	// event changes the state.
	From, State State

	// Reason says in words why it happened, if that is known and is no error.
	Reason string

	Topics   []string                 // EventJoining: what it subscribes to; empty on KIP-848
	Subject  string                   // EventIsolated: the other member's id
	Plan     *assign.Plan             // EventPlanned
	Stats    *assign.Stats            // EventPlanned
	Causes   []Cause                  // EventPlanned: why the round happened
	Took     time.Duration            // EventPlanned: how long planning took
	Assigned []assign.TopicPartitions // EventAssigned, EventRevoked
	Leader   bool                     // EventAssigned: this member leads
	LeaderID string                   // EventAssigned: who leads, if that is this member or one with Announce; always set in an Election
	Err      error

	// Of the events of a Member.
	Topic     string
	Partition int32
	Offset    int64
	Records   int
	Attempt   int
}

// listened reports whether OnEvent or the log takes events of this level.
func (h *Hooks) listened(level slog.Level) bool {
	return h.cfg.OnEvent != nil || h.cfg.Logger.Enabled(h.ctx, level)
}

// warns reports whether an event of the kind is logged as a warning.
func (k EventKind) warns() bool {
	switch k {
	case EventIsolated, EventFallback, EventLeadFailed, EventLoadUnknown, EventLost, EventLeaderless, EventAbandoned, EventHandlerFailed,
		EventSkipped, EventDeadLettered, EventPartitionStopped, EventStalled, EventBlocked, EventFenced, EventCommitFailed,
		EventFetchFailed, EventProduceFailed, EventOutOfRange, EventRecreated, EventWaiting, EventUnattached, EventDeadLetterTopic, EventRetryTopic:
		return true
	}
	return false
}

// isOfTopic reports whether events of the kind are about a topic, and not one partition.
func (k EventKind) isOfTopic() bool {
	return k == EventDeadLetterTopic || k == EventRetryTopic || k == EventRecreated
}

// level is at which level the event is logged. asksForID says that a member without an id gets one by its
// JoinGroup, and sends another with it at once: that is one join, and one line.
func (e *Event) level(asksForID bool) slog.Level {
	switch {
	case e.Kind.warns():
		return slog.LevelWarn
	case e.Kind == EventJoining && e.Member == "" && asksForID:
		return slog.LevelDebug
	}
	return slog.LevelInfo
}

// maxLogged bounds how many topics, causes and runs of partitions a record of the log has.
const maxLogged = 100

// report logs an event of who, and gives it to the user, whose panic is caught: the
// goroutine is often the client's, and would end the process over what is mere news.
func report(ctx context.Context, logger *slog.Logger, level slog.Level, who string, onEvent func(Event), e Event) {
	if logger.Enabled(ctx, level) {
		logger.LogAttrs(ctx, level, who+" "+string(e.Kind), e.attrs()...)
	}
	if onEvent == nil {
		return
	}
	defer func() {
		if p := recover(); p != nil {
			logger.LogAttrs(ctx, slog.LevelError, who, errAttrs(&PanicError{"OnEvent", p, debug.Stack()})...)
		}
	}()
	onEvent(e)
}

// named adds to the log whose event it is, under whichever id, and with what timeouts the
// member joins: `groupctl group explain --events` reads it.
func (s settings) named(logger *slog.Logger, kind EventKind) *slog.Logger {
	logger = logger.With(slog.String("clientId", s.clientID))
	if s.instance != "" {
		logger = logger.With(slog.String("instance", s.instance))
	}
	if kind == EventJoining {
		logger = logger.With(slog.Int64("sessionTimeoutMs", s.session.Milliseconds()), slog.Int64("rebalanceTimeoutMs", s.rebalance.Milliseconds()))
	}
	return logger
}

// attrs are what of the event is logged: what is set.
func (e *Event) attrs() []slog.Attr {
	attrs := []slog.Attr{slog.String("group", e.Group), slog.String("member", e.Member), slog.Int("generation", int(e.Generation))}
	if e.From != e.State {
		attrs = append(attrs, slog.String("from", string(e.From)), slog.String("state", string(e.State)))
	}
	for _, words := range []struct{ key, value string }{{"protocol", e.Protocol}, {"leader", e.LeaderID}, {"reason", e.Reason}, {"subject", e.Subject}} {
		if words.value != "" {
			attrs = append(attrs, slog.String(words.key, words.value))
		}
	}
	if len(e.Topics) > 0 {
		attrs = append(attrs, slog.Any("topics", e.Topics[:min(len(e.Topics), maxLogged)]))
	}
	if len(e.Causes) > 0 {
		attrs = append(attrs, slog.Any("causes", e.Causes[:min(len(e.Causes), maxLogged)]))
	}
	if e.Took > 0 {
		attrs = append(attrs, slog.Int64("tookMs", e.Took.Milliseconds()))
	}
	if e.Stats != nil {
		attrs = append(attrs, slog.Any("stats", loggedStats{*e.Stats}))
	}
	if e.Assigned != nil {
		attrs = append(attrs, slog.String("assigned", assignedInWords(e.Assigned)))
	}
	if e.Topic != "" {
		attrs = append(attrs, slog.String("topic", e.Topic))
		if !e.Kind.isOfTopic() {
			attrs = append(attrs, slog.Int("partition", int(e.Partition)))
		}
	}
	if e.Records > 0 {
		attrs = append(attrs, slog.Int64("offset", e.Offset), slog.Int("records", e.Records))
	}
	if e.Attempt > 0 {
		attrs = append(attrs, slog.Int("attempt", e.Attempt))
	}
	switch {
	case e.Err == nil:
	case e.endsInOrder():
		attrs = append(attrs, slog.String("reason", e.Err.Error()))
	default:
		attrs = append(attrs, errAttrs(e.Err)...)
	}
	return attrs
}

// loggedStats are an object in a log of JSON, and words in one of text.
type loggedStats struct{ assign.Stats }

// String implements fmt.Stringer.
func (s loggedStats) String() string {
	return fmt.Sprintf("%d partitions on %d of %d members, %d moved, %d withheld, load %.4g to %.4g",
		s.Partitions, s.Members-s.Idle, s.Members, s.MovedPartitions, s.Withheld, s.MinLoad, s.MaxLoad)
}

// endsInOrder reports whether Err says only that the member was closed, which is no failure:
// alerts look for "err".
func (e *Event) endsInOrder() bool {
	return errors.Is(e.Err, ErrClosed) && (e.Kind == EventClosed || e.Kind == EventResigned || e.Kind == EventLeadReturned)
}

// assignedInWords names partitions, at most maxLogged runs of numbers that follow each
// other: "orders[0-2,7] returns[1]". What is left out is counted.
func assignedInWords(assigned []assign.TopicPartitions) string {
	var text strings.Builder
	runs, left := 0, 0
	for _, tp := range assigned {
		numbers := tp.Partitions
		if runs == maxLogged || len(numbers) == 0 {
			left += len(numbers)
			continue
		}
		if text.Len() > 0 {
			text.WriteByte(' ')
		}
		text.WriteString(tp.Topic)
		separator := byte('[')
		for ; len(numbers) > 0 && runs < maxLogged; runs++ {
			n := 1
			for n < len(numbers) && numbers[n] == numbers[n-1]+1 {
				n++
			}
			text.WriteByte(separator)
			text.WriteString(strconv.Itoa(int(numbers[0])))
			if n > 1 {
				text.WriteString("-" + strconv.Itoa(int(numbers[n-1])))
			}
			numbers, separator = numbers[n:], ','
		}
		text.WriteByte(']')
		left += len(numbers)
	}
	switch {
	case left > 0:
		fmt.Fprintf(&text, " and %d more", left)
	case text.Len() == 0:
		return "none"
	}
	return text.String()
}

// errAttrs are what is logged of an error: of a panic that was caught where it came from
// too, which the error does not say.
func errAttrs(err error) []slog.Attr {
	attrs := []slog.Attr{slog.Any("err", err)}
	if p, ok := errors.AsType[*PanicError](err); ok {
		attrs = append(attrs, slog.String("stack", string(p.Stack)))
	}
	return attrs
}

const (
	// reminderInterval is how often an error that stays is reported.
	reminderInterval = 5 * time.Minute
	// changeInterval is the least time between reports of errors that take turns.
	changeInterval = 15 * time.Second
)

// A reminder keeps an error that comes at each attempt from being reported each time.
type reminder struct {
	text string // of the error that was reported last
	at   time.Time
}

// isDue reports whether to report the error now.
func (r *reminder) isDue(err error) bool {
	now, text := time.Now(), err.Error()
	since := now.Sub(r.at)
	if !r.at.IsZero() && since < reminderInterval && (text == r.text || since < changeInterval) {
		return false
	}
	r.text, r.at = text, now
	return true
}
