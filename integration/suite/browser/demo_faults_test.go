package browser

import (
	"fmt"
	"strings"
	"testing"

	"github.com/chromedp/cdproto/input"
	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"

	"github.com/groupkit/groupkit/integration/cluster"
)

// The subtests share a page. Each starts with all brokers and members running.
func TestDemoOutsideTheTour(t *testing.T) {
	cluster.Full(t)
	page := open(t, startDemo(t))
	page.emulate(viewport{width: 360, reducedMotion: true})
	page.waitFor("the page", `state`)
	for _, test := range []struct {
		name string
		run  func(*tab)
	}{
		{"double click", doubleClickKillsOnce},
		{"phone", phoneShowsEffectsAndErrors},
		{"focus", focusStays},
		{"history", historyLeavesTheCluster},
		{"outage", outageIsExplained},
		{"return of the leader", leaderReturnsWithoutLoss},
		{"empty group", emptyGroupHasNoLeader},
		{"too many groups", restartMakesRoom},
		{"idle members", idleMembersAreNamed},
	} {
		t.Run(test.name, func(t *testing.T) {
			tab := &tab{t: t, ctx: page.ctx}
			tab.press("Controller")
			tab.waitFor("a running cluster", `step == 'controller' && [...state.brokers, ...state.groups[0].members].every(x => x.condition == 'up')`)
			test.run(tab)
		})
	}
}

func TestDemoSaysThatGroupctlHasStopped(t *testing.T) {
	cluster.Full(t)
	var page *tab
	t.Run("groupctl runs", func(running *testing.T) {
		page = open(t, startDemo(running))
		page.emulate(viewport{width: 360, reducedMotion: true})
		page.waitFor("the page", `state`)
		eval[chromedp.Void](page, `scrollTo(0, document.body.scrollHeight)`)
	})
	page.waitForText("#trouble", "has stopped")
	page.waitFor("the message in the viewport", troubleIsVisible)
}

const troubleIsVisible = `(r => r.height > 0 && r.top >= 0 && r.bottom <= innerHeight)($('#trouble').getBoundingClientRect())`

func labelled(label string) string { return fmt.Sprintf(`$('[aria-label="%s"]')`, label) }

// press waits for the button or link with the label, and presses Enter on it.
func (tab *tab) press(label string) {
	tab.t.Helper()
	tab.waitFor(label, labelled(label))
	eval[chromedp.Void](tab, labelled(label)+".focus()")
	run(tab, chromedp.KeyEvent(kb.Enter))
}

func (tab *tab) waitForText(selector, text string) {
	tab.t.Helper()
	tab.waitFor(fmt.Sprintf("%q in %s", text, selector), fmt.Sprintf(`$(%q).innerText.includes(%q)`, selector, text))
}

// advance waits for the main button to have the label, and clicks it.
func (tab *tab) advance(label string) {
	tab.t.Helper()
	tab.waitFor(label, fmt.Sprintf(`$('#go').textContent == %q`, label))
	eval[chromedp.Void](tab, `$('#go').click()`)
}

// wantKilled checks a broker's condition after the engine has applied every earlier action.
func (tab *tab) wantKilled(broker int) {
	tab.t.Helper()
	tab.press("Disconnect cid")
	tab.waitFor("the later action", labelled("Start cid"))
	if got := eval[string](tab, fmt.Sprintf(`state.brokers[%d].condition`, broker-1)); got != "killed" {
		tab.t.Errorf("broker %d: got %s, want killed", broker, got)
	}
}

func doubleClickKillsOnce(tab *tab) {
	for i, label := range []string{"Kill broker 3", "Start broker 3"} {
		tab.waitFor(label, labelled(label))
		eval[chromedp.Void](tab, labelled(label)+`.scrollIntoView({block: 'center'})`)
		at := eval[[]float64](tab, `(r => [r.x + r.width / 2, r.y + r.height / 2])(`+labelled(label)+`.getBoundingClientRect())`)
		for _, kind := range []input.DispatchMouseEventType{input.DispatchMouseEventTypeMousePressed, input.DispatchMouseEventTypeMouseReleased} {
			click := input.DispatchMouseEventParams{Type: kind, X: at[0], Y: at[1], Button: input.MouseButtonLeft, ClickCount: int64(i + 1)}
			if _, err := chromedp.Call(tab.ctx, input.DispatchMouseEvent, click); err != nil {
				tab.t.Fatal(err)
			}
		}
	}
	tab.wantKilled(3)
}

func phoneShowsEffectsAndErrors(tab *tab) {
	tab.waitForText(`[aria-label="Kill broker 3"]`, "Kill 3")
	leader := eval[int](tab, `state.partitions[0].leader`)
	tab.press(fmt.Sprint("Disconnect broker ", leader))
	tab.waitForText("#effects", "is the new leader of orders-0")
	if gap := eval[float64](tab, `$('#effects').getBoundingClientRect().top - document.activeElement.getBoundingClientRect().bottom`); gap < 0 || gap > 100 {
		tab.t.Errorf("got the effects %.0f px below the button, want at most 100", gap)
	}
	tab.wantWholeWords()
	eval[chromedp.Void](tab, `scrollTo(0, document.body.scrollHeight), act({do: 'kill', broker: 9})`)
	tab.waitFor("an error in the viewport", troubleIsVisible)
}

// wantWholeWords checks that no word in the table or the list of members is split across lines.
func (tab *tab) wantWholeWords() {
	tab.t.Helper()
	const split = `[...document.querySelectorAll('#brokers *, .members *')].flatMap(e => [...e.childNodes]).filter(node => node.nodeType == Node.TEXT_NODE)
		.flatMap(node => [...node.data.matchAll(/\w+/g)].filter(word => {
			const range = document.createRange()
			range.setStart(node, word.index)
			range.setEnd(node, word.index + word[0].length)
			return range.getClientRects().length > 1
		}).map(word => word[0]))`
	if words := eval[[]string](tab, split); len(words) > 0 {
		tab.t.Errorf("got the split words %q, want none", words)
	}
	tab.checkLayout("TestDemo-"+eval[string](tab, `state.brokers.map(b => b.condition[0]).join('')`), viewport{width: 360, reducedMotion: true})
}

func focusStays(tab *tab) {
	tab.press("Coordinator")
	tab.waitFor("the focus on the link", `step == 'coordinator' && document.activeElement.ariaLabel == 'Coordinator'`)
	tab.press("Idle member") // which reorders the page
	tab.waitFor("the focus on the link", `step == 'idle' && document.activeElement.ariaLabel == 'Idle member'`)
	for _, who := range []string{"broker 2", "bob"} {
		tab.press("Disconnect " + who)
		tab.waitFor("the focus on the restart button", `document.activeElement == `+labelled("Start "+who))
	}
	tab.wantWholeWords()
}

func historyLeavesTheCluster(tab *tab) {
	tab.press("Coordinator")
	tab.waitFor("the step", `step == 'coordinator'`)
	tab.press("Kill broker 3")
	tab.waitFor("the kill", labelled("Start broker 3"))
	eval[chromedp.Void](tab, `history.back()`)
	tab.waitFor("the previous step", `step == 'controller'`)
	run(tab, chromedp.Navigate(eval[string](tab, `location.origin`)+"/index.html#group")) // a new document, as in a second tab
	tab.waitFor("the step of the URL", `step == 'group'`)
	tab.wantKilled(3)
}

func outageIsExplained(tab *tab) {
	eval[chromedp.Void](tab, `$('#prefer').click()`)
	tab.waitFor("the preferred leaders", `state.partitions.every(p => p.leader == p.replicas[0])`)
	for id := 1; id <= 5; id++ {
		tab.press(fmt.Sprint("Kill broker ", id))
		tab.waitFor("the failure's detection", fmt.Sprintf(`%s && state.partitions.every(p => p.leader != %d)`, labelled(fmt.Sprint("Start broker ", id)), id))
	}
	tab.waitForText(".path", "no coordinator")
	tab.press("Start broker 5")
	tab.waitForText("#effects", "Broker 5 serves no clients yet")
	tab.waitForText("#brokers thead", "starting")
	tab.waitForText(".path", "no coordinator")
	tab.wantWholeWords()
	tab.advance("Restart everything")
	tab.waitForText("#events", "the leadership passed from broker 4 to broker 5")
	if events := eval[string](tab, `$('#events').innerText`); strings.Contains(events, "dial") {
		tab.t.Errorf("got the events %q, want no raw network error", events)
	}
}

func leaderReturnsWithoutLoss(tab *tab) {
	eval[chromedp.Void](tab, `$('#prefer').click()`)
	tab.waitFor("the preferred leader", `state.partitions[0].leader == 1`)
	tab.press("Unclean election")
	tab.waitFor("the step", `step == 'unclean'`)
	for _, label := range []string{"Kill broker 2", "Kill broker 1", "Restart broker 2"} {
		tab.advance(label)
	}
	tab.waitForText("#lesson", "still offline")
	tab.press("Start broker 1")
	tab.waitForText("#lesson", "none is lost")
}

func emptyGroupHasNoLeader(tab *tab) {
	tab.waitFor("a leader", `$('.badge')`)
	for _, name := range []string{"ann", "bob", "cid"} {
		tab.press("Kill " + name)
	}
	tab.waitFor("a group without a leader or partitions", `!$('.badge') && !$('.lane')`)
}

func restartMakesRoom(tab *tab) {
	for _, group := range []string{"audit", "search"} {
		tab.press("Second group")
		tab.advance("Start group " + group)
		tab.waitForText("#lesson", group+" was assigned every partition")
	}
	tab.press("Second group")
	tab.waitForText("#lesson", "no room")
	tab.advance("Restart everything")
	tab.waitForText("#go", "Start group audit")
	if trouble := eval[string](tab, `$('#trouble').textContent`); trouble != "" {
		tab.t.Errorf("got the error %q, want none", trouble)
	}
}

func idleMembersAreNamed(tab *tab) {
	tab.press("Idle member")
	tab.waitFor("the step", `step == 'idle'`)
	tab.press("Kill ann")
	for running := 2; running <= 4; running++ {
		tab.waitForText("#lesson", fmt.Sprintf("%d running members for 4 partitions. Add members", running))
		tab.advance("Add a member")
	}
	tab.waitForText("#lesson", "That leaves fay idle.")
}
