package browser

import (
	"slices"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"

	"github.com/groupkit/groupkit/integration/cluster"
)

// The subtests share a page, and the last stops all brokers.
func TestDemoControls(t *testing.T) {
	cluster.Full(t)
	page := open(t, startDemo(t))
	page.emulate(viewport{width: 360, reducedMotion: true})
	page.waitFor("the page", `state`)
	for _, test := range []struct {
		name string
		run  func(*tab)
	}{
		{"late reconnection", lateReconnectionConcludesTheStep},
		{"assignor", assignorKeepsEveryKeyPress},
		{"double click", doubleClickStartsOneGroup},
		{"no coordinator", coordinatorRowNamesItsRole},
	} {
		t.Run(test.name, func(t *testing.T) { test.run(&tab{t: t, ctx: page.ctx}) })
	}
}

func lateReconnectionConcludesTheStep(tab *tab) {
	tab.press("Group leader")
	tab.waitForText("#go", "Kill ann")
	tab.press("Disconnect ann")
	tab.waitForText("#events", "Lead stops on ann")
	tab.press("Start ann")
	tab.waitForText("#lesson", "the coordinator picked")
}

func assignorKeepsEveryKeyPress(tab *tab) {
	// The page redraws after each key press, while the engine has not yet received any.
	eval[chromedp.Void](tab, `window.send = engine.act, window.held = [], engine.act = action => new Promise(done => held.push({action, done}))`)
	eval[chromedp.Void](tab, `$('.group select').focus()`)
	for range 3 {
		run(tab, chromedp.KeyEvent(kb.ArrowDown))
		eval[chromedp.Void](tab, `drawGroups()`)
	}
	chosen := eval[[]string](tab, `held.map(h => h.action.to)`)
	eval[chromedp.Void](tab, `engine.act = send, void (async () => { for (const {action, done} of held) done(await send(action)); held = [] })()`)
	if want := eval[[]string](tab, `assignors.slice(1, 4)`); !slices.Equal(chosen, want) {
		tab.t.Fatalf("got restarts with %q, want %q", chosen, want)
	}
	tab.waitFor("the restarts", `held.length == 0`)
	tab.waitFor("the fourth assignor", `state.groups[0].assignor == assignors[3] && $('.group select').value == assignors[3]`)

	eval[chromedp.Void](tab, `void engine.act({do: 'assignor', group: 'billing', to: assignors[0]})`) // as from another tab
	tab.waitFor("the list to follow", `$('.group select').value == assignors[0]`)
}

func doubleClickStartsOneGroup(tab *tab) {
	eval[chromedp.Void](tab, `void Promise.all([1, 2].map(detail => $('#second').onclick({detail}))).then(() => window.clicked = true)`)
	tab.waitFor("both clicks", `window.clicked && state.groups.length == 2`)
	if trouble := eval[string](tab, `$('#trouble').textContent`); trouble != "" {
		tab.t.Errorf("got the error %q, want none", trouble)
	}
}

func coordinatorRowNamesItsRole(tab *tab) {
	eval[chromedp.Void](tab, `state.brokers.forEach(b => act({do: 'kill', broker: b.id}))`)
	tab.waitForText(".path", "no coordinator")
	if got := eval[string](tab, `$('[data-row="group billing"] small').innerText`); got != "no coordinator" {
		tab.t.Errorf("got %q in the group's row, want no coordinator", got)
	}
	tab.waitForText(`[data-row="orders-0"]`, "no leader")
	tab.wantWholeWords()
}
