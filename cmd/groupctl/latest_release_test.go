package main

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/groupkit/groupkit/cmd/groupctl/internal/exit"
	"github.com/groupkit/groupkit/internal/testutil/goldentest"
)

// Scripts rely on the commands, flags, exit codes and JSON fields.
func TestLatestReleaseScriptsStillWork(t *testing.T) {
	goldentest.CheckRelease(t, slices.Concat(exitCodeLines(), commandLines(), jsonLines(t)))
}

func exitCodeLines() (lines []string) {
	for meaning, code := range map[string]int{
		"success": exit.OK, "failure": exit.Failure, "usage": exit.Usage,
		"not found": exit.NotFound, "limit exceeded": exit.LimitExceeded, "partial": exit.Partial,
	} {
		lines = append(lines, fmt.Sprintf("exit %d: %s", code, meaning))
	}
	return lines
}

func commandLines() (lines []string) {
	tree := commandTree()
	tree.InitDefaultHelpCmd()
	tree.InitDefaultCompletionCmd()
	for _, c := range withDescendants(tree) {
		lines = append(lines, c.CommandPath())
		c.LocalFlags().VisitAll(func(f *pflag.Flag) {
			line := fmt.Sprintf("%s --%s type=%s default=%q without-value=%q", c.CommandPath(), f.Name, f.Value.Type(), f.DefValue, f.NoOptDefVal)
			lines = append(lines, line)
			if f.Shorthand != "" {
				lines = append(lines, fmt.Sprintf("%s -%s is --%s", c.CommandPath(), f.Shorthand, f.Name))
			}
		})
	}
	return lines
}

func withDescendants(c *cobra.Command) []*cobra.Command {
	all := []*cobra.Command{c}
	for _, child := range c.Commands() {
		all = append(all, withDescendants(child)...)
	}
	return all
}

// jsonLines lists the fields of the golden files that other tests compare the commands' output with.
func jsonLines(t *testing.T) (lines []string) {
	t.Helper()
	const suffix = ".shape.json"
	paths, err := filepath.Glob("testdata/*" + suffix)
	if err != nil {
		t.Fatal(err)
	}
	for _, path := range paths {
		text, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		var shape any
		if err := json.Unmarshal(text, &shape); err != nil {
			t.Fatalf("%s: %v", path, err)
		}
		name := strings.TrimSuffix(filepath.Base(path), suffix)
		lines = append(lines, fieldLines("json "+name+" $", shape)...)
	}
	return lines
}

// fieldLines returns the path and type of a shape, and of each field in it.
func fieldLines(path string, shape any) []string {
	switch shape := shape.(type) {
	case map[string]any:
		lines := []string{path + " object"}
		for key, field := range shape {
			lines = append(lines, fieldLines(path+"."+key, field)...)
		}
		return lines
	case []any:
		lines := []string{path + " list"}
		for i, element := range shape {
			lines = append(lines, fieldLines(fmt.Sprintf("%s[%d]", path, i), element)...)
		}
		return lines
	}
	return []string{fmt.Sprint(path, " ", shape)}
}
