package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/spf13/cobra"
)

func TestEachCommandHasAManPage(t *testing.T) {
	folder := filepath.Join(t.TempDir(), "man1")
	if result := runArgs(t, "man", folder); result.code != exitFound || result.stdout+result.stderr != "" {
		t.Fatalf("%+v", result)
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
	check(newRootCommand(&session{}))
}

func TestManNeedsAFolder(t *testing.T) {
	for _, args := range [][]string{{"man"}, {"man", ""}, {"man", "a", "b"}} {
		if result := runArgs(t, args...); result.code != exitUsage || !strings.Contains(result.stderr, "needs one directory") {
			t.Errorf("%q: %+v", args, result)
		}
	}
}

func TestTextInManPages(t *testing.T) {
	if got, want := roff(".TH\n'x' --y\\z"), "\\&.TH\n\\(aqx\\(aq \\-\\-y\\ez"; got != want {
		t.Errorf("%q, want %q", got, want)
	}
}
