package root

import (
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/groupkit/groupkit/cmd/groupctl/internal/session"
)

func TestHelpFitsATerminal(t *testing.T) {
	words := func(text string) string { return strings.Join(strings.Fields(text), " ") }
	commands := []*cobra.Command{NewCommand(session.New(session.Environment{}))}
	for len(commands) > 0 {
		command := commands[0]
		commands = slices.Concat(commands[1:], command.Commands())
		path := command.CommandPath()
		var out strings.Builder
		Run(t.Context(), strings.Fields(path + " --help")[1:], session.Environment{Stdout: &out, Stderr: &out})
		page := out.String()
		if !strings.Contains(words(page), words(command.Long)) || !strings.Contains(page, command.Example) {
			t.Errorf("%s: got %s, want every word of the description, and unchanged examples", path, page)
		}
		for line := range strings.SplitSeq(page, "\n") {
			isCommand := strings.Contains(command.Example, line) || strings.TrimSpace(line) == command.UseLine()
			if len(line) > 80 && !isCommand {
				t.Errorf("%s: got %d columns, want at most 80: %s", path, len(line), line)
			}
		}
	}
}

func TestHelpKeepsListsAligned(t *testing.T) {
	long := strings.Repeat("x", 70)
	got := wrapHelp("One\nparagraph:\n  AGE  " + long + " next\n       line\n  - a\n    b\n")
	if want := "One paragraph:\n  AGE  " + long + "\n       next line\n  - a b\n"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
