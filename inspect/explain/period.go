package explain

import (
	"cmp"
	"fmt"
	"slices"
	"time"
)

// Period is the time range that a diagnosis is about; see [DiagnosePeriod].
type Period struct {
	// Span is the range. A zero Span.From means the first observation, and a zero Span.To means the
	// last.
	Span
	// Seen lists the periods in which the group was observed without gaps, so that no rebalance was
	// missed. The timeline marks the remaining time as [Timeline.Unseen]. Nil means the whole time
	// from the first to the last observation.
	Seen []Span
}

// withDefaults completes a period from observations that are in time order.
func (p Period) withDefaults(all []Observation) Period {
	if len(all) > 0 {
		observed := Span{all[0].At, all[len(all)-1].At}
		p.From = cmp.Or(p.From, observed.From)
		p.To = cmp.Or(p.To, observed.To)
		if p.Seen == nil {
			p.Seen = []Span{observed}
		}
	}
	p.From, p.To = p.From.UTC(), p.To.UTC()
	return p
}

// oldestRemaining returns the group's first observed record if the group had earlier ones, and otherwise nil.
// Compaction has removed those, or a limit kept them from being read.
func (obs *observations) oldestRemaining() *Observation {
	i := slices.IndexFunc(obs.all, func(o Observation) bool { return o.Record != nil })
	if i < 0 {
		return nil
	}
	record := obs.all[i].Record
	first := int32(1)
	if groupOf(obs.group, record).Type != "classic" {
		first = 2 // newer brokers create a group with epoch 1, and first store the next
	}
	if !record.Tombstone && record.Generation <= first {
		return nil
	}
	return &obs.all[i]
}

// hidesRebalances reports whether the log was read, but does not cover the period. Without the log,
// [listUnknown] says that all earlier generations are unknown.
func (h *history) hidesRebalances() bool {
	isReadInPart := h.isRead && h.isInconclusive(CheckHistory)
	return len(h.unseen) > 0 && (h.isLogged || isReadInPart)
}

// unknownPeriods returns the entry of [Diagnosis.Unknown] about the unseen parts of the period, if any.
func unknownPeriods(h *history) []string {
	if !h.hidesRebalances() {
		return nil
	}
	var spans []string
	for _, s := range h.unseen {
		spans = append(spans, fmt.Sprintf("from %s to %s", s.From.Format(time.RFC3339), s.To.Format(time.RFC3339)))
	}
	reason := "compaction removed their records from __consumer_offsets, or they never completed"
	if h.isInconclusive(CheckHistory) {
		reason = "their records in __consumer_offsets are out of reach (--until), or compaction removed them"
	}
	return []string{fmt.Sprintf("any rebalances %s: %s", abbreviateList(spans, ", "), reason)}
}

// clip clamps a period to s.
func (s Span) clip(from, to time.Time) Span {
	within := func(at time.Time) time.Time {
		if at.Before(s.From) {
			return s.From
		}
		if at.After(s.To) {
			return s.To
		}
		return at.UTC()
	}
	return Span{within(from), within(to)}
}

// minUnseen is the shortest gap that counts as unobserved. It must exceed the
// poll interval.
const minUnseen = 2 * pollInterval

// findUnseen returns the parts of the period that were not seen, and those in which generations are
// missing. The time between consecutive generations in member logs counts as
// observed.
func (h *history) findUnseen() []Span {
	period, seen := h.period.Span, h.period.Seen
	var lost []Span
	if oldest := h.oldestRemaining(); oldest != nil {
		lost = append(lost, Span{period.From, oldest.At})
	}
	for _, r := range h.rebalances {
		switch {
		case r.beforeAt.IsZero():
		case r.unseen > 0:
			lost = append(lost, Span{r.beforeAt, r.at})
		case r.source == SourceMember:
			seen = append(seen[:len(seen):len(seen)], Span{r.beforeAt, r.at})
		}
	}
	until := period.From
	for _, s := range union(seen) {
		lost = append(lost, Span{until, s.From})
		until = s.To
	}
	lost = append(lost, Span{until, period.To})
	for i := range lost {
		lost[i] = period.clip(lost[i].From, lost[i].To)
	}
	return union(slices.DeleteFunc(lost, func(s Span) bool { return s.To.Sub(s.From) < minUnseen }))
}

// union merges overlapping spans.
func union(spans []Span) []Span {
	var merged []Span
	for _, s := range slices.SortedFunc(slices.Values(spans), func(a, b Span) int { return a.From.Compare(b.From) }) {
		if n := len(merged); n > 0 && !s.From.After(merged[n-1].To) {
			if s.To.After(merged[n-1].To) {
				merged[n-1].To = s.To
			}
			continue
		}
		merged = append(merged, s)
	}
	return merged
}
