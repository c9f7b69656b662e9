package virtualtime

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// Without the tag, the package imports only the standard library, so a copy of it builds quickly in any module.
func TestMissingTagSkipsOnlyOwnTests(t *testing.T) {
	const probe = `package virtualtime
		import "testing"
		func TestProbe(t *testing.T) { Test(t, func(*testing.T) {}) }`
	const own = "github.com/groupkit/groupkit/plugin/probe"
	for _, test := range []struct{ name, module, required, want string }{
		{"own test", own, "", "--- SKIP"},
		{"own test in make test", own, "1", "--- FAIL"},
		{"user's test", "example.com/billing", "", "--- FAIL"},
	} {
		t.Run(test.name, func(t *testing.T) {
			dir := t.TempDir()
			if err := os.CopyFS(dir, os.DirFS(".")); err != nil {
				t.Fatal(err)
			}
			for name, content := range map[string]string{"go.mod": "module " + test.module + "\ngo 1.27.0\n", "virtualtime_test.go": probe} {
				if err := os.WriteFile(filepath.Join(dir, name), []byte(content), 0o600); err != nil {
					t.Fatal(err)
				}
			}
			command := exec.CommandContext(t.Context(), "go", "-C", dir, "test", "-tags=", "-vet=off", "-v")
			command.Env = append(os.Environ(), "GOWORK=off", requireVariable+"="+test.required)
			output, err := command.CombinedOutput()
			for _, want := range []string{test.want, "go test -tags synctests"} {
				if !strings.Contains(string(output), want) {
					t.Errorf("got error %v and output %q, want %q in it", err, output, want)
				}
			}
		})
	}
}
