package browser

import (
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/chromedp/chromedp"

	"github.com/groupkit/groupkit/integration/cluster"
)

// obscuredLabels lists the labels of the time axis that overlap or are clipped.
const obscuredLabels = `(() => {
	const labels = [...document.querySelectorAll('.axis text')].filter(e => e.checkVisibility()).map(e => [e.textContent, e.getBoundingClientRect()]);
	return labels.filter(([, a], i) => a.right > innerWidth || i > 0 && labels[i - 1][1].right > a.left).map(([text]) => text)
		.concat(labels.length ? [] : ['no label is visible']);
})()`

// Reports are legible on phones and desktops, in light and dark mode, and load nothing else.
func TestReports(t *testing.T) {
	cluster.Full(t)
	dir := writeReports(t)
	for _, name := range []string{"crowd", "hostile", "hidden"} {
		t.Run(name, func(t *testing.T) {
			url := "file://" + filepath.Join(dir, name+".html")
			tab := open(t, url)
			check := func(page string) {
				for _, v := range []viewport{{width: 360}, {width: 360, dark: true}, {width: 800}, {width: 1400, dark: true}} {
					tab.checkLayout(page, v)
					if labels := eval[[]string](tab, obscuredLabels); len(labels) > 0 {
						t.Errorf("%s at %d px: got overlapping or clipped axis labels %q, want none", page, v.width, labels)
					}
				}
			}
			check(name)
			eval[chromedp.Void](tab, `document.querySelectorAll('details').forEach(d => d.open = true)`)
			check(name + "-expanded")
			if got := tab.requests(); !slices.Equal(got, []string{url}) {
				t.Errorf("got requests for %q, want only %s", got, url)
			}
		})
	}
}

func TestReportPicture(t *testing.T) {
	cluster.Full(t)
	if os.Getenv("GROUPKIT_DOCS") == "" {
		t.Skip("GROUPKIT_DOCS=1 regenerates docs/images/explain.png")
	}
	tab := open(t, "file://"+filepath.Join(writeReports(t), "crowd.html"))
	tab.emulate(viewport{width: 900})
	tab.screenshot("section[aria-labelledby=members]", root+"/docs/images/explain.png")
}

// writeReports renders the fixtures of the unit tests of package webpage, and returns their directory.
func writeReports(t *testing.T) string {
	t.Helper()
	dir := t.TempDir()
	t.Setenv("GROUPKIT_REPORTS", dir)
	runInRoot(t, "go", "test", "-count=1", "-run=^TestWriteReportsForTheBrowser$", "./inspect/explain/webpage")
	return dir
}
