//go:build unix

package group

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"time"
)

func TestOpeningANamedPipeHonorsCancellation(t *testing.T) {
	newPipe := func() string {
		path := filepath.Join(t.TempDir(), "events")
		if err := syscall.Mkfifo(path, 0o600); err != nil {
			t.Fatal(err)
		}
		return path
	}
	for _, wait := range []time.Duration{0, 100 * time.Millisecond} {
		ctx, interrupt := context.WithTimeout(t.Context(), wait)
		said, err := (&eventFiles{paths: []string{newPipe()}}).read(ctx, "g", time.Time{})
		interrupt()
		if !errors.Is(err, context.DeadlineExceeded) || len(said) > 0 {
			t.Errorf("got error %v and %d events, want context.DeadlineExceeded and none", err, len(said))
		}
	}
	path, wrote := newPipe(), make(chan error, 1)
	go func() {
		w, err := os.OpenFile(path, os.O_WRONLY, 0)
		if err == nil {
			_, err = fmt.Fprintln(w, `{"time":"2026-01-02T03:04:05Z","kind":"left","member":"a-1"}`)
			err = errors.Join(err, w.Close())
		}
		wrote <- err
	}()
	said, err := (&eventFiles{paths: []string{path}}).read(t.Context(), "g", time.Time{})
	if err != nil || len(said) != 1 {
		t.Errorf("got error %v and %d events, want 1 event", err, len(said))
	}
	if err := <-wrote; err != nil {
		t.Error(err)
	}
}

func TestReadingAPipeHonorsCancellation(t *testing.T) {
	r, w, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	defer w.Close()
	ctx, interrupt := context.WithCancel(t.Context())
	now := time.Now()
	fmt.Fprintf(w, "{\"time\":%q,\"kind\":\"left\",\"member\":\"a-1\"}\n", now.Format(time.RFC3339Nano))
	fmt.Fprintf(w, "{\"time\":%q,\"kind\":\"left\",\"member\":\"a-1\"}\n", now.Add(-time.Hour).Format(time.RFC3339Nano))
	time.AfterFunc(100*time.Millisecond, interrupt)
	files := eventFiles{paths: []string{fmt.Sprintf("/dev/fd/%d", r.Fd())}}
	said, err := files.read(ctx, "g", now.Add(-time.Minute))
	if !errors.Is(err, context.Canceled) || len(said) > 1 {
		t.Errorf("got error %v and %d events, want context.Canceled and at most 1", err, len(said))
	}
}
