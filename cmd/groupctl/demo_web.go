package main

import (
	"context"
	"fmt"
	"net/http"
	"os/exec"
	"runtime"
	"time"

	"github.com/groupkit/groupkit/cmd/groupctl/internal/web"
	"github.com/groupkit/groupkit/internal/playground"
)

// demoOnPage serves the page until ctx is canceled.
func (s *session) demoOnPage(ctx context.Context) error {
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
	fmt.Fprintf(s.stdout, "The demo is running at %s (Ctrl-C to stop).\n", url)
	if s.browse != nil {
		s.browse(url)
	}
	select {
	case err := <-served:
		return err
	case <-ctx.Done():
		return nil
	}
}

// openBrowser ignores failures, because the address is printed too.
func openBrowser(url string) {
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
