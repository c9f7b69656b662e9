package explain

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/groupkit/groupkit/inspect/explain/internal/about"
	"github.com/groupkit/groupkit/inspect/explain/internal/pace"
	"github.com/groupkit/groupkit/inspect/watch"
)

// Progress has a group's figures. They cover the partitions that it subscribes to or has abandoned, whether or not
// they have an owner.
type Progress struct {
	// Arriving and Handled are the offsets that were recently written and committed, per second. Each
	// is nil unless it was measured in all partitions. They usually cover the polling period, or its last 30 seconds
	// if traffic is continuous and commits are at most 10 seconds apart. In a partition that advances, with lag or
	// uneven traffic, they cover about 30 seconds or more if its history is known.
	Arriving *float64 `json:"arrivingPerSecond"`
	Handled  *float64 `json:"handledPerSecond"`
	// Lag is the total lag in offsets of the partitions in which records wait.
	Lag int64 `json:"lag"`
	// Age is the age of the oldest waiting record, 0 if there is none, or nil if it is unknown.
	Age *watch.Millis `json:"ageMs"`
	// AtLeast means that Lag and Age are lower bounds, because the figures omit partitions that have old
	// records but no committed offset ([OffsetHistory.Quiet]). [Diagnosis.Unknown] names them.
	AtLeast bool `json:"atLeast,omitempty"`
}

// String formats the figures, such as "arriving 200/s, handled 98/s, lag 22000, age 1m50s".
func (p Progress) String() string {
	age := "unknown"
	if p.Age != nil {
		age = p.qualifier() + about.Duration(p.Age.Duration())
	}
	return fmt.Sprintf("arriving %s, handled %s, lag %s%d, age %s", describeRate(p.Arriving), describeRate(p.Handled), p.qualifier(), p.Lag, age)
}

// qualifier precedes the lag or the age in a text.
func (p Progress) qualifier() string {
	if p.AtLeast {
		return "at least "
	}
	return ""
}

func (p Progress) describeBacklog() string {
	return "a backlog of " + p.qualifier() + countNoun(int(p.Lag), "offset")
}

func describeRate(perSecond *float64) string {
	switch {
	case perSecond == nil:
		return "unknown"
	case *perSecond >= 10:
		return fmt.Sprintf("%.0f/s", *perSecond)
	}
	return fmt.Sprintf("%.2g/s", *perSecond)
}

// knownFigures returns the figures of the partitions that were read, or nil if there are none.
func knownFigures(h *history) *Progress {
	var figures Progress
	switch {
	case h.pace.isSampled, len(h.pace.excused) > 0:
		figures = figuresOf(slices.Concat(h.pace.partitions, h.pace.excused)...)
	case len(h.lags) > 0:
		figures = Progress{Arriving: h.pace.total.Arriving, Handled: h.pace.total.Handled, Lag: h.lags[len(h.lags)-1].Lag.Lag}
	default:
		return nil
	}
	figures.AtLeast = h.pace.isLagUnknown()
	return &figures
}

// groupFigures returns [Diagnosis.Progress]. Scripts take it for the whole group, so it may omit only quiet partitions.
func groupFigures(h *history) *Progress {
	if len(h.pace.unread) > 0 {
		return nil
	}
	return knownFigures(h)
}

// measuredFigures is knownFigures without the partitions in which records wait before the first commit. They have
// neither a handling rate nor an age, which would hide those of the others.
func measuredFigures(h *history) *Progress {
	if !h.pace.isSampled {
		return knownFigures(h)
	}
	measured := slices.DeleteFunc(slices.Concat(h.pace.partitions, h.pace.excused), func(s *partitionState) bool { return s.isLagUnknown })
	if len(measured) == 0 {
		return nil
	}
	figures := figuresOf(measured...)
	figures.AtLeast = h.pace.isLagUnknown()
	return &figures
}

// quotePartialFigures adds the figures that groupFigures withholds to a verdict's evidence.
func quotePartialFigures(h *history, verdict *finding) {
	figures := measuredFigures(h)
	if figures == nil || len(h.pace.unread) == 0 {
		return
	}
	text := fmt.Sprintf("the lag of %s is unknown; from the other partitions: %s", abbreviateList(h.pace.unread, ", "), figures)
	verdict.addEvidence(h.endTime(), SourcePoll, text)
}

func figuresOf(partitions ...*partitionState) Progress {
	sum := Progress{Arriving: new(0.0), Handled: new(0.0), Age: new(watch.Millis)}
	for _, s := range partitions {
		handled := s.Handled
		if handled == nil && s.State == pace.Current {
			handled = s.Arriving
		}
		sum.Arriving = addRates(sum.Arriving, s.Arriving)
		sum.Handled = addRates(sum.Handled, handled)
		b := s.seen.Backlog
		if b == nil {
			continue
		}
		sum.Lag += b.Lag
		if b.Age == nil {
			sum.Age = nil
		} else if sum.Age != nil {
			*sum.Age = max(*sum.Age, watch.Millis(*b.Age))
		}
	}
	return sum
}

func addRates(a, b *float64) *float64 {
	if a == nil || b == nil {
		return nil
	}
	return new(*a + *b)
}

// quoteStates adds the figures of the partitions with the most lag to a verdict's evidence.
func quoteStates(verdict *finding, partitions []*partitionState) {
	byLag := slices.SortedStableFunc(slices.Values(partitions), func(a, b *partitionState) int {
		return cmp.Compare(b.seen.Backlog.Lag, a.seen.Backlog.Lag)
	})
	for _, s := range byLag[:min(len(byLag), maxEvidence/2)] {
		verdict.addEvidence(s.seen.At, s.seen.Source, fmt.Sprintf("%s is %s: %s", s.seen.Backlog.name(), s.State, figuresOf(s)))
	}
}

func partitionNames(partitions []*partitionState) string {
	var names []string
	for _, s := range partitions {
		names = append(names, s.seen.Backlog.name())
	}
	return abbreviateList(names, ", ")
}
