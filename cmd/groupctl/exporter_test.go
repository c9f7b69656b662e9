package main

import (
	"bufio"
	"context"
	"io"
	"net/http"
	"os"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/groupkit/groupkit/cmd/groupctl/internal/cmd/root"
	"github.com/groupkit/groupkit/cmd/groupctl/internal/exit"
	"github.com/groupkit/groupkit/cmd/groupctl/internal/session"
)

// This test uses real sockets, so it cannot use virtual time.
func TestExporterServesMetrics(t *testing.T) {
	fake := newCluster(t)
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	log, stderr := io.Pipe()
	code := make(chan int, 1)
	go func() {
		code <- root.Run(ctx, []string{"-b", fake.address(), "exporter", "--listen", "127.0.0.1:0", "--rate", "1000", "--every", "100ms"},
			session.Environment{Stdout: io.Discard, Stderr: stderr, Getenv: func(string) string { return "" }, Dial: fake.Dial})
		stderr.Close()
	}()
	lines := bufio.NewReader(log)
	said, err := lines.ReadString('\n')
	_, address, found := strings.Cut(strings.TrimSpace(said), "serving metrics at ")
	if err != nil || !found {
		t.Fatalf("%v: %q", err, said)
	}
	go func() { _, _ = io.Copy(io.Discard, lines) }()
	client := &http.Client{Transport: &http.Transport{DisableKeepAlives: true}}
	get := func(url string) (int, string) {
		resp, err := client.Get(url)
		if err != nil {
			t.Fatal(err)
		}
		defer resp.Body.Close()
		body, err := io.ReadAll(resp.Body)
		if err != nil {
			t.Fatal(err)
		}
		return resp.StatusCode, string(body)
	}
	for deadline := time.Now().Add(time.Minute); ; time.Sleep(20 * time.Millisecond) {
		status, body := get(address)
		if status == http.StatusOK && strings.Contains(body, "\ngroupkit_group_members{group=\"workers\"} ") {
			break
		}
		if time.Now().After(deadline) {
			t.Fatalf("%d %s", status, body)
		}
	}
	base := strings.TrimSuffix(address, "/metrics")
	if status, body := get(base + "/healthz"); status != http.StatusOK || body != "ok\n" {
		t.Errorf("%d %s", status, body)
	}
	if status, _ := get(base + "/other"); status != http.StatusNotFound {
		t.Errorf("%d", status)
	}
	posted, err := client.Post(address, "text/plain", nil)
	if err != nil {
		t.Fatal(err)
	}
	posted.Body.Close()
	if posted.StatusCode != http.StatusMethodNotAllowed {
		t.Errorf("%d", posted.StatusCode)
	}
	cancel()
	if got := <-code; got != exit.OK {
		t.Errorf("interrupted, it exits with %d", got)
	}
}

// Operators paste these commands during incidents.
func TestRunbookCommandsExist(t *testing.T) {
	text, err := os.ReadFile("../../docs/groupctl/runbook.md")
	if err != nil {
		t.Fatal(err)
	}
	commands := regexp.MustCompile("(?:^|`)groupctl ([^`#\n]+)")
	found := 0
	for line := range strings.Lines(string(text)) {
		for _, match := range commands.FindAllStringSubmatch(line, -1) {
			found++
			if result := runArgs(t, append(strings.Fields(match[1]), "--help")...); result.code != exit.OK || !strings.Contains(result.stdout, "groupctl "+strings.Fields(match[1])[0]) {
				t.Errorf("groupctl %s: %+v", match[1], result)
			}
		}
	}
	if found < 15 {
		t.Errorf("only %d commands are found", found)
	}
}
