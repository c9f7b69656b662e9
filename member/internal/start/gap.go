package start

import (
	"errors"
	"fmt"

	"github.com/groupkit/groupkit/internal/kgox"
	"github.com/groupkit/groupkit/member/internal/events"
)

// ErrOutOfRange is member.ErrOutOfRange.
var ErrOutOfRange = errors.New("the offset is out of range")

// A Gap is a range of offsets that the group expected, but that is not in the log.
type Gap struct {
	From    int64
	Records int64 // an upper bound, because it includes transaction markers and compacted records
	Skipped int64 // offsets after the gap that are in the log, but before the reset offset
	Next    int64 // where the partition continues; -1 if unknown
	Deleted bool  // by retention; otherwise the log ends at From
	Stored  bool  // the offset is from a handler's store, so resetting the group does not help
	Cause   error // kgo's error, if kgo found the gap
}

// GapTo returns the gap between a log and an offset outside it.
func GapTo(log kgox.Log, offset int64) Gap {
	if offset < log.Start {
		return Gap{From: offset, Records: log.Start - offset, Next: -1, Deleted: true}
	}
	return Gap{From: log.End, Records: offset - log.End, Next: -1}
}

// ResetTo records where the partition continues, which is -1 if unknown.
func (g *Gap) ResetTo(next int64) {
	g.Next = next
	if g.Deleted {
		logStart := g.From + g.Records
		g.Skipped = max(next-logStart, 0)
	}
}

// Event describes the gap. stops is true if the member does not continue past it.
func (g Gap) Event(tp kgox.TopicPartition, stops bool) events.Event {
	cause := g.Cause
	switch {
	case cause != nil:
	case g.Skipped > 0:
		cause = fmt.Errorf("%d records starting at offset %d were deleted before the group handled them, and kgo.ConsumeResetOffset skips %d more that are still in the log, starting at offset %d",
			g.Records, g.From, g.Skipped, g.From+g.Records)
	case g.Deleted:
		cause = fmt.Errorf("%d records starting at offset %d were deleted before the group handled them", g.Records, g.From)
	default:
		cause = fmt.Errorf("the log ends at offset %d, %d before the group's offset", g.From, g.Records)
	}
	suffix := ""
	switch {
	case stops && g.Stored:
		suffix = "; change the offset that Start returns to one within the log, or set Config.OnOutOfRange to OutOfRangeReset"
	case stops:
		suffix = "; reset the group's offset to one within the log, or set Config.OnOutOfRange to OutOfRangeReset"
	case g.Next >= 0:
		suffix = fmt.Sprintf("; continuing at offset %d", g.Next)
	}
	return events.Event{Kind: events.OutOfRange, Topic: tp.Topic, Partition: tp.Partition, Offset: g.From, Records: int(g.Records + g.Skipped),
		Err: fmt.Errorf("%s[%d]: %w: %w%s", tp.Topic, tp.Partition, ErrOutOfRange, cause, suffix)}
}
