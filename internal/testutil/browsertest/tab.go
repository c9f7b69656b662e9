package browsertest

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"
)

// Tab is a page that is open.
type Tab struct {
	b       *Browser
	session string
}

// View is how somebody looks at a page.
type View struct {
	Width int // in CSS pixels
	Dark  bool
	Still bool // prefers reduced motion
}

// Open opens a page of this HTML from a file, as people do who got it in a chat.
func (b *Browser) Open(html []byte) *Tab {
	b.t.Helper()
	file := filepath.Join(b.t.TempDir(), "page.html")
	if err := os.WriteFile(file, html, 0o600); err != nil {
		b.t.Fatal(err)
	}
	return b.Visit("file://" + file)
}

// Visit opens the page at a URL, which has to be a file or one of the test's own servers.
func (b *Browser) Visit(url string) *Tab {
	b.t.Helper()
	var target struct {
		TargetID string `json:"targetId"`
	}
	b.must("", "Target.createTarget", map[string]any{"url": "about:blank"}, &target)
	var session struct {
		SessionID string `json:"sessionId"`
	}
	b.must("", "Target.attachToTarget", map[string]any{"targetId": target.TargetID, "flatten": true}, &session)
	tab := &Tab{b, session.SessionID}
	b.must(tab.session, "Network.enable", nil, nil)
	b.must(tab.session, "Page.navigate", map[string]any{"url": url}, nil)
	for {
		var is bool
		tab.Eval(`document.readyState == "complete" && location.href != "about:blank"`, &is)
		if is {
			return tab
		}
		time.Sleep(10 * time.Millisecond)
	}
}

// Look changes how the page is looked at.
func (tab *Tab) Look(v View) {
	tab.b.t.Helper()
	scheme, motion := "light", "no-preference"
	if v.Dark {
		scheme = "dark"
	}
	if v.Still {
		motion = "reduce"
	}
	tab.b.must(tab.session, "Emulation.setDeviceMetricsOverride", map[string]any{"width": v.Width, "height": 900, "deviceScaleFactor": 1, "mobile": v.Width < 600}, nil)
	tab.b.must(tab.session, "Emulation.setEmulatedMedia", map[string]any{"features": []map[string]string{{"name": "prefers-color-scheme", "value": scheme}, {"name": "prefers-reduced-motion", "value": motion}}}, nil)
}

// Eval stores the value of a JavaScript expression.
func (tab *Tab) Eval(expression string, into any) {
	tab.b.t.Helper()
	var got struct {
		Result struct {
			Value json.RawMessage `json:"value"`
		} `json:"result"`
		ExceptionDetails json.RawMessage `json:"exceptionDetails"`
	}
	tab.b.must(tab.session, "Runtime.evaluate", map[string]any{"expression": expression, "returnByValue": true}, &got)
	if got.ExceptionDetails != nil {
		tab.b.t.Fatalf("%s: %s", expression, got.ExceptionDetails)
	}
	if err := json.Unmarshal(got.Result.Value, into); err != nil {
		tab.b.t.Fatalf("%s: %v: %s", expression, err, got.Result.Value)
	}
}

// Press presses a key: Tab or Enter.
func (tab *Tab) Press(key string) {
	tab.b.t.Helper()
	code := map[string]int{"Tab": 9, "Enter": 13}[key]
	down := map[string]any{"type": "keyDown", "key": key, "code": key, "windowsVirtualKeyCode": code}
	if key == "Enter" {
		down["text"] = "\r"
	}
	tab.b.must(tab.session, "Input.dispatchKeyEvent", down, nil)
	tab.b.must(tab.session, "Input.dispatchKeyEvent", map[string]any{"type": "keyUp", "key": key, "code": key, "windowsVirtualKeyCode": code}, nil)
}

// HardToRead returns the texts whose contrast to what is behind them is below 4.5, the least that
// WCAG 2 asks for (1.4.3).
func (tab *Tab) HardToRead() []string {
	tab.b.t.Helper()
	var hard []string
	tab.Eval(hardToRead, &hard)
	return hard
}

// The numbers in a drawing stand on the bar of a member.
const hardToRead = `(() => {
	const rgb = color => color.match(/[\d.]+/g).map(Number);
	const luminance = ([r, g, b]) => [r, g, b].map(v => (v /= 255) <= 0.04045 ? v / 12.92 : ((v + 0.055) / 1.055) ** 2.4)
		.reduce((sum, v, i) => sum + v * [0.2126, 0.7152, 0.0722][i], 0);
	const behind = e => {
		if (e.closest('.bar')) return rgb(getComputedStyle(document.querySelector('.bar .held')).fill);
		for (; e; e = e.parentElement) {
			const color = rgb(getComputedStyle(e).backgroundColor);
			if (color.length == 3 || color[3] == 1) return color;
		}
		return [255, 255, 255];
	};
	const texts = document.createTreeWalker(document.body, NodeFilter.SHOW_TEXT), hard = new Set();
	let seen = 0;
	while (texts.nextNode()) {
		const e = texts.currentNode.parentElement;
		if (!texts.currentNode.data.trim() || !e.checkVisibility()) continue;
		seen++;
		const style = getComputedStyle(e), [a, b] = [rgb(e.closest('svg') ? style.fill : style.color), behind(e)].map(luminance);
		const contrast = (Math.max(a, b) + 0.05) / (Math.min(a, b) + 0.05);
		if (contrast < 4.5) hard.add(e.tagName + ' ' + texts.currentNode.data.slice(0, 30) + ': ' + contrast.toFixed(2));
	}
	return seen > 20 ? [...hard] : ['only ' + seen + ' texts are visible'];
})()`

// Screenshot returns a PNG of the first element that a CSS selector finds.
func (tab *Tab) Screenshot(selector string) []byte {
	tab.b.t.Helper()
	var clip struct {
		X      float64 `json:"x"`
		Y      float64 `json:"y"`
		Width  float64 `json:"width"`
		Height float64 `json:"height"`
		Scale  int     `json:"scale"`
	}
	tab.Eval(fmt.Sprintf(`(e => ({x: e.x + scrollX, y: e.y + scrollY, width: e.width, height: e.height, scale: 1}))(document.querySelector(%q).getBoundingClientRect())`, selector), &clip)
	var got struct {
		Data []byte `json:"data"`
	}
	tab.b.must(tab.session, "Page.captureScreenshot", map[string]any{"captureBeyondViewport": true, "clip": clip}, &got)
	return got.Data
}

// Requests returns the URLs that the page has asked for, with its own.
func (tab *Tab) Requests() []string {
	tab.b.mu.Lock()
	defer tab.b.mu.Unlock()
	return slices.Clone(tab.b.requests[tab.session])
}

func (b *Browser) must(session, method string, params, into any) {
	b.t.Helper()
	raw, err := b.call(session, method, params)
	if err == nil && into != nil {
		err = json.Unmarshal(raw, into)
	}
	if err != nil {
		b.t.Fatal(err)
	}
}
