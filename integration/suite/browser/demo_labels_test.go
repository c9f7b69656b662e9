package browser

import (
	"testing"

	"github.com/chromedp/chromedp"

	"github.com/groupkit/groupkit/integration/cluster"
)

func TestDemoBrokerLabelsFitTheirButtons(t *testing.T) {
	cluster.Full(t)
	// A label may wrap, but only between words.
	const broken = `[...document.querySelectorAll('tfoot button')].filter(button => {
		const label = document.createRange()
		label.selectNodeContents(button)
		const lines = new Set([...label.getClientRects()].map(line => line.top))
		const splitsWord = lines.size > button.innerText.split(' ').length
		return splitsWord || label.getBoundingClientRect().width > button.clientWidth + 1
	}).map(button => button.ariaLabel)`
	tab := open(t, startDemo(t))
	tab.waitFor("the brokers' buttons", `document.querySelector('tfoot button') != null`)
	eval[chromedp.Void](tab, `document.body.style.fontFamily = 'DejaVu Sans, Verdana'`) // wide fonts
	for _, width := range []int64{360, 390, 580, 800, 1100} {
		tab.checkLayout(t.Name(), viewport{width: width, reducedMotion: true})
		if labels := eval[[]string](tab, broken); len(labels) > 0 {
			t.Errorf("%d px: got the broken labels %q, want each inside its button", width, labels)
		}
	}
}
