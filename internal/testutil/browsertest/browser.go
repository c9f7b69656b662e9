// Package browsertest opens pages in a headless Chromium, for tests. It speaks the DevTools
// protocol over a pipe, so it needs no port and no other program.
package browsertest

import (
	"bufio"
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"sync"
	"testing"
)

// Browser is a Chromium that runs for one test.
type Browser struct {
	t  *testing.T
	to *os.File

	mu       sync.Mutex
	last     int
	answers  map[int]chan answer
	requests map[string][]string // session → URLs
	ended    error
}

type answer struct {
	Result json.RawMessage `json:"result"`
	Error  *struct {
		Message string `json:"message"`
	} `json:"error"`
}

// Start starts the Chromium on the PATH, and ends it with the test. It skips the test unless
// GROUPKIT_FULL asks for all, because CI would need a minute to install it.
func Start(t *testing.T) *Browser {
	t.Helper()
	if os.Getenv("GROUPKIT_FULL") == "" {
		t.Skip("needs Chromium: run it with GROUPKIT_FULL=1, as make full does")
	}
	path, err := exec.LookPath("chromium")
	if err != nil {
		t.Fatalf("%v; install it (on Debian: the package chromium)", err)
	}
	args := []string{
		"--headless", "--remote-debugging-pipe", "--user-data-dir=" + t.TempDir(), "--disable-gpu", "--disable-quic",
		"--no-first-run", "--disable-background-networking", "--disable-component-update", "--disable-sync", "--disable-dev-shm-usage",
	}
	if os.Geteuid() == 0 {
		args = append(args, "--no-sandbox") // without which it does not start as root
	}
	command := exec.Command(path, args...)
	var log bytes.Buffer
	command.Stderr = &log
	theirs, ours, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	from, theirOut, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	command.ExtraFiles = []*os.File{theirs, theirOut} // 3 and 4, as the browser expects
	if err := command.Start(); err != nil {
		t.Fatal(err)
	}
	theirs.Close()
	theirOut.Close()
	b := &Browser{t: t, to: ours, answers: map[int]chan answer{}, requests: map[string][]string{}}
	read := make(chan struct{})
	go func() {
		defer close(read)
		b.read(from)
	}()
	t.Cleanup(func() {
		_, _ = b.call("", "Browser.close", nil)
		ours.Close()
		<-read
		from.Close()
		if err := command.Wait(); err != nil && t.Failed() {
			t.Logf("the browser ended: %v\n%s", err, log.String())
		}
	})
	return b
}

// read takes what the browser says, until it ends.
func (b *Browser) read(from *os.File) {
	lines := bufio.NewReader(from)
	for {
		raw, err := lines.ReadBytes(0)
		b.mu.Lock()
		if err != nil {
			b.ended = errors.New("the browser has ended")
			for _, wait := range b.answers {
				close(wait)
			}
			b.answers = nil
			b.mu.Unlock()
			return
		}
		var message struct {
			ID        int    `json:"id"`
			SessionID string `json:"sessionId"`
			Method    string `json:"method"`
			Params    struct {
				Request struct {
					URL string `json:"url"`
				} `json:"request"`
			} `json:"params"`
			answer
		}
		if err := json.Unmarshal(raw[:len(raw)-1], &message); err == nil {
			if wait := b.answers[message.ID]; wait != nil {
				wait <- message.answer
				delete(b.answers, message.ID)
			}
			if message.Method == "Network.requestWillBeSent" {
				b.requests[message.SessionID] = append(b.requests[message.SessionID], message.Params.Request.URL)
			}
		}
		b.mu.Unlock()
	}
}

func (b *Browser) call(session, method string, params any) (json.RawMessage, error) {
	wait := make(chan answer, 1)
	b.mu.Lock()
	if b.ended != nil {
		b.mu.Unlock()
		return nil, b.ended
	}
	b.last++
	b.answers[b.last] = wait
	raw, err := json.Marshal(struct {
		ID        int    `json:"id"`
		SessionID string `json:"sessionId,omitempty"`
		Method    string `json:"method"`
		Params    any    `json:"params,omitempty"`
	}{b.last, session, method, params})
	if err == nil {
		_, err = b.to.Write(append(raw, 0))
	}
	b.mu.Unlock()
	if err != nil {
		return nil, err
	}
	got, ok := <-wait
	switch {
	case !ok:
		return nil, fmt.Errorf("%s: the browser has ended", method)
	case got.Error != nil:
		return nil, fmt.Errorf("%s: %s", method, got.Error.Message)
	}
	return got.Result, nil
}
