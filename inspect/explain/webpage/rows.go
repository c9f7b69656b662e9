package webpage

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/groupkit/groupkit/inspect/explain"
	"github.com/groupkit/groupkit/inspect/explain/internal/about"
)

// row is one client in the chart.
type row struct {
	// Name is short and unique. Note summarizes the member's events.
	Name, Note string
	Facts      []line // full identifiers
	Events     []line
	More       int // number of omitted events

	// Held and Idle are the paths of the periods with and without partitions.
	Held, Idle string
	Splits     string // path of the assignment changes
	Counts     []label
	Silent     []box
	Slow       []box
	Marks      []mark

	client   explain.Client
	severity int // troubled, joinedOrLeft or uneventful
}

const (
	troubled = iota
	joinedOrLeft
	uneventful
)

// kinds lists the event kinds in display order.
var kinds = []explain.EventKind{
	explain.ClientSilent, explain.ClientDropped, explain.ClientRefused, explain.ClientSlow,
	explain.ClientLeft, explain.ClientWent, explain.ClientRestarted, explain.ClientJoined,
}

// verbPhrase describes an event of n members.
func verbPhrase(kind explain.EventKind, n int) string {
	previous := "was"
	if n > 1 {
		previous = "were"
	}
	switch kind {
	case explain.ClientSilent:
		return "timed out and " + previous + " removed"
	case explain.ClientDropped:
		return "did not rejoin in time and " + previous + " dropped"
	case explain.ClientRefused:
		return previous + " rejected"
	case explain.ClientSlow:
		return previous + " slow"
	case explain.ClientWent:
		return "went away"
	}
	return string(kind)
}

// isEnd reports whether an event ends a membership.
func isEnd(kind explain.EventKind) bool {
	switch kind {
	case explain.ClientSilent, explain.ClientDropped, explain.ClientLeft, explain.ClientWent:
		return true
	}
	return false
}

const (
	// maxEvents limits the events listed per member.
	maxEvents = 40
	// maxMarks limits the marks per row, which would otherwise overlap.
	maxMarks = 60
)

// newRow builds a client's row. A join at or before founded is not a notable
// event.
func newRow(c explain.Client, t *explain.Timeline, s scale, founded time.Time) row {
	r := row{client: c, severity: uneventful, Name: nameOf(c)}
	r.draw(s)
	r.describe(t)
	switch {
	case len(c.Verdicts) > 0:
		r.severity = troubled
	case slices.ContainsFunc(c.Events, func(e explain.ClientEvent) bool { return e.Kind != explain.ClientJoined || e.To.After(founded) }):
		r.severity = joinedOrLeft
	}
	if slices.ContainsFunc(c.Events, func(e explain.ClientEvent) bool {
		return e.Kind == explain.ClientSilent || e.Kind == explain.ClientDropped || e.Kind == explain.ClientRefused || e.Kind == explain.ClientSlow
	}) {
		r.severity = troubled
	}
	return r
}

func nameOf(c explain.Client) string {
	instance := ""
	if c.Instance != nil {
		instance = *c.Instance
	}
	name := cmp.Or(instance, c.ClientID, c.ID, "an unidentified client")
	if strings.TrimSpace(name) != name {
		name = strconv.Quote(name) // make the whitespace visible
	}
	return short(visible(name))
}

func (r *row) draw(s scale) {
	var held, idle, splits strings.Builder
	for i, had := range r.client.Had {
		n := countPartitions(had.Partitions)
		from, to := s.x(had.From), s.x(had.To)
		if n == 0 && had.Partitions != nil {
			idle.WriteString(s.rectangle(had.Span, 20))
		} else {
			held.WriteString(s.rectangle(had.Span, 80))
		}
		if i > 0 && from-s.x(r.client.Had[i-1].From) > 60 && to-from > 60 && r.client.Had[i-1].To.Equal(had.From) {
			fmt.Fprintf(&splits, "M%d 20v80", int(from))
		}
		if text := thousands(n); n > 0 && to-from > 350+220*float64(len(text)) {
			r.Counts = append(r.Counts, label{percent(from), text})
		}
	}
	r.Held = held.String()
	r.Idle = idle.String()
	r.Splits = splits.String()
	for _, e := range r.client.Events {
		switch e.Kind {
		case explain.ClientSilent:
			// With KIP-848, the client may return before its old member is removed.
			for _, had := range r.client.Had {
				if had.From.After(e.From) && had.From.Before(e.To) {
					e.To = had.From
				}
			}
			if e.From.Before(e.To) {
				r.Silent = append(r.Silent, s.box(e.Span))
			}
		case explain.ClientSlow, explain.ClientDropped:
			r.Slow = append(r.Slow, s.box(e.Span))
		}
		if e.Kind != explain.ClientSlow && len(r.Marks) < maxMarks {
			at := e.To
			if e.Kind == explain.ClientSilent {
				at = e.From
			}
			r.Marks = append(r.Marks, mark{percent(s.x(at)), e.Kind})
		}
	}
}

// describe sets the row's text, which has the same information as the chart.
func (r *row) describe(t *explain.Timeline) {
	var notes []string
	for _, kind := range kinds {
		n := 0
		var last explain.ClientEvent
		var longest time.Duration
		for _, e := range r.client.Events {
			if e.Kind == kind {
				n++
				last = e
				longest = max(longest, e.To.Sub(e.From))
			}
		}
		isRedundant := kind == explain.ClientJoined && len(notes) > 0
		if n == 0 || isRedundant {
			continue
		}
		text := verbPhrase(kind, 1) + " " + times(n)
		if n == 1 {
			text = verbPhrase(kind, 1) + " at " + clock(last.To, t.From, t.To)
		}
		if kind == explain.ClientSlow {
			text += ", by up to " + about.Duration(longest)
		}
		notes = append(notes, text)
	}
	if n := len(r.client.Had); n > 0 {
		last, there := r.client.Had[n-1], ""
		isGone := last.To.Before(t.To)
		for _, e := range r.client.Events {
			if isEnd(e.Kind) {
				there = "back, "
				isEvictedAtEnd := e.Kind == explain.ClientDropped && !e.To.Before(last.To)
				isGone = isGone || !e.From.Before(last.To) || isEvictedAtEnd
			}
		}
		switch {
		case isGone:
			notes = append(notes, "gone at the end")
		case last.Partitions == nil:
			notes = append(notes, there+"a member at the end")
		case countPartitions(last.Partitions) == 0:
			notes = append(notes, there+"no partitions at the end")
		default:
			notes = append(notes, there+counted(countPartitions(last.Partitions), "partition")+" at the end")
		}
	}
	r.Note = strings.Join(notes, "; ")
	fact := func(name, value string) {
		if value != "" {
			r.Facts = append(r.Facts, line{name, visible(value)})
		}
	}
	if r.client.Instance != nil {
		fact("Instance", *r.client.Instance)
	}
	fact("Client ID", r.client.ClientID)
	fact("Host", strings.TrimPrefix(r.client.Host, "/"))
	fact("Member ID", r.client.ID)
	r.Events = r.history(t)
	if over := len(r.Events) - maxEvents; over > 0 {
		r.Events = slices.Concat(r.Events[:maxEvents/2], r.Events[len(r.Events)-maxEvents/2:])
		r.More = over
	}
}

// history lists a member's events and assignments in time order.
func (r *row) history(t *explain.Timeline) []line {
	type moment struct {
		at   time.Time
		text string
	}
	var all []moment
	for _, e := range r.client.Events {
		text := verbPhrase(e.Kind, 1)
		if took := e.To.Sub(e.From); took > 0 {
			switch e.Kind {
			case explain.ClientSilent:
				text = "was removed after missing heartbeats for " + about.Duration(took)
			case explain.ClientDropped, explain.ClientSlow:
				text += "; the group waited for " + about.Duration(took)
			default:
				text += " for " + about.Duration(took)
			}
		}
		if e.Error != "" {
			text += ": " + visible(e.Error)
		}
		all = append(all, moment{e.To, text})
	}
	for _, had := range r.client.Had {
		text := "had no partitions"
		if had.Partitions == nil {
			text = "was a member; its partitions are not known"
		} else if n := countPartitions(had.Partitions); n > 0 {
			text = fmt.Sprintf("had %s: %s", counted(n, "partition"), partitionsOf(had.Partitions))
		}
		all = append(all, moment{had.From, text + ", for " + about.Duration(had.To.Sub(had.From))})
	}
	slices.SortStableFunc(all, func(a, b moment) int { return a.at.Compare(b.at) })
	lines := make([]line, len(all))
	for i, m := range all {
		lines[i] = line{clock(m.at, t.From, t.To), m.text}
	}
	return lines
}

// distinguish makes equal names unique by adding the host or the end of the
// member ID.
func distinguish(all []row) {
	for _, more := range []func(explain.Client) string{
		func(c explain.Client) string { return strings.TrimPrefix(c.Host, "/") },
		func(c explain.Client) string { return c.ID[max(0, len(c.ID)-6):] },
	} {
		same := map[string][]int{}
		for i, r := range all {
			same[r.Name] = append(same[r.Name], i)
		}
		for _, rows := range same {
			texts := map[string]bool{}
			for _, i := range rows {
				texts[more(all[i].client)] = true
			}
			if len(rows) == 1 || len(texts) == 1 {
				continue
			}
			for _, i := range rows {
				all[i].Name += " (" + short(visible(more(all[i].client))) + ")"
			}
		}
	}
}

const (
	// maxShown limits the troubled members that are shown expanded.
	maxShown = 20
	// fewRows is the size up to which no rows are collapsed.
	fewRows = 8
)

// groupsOf puts troubled members first and collapses the others.
func groupsOf(all []row) []rows {
	all = slices.Clone(all)
	if len(all) <= fewRows {
		for i := range all {
			all[i].severity = min(all[i].severity, joinedOrLeft) // nothing is collapsed, so sort the untroubled by name
		}
	}
	first := func(r row) int {
		if len(r.client.Verdicts) == 0 {
			return len(all) + 1000
		}
		return slices.Min(r.client.Verdicts)
	}
	slices.SortStableFunc(all, func(a, b row) int {
		return cmp.Or(cmp.Compare(a.severity, b.severity), cmp.Compare(first(a), first(b)), naturally(a.Name, b.Name))
	})
	if len(all) <= fewRows {
		return []rows{{Rows: all}}
	}
	var buckets [uneventful + 1][]row
	for _, r := range all {
		buckets[r.severity] = append(buckets[r.severity], r)
	}
	shown := buckets[troubled]
	more := []row(nil)
	if len(shown) > maxShown+2 {
		shown, more = shown[:maxShown], shown[maxShown:]
	}
	groups := []rows{{Rows: shown}}
	for _, fold := range []rows{
		{counted(len(more), "more member") + " involved", more},
		{counted(len(buckets[joinedOrLeft]), "member") + " that joined or left normally", buckets[joinedOrLeft]},
		{counted(len(buckets[uneventful]), "member") + " without events", buckets[uneventful]},
	} {
		if len(fold.Rows) > 0 {
			groups = append(groups, fold)
		}
	}
	return groups
}
