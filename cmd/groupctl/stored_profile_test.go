package main

import (
	"cmp"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/spf13/pflag"

	"github.com/groupkit/groupkit/cmd/groupctl/internal/cmd/root"
	"github.com/groupkit/groupkit/cmd/groupctl/internal/session"
	"github.com/groupkit/groupkit/cmd/groupctl/internal/settings"
	"github.com/groupkit/groupkit/internal/testutil/goldentest"
)

// The profile has every key that a release has accepted. One unknown key invalidates a whole file, so the key of a
// removed flag must stay valid. No command runs, so the values only need the right type.
func TestStoredProfileSetsItsFlags(t *testing.T) {
	path := filepath.Join("testdata", "stored", "profiles")
	profile, profileErr := os.ReadFile(path)
	released, releasedErr := os.ReadFile(goldentest.ReleaseFile)
	if err := cmp.Or(profileErr, releasedErr); err != nil {
		t.Fatal(err)
	}
	stored := map[string]string{} // by the setting's environment variable
	for line := range strings.Lines(string(profile)) {
		key, value, _ := strings.Cut(strings.TrimSpace(line), " = ")
		stored["GROUPCTL_"+strings.ToUpper(strings.ReplaceAll(key, "-", "_"))] = value
	}

	getenv := func(name string) string { return map[string]string{profilesVariable: path}[name] }
	s := session.New(session.Environment{Getenv: getenv})
	commands := withDescendants(root.NewCommand(s))
	for _, c := range commands {
		if err := cmp.Or(c.ParseFlags([]string{"--profile=all"}), s.Settings().Fill(c)); err != nil {
			t.Fatal(err)
		}
	}
	for _, c := range commands {
		c.LocalFlags().VisitAll(func(f *pflag.Flag) {
			variable := settings.Variable(c, f)
			if variable == "" || f.Name == "profile" {
				return
			}
			name := c.CommandPath() + " --" + f.Name
			isReleased := strings.Contains(string(released), "\n"+name+" ")
			isIgnored := c.Name() == "demo" // its keys are valid, but it takes flags only from the command line
			want, isStored := stored[variable]
			got := strings.Trim(f.Value.String(), "[]")
			isSet := got == want || got == filepath.Join(filepath.Dir(path), want)
			switch {
			case isReleased && !isStored:
				t.Errorf("%s lacks the key for %s (%s), want every key of the latest release", path, name, f.Value.Type())
			case isStored && !isIgnored && !isSet:
				t.Errorf("%s: got %q, want %q", name, got, want)
			}
		})
	}
}
