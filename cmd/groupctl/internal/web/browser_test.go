package web

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/groupkit/groupkit/cmd/groupctl/internal/playground"
	"github.com/groupkit/groupkit/internal/testutil/browsertest"
)

func TestInABrowser(t *testing.T) { tour(t, browsertest.Start(t).Visit(serve(t))) }

// TestPictureOfTheDocs regenerates the screenshot of the README and the manual, with GROUPKIT_DOCS=1.
func TestPictureOfTheDocs(t *testing.T) {
	if os.Getenv("GROUPKIT_DOCS") == "" {
		t.Skip("GROUPKIT_DOCS=1 takes the picture of docs/concepts/elections.md")
	}
	tab := browsertest.Start(t).Visit(serve(t))
	tab.Look(browsertest.View{Width: 900, Still: true})
	wait(t, tab, "the page", `state`)
	var n int
	tab.Eval(`($('#go').click(), 1)`, &n)
	wait(t, tab, "the next controller", `state.tour.ended`)
	tab.Eval(`document.querySelectorAll('#groups, #second, aside').forEach(e => e.hidden = true) ?? 1`, &n)
	tab.Eval(`(document.documentElement.style.overflow = 'hidden', 1)`, &n) // without a scroll bar
	if err := os.WriteFile("../../../../docs/images/elections.png", tab.Screenshot("main"), 0o644); err != nil {
		t.Fatal(err)
	}
}

// serve returns the address of the page, with a playground of its own.
func serve(t *testing.T) string {
	t.Helper()
	e, err := playground.Open(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { e.Close() })
	listener, err := Listen()
	if err != nil {
		t.Fatal(err)
	}
	address := listener.Addr().String()
	server := &http.Server{Handler: Handler(e, address)}
	go func() { _ = server.Serve(listener) }()
	t.Cleanup(func() { server.Close() })
	return "http://" + address + "/"
}

// TestWebAssemblyInABrowser takes the same tour on the folder that `make playground` builds.
func TestWebAssemblyInABrowser(t *testing.T) {
	browser := browsertest.Start(t)
	folder := filepath.Join(t.TempDir(), "playground")
	if out, err := exec.Command("make", "-C", "../../../..", "playground", "PLAYGROUND="+folder).CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	server := httptest.NewServer(http.FileServer(http.Dir(folder)))
	t.Cleanup(server.Close)
	tab := browser.Visit(server.URL)
	tour(t, tab)
	for _, url := range tab.Requests() {
		if !strings.HasPrefix(url, server.URL) {
			t.Errorf("the page asked for %s", url)
		}
	}
}

// tour goes through the four elections by the keyboard alone: in each step one key kills the leader,
// its successor is seen, and the same key leads on. GROUPKIT_SHOTS names a folder for pictures.
func tour(t *testing.T, tab *browsertest.Tab) {
	t.Helper()
	focus := func(what string) {
		t.Helper()
		for range 60 {
			var is bool
			if tab.Eval(fmt.Sprintf("document.activeElement.matches(%q)", what), &is); is {
				return
			}
			tab.Press("Tab")
		}
		t.Fatalf("the Tab key does not reach %s", what)
	}
	var text string
	tab.Look(browsertest.View{Width: 360, Still: true})
	wait(t, tab, "a group that shares all partitions", `state?.groups[0].members.filter(m => m.partitions.length).length == 3`)
	focus("#go")
	for _, step := range []struct{ name, who string }{
		{"controller", `state.brokers.find(b => b.controller)?.id`},
		{"partition", `state.partitions[0].leader`},
		{"coordinator", `state.groups[0].coordinator`},
		{"group", `state.groups[0].members.find(m => m.leader)?.name`},
	} {
		wait(t, tab, "the step "+step.name, fmt.Sprintf(`step == %q && state.brokers.every(b => b.condition == 'up')`, step.name))
		tab.Eval(fmt.Sprintf(`(window.victim = %s, String(victim))`, step.who), &text)
		tab.Press("Enter")
		wait(t, tab, "the successor of the "+step.name, fmt.Sprintf(`(now => now != null && now != victim)(%s) && $('#go').textContent == 'Next step'`, step.who))
		if tab.Eval(`$('#told').textContent`, &text); !strings.Contains(text, "because") && !strings.Contains(text, "won the votes") {
			t.Errorf("%s: the page does not say why: %s", step.name, text)
		}
		tab.Press("Enter")
	}
	var moving int
	if tab.Eval(`document.getAnimations().length`, &moving); moving > 0 {
		t.Errorf("%d animations run for somebody who prefers reduced motion", moving)
	}
	focus(`[aria-label="Kill broker 2"]`)
	tab.Press("Enter")
	wait(t, tab, "the focus on the button that starts the broker again", `document.activeElement.ariaLabel == 'Start broker 2'`)
	for _, control := range []struct{ what, use, seen string }{
		{"another name", `$('.group input').focus(), $('.group input').value = '<b>invoices</b>', $('.group form').requestSubmit()`,
			`$('.group h2').textContent == 'Group <b>invoices</b>' && document.activeElement == $('.group input')`},
		{"another assignor", `$('.group select').value = 'range', $('.group select').dispatchEvent(new Event('change'))`, `state.groups[0].assignor == 'range'`},
		{"a second group", `$('#second').click()`, `document.querySelectorAll('.group').length == 2`},
		{"unclean elections", `$('#unclean').click()`, `state.unclean`},
		{"preferred leaders", `$('#prefer').click()`, `state.partitions.every(p => p.leader == p.replicas[0] || p.replicas[0] == 2)`},
		{"what is refused", `act({do: 'kill', broker: 9})`, `$('#trouble').textContent.includes('there is no broker 9')`},
	} {
		tab.Eval(fmt.Sprintf(`(%s, 'done')`, control.use), &text)
		wait(t, tab, control.what, control.seen)
	}
	for _, view := range []browsertest.View{{Width: 360}, {Width: 360, Dark: true}, {Width: 800}, {Width: 1400}, {Width: 1400, Dark: true}} {
		tab.Look(view)
		var width int
		if tab.Eval(`document.documentElement.scrollWidth`, &width); width > view.Width {
			t.Errorf("at %d px the page is %d px wide", view.Width, width)
		}
		if hard := tab.HardToRead(); len(hard) > 0 {
			t.Errorf("at %d px, dark %v, hard to read: %q", view.Width, view.Dark, hard)
		}
		if folder := os.Getenv("GROUPKIT_SHOTS"); folder != "" {
			if err := os.WriteFile(filepath.Join(folder, fmt.Sprintf("%s-%d-%v.png", t.Name(), view.Width, view.Dark)), tab.Screenshot("html"), 0o644); err != nil {
				t.Error(err)
			}
		}
	}
}

func wait(t *testing.T, tab *browsertest.Tab, what, condition string) {
	t.Helper()
	for began := time.Now(); ; time.Sleep(50 * time.Millisecond) {
		var is bool
		if tab.Eval("Boolean("+condition+")", &is); is {
			return
		}
		if time.Since(began) > time.Minute {
			t.Fatalf("%s: not seen within a minute", what)
		}
	}
}
