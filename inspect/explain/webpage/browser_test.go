package webpage

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/groupkit/groupkit/internal/testutil/browsertest"
)

// covered returns the labels of the time axis that cover another one or are cut off.
const covered = `(() => {
	const labels = [...document.querySelectorAll('.axis text')].filter(e => e.checkVisibility()).map(e => [e.textContent, e.getBoundingClientRect()]);
	return labels.filter(([, a], i) => a.right > innerWidth || i > 0 && labels[i - 1][1].right > a.left).map(([text]) => text)
		.concat(labels.length ? [] : ['there are none']);
})()`

// TestInABrowser opens pages as people do, on a phone and on screens, in light and dark.
// GROUPKIT_SHOTS names a folder for pictures of them.
func TestInABrowser(t *testing.T) {
	browser := browsertest.Start(t)
	for name, content := range map[string]Content{"crowd": crowd(), "hostile": hostile(), "hidden": hidden()} {
		tab := browser.Open([]byte(render(t, content)))
		for _, open := range []bool{false, true} {
			var n int
			tab.Eval(fmt.Sprintf(`[...document.querySelectorAll('details')].map(d => d.open = d.open || %v).length`, open), &n)
			for _, view := range []browsertest.View{{Width: 360}, {Width: 360, Dark: true}, {Width: 800}, {Width: 1400, Dark: true}} {
				what := fmt.Sprintf("%s, %d px, dark %v, all open %v", name, view.Width, view.Dark, open)
				tab.Look(view)
				var width int
				if tab.Eval(`document.documentElement.scrollWidth`, &width); width > view.Width {
					t.Errorf("%s: the page is %d px wide", what, width)
				}
				var bad []string
				if bad = tab.HardToRead(); len(bad) > 0 {
					t.Errorf("%s: hard to read: %q", what, bad)
				}
				if tab.Eval(covered, &bad); len(bad) > 0 {
					t.Errorf("%s: labels of the time axis cover others or are cut off: %q", what, bad)
				}
				if folder := os.Getenv("GROUPKIT_SHOTS"); folder != "" && !open {
					file := fmt.Sprintf("%s-%d-%v.png", name, view.Width, view.Dark)
					if err := os.WriteFile(filepath.Join(folder, file), tab.Screenshot("html"), 0o644); err != nil {
						t.Error(err)
					}
				}
			}
		}
		if asked := tab.Requests(); len(asked) != 1 || !strings.HasPrefix(asked[0], "file://") {
			t.Errorf("%s: the page asked for %q", name, asked)
		}
	}
}

// TestPictureOfTheDocs draws the picture in docs/groupctl/rebalances.md anew, with GROUPKIT_DOCS=1.
func TestPictureOfTheDocs(t *testing.T) {
	if os.Getenv("GROUPKIT_DOCS") == "" {
		t.Skip("GROUPKIT_DOCS=1 draws the picture of docs/groupctl/rebalances.md")
	}
	tab := browsertest.Start(t).Open([]byte(render(t, crowd())))
	tab.Look(browsertest.View{Width: 900})
	if err := os.WriteFile("../../../docs/images/explain.png", tab.Screenshot("section[aria-labelledby=members]"), 0o644); err != nil {
		t.Fatal(err)
	}
}
