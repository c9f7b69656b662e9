package main

import (
	"bytes"
	"cmp"
	"fmt"
	"math"
	"slices"
	"time"
)

// chartStep is the time between two points of a line.
const chartStep = 10 * time.Second

// chart draws the longest wait of each setup over time, for the featured load. The background is transparent,
// and all colors are readable on light and dark pages.
func chart(p plan, all results) []byte {
	const (
		width, height            = 800, 380
		left, right, top, bottom = 56.0, 590.0, 62.0, 340.0
		labelHeight              = 17
		gray                     = "#768390"
	)
	line := func(s setup) []time.Duration { return all[key{p.featured.name, s.name, members}].longest }
	last := func(s setup) time.Duration { return line(s)[len(line(s))-1] }
	highest := 1.0
	for _, s := range p.setups {
		highest = max(highest, slices.Max(line(s)).Seconds())
	}
	step := gridStep(highest)
	ceiling := math.Ceil(highest/step) * step
	x := func(t time.Duration) float64 { return left + (right-left)*t.Seconds()/p.length.Seconds() }
	y := func(seconds float64) float64 { return bottom - (bottom-top)*seconds/ceiling }

	var b bytes.Buffer
	text := func(x, y float64, attributes, content string) {
		fmt.Fprintf(&b, `<text x="%.1f" y="%.1f" %s>%s</text>`+"\n", x, y, attributes, content)
	}
	fmt.Fprintf(&b, `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 %d %d" width="%[1]d" height="%[2]d" font-family="sans-serif" font-size="13" fill="%s">`+"\n", width, height, gray)
	text(8, 20, `font-size="16" font-weight="bold"`, p.featured.title+": how long records wait")
	text(8, 40, `font-size="12"`, fmt.Sprintf("Longest wait in each %.0f s. %d members, %d partitions, %.0f%% utilization, seed %d.", chartStep.Seconds(), members, partitions, 100*utilization, p.seed))
	for seconds := 0.0; seconds <= ceiling; seconds += step {
		fmt.Fprintf(&b, `<path d="M%g %.1fH%g" stroke="%s" stroke-opacity="0.3"/>`+"\n", left, y(seconds), right, gray)
		text(left-8, y(seconds)+4, `text-anchor="end"`, fmt.Sprintf("%g s", seconds))
	}
	for t := time.Duration(0); t <= p.length; t += time.Duration(gridStep(p.length.Minutes())) * time.Minute {
		text(x(t), bottom+22, `text-anchor="middle"`, fmt.Sprintf("%g min", t.Minutes()))
	}

	// Labels are placed from the lowest line up, and move up where they would overlap.
	labelY := math.Inf(1)
	for _, s := range slices.SortedStableFunc(slices.Values(p.setups), func(a, b setup) int { return cmp.Compare(last(a), last(b)) }) {
		fmt.Fprintf(&b, `<polyline fill="none" stroke="%s" stroke-width="2" stroke-linejoin="round" points="%g,%g`, s.color, left, bottom)
		for i, wait := range line(s) {
			fmt.Fprintf(&b, " %.1f,%.1f", x(time.Duration(i+1)*chartStep), y(wait.Seconds()))
		}
		end := y(last(s).Seconds())
		labelY = min(end, labelY-labelHeight)
		fmt.Fprintf(&b, `"/>`+"\n"+`<path d="M%g %.1fL%g %.1f" stroke="%s" stroke-dasharray="2 2"/>`+"\n", right+2, end, right+18, labelY, s.color)
		text(right+22, labelY+4, fmt.Sprintf(`fill="%s"`, s.color), fmt.Sprintf(`<tspan font-weight="bold">%s</tspan> %.1f s`, s.name, last(s).Seconds()))
	}
	b.WriteString("</svg>\n")
	return b.Bytes()
}

// gridStep returns the smallest of 1, 2, 5, 10, 20 and so on that divides an axis into at most six parts.
func gridStep(highest float64) float64 {
	for scale := 1.0; ; scale *= 10 {
		for _, step := range []float64{scale, 2 * scale, 5 * scale} {
			if highest <= 6*step {
				return step
			}
		}
	}
}
