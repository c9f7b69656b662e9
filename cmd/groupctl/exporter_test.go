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
		t.Fatalf("got error %v and stderr %q, want the metrics URL", err, said)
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
			t.Fatalf("got status %d, want 200 and the group's member count:\n%s", status, body)
		}
	}
	base := strings.TrimSuffix(address, "/metrics")
	if status, body := get(base + "/healthz"); status != http.StatusOK || body != "ok\n" {
		t.Errorf("/healthz: got %d %q, want 200 and ok", status, body)
	}
	if status, _ := get(base + "/other"); status != http.StatusNotFound {
		t.Errorf("unknown path: got status %d, want 404", status)
	}
	posted, err := client.Post(address, "text/plain", nil)
	if err != nil {
		t.Fatal(err)
	}
	posted.Body.Close()
	if posted.StatusCode != http.StatusMethodNotAllowed {
		t.Errorf("POST: got status %d, want 405", posted.StatusCode)
	}
	cancel()
	if got := <-code; got != exit.OK {
		t.Errorf("got exit code %d after an interrupt, want 0", got)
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
			runArgs(t, append(strings.Fields(match[1]), "--help")...).wantCode(exit.OK).
				wantStdout("groupctl " + strings.Fields(match[1])[0])
		}
	}
	if found < 15 {
		t.Errorf("got %d commands in the runbook, want at least 15", found)
	}
}
