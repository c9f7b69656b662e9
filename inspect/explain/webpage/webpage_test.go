package webpage

import (
	"bytes"
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/groupkit/groupkit/inspect/explain"
	"github.com/groupkit/groupkit/inspect/explain/internal/about"
	"github.com/groupkit/groupkit/inspect/watch"
)

// contents returns one page of each kind.
func contents() map[string]Content {
	one := newIncident(6, memberOf("orders-0", 1), memberOf("orders-1", 1))
	one.wait(time.Minute)
	alone := Content{Diagnosis: explain.Diagnose("orders", one.seen, explain.Limits{})}
	return map[string]Content{
		"a crowd": crowd(), "hostile names": hostile(), "a calm group": one.content("orders"),
		"no timeline": alone, "nothing": {}, "nothing seen": {Diagnosis: explain.Replay("orders", nil, explain.Limits{}, explain.Period{})},
		"hidden": hidden(), "deserted": emptiedGroup(),
	}
}

func render(t *testing.T, c Content) string {
	t.Helper()
	var html bytes.Buffer
	if err := Write(&html, c); err != nil {
		t.Fatal(err)
	}
	return html.String()
}

// element is an HTML element with its direct text.
type element struct {
	name     string
	attrs    map[string]string
	text     string
	isFolded bool // inside a closed <details>, and not in its summary
}

// elementsOf parses a page as XML, so that unbalanced tags fail the test.
func elementsOf(t *testing.T, html string) []*element {
	t.Helper()
	parser := xml.NewDecoder(strings.NewReader(html))
	var all, open []*element
	for {
		token, err := parser.Token()
		if errors.Is(err, io.EOF) {
			return all
		}
		if err != nil {
			t.Fatalf("the page does not parse: %v", err)
		}
		switch token := token.(type) {
		case xml.StartElement:
			e := &element{name: token.Name.Local, attrs: map[string]string{}}
			for _, a := range token.Attr {
				e.attrs[a.Name.Local] = a.Value
			}
			if n := len(open); n > 0 {
				parent := open[n-1]
				_, isOpen := parent.attrs["open"]
				e.isFolded = parent.isFolded || parent.name == "details" && !isOpen && e.name != "summary"
			}
			all, open = append(all, e), append(open, e)
		case xml.EndElement:
			open = open[:len(open)-1]
		case xml.CharData:
			if n := len(open); n > 0 {
				open[n-1].text += string(token)
			}
		}
	}
}

// Pages may use only elements and attributes that load and run nothing, even
// with hostile names.
func TestPagesLoadNothingExternal(t *testing.T) {
	allowed := strings.Fields(`html head meta title style body main header footer section div span p b bdi h1 h2 h3 ul ol li dl dt dd
		details summary table thead tbody tr th td svg defs pattern symbol g use rect path line circle text`)
	for name, c := range contents() {
		t.Run(name, func(t *testing.T) {
			html := render(t, c)
			ids, style := map[string]bool{}, ""
			elements := elementsOf(t, html)
			for _, e := range elements {
				if !slices.Contains(allowed, e.name) {
					t.Errorf("got a <%s>, want only allowed elements", e.name)
				}
				if id := e.attrs["id"]; id != "" && ids[id] {
					t.Errorf("got the id %q twice, want unique ids", id)
				} else if id != "" {
					ids[id] = true
				}
				if e.name == "style" {
					style += e.text
				}
			}
			for _, e := range elements {
				for attr, value := range e.attrs {
					target, isReference := strings.CutPrefix(value, "#")
					switch {
					case strings.HasPrefix(attr, "on"), attr == "style", attr == "src":
						t.Errorf("<%s> has %s=%q, want no such attribute", e.name, attr, value)
					case attr == "href" && (!isReference || !ids[target]), attr == "labelledby" && !ids[value]:
						t.Errorf("<%s> has %s=%q, which is not in the page", e.name, attr, value)
					case strings.Contains(value, "url(") && !ids[strings.TrimSuffix(strings.TrimPrefix(value, "url(#"), ")")]:
						t.Errorf("<%s> has %s=%q, which is not in the page", e.name, attr, value)
					}
				}
			}
			if !strings.Contains(policy, "'sha256-"+hashOf(style)+"'") {
				t.Errorf("got policy %q, want the hash of the page's style in it", policy)
			}
			if strings.Contains(style, "url(") || strings.Contains(style, "@import") {
				t.Error("the style has url( or @import, want no external resources")
			}
			if n := slices.IndexFunc(elements, func(e *element) bool { return e.attrs["content"] == policy }); n < 0 || n > 4 {
				t.Errorf("the policy is element %d, want it among the first five", n)
			}
		})
	}
}

func TestNamesAreText(t *testing.T) {
	texts := map[string]bool{}
	html := render(t, hostile())
	for _, e := range elementsOf(t, html) {
		texts[strings.TrimSpace(e.text)] = true
	}
	for name, want := range map[string]string{
		"markup":               `<script>alert(1)</script>`,
		"quotes and markup":    `"><img src=x onerror=alert(1)>`,
		"a right-to-left name": "שלום-1",
		"marks that reorder":   `\u202egnp.exe\u200f`,
		"a template's action":  `{{.Group}}`,
		"a long name":          strings.Repeat("x", 249),
		"its short form":       strings.Repeat("x", 25) + "…" + strings.Repeat("x", 14),
		"bytes":                `a\x00b\ufffd`,
	} {
		if !texts[want] {
			t.Errorf("%s: the page has no text %q", name, want)
		}
	}
	if strings.ContainsAny(html, "\u202e\u200f\x00") {
		t.Error("the page has invisible characters, want them escaped")
	}
}

// Members that are not involved are collapsed.
func TestTroubleComesFirst(t *testing.T) {
	var shown []string
	folded := 0
	for _, e := range elementsOf(t, render(t, crowd())) {
		if e.name != "bdi" || !strings.HasPrefix(e.text, "orders-") || len(e.text) > len("orders-199") {
			continue
		}
		if e.isFolded {
			folded++
		} else {
			shown = append(shown, e.text)
		}
	}
	if !slices.Equal(shown, []string{"orders-42", "orders-17"}) {
		t.Errorf("got expanded rows %v, want orders-42 and orders-17", shown)
	}
	if folded < 198 {
		t.Errorf("got %d collapsed names, want at least 198", folded)
	}
}

// Without access to the log, only a few seconds of the hour are observed.
func TestUnobservedTimeIsMarked(t *testing.T) {
	d := draw(hidden())
	if len(d.Unseen) != 1 || d.Unseen[0].X != 0 {
		t.Fatalf("got unobserved boxes %+v, want one at the start", d.Unseen)
	}
	if summary := newView(hidden()).Summary; !slices.Contains(summary, "1h of that not observed") {
		t.Errorf("got summary %q, want it to mention 1h not observed", summary)
	}
	if len(d.LeftOut) != 1 || !strings.HasSuffix(d.LeftOut[0], "not observed") {
		t.Errorf("got omitted periods %q, want one that is not observed", d.LeftOut)
	}
}

// The note gives a member's final state, even if it left at the last moment.
func TestNoteGivesFinalState(t *testing.T) {
	at := func(seconds int) time.Time { return noon.Add(time.Duration(seconds) * time.Second) }
	line := &explain.Timeline{Span: explain.Span{From: at(0), To: at(60)}}
	had := func(from, to int) explain.Had {
		return explain.Had{Span: explain.Span{From: at(from), To: at(to)}, Partitions: []watch.TopicPartitions{{Topic: "orders", Partitions: []int32{1, 2}}}}
	}
	event := func(kind explain.EventKind, from, to int) explain.ClientEvent {
		return explain.ClientEvent{Span: explain.Span{From: at(from), To: at(to)}, Kind: kind}
	}
	for want, client := range map[string]explain.Client{
		"2 partitions at the end":                                              {Had: []explain.Had{had(0, 60)}},
		"left at 12:00:30; gone at the end":                                    {Had: []explain.Had{had(0, 30)}, Events: []explain.ClientEvent{event(explain.ClientLeft, 30, 30)}},
		"went away at 12:01:00; gone at the end":                               {Had: []explain.Had{had(0, 60)}, Events: []explain.ClientEvent{event(explain.ClientWent, 60, 60)}},
		"did not rejoin in time and was dropped at 12:01:00; gone at the end":  {Had: []explain.Had{had(0, 60)}, Events: []explain.ClientEvent{event(explain.ClientDropped, 40, 60)}},
		"timed out and was removed at 12:00:50; back, 2 partitions at the end": {Had: []explain.Had{had(0, 5), had(10, 60)}, Events: []explain.ClientEvent{event(explain.ClientSilent, 5, 50), event(explain.ClientJoined, 10, 10)}},
		"was slow twice, by up to 20s; 2 partitions at the end":                {Had: []explain.Had{had(0, 60)}, Events: []explain.ClientEvent{event(explain.ClientSlow, 5, 10), event(explain.ClientSlow, 20, 40)}},
	} {
		if got := newRow(client, line, newScale(line), noon).Note; got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

// hidden is a group whose log cannot be read.
func hidden() Content {
	i := newIncident(6, memberOf("orders-0", 1), memberOf("orders-1", 1))
	record := i.seen[0].Record
	poll := explain.Observation{At: noon, Source: explain.SourcePoll, Look: groupIn(record)}
	again := poll
	again.At = noon.Add(5 * time.Second)
	return Content{Diagnosis: explain.Replay("orders", []explain.Observation{poll, again}, explain.Limits{}, explain.Period{
		Span: explain.Span{From: noon.Add(-time.Hour), To: again.At}, Seen: []explain.Span{{From: poll.At, To: again.At}},
	})}
}

func TestScale(t *testing.T) {
	at := func(minutes float64) time.Time { return noon.Add(time.Duration(minutes * float64(time.Minute))) }
	rebalance := func(minutes float64) explain.Rebalance {
		return explain.Rebalance{Span: explain.Span{From: at(minutes), To: at(minutes)}}
	}
	for name, test := range map[string]struct {
		changes []float64
		breaks  int
	}{
		"nothing happened":         {nil, 1},
		"one thing in the middle":  {[]float64{30}, 2},
		"something all the time":   {[]float64{5, 10, 15, 20, 25, 30, 35, 40, 45, 50, 55}, 0},
		"twice, and long between":  {[]float64{1, 1.5, 2, 57, 58, 59}, 1},
		"all at once at the start": {[]float64{0, 0, 0}, 1},
	} {
		t.Run(name, func(t *testing.T) {
			line := &explain.Timeline{Span: explain.Span{From: at(0), To: at(60)}}
			for _, minutes := range test.changes {
				line.Rebalances = append(line.Rebalances, rebalance(minutes))
			}
			s := newScale(line)
			if n := len(s.omitted()); n != test.breaks {
				t.Errorf("got %d omitted periods, want %d: %+v", n, test.breaks, s)
			}
			last := -1.0
			for minutes := 0.0; minutes <= 60; minutes += 0.25 {
				x := s.x(at(minutes))
				if x <= last || x > chartWidth+0.001 {
					t.Fatalf("minute %v is at x=%v, want it after %v and within the chart", minutes, x, last)
				}
				last = x
			}
			for _, out := range s.omitted() {
				for _, minutes := range test.changes {
					if !at(minutes).Before(out.From) && !at(minutes).After(out.To) {
						t.Errorf("minute %v is omitted, want every change shown", minutes)
					}
				}
			}
			for _, apart := range []float64{chartWidth * 0.18, chartWidth * 0.13} {
				ticks := s.ticks(apart)
				for i := range ticks {
					if i > 0 && ticks[i].X-ticks[i-1].X < apart/100-0.1 {
						t.Errorf("got ticks %+v, want them at least %v%% apart", ticks, apart/100)
					}
				}
				if len(ticks) == 0 {
					t.Error("got no ticks, want at least one")
				}
			}
		})
	}
}

func TestADesertedGroupIsNotBlamedOnItsRebalances(t *testing.T) {
	page := render(t, emptiedGroup())
	if !strings.Contains(page, "has had no members for") || strings.Contains(strings.ToLower(page), "accounts for") {
		t.Errorf("the page should say that the group has no members, and not that this accounts for rebalances:\n%s", page)
	}
}

func TestWords(t *testing.T) {
	for got, want := range map[string]string{
		about.Duration(61 * time.Minute): "1h1m", about.Duration(2 * time.Hour): "2h", about.Duration(3 * time.Minute): "3m", about.Duration(1234 * time.Millisecond): "1.2s",
		about.Duration(0): "0s", about.Duration(10*time.Minute + time.Second): "10m1s",
		thousands(1234567): "1,234,567", thousands(999): "999", short("short"): "short",
		sentence("élan"): "Élan", sentence(""): "",
		fmt.Sprint(naturally("orders-2", "orders-10"), naturally("a", "a"), naturally("b-1", "a-2"), naturally("a1b", "a01")): "-1 0 1 1",
	} {
		if got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
