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
			t.Errorf("%s: want the summary in the page, got:\n%s", command.CommandPath(), page)
		}
		if !strings.Contains(string(page), roff(command.Example)) {
			t.Errorf("%s: want the example in the page, got:\n%s", command.CommandPath(), page)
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
		t.Errorf("got %q, want %q", got, want)
	}
}
