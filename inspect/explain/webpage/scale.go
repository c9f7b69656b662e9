package webpage

import (
	"cmp"
	"slices"
	"time"

	"github.com/groupkit/groupkit/inspect/explain"
)

const (
	// chartWidth is the width of the chart in SVG units.
	chartWidth = 10_000
	// breakWidth is the width of an omitted period. An unobserved one gets
	// unseenWidth, so that it is not overlooked.
	breakWidth  = 300
	unseenWidth = 1200
	// maxBreaks limits the number of omitted periods.
	maxBreaks = 4
	// minPad is the quiet time that is kept on each side of an omitted period.
	minPad = 5 * time.Second
)

// scale maps times to chart positions. It omits long quiet periods, because an
// incident may take one minute of an hour.
type scale struct{ parts []part }

type part struct {
	explain.Span
	x, width  float64
	isOmitted bool
	isUnseen  bool // implies isOmitted
}

func newScale(t *explain.Timeline) scale {
	changes := changesIn(t)
	total := t.To.Sub(t.From)
	if total <= 0 {
		return scale{[]part{{Span: t.Span, width: chartWidth}}}
	}
	var gaps []explain.Span
	for i, at := range changes[1:] {
		gaps = append(gaps, explain.Span{From: changes[i], To: at})
	}
	slices.SortStableFunc(gaps, func(a, b explain.Span) int { return cmp.Compare(b.To.Sub(b.From), a.To.Sub(a.From)) })
	rest := total
	var out []explain.Span
	for _, gap := range gaps {
		if long := gap.To.Sub(gap.From); len(out) < maxBreaks && long > rest/3 {
			rest -= long
			out = append(out, gap)
		}
	}
	pad := max(rest/10, minPad)
	out = slices.DeleteFunc(out, func(gap explain.Span) bool { return gap.To.Sub(gap.From) < 6*pad })
	slices.SortFunc(out, func(a, b explain.Span) int { return a.From.Compare(b.From) })
	drawn, widths := total, 0.0
	widthOf := func(gap explain.Span) float64 {
		if isUnseen(t, gap) {
			return unseenWidth
		}
		return breakWidth
	}
	for i := range out {
		if !isUnseen(t, out[i]) { // an unobserved period needs no padding
			out[i].From, out[i].To = out[i].From.Add(pad).Truncate(time.Second), out[i].To.Add(-pad).Truncate(time.Second)
		}
		drawn -= out[i].To.Sub(out[i].From)
		widths += widthOf(out[i])
	}
	var s scale
	x, from := 0.0, t.From
	add := func(to time.Time, width float64, isOmitted bool) {
		if to.After(from) {
			span := explain.Span{From: from, To: to}
			s.parts = append(s.parts, part{span, x, width, isOmitted, isOmitted && isUnseen(t, span)})
			x, from = x+width, to
		}
	}
	perNano := (chartWidth - widths) / float64(max(drawn, 1))
	for _, gap := range out {
		add(gap.From, float64(gap.From.Sub(from))*perNano, false)
		add(gap.To, widthOf(gap), true)
	}
	add(t.To, float64(t.To.Sub(from))*perNano, false)
	return s
}

// isUnseen reports whether any part of s is unobserved.
func isUnseen(t *explain.Timeline, s explain.Span) bool {
	return slices.ContainsFunc(t.Unseen, func(u explain.Span) bool { return u.From.Before(s.To) && u.To.After(s.From) })
}

// changesIn returns the sorted times of all changes, including both ends of the
// timeline.
func changesIn(t *explain.Timeline) []time.Time {
	all := []time.Time{t.From, t.To}
	add := func(s explain.Span) { all = append(all, s.From, s.To) }
	for _, r := range t.Rebalances {
		add(r.Span)
	}
	for _, u := range t.Unowned {
		add(u.Span)
	}
	for _, u := range t.Unseen {
		add(u)
	}
	for _, c := range t.Clients {
		for _, e := range c.Events {
			add(e.Span)
		}
	}
	slices.SortFunc(all, time.Time.Compare)
	return slices.CompactFunc(all, time.Time.Equal)
}

// x returns a time's position, from 0 to chartWidth.
func (s scale) x(at time.Time) float64 {
	for _, p := range s.parts {
		if !at.After(p.To) {
			return p.x + p.width*float64(max(0, at.Sub(p.From)))/float64(max(1, p.To.Sub(p.From)))
		}
	}
	return chartWidth
}

func (s scale) omitted() []part {
	return slices.DeleteFunc(slices.Clone(s.parts), func(p part) bool { return !p.isOmitted })
}

// tick is a label of the time axis.
type tick struct {
	X    float64
	Text string
}

var steps = []time.Duration{
	time.Second, 2 * time.Second, 5 * time.Second, 10 * time.Second, 15 * time.Second, 30 * time.Second,
	time.Minute, 2 * time.Minute, 5 * time.Minute, 10 * time.Minute, 15 * time.Minute, 30 * time.Minute,
	time.Hour, 2 * time.Hour, 3 * time.Hour, 6 * time.Hour, 12 * time.Hour, 24 * time.Hour,
}

// ticks returns labels at least apart units from each other: at the start of
// each part if there is room, and otherwise at round times.
func (s scale) ticks(apart float64) []tick {
	from := s.parts[0].From
	to := s.parts[len(s.parts)-1].To
	layout := time.TimeOnly
	if from.YearDay() != to.YearDay() || to.Sub(from) >= 24*time.Hour {
		layout, apart = "2 Jan 15:04", apart*1.3
	}
	var placed []float64
	var all []tick
	place := func(at time.Time, x float64) {
		if x+apart*0.95 > chartWidth || slices.ContainsFunc(placed, func(other float64) bool { return max(x-other, other-x) < apart }) {
			return
		}
		placed = append(placed, x)
		all = append(all, tick{percent(x), at.Format(layout)})
	}
	for _, p := range s.parts {
		if !p.isOmitted {
			place(p.From, p.x)
		}
	}
	for _, p := range s.parts {
		if p.isOmitted || p.width == 0 {
			continue
		}
		i := slices.IndexFunc(steps, func(step time.Duration) bool {
			return float64(step)*p.width/float64(p.To.Sub(p.From)) >= apart
		})
		if i < 0 {
			continue
		}
		for at := p.From.Truncate(steps[i]).Add(steps[i]); at.Before(p.To); at = at.Add(steps[i]) {
			place(at, s.x(at))
		}
	}
	slices.SortFunc(all, func(a, b tick) int { return cmp.Compare(a.X, b.X) })
	return all
}
