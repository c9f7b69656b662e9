package root

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/groupkit/groupkit/cmd/groupctl/internal/exit"
	"github.com/groupkit/groupkit/cmd/groupctl/internal/session"
)

func TestEachCommandHasAManPage(t *testing.T) {
	folder := filepath.Join(t.TempDir(), "man1")
	var out strings.Builder
	if code := Run(t.Context(), []string{"man", folder}, session.Environment{Stdout: &out, Stderr: &out}); code != exit.OK || out.Len() > 0 {
		t.Fatalf("got exit code %d and output %q, want 0 and no output", code, &out)
	}
	var check func(*cobra.Command)
	check = func(command *cobra.Command) {
		page, err := os.ReadFile(filepath.Join(folder, strings.ReplaceAll(command.CommandPath(), " ", "-")+".1"))
		if err != nil {
			t.Error(err)
		}
		if !strings.Contains(string(page), roff(command.Short)) {
			t.Errorf("the page of %q does not say what it does", command.CommandPath())
		}
		if !strings.Contains(string(page), roff(command.Example)) {
			t.Errorf("the page of %q has no example", command.CommandPath())
		}
		for _, child := range command.Commands() {
			if child.IsAvailableCommand() {
				check(child)
			}
		}
	}
	check(NewCommand(session.New(session.Environment{})))
}

func TestRoffEscaping(t *testing.T) {
	if got, want := roff(".TH\n'x' --y\\z"), "\\&.TH\n\\(aqx\\(aq \\-\\-y\\ez"; got != want {
		t.Errorf("%q, want %q", got, want)
	}
}
