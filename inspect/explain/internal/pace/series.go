package pace

import (
	"slices"
	"time"
)

// A Point is an offset at a time.
type Point struct {
	At     time.Time
	Offset int64
}

// A Series is in time order.
type Series []Point

func (s Series) last() Point { return s[len(s)-1] }

// search returns the index of the first point at or after a time.
func (s Series) search(at time.Time) (i int, isExact bool) {
	return slices.BinarySearchFunc(s, at, func(p Point, at time.Time) int { return p.At.Compare(at) })
}

func (s Series) from(at time.Time) Series {
	i, _ := s.search(at)
	return s[i:]
}

// exactly returns the offset at a time, if the series has that time or is constant around it.
func (s Series) exactly(at time.Time) (offset int64, isKnown bool) {
	i, isExact := s.search(at)
	isConstant := i > 0 && i < len(s) && s[i-1].Offset == s[i].Offset
	if isExact || isConstant {
		return s[i].Offset, true
	}
	return 0, false
}

// staysUntil returns the last time at which the series is known to still have a point's offset.
func (s Series) staysUntil(p Point) time.Time {
	until := p.At
	for _, later := range s.from(p.At) {
		if later.Offset != p.Offset {
			break
		}
		until = later.At
	}
	return until
}

// interpolate estimates the offset at a time within the series.
func (s Series) interpolate(at time.Time) (offset int64, isKnown bool) {
	i, isExact := s.search(at)
	switch {
	case isExact:
		return s[i].Offset, true
	case i == 0, i == len(s):
		return 0, false
	}
	before, after := s[i-1], s[i]
	share := float64(at.Sub(before.At)) / float64(after.At.Sub(before.At))
	return before.Offset + int64(share*float64(after.Offset-before.Offset)), true
}

// rate returns the offsets gained per second, or nil if the series spans less than a second.
func (s Series) rate() *float64 {
	if len(s) == 0 || s.last().At.Sub(s[0].At) < minRateSpan {
		return nil
	}
	return new(perSecond(s.last().Offset-s[0].Offset, s.last().At.Sub(s[0].At)))
}

func perSecond(offsets int64, span time.Duration) float64 {
	if span <= 0 || offsets <= 0 {
		return 0
	}
	return float64(offsets) / span.Seconds()
}

// advances returns the last rewind, if any, and the commits that have raised the offset since.
// It ignores a step back that the next commit undoes, as when commits overtake each other.
func (s Series) advances() (advances Series, rewind *Rewind) {
	for i, c := range s {
		if len(advances) == 0 || c.Offset > advances.last().Offset {
			advances = append(advances, c)
			continue
		}
		highest := advances.last().Offset
		isUndone := i+1 < len(s) && s[i+1].Offset >= highest
		if c.Offset < highest && !isUndone {
			rewind = &Rewind{At: c.At, From: highest, To: c.Offset}
			advances = Series{c}
		}
	}
	return advances, rewind
}
