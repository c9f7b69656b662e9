package harness

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

func TestGroupctlIgnoresTheDevelopersSettings(t *testing.T) {
	t.Setenv("GROUPCTL_PROFILE", "prod")
	t.Setenv("GROUPCTL_PROFILES", "")
	t.Setenv("GROUPCTL_TIMEOUT", "soon")
	g := BuildGroupctl(t, nil)

	// Only after the build, because Go finds its own settings and caches through these variables.
	t.Setenv("HOME", t.TempDir())
	t.Setenv("XDG_CONFIG_HOME", t.TempDir())
	config, err := os.UserConfigDir()
	if err != nil {
		t.Fatal(err)
	}
	if err := os.MkdirAll(filepath.Join(config, "groupctl"), 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(config, "groupctl", "profiles"), []byte("[prod]\noutput = secret\n"), 0o600); err != nil {
		t.Fatal(err)
	}

	for args, want := range map[string]string{
		"topic leaders":                "GROUPCTL_BOOTSTRAP_SERVER", // the advice if no broker is named
		"topic leaders --profile prod": `unknown profile "prod"`,
	} {
		out, err := exec.CommandContext(t.Context(), g.Path, strings.Fields(args)...).CombinedOutput()
		if !strings.Contains(string(out), want) {
			t.Errorf("%s: got error %v and %q, want %q", args, err, out, want)
		}
	}
}
