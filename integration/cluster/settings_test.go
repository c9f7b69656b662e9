package cluster

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// testcontainers reads its settings once per process, so each case connects in a child process.
func TestSettingsOfTestcontainersAreKept(t *testing.T) {
	const childVariable = "GROUPKIT_TEST_CONNECT"
	if os.Getenv(childVariable) != "" {
		e, err := connect(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		defer e.Close()
		fmt.Printf("host %s, override %q\n", e.host, os.Getenv("TESTCONTAINERS_HOST_OVERRIDE"))
		return
	}
	// The fake engine is also the HTTP proxy, so that it can stand in for a remote host.
	fake := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, "{}") }))
	defer fake.Close()
	local := "tcp://" + fake.Listener.Addr().String()
	run := "-test.run=^" + t.Name() + "$"
	for _, test := range []struct{ name, engine, override, want string }{
		{"local engine", local, "", "127.0.0.1"},
		{"override", local, "ports.invalid", "ports.invalid"},
		{"override with localhost", local, "localhost", "127.0.0.1"},
		{"remote engine", "tcp://engine.invalid:2375", "", "engine.invalid"},
	} {
		t.Run(test.name, func(t *testing.T) {
			home := t.TempDir()
			// Unlike docker.host, tc.host takes precedence over an engine at this machine's default socket.
			if err := os.WriteFile(filepath.Join(home, ".testcontainers.properties"), []byte("tc.host="+test.engine), 0o600); err != nil {
				t.Fatal(err)
			}
			child := exec.CommandContext(t.Context(), os.Args[0], run)
			child.Env = []string{childVariable + "=1", "HOME=" + home, "HTTP_PROXY=" + fake.URL}
			if test.override != "" {
				child.Env = append(child.Env, "TESTCONTAINERS_HOST_OVERRIDE="+test.override)
			}
			output, err := child.CombinedOutput()
			want := fmt.Sprintf("host %s, override %q", test.want, test.override)
			if err != nil || !strings.Contains(string(output), want) {
				t.Errorf("got error %v and output %s; want %s", err, output, want)
			}
		})
	}
}
