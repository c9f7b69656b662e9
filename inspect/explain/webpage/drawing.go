package webpage

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/groupkit/groupkit/inspect/explain"
	"github.com/groupkit/groupkit/inspect/explain/internal/about"
)

// drawing is the timeline chart. [box] and [mark] positions are percentages,
// and SVG paths range from 0 to [chartWidth].
type drawing struct {
	// Narrow and Wide are the time axis labels for phone and desktop screens.
	Narrow, Wide []tick
	LeftOut      []string
	// The next four fields form each row's background. Unseen marks the periods without
	// observations, and Breaks the periods omitted from the time axis. Unowned is SVG path data
	// that shades the periods in which any partition had no owner, and Rebalances is SVG path data
	// with vertical lines where rebalances completed.
	Unseen              []box
	Breaks              []gap
	Unowned, Rebalances string
	// Still is SVG path data that shades each period in which the whole group stopped consuming
	// because none of its partitions had an owner. The shading is drawn on top of the bars that
	// show the members' assignments.
	Still string
	// Has selects the symbols in the legend.
	Has map[string]bool
	// Without is the text of the row for unowned partitions: how many had no owner, and for how
	// long.
	Without string
	Sizes   string // that row's path
	Groups  []rows
	Log     []entry
	LogMore int
}

// rows is a collapsible section of members. It is always expanded if Title is
// empty.
type rows struct {
	Title string
	Rows  []row
}

type box struct{ X, Width float64 }

// gap is a period omitted from the time axis.
type gap struct {
	box
	IsUnseen bool
}

type mark struct {
	X    float64
	Kind explain.EventKind
}

// Sign returns the mark's symbol.
func (m mark) Sign() string {
	switch m.Kind {
	case explain.ClientSilent, explain.ClientDropped, explain.ClientRefused:
		return "cross"
	}
	return string(m.Kind)
}

type label struct {
	X    float64
	Text string
}

// percent converts chart units to a percentage with two decimals.
func percent(x float64) float64 { return math.Round(x*10_000/chartWidth) / 100 }

func (s scale) box(t explain.Span) box {
	from, to := s.x(t.From), s.x(t.To)
	return box{percent(from), max(percent(to-from), 0.2)}
}

// rectangle returns an SVG path segment, aligned to the bottom of a row of
// height 100.
func (s scale) rectangle(t explain.Span, height int) string {
	from := int(s.x(t.From))
	width := max(int(s.x(t.To))-from, 12)
	return fmt.Sprintf("M%d %dh%dv%dh-%dz", from, 100-height, width, height, width)
}

func draw(c Content) *drawing {
	t := c.Timeline
	s := newScale(t)
	d := &drawing{Narrow: s.ticks(chartWidth * 0.18), Wide: s.ticks(chartWidth * 0.13), Has: map[string]bool{}}
	for _, out := range s.omitted() {
		reason := "nothing changed"
		if out.isUnseen {
			reason = "not observed"
		}
		d.LeftOut = append(d.LeftOut, fmt.Sprintf("%s to %s (%s): %s", clock(out.From, t.From, t.To), clock(out.To, t.From, t.To), about.Duration(out.To.Sub(out.From)), reason))
		d.Breaks = append(d.Breaks, gap{box{percent(out.x), percent(out.width)}, out.isUnseen})
	}
	for _, u := range t.Unseen {
		d.Unseen = append(d.Unseen, s.box(u))
	}
	d.drawUnowned(t, s)
	var lines strings.Builder
	last := -1
	for _, r := range t.Rebalances {
		if x := int(s.x(r.To)); x-last >= chartWidth/200 || last < 0 {
			fmt.Fprintf(&lines, "M%d 0v100", x)
			last = x
		}
	}
	d.Rebalances = lines.String()
	founded := t.To // when the group first had members
	for _, c := range t.Clients {
		if len(c.Had) > 0 && c.Had[0].From.Before(founded) {
			founded = c.Had[0].From
		}
	}
	all := make([]row, len(t.Clients))
	for i, client := range t.Clients {
		all[i] = newRow(client, t, s, founded)
		for _, m := range all[i].Marks {
			d.Has[string(m.Kind)] = true
		}
		d.Has["slow"] = d.Has["slow"] || len(all[i].Slow) > 0
		d.Has["none"] = d.Has["none"] || all[i].Idle != ""
	}
	distinguish(all)
	d.Groups = groupsOf(all)
	d.writeLog(t, all)
	return d
}

func (d *drawing) drawUnowned(t *explain.Timeline, s scale) {
	var shade, sizes, still strings.Builder
	var lasted, all time.Duration
	most, total := 0, 0
	for _, u := range t.Unowned {
		shade.WriteString(s.rectangle(u.Span, 100))
		sizes.WriteString(s.rectangle(u.Span, 15+85*u.Partitions/max(1, u.Of)))
		lasted += u.To.Sub(u.From)
		if u.Partitions > most {
			most, total = u.Partitions, u.Of
		}
		if u.Partitions == u.Of {
			still.WriteString(s.rectangle(u.Span, 100))
			all += u.To.Sub(u.From)
		}
	}
	d.Unowned = shade.String()
	d.Sizes = sizes.String()
	d.Still = still.String()
	switch {
	case most == 0:
		d.Without = "none observed"
	case all == lasted:
		d.Without = fmt.Sprintf("all %s, for %s", thousands(total), about.Duration(lasted))
	case all > 0:
		d.Without = fmt.Sprintf("some for %s, all %s for %s of that", about.Duration(lasted), thousands(total), about.Duration(all))
	default:
		d.Without = fmt.Sprintf("up to %s of %s, for %s", thousands(most), thousands(total), about.Duration(lasted))
	}
}

// entry is a row of the rebalance table.
type entry struct {
	At, Name string
	Text     string
}

// maxEntries limits the rebalance table.
const maxEntries = 200

// writeLog lists the rebalances, each with the member events since the previous
// one.
func (d *drawing) writeLog(t *explain.Timeline, all []row) {
	type happened struct {
		explain.ClientEvent
		name string
	}
	var events []happened
	for i, c := range t.Clients {
		for _, e := range c.Events {
			events = append(events, happened{e, all[i].Name})
		}
	}
	slices.SortStableFunc(events, func(a, b happened) int { return a.To.Compare(b.To) })
	describe := func(some []happened) string {
		names := map[explain.EventKind][]string{}
		for _, e := range some {
			if !slices.Contains(names[e.Kind], e.name) {
				names[e.Kind] = append(names[e.Kind], e.name)
			}
		}
		var parts []string
		for _, kind := range kinds {
			if len(names[kind]) > 0 {
				parts = append(parts, abbreviateList(names[kind], 4)+" "+verbPhrase(kind, len(names[kind])))
			}
		}
		return strings.Join(parts, "; ")
	}
	next := 0
	take := func(until func(happened) bool) []happened {
		from := next
		for next < len(events) && until(events[next]) {
			next++
		}
		return events[from:next]
	}
	for i, r := range t.Rebalances {
		if i == 0 {
			if first := take(func(e happened) bool { return e.To.Before(r.From) && e.Kind == explain.ClientJoined }); len(first) > 0 {
				d.Log = append(d.Log, entry{clock(first[0].To, t.From, t.To), "First members", describe(first)})
			}
		}
		name := "Rebalance"
		if r.Generation != nil {
			name = fmt.Sprintf("Generation %d", *r.Generation)
			if r.IsEpoch {
				name = fmt.Sprintf("Epoch %d", *r.Generation)
			}
		}
		text := describe(take(func(e happened) bool { return !e.To.After(r.To) }))
		if text == "" {
			text = "the same members"
		}
		if took := r.To.Sub(r.From); took >= 100*time.Millisecond {
			text += fmt.Sprintf("; it took at least %s", about.Duration(took))
		}
		if r.Unseen > 0 {
			text += fmt.Sprintf("; %s before it not observed", counted(r.Unseen, "rebalance"))
		}
		d.Log = append(d.Log, entry{clock(r.To, t.From, t.To), name, text})
	}
	if rest := take(func(happened) bool { return true }); len(rest) > 0 {
		name := "Since then"
		if len(t.Rebalances) == 0 {
			name = "No rebalance completed"
		}
		d.Log = append(d.Log, entry{clock(rest[0].To, t.From, t.To), name, describe(rest)})
	}
	if over := len(d.Log) - maxEntries; over > 0 {
		d.Log = slices.Concat(d.Log[:maxEntries/2], d.Log[len(d.Log)-maxEntries/2:])
		d.LogMore = over
	}
}
