package session

import (
	"bytes"
	"strings"
	"testing"

	"github.com/groupkit/groupkit/cmd/groupctl/internal/exit"
	"github.com/groupkit/groupkit/cmd/groupctl/internal/output"
	"github.com/groupkit/groupkit/inspect"
)

func TestExitCodeForMissingResources(t *testing.T) {
	for code, want := range map[inspect.Code]int{
		inspect.CodeGroupNotFound: exit.NotFound, inspect.CodeOffsetsTopicAbsent: exit.NotFound, inspect.CodeStateTopicAbsent: exit.NotFound,
		// A topic hidden by ACLs may exist.
		inspect.CodeOffsetsTopicConcealed: exit.Failure, inspect.CodeNotAuthorized: exit.Failure,
	} {
		if got := exitCode(false, []inspect.Problem{{Code: code}}); got != want {
			t.Errorf("%s: %d, want %d", code, got, want)
		}
	}
}

func TestLongProblemListsAreTruncated(t *testing.T) {
	problems := make([]inspect.Problem, 25)
	for format, want := range map[string]string{output.FormatTable: "and 5 more; -o json shows all", output.FormatJSON: "and 5 more in the JSON output"} {
		var stderr bytes.Buffer
		s := New(Environment{Stderr: &stderr})
		s.format = format
		s.printProblems("error", problems)
		if lines := strings.Count(stderr.String(), "\n"); lines != 21 || !strings.Contains(stderr.String(), want) {
			t.Errorf("-o %s: got %d lines, want 21 ending in %q:\n%s", format, lines, want, &stderr)
		}
	}
}
