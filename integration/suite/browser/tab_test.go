package browser

import (
	"context"
	_ "embed"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/cdproto/network"
	"github.com/chromedp/chromedp"
)

const root = "../../.."

//go:embed contrast.js
var lowContrast string

// A tab is a page in its own browser. Its methods fail the test on an error.
type tab struct {
	t   *testing.T
	ctx context.Context

	mu   sync.Mutex
	urls []string
}

// open loads a file or a page of the test's own server.
func open(t *testing.T, url string) *tab {
	t.Helper()
	path, err := exec.LookPath("chromium")
	if err != nil {
		t.Fatalf("%v: install Chromium (Debian package chromium)", err)
	}
	tab := &tab{t: t}
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Minute)
	t.Cleanup(cancel)
	// chromedp disables background networking, and adds --no-sandbox only for root.
	tab.ctx, cancel = chromedp.NewContext(ctx, chromedp.WithListener(tab.onEvent), chromedp.WithAllocatorOptions(
		chromedp.ExecPath(path), chromedp.DisableGPU, chromedp.Flag("disable-quic", true), chromedp.Flag("disable-component-update", true),
	))
	t.Cleanup(cancel)
	run(tab, chromedp.Navigate(url))
	return tab
}

func (tab *tab) onEvent(event any) {
	if sent, ok := event.(*network.EventRequestWillBeSent); ok {
		tab.mu.Lock()
		defer tab.mu.Unlock()
		tab.urls = append(tab.urls, sent.Request.URL)
	}
}

// requests returns the URLs that the page has requested, including its own.
func (tab *tab) requests() []string {
	tab.mu.Lock()
	defer tab.mu.Unlock()
	return slices.Clone(tab.urls)
}

func run[T any](tab *tab, action chromedp.Action[T]) T {
	tab.t.Helper()
	result, err := chromedp.Run(tab.ctx, action)
	if err != nil {
		tab.t.Fatal(err)
	}
	return result
}

func eval[T any](tab *tab, expression string) T {
	tab.t.Helper()
	return run(tab, chromedp.Evaluate[T](expression))
}

// waitFor polls a JavaScript condition. chromedp.Poll would need eval, which the pages' content
// security policy forbids.
func (tab *tab) waitFor(what, condition string) {
	tab.t.Helper()
	for began := time.Now(); !eval[bool](tab, "Boolean("+condition+")"); time.Sleep(50 * time.Millisecond) {
		if time.Since(began) > time.Minute {
			tab.t.Fatalf("timed out after a minute waiting for %s", what)
		}
	}
}

type viewport struct {
	width               int64 // in CSS pixels
	dark, reducedMotion bool
}

func (tab *tab) emulate(v viewport) {
	tab.t.Helper()
	scheme, motion := "light", "no-preference"
	if v.dark {
		scheme = "dark"
	}
	if v.reducedMotion {
		motion = "reduce"
	}
	var device []chromedp.EmulateViewportOption
	if v.width < 600 {
		device = append(device, chromedp.EmulateMobile)
	}
	run(tab, chromedp.EmulateViewport(v.width, 900, device...))
	if _, err := chromedp.Call(tab.ctx, emulation.SetEmulatedMedia, emulation.SetEmulatedMediaParams{Features: []*emulation.MediaFeature{
		{Name: "prefers-color-scheme", Value: scheme}, {Name: "prefers-reduced-motion", Value: motion},
	}}); err != nil {
		tab.t.Fatal(err)
	}
}

// checkLayout checks that the page fits the viewport and that all its text is legible.
func (tab *tab) checkLayout(page string, v viewport) {
	tab.t.Helper()
	name := fmt.Sprintf("%s-%d-dark=%t", page, v.width, v.dark)
	tab.emulate(v)
	if width := eval[int64](tab, `document.documentElement.scrollWidth`); width > v.width {
		tab.t.Errorf("%s: got a page width of %d px, want at most %d", name, width, v.width)
	}
	if texts := eval[[]string](tab, lowContrast); len(texts) > 0 {
		tab.t.Errorf("%s: got %q, want a contrast of at least 4.5", name, texts)
	}
	if dir := os.Getenv("GROUPKIT_SHOTS"); dir != "" {
		tab.screenshot("html", filepath.Join(dir, name+".png"))
	}
}

// screenshot saves a PNG of the element that a CSS selector matches.
func (tab *tab) screenshot(selector, path string) {
	tab.t.Helper()
	if err := os.WriteFile(path, run(tab, chromedp.Screenshot(chromedp.CSS(selector))), 0o644); err != nil {
		tab.t.Fatal(err)
	}
}

// runInRoot runs a command in the root of the repository.
func runInRoot(t *testing.T, name string, args ...string) {
	t.Helper()
	command := exec.CommandContext(t.Context(), name, args...)
	command.Dir = root
	if out, err := command.CombinedOutput(); err != nil {
		t.Fatalf("%s: %v\n%s", command, err, out)
	}
}
