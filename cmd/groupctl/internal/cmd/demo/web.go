package demo

import (
	"context"
	"fmt"
	"net/http"
	"os/exec"
	"runtime"
	"time"

	"github.com/groupkit/groupkit/cmd/groupctl/internal/playground"
	"github.com/groupkit/groupkit/cmd/groupctl/internal/session"
	"github.com/groupkit/groupkit/cmd/groupctl/internal/web"
)

// runInBrowser serves the interactive page until ctx is canceled.
func runInBrowser(ctx context.Context, s *session.Session) error {
	engine, err := playground.Open(ctx)
	if err != nil {
		return err
	}
	defer engine.Close()
	listener, err := web.Listen()
	if err != nil {
		return fmt.Errorf("cannot listen on 127.0.0.1: %w", err)
	}
	address := listener.Addr().String()
	server := &http.Server{Handler: web.Handler(engine, address), ReadHeaderTimeout: 5 * time.Second}
	served := make(chan error, 1)
	go func() { served <- server.Serve(listener) }()
	defer server.Close()
	url := "http://" + address + "/"
	fmt.Fprintf(s.Stdout, "The demo is running at %s (Ctrl-C to stop).\n", url)
	if s.Browse != nil {
		s.Browse(url)
	}
	select {
	case err := <-served:
		return err
	case <-ctx.Done():
		return nil
	}
}

// OpenBrowser opens url in the user's browser. It ignores failures, because the URL is also printed.
func OpenBrowser(url string) {
	command := exec.Command("xdg-open", url)
	switch runtime.GOOS {
	case "darwin":
		command = exec.Command("open", url)
	case "windows":
		command = exec.Command("rundll32", "url.dll,FileProtocolHandler", url)
	}
	if command.Start() == nil {
		go func() { _ = command.Wait() }()
	}
}
