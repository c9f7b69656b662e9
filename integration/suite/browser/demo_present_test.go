package browser

import (
	"fmt"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"

	"github.com/groupkit/groupkit/integration/cluster"
)

// The subtests share a page, and each starts with a step that restarts all brokers and members.
func TestDemoDescribesThePresent(t *testing.T) {
	cluster.Full(t)
	page := open(t, startDemo(t))
	page.emulate(viewport{width: 360, reducedMotion: true})
	page.waitFor("the page", `state`)
	for _, test := range []struct {
		name, step string
		run        func(*tab)
	}{
		{"reason on a phone", "Controller", reasonIsNearTheMember},
		{"idle member", "Idle member", formerIdleMemberConsumes},
		{"no successor", "Partition leader", partitionReturnsWithoutSuccessor},
		{"second controller", "Controller", conclusionFollowsTheController},
		{"lost records", "Unclean election", lossIsQualified},
		{"messages", "Controller", everyActionGetsAResponse},
		{"disconnected member", "Controller", disconnectedMemberRejoins},
		{"many tabs", "Controller", manyTabsWork},
	} {
		t.Run(test.name, func(t *testing.T) {
			tab := &tab{t: t, ctx: page.ctx}
			tab.visit(test.step)
			test.run(tab)
		})
	}
}

// visit starts a step with all brokers and members running, and with the preferred leaders.
func (tab *tab) visit(name string) {
	tab.t.Helper()
	tab.press(name)
	tab.waitFor("a running cluster", labelled(name)+`.ariaCurrent && !state.tour.ended && !state.tour.waits &&
		[...state.brokers, ...state.groups[0].members].every(x => x.condition == 'up')`)
	eval[chromedp.Void](tab, `$('#prefer').click()`)
	tab.waitFor("the preferred leaders", `state.partitions.every(p => p.leader == p.replicas[0])`)
}

// wantCardWithout checks that the tour's card has none of the texts.
func (tab *tab) wantCardWithout(texts ...string) {
	tab.t.Helper()
	card := eval[string](tab, `$('#tour').innerText`)
	for _, text := range texts {
		if strings.Contains(card, text) {
			tab.t.Errorf("got the card %q, want one without %q", card, text)
		}
	}
}

func (tab *tab) checkPhoneAndDesktop(name string) {
	tab.t.Helper()
	tab.checkLayout("TestDemo-"+name, viewport{width: 1400, reducedMotion: true})
	tab.checkLayout("TestDemo-"+name, viewport{width: 360, reducedMotion: true})
}

func reasonIsNearTheMember(tab *tab) {
	tab.press("Kill ann")
	tab.waitForText("#events", "Lead starts on bob")
	if effects := eval[string](tab, `$('#effects').innerText`); !strings.Contains(effects, "bob replaces ann") {
		tab.t.Errorf("got the effects %q, want the reason for the new leader", effects)
	}
	gap := eval[float64](tab, `$('#effects').getBoundingClientRect().top - `+labelled("Start ann")+`.getBoundingClientRect().bottom`)
	if gap < 0 || gap > 100 {
		tab.t.Errorf("got the effects %.0f px below the button, want at most 100", gap)
	}
	tab.checkPhoneAndDesktop("reason")
}

func formerIdleMemberConsumes(tab *tab) {
	for running := 3; running <= 4; running++ {
		tab.waitForText("#lesson", fmt.Sprintf("%d running members", running))
		tab.advance("Add a member")
	}
	tab.waitForText(".members", "idle")
	tab.advance("Stop ann gracefully")
	tab.waitFor("a partition for eve", `state.tour.ended && state.groups[0].members[4].partitions.length`)
	tab.wantCardWithout("eve has no partition", "eve is idle")
	tab.checkPhoneAndDesktop("idle")
}

func partitionReturnsWithoutSuccessor(tab *tab) {
	tab.press("Kill broker 2")
	tab.waitFor("an ISR of one", `state.partitions[0].inSync.length == 1`)
	if label := eval[string](tab, `$('#go').textContent`); label != "Restart broker 2" {
		tab.t.Errorf("got the button %q without a successor, want Restart broker 2", label)
	}
	tab.checkPhoneAndDesktop("successor")
	tab.press("Kill broker 1")
	tab.waitForText("#tour", "orders-0 has no leader")
	tab.press("Start broker 1")
	tab.waitFor("the return of orders-0", `state.partitions[0].leader == 1`)
	tab.wantCardWithout("has no leader", "Waiting")
}

func conclusionFollowsTheController(tab *tab) {
	const controller = `state.brokers.find(b => b.controller)?.id`
	eval[chromedp.Void](tab, `$('#go').click()`)
	tab.waitForText("#go", "Next step")
	second := eval[int](tab, controller)
	tab.press(fmt.Sprint("Kill broker ", second))
	tab.waitFor("a third controller", fmt.Sprintf(`(%s ?? %d) != %[2]d`, controller, second))
	want := fmt.Sprintf("elected broker %d", eval[int](tab, controller))
	if got := eval[string](tab, `$('#lesson').innerText`); !strings.Contains(got, want) {
		tab.t.Errorf("got the conclusion %q, want one with %q", got, want)
	}
}

func lossIsQualified(tab *tab) {
	for _, label := range []string{"Kill broker 2", "Kill broker 1", "Restart broker 2", "Enable unclean leader election"} {
		tab.advance(label)
	}
	tab.waitForText("#lesson", "The emulation keeps")
	eval[chromedp.Void](tab, `$('#terms').open = true`)
	tab.checkPhoneAndDesktop("loss")
	eval[chromedp.Void](tab, `$('#terms').open = false`)
}

func everyActionGetsAResponse(tab *tab) {
	eval[chromedp.Void](tab, `$('#prefer').click()`)
	tab.waitForText("#effects", "already has its preferred leader")
	eval[chromedp.Void](tab, `$('.group form').requestSubmit()`)
	tab.waitForText("#trouble", "enter a different name")
	tab.checkPhoneAndDesktop("error")
	tab.press("Dismiss the error")
	tab.waitFor("no error", `!$('#trouble').checkVisibility()`)
	eval[chromedp.Void](tab, `$('.group input').value = '  ', $('.group form').requestSubmit()`)
	tab.waitForText("#trouble", "group name")
	run(tab, chromedp.KeyEvent(kb.Escape))
	tab.waitFor("no error", `!$('#trouble').checkVisibility()`)
}

func disconnectedMemberRejoins(tab *tab) {
	tab.press("Disconnect bob")
	tab.waitFor("the disconnection", labelled("Start bob"))
	eval[chromedp.Void](tab, `$('.group select').value = 'range', $('.group select').dispatchEvent(new Event('change'))`)
	tab.waitFor("the new assignor", `state.groups[0].assignor == 'range' && !state.groups[0].members[1].partitions.length`)
	tab.press("Start bob")
	tab.waitFor("a partition for bob", `state.groups[0].members[1].partitions.length`)
}

// A browser opens at most six connections to a host.
func manyTabsWork(tab *tab) {
	eval[chromedp.Void](tab, `void (window.others = Array.from({length: 7}, () => window.open(location.href)))`)
	tab.waitFor("the other tabs", `others.every(other => other.document.querySelector('tfoot button'))`)
	eval[chromedp.Void](tab, labelled("Kill broker 3")+`.click()`)
	tab.waitFor("the kill in every tab", `others.every(other => other.document.querySelector('[aria-label="Start broker 3"]'))`)
}
