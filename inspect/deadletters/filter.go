package deadletters

import (
	"time"
)

// Filter selects dead-letter records. A record must match every field that is set, so the zero
// value matches all.
type Filter struct {
	// Error selects records whose error contains this text, ignoring case. For a Java exception,
	// both the outer exception and its root cause are searched.
	//
	// You can paste a [Kind.Error] or an error that groupctl printed, because of these rules:
	//
	//   - The character # matches any number or word.
	//   - An escape sequence such as \n also matches the character that it stands for.
	//   - A trailing … is ignored.
	Error string `json:"error,omitempty"`
	// Topic selects records that were originally consumed from this topic. Partition and Offset, if
	// not nil, select by the original partition and offset.
	Topic     string `json:"topic,omitempty"`
	Partition *int32 `json:"partition,omitempty"`
	Offset    *int64 `json:"offset,omitempty"`
	// Group is the group that failed to process the record.
	Group string `json:"group,omitempty"`
	// Since (inclusive) and Until (exclusive) bound the time at which the record was dead-lettered.
	Since time.Time `json:"since,omitzero"`
	Until time.Time `json:"until,omitzero"`
	// At selects records by their position in the dead-letter topic. If it is empty, all positions
	// match.
	At []Place `json:"at,omitempty"`
	// MinReplays selects records that have already been replayed at least this many times.
	MinReplays int64 `json:"minReplays,omitempty"`
}

// Place is a position in the dead-letter topic, or a whole partition if Offset is nil.
type Place struct {
	Partition int32  `json:"partition"`
	Offset    *int64 `json:"offset,omitempty"`
}

// matcher compiles the filter into a predicate.
func (f *Filter) matcher() func(Record) bool {
	text := patternOf(f.Error)
	contains := func(s *string) bool { return s != nil && text.MatchString(*s) }
	return func(record Record) bool {
		return f.matches(record) && (f.Error == "" || contains(record.Error) || contains(record.reported))
	}
}

// matches checks every field except Error.
func (f *Filter) matches(record Record) bool {
	switch {
	case f.Group != "" && (record.Group == nil || *record.Group != f.Group),
		f.Topic != "" && (record.Origin == nil || record.Origin.Topic != f.Topic),
		f.Partition != nil && (record.Origin == nil || record.Origin.Partition == nil || *record.Origin.Partition != *f.Partition),
		f.Offset != nil && (record.Origin == nil || record.Origin.Offset == nil || *record.Origin.Offset != *f.Offset),
		!f.Since.IsZero() && (record.Written == nil || record.Written.Before(f.Since)),
		!f.Until.IsZero() && (record.Written == nil || !record.Written.Before(f.Until)),
		record.Replays < f.MinReplays,
		len(f.At) > 0 && !covers(f.At, record.Partition, record.Offset):
		return false
	}
	return true
}

// covers reports whether one of the places includes a position.
func covers(places []Place, partition int32, offset int64) bool {
	for _, at := range places {
		if at.Partition == partition && (at.Offset == nil || *at.Offset == offset) {
			return true
		}
	}
	return false
}

// span narrows a partition's offset range to the part that At can match.
func (f *Filter) span(partition int32, start, end int64) (from, to int64) {
	if len(f.At) == 0 {
		return start, end
	}
	from, to = end, start
	for _, at := range f.At {
		switch {
		case at.Partition != partition:
		case at.Offset == nil:
			return start, end
		case *at.Offset >= start && *at.Offset < end:
			from = min(from, *at.Offset)
			to = max(to, *at.Offset+1)
		}
	}
	return from, max(from, to)
}
