package events

import (
	"errors"
	"fmt"
	"log/slog"
	"strconv"
	"strings"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/internal/kgox"
	"github.com/groupkit/groupkit/member/internal/autobalance"
	"github.com/groupkit/groupkit/member/internal/shutdown"
)

// The log format is a stored format: `groupctl group explain --events` reads it.

// maxLogged limits the topics, causes, moves and partition ranges in one log record.
const maxLogged = 100

// level returns the log level of e. twoStepJoin is true if the first JoinGroup only obtains a member ID
// (KIP-394), so that one join logs one line.
func (e *Event) level(twoStepJoin bool) slog.Level {
	switch e.Kind {
	case Isolated, Fallback, LeadFailed, LoadUnknown, HotPartition, Lost, Leaderless, Abandoned, HandlerFailed,
		Skipped, DeadLettered, PartitionStopped, Stalled, Blocked, Fenced, CommitFailed,
		FetchFailed, ProduceFailed, OutOfRange, Recreated, Waiting, Unattached, DataDropped, DeadLetterTopic, RetryTopic:
		return slog.LevelWarn
	case Joining:
		if e.Member == "" && twoStepJoin {
			return slog.LevelDebug
		}
	}
	return slog.LevelInfo
}

// isAlwaysLogged reports whether e is exempt from LimitRepeats, because it concerns records that were not handled, or
// a change of the membership or of a partition's state.
func (e *Event) isAlwaysLogged() bool {
	switch e.Kind {
	case Skipped, DeadLettered, ProduceFailed, OutOfRange, Recreated, PartitionStopped, Stalled, Blocked, Abandoned, Leaderless:
		return true
	case Lost, Fenced:
		return e.From != StateJoining && e.From != StateFenced // not each failed attempt to join
	}
	return false
}

// isAboutTopic reports whether events of this kind concern a whole topic.
func (k Kind) isAboutTopic() bool { return k == DeadLetterTopic || k == RetryTopic || k == Recreated }

// withClient adds the attributes that identify a process across member IDs, and the timeouts of a join.
func withClient(logger *slog.Logger, s kgox.Settings, kind Kind) *slog.Logger {
	logger = logger.With(slog.String("clientId", s.ClientID))
	if s.Instance != "" {
		logger = logger.With(slog.String("instance", s.Instance))
	}
	if kind == Joining {
		logger = logger.With(slog.Int64("sessionTimeoutMs", s.Session.Milliseconds()), slog.Int64("rebalanceTimeoutMs", s.Rebalance.Milliseconds()))
	}
	return logger
}

// attrs returns the fields of e that are set.
func (e *Event) attrs(errAttrs func(error) []slog.Attr) []slog.Attr {
	attrs := []slog.Attr{slog.String("group", e.Group), slog.String("member", e.Member), slog.Int("generation", int(e.Generation))}
	if e.From != e.State {
		attrs = append(attrs, slog.String("from", string(e.From)), slog.String("state", string(e.State)))
	}
	for _, field := range []struct{ key, value string }{{"protocol", e.Protocol}, {"leader", e.LeaderID}, {"reason", e.Reason}, {"subject", e.Subject}} {
		if field.value != "" {
			attrs = append(attrs, slog.String(field.key, field.value))
		}
	}
	if len(e.Topics) > 0 {
		attrs = append(attrs, slog.Any("topics", e.Topics[:min(len(e.Topics), maxLogged)]))
	}
	if len(e.Causes) > 0 {
		attrs = append(attrs, slog.Any("causes", e.Causes[:min(len(e.Causes), maxLogged)]))
	}
	if len(e.Moves) > 0 {
		attrs = append(attrs, slog.String("moves", formatMoves(e.Moves)))
	}
	if e.Took > 0 {
		attrs = append(attrs, slog.Int64("tookMs", e.Took.Milliseconds()))
	}
	if e.Stats != nil {
		attrs = append(attrs, slog.Any("stats", loggedStats{*e.Stats}))
	}
	if e.Assigned != nil {
		attrs = append(attrs, slog.String("assigned", formatPartitions(e.Assigned)))
	}
	if e.Topic != "" {
		attrs = append(attrs, slog.String("topic", e.Topic))
		if !e.Kind.isAboutTopic() {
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
	case e.isGracefulClose():
		attrs = append(attrs, slog.String("reason", e.Err.Error()))
	default:
		attrs = append(attrs, errAttrs(e.Err)...)
	}
	return attrs
}

// loggedStats is an object in JSON logs, and a summary in text logs.
type loggedStats struct{ assign.Stats }

// String implements fmt.Stringer.
func (s loggedStats) String() string {
	return fmt.Sprintf("%d partitions on %d of %d members, %d moved, %d withheld, load %.4g to %.4g",
		s.Partitions, s.Members-s.Idle, s.Members, s.MovedPartitions, s.Withheld, s.MinLoad, s.MaxLoad)
}

// isGracefulClose reports whether Err only says that the member was closed. That is not logged as "err",
// which alerts match.
func (e *Event) isGracefulClose() bool {
	return errors.Is(e.Err, shutdown.ErrClosed) && (e.Kind == Closed || e.Kind == Resigned || e.Kind == LeadReturned)
}

// formatMoves formats at most maxLogged moves, as in "orders[3] weight 0.25 from a to b", and counts the rest.
func formatMoves(moves []autobalance.Move) string {
	var list []string
	for _, m := range moves[:min(len(moves), maxLogged)] {
		list = append(list, fmt.Sprintf("%s[%d] weight %.2g from %s to %s", m.Topic, m.Partition, m.Weight, m.From, m.To))
	}
	if omitted := len(moves) - len(list); omitted > 0 {
		list = append(list, fmt.Sprintf("and %d more", omitted))
	}
	return strings.Join(list, ", ")
}

// formatPartitions formats at most maxLogged ranges, as in "orders[0-2,7] returns[1]", and counts the rest.
func formatPartitions(assigned []assign.TopicPartitions) string {
	var text strings.Builder
	ranges, omitted := 0, 0
	for _, tp := range assigned {
		numbers := tp.Partitions
		if ranges == maxLogged || len(numbers) == 0 {
			omitted += len(numbers)
			continue
		}
		if text.Len() > 0 {
			text.WriteByte(' ')
		}
		text.WriteString(tp.Topic)
		separator := byte('[')
		for ; len(numbers) > 0 && ranges < maxLogged; ranges++ {
			n := 1
			for n < len(numbers) && numbers[n] == numbers[n-1]+1 {
				n++
			}
			text.WriteByte(separator)
			text.WriteString(strconv.Itoa(int(numbers[0])))
			if n > 1 {
				text.WriteString("-" + strconv.Itoa(int(numbers[n-1])))
			}
			numbers = numbers[n:]
			separator = ','
		}
		text.WriteByte(']')
		omitted += len(numbers)
	}
	switch {
	case omitted > 0:
		fmt.Fprintf(&text, " and %d more", omitted)
	case text.Len() == 0:
		return "none"
	}
	return text.String()
}
