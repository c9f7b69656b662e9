package webpage

import (
	"cmp"
	"fmt"
	"html/template"
	"slices"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/groupkit/groupkit/inspect/explain"
	"github.com/groupkit/groupkit/inspect/explain/internal/about"
)

// view is the template's data. Its strings are plain text, which the template
// escapes.
type view struct {
	Policy string
	Style  template.CSS

	Group, ClusterID string
	Summary          []string
	Verdicts         []verdict
	Missing          []string
	Sources          string
	Drawing          *drawing
}

type verdict struct {
	Name, Sure, Shares, Says, Do string
	Evidence                     []line
	// IsFine means that no action is needed.
	IsFine bool
}

// line is a timestamped or labeled text.
type line struct{ At, Text string }

func newView(c Content) view {
	v := view{
		Policy: policy, Style: template.CSS(style),
		Group: visible(c.Group), ClusterID: visible(c.ClusterID),
	}
	for _, missing := range slices.Concat(c.Missing, c.Unknown) {
		v.Missing = append(v.Missing, sentence(visible(missing)))
	}
	state := cmp.Or(c.State, "state unknown")
	if c.Members != nil {
		state += ", " + counted(*c.Members, "member")
	}
	v.Summary = append(v.Summary, sentence(visible(state)), counted(c.Rebalances, "rebalance"))
	if c.Progress != nil {
		v.Summary = append(v.Summary, c.Progress.String())
	}
	from, to := c.From, c.To
	if c.Timeline != nil {
		from, to = c.Timeline.From, c.Timeline.To
	}
	if !from.IsZero() {
		v.Summary = append(v.Summary, period(from, to))
	}
	if c.Timeline != nil {
		var unseen time.Duration
		for _, u := range c.Timeline.Unseen {
			unseen += u.To.Sub(u.From)
		}
		if unseen > 0 {
			v.Summary = append(v.Summary, about.Duration(unseen)+" of that not observed")
		}
	}
	for _, d := range c.Verdicts {
		mayBeHarmless := d.Cause != explain.Empty && strings.HasPrefix(d.Do, "Nothing")
		entry := verdict{
			Name: sentence(strings.ReplaceAll(string(d.Cause), "-", " ")), Sure: string(d.Sure), Shares: shares(d, c.Rebalances),
			Says: visible(d.Says), Do: visible(d.Do), IsFine: d.Cause == explain.Fine || mayBeHarmless,
		}
		for _, e := range d.Evidence {
			entry.Evidence = append(entry.Evidence, line{clock(e.At, from, to), visible(e.Text)})
		}
		v.Verdicts = append(v.Verdicts, entry)
	}
	var sources []string
	for _, s := range c.Sources {
		switch s {
		case explain.SourceLog:
			sources = append(sources, "the group's log (__consumer_offsets)")
		case explain.SourcePoll:
			sources = append(sources, "coordinator polls")
		case explain.SourceMember:
			sources = append(sources, "members' logs")
		}
	}
	v.Sources = strings.Join(sources, ", ")
	if c.Timeline != nil && len(c.Timeline.Clients) > 0 {
		v.Drawing = draw(c)
	}
	return v
}

// shares describes how many of the rebalances a verdict explains or prolonged.
func shares(v explain.Verdict, total int) string {
	var parts []string
	if v.Explains > 0 && v.Cause != explain.Empty { // rebalances do not cause an empty group
		parts = append(parts, fmt.Sprintf("accounts for %s", thousands(v.Explains)))
	}
	if v.Prolongs > 0 {
		parts = append(parts, fmt.Sprintf("prolonged %s", thousands(v.Prolongs)))
	}
	if len(parts) == 0 {
		return ""
	}
	return fmt.Sprintf("%s of %s", strings.Join(parts, " and "), counted(total, "rebalance"))
}

// sentence capitalizes the first letter.
func sentence(s string) string {
	first, size := utf8.DecodeRuneInString(s)
	if size == 0 {
		return s
	}
	return string(unicode.ToUpper(first)) + s[size:]
}

// period formats a time range with its date and zone.
func period(from, to time.Time) string {
	if sameDay(from, to) {
		return fmt.Sprintf("%s, %s to %s UTC", from.Format("2 January 2006"), from.Format(time.TimeOnly), to.Format(time.TimeOnly))
	}
	return fmt.Sprintf("%s to %s UTC", from.Format("2 January 2006, 15:04:05"), to.Format("2 January 2006, 15:04:05"))
}

func sameDay(a, b time.Time) bool {
	return a.UTC().Format(time.DateOnly) == b.UTC().Format(time.DateOnly)
}

// clock formats a UTC time without the zone. It omits the date if the whole
// period is within one day.
func clock(at, from, to time.Time) string {
	if sameDay(at, to) && sameDay(from, to) {
		return at.UTC().Format(time.TimeOnly)
	}
	return at.UTC().Format("2 Jan 15:04:05")
}
