package docs

import (
	"bytes"
	"go/parser"
	"go/token"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// packageDirs returns the directories of the library's packages, relative to the repository.
func packageDirs(t *testing.T) map[string][]string {
	dirs := make(map[string][]string)
	for _, path := range goFiles(t) {
		dir, err := filepath.Rel("..", filepath.Dir(path))
		if err != nil {
			t.Fatal(err)
		}
		dirs[filepath.ToSlash(dir)] = append(dirs[filepath.ToSlash(dir)], path)
	}
	return dirs
}

func TestArchitectureNamesEveryComponent(t *testing.T) {
	page, err := os.ReadFile("architecture.md")
	if err != nil {
		t.Fatal(err)
	}
	listed := regexp.MustCompile(`^(member|member/internal|assign|assign/internal|inspect|inspect/internal|internal|plugin)/\w+$`)
	for dir := range packageDirs(t) {
		if listed.MatchString(dir) && !bytes.Contains(page, []byte("`"+filepath.Base(dir)+"`")) && !bytes.Contains(page, []byte("`"+dir+"/`")) {
			t.Errorf("architecture.md does not name %s, want a row for it", dir)
		}
	}
}

func TestImportsPointDown(t *testing.T) {
	const module = "github.com/groupkit/groupkit/"
	forbidden := map[string][]string{"internal": {"member", "inspect"}, "assign": {"member", "inspect"}, "inspect": {"member"}}
	for dir, files := range packageDirs(t) {
		top, _, _ := strings.Cut(dir, "/")
		for _, path := range files {
			if forbidden[top] == nil || top != "internal" && strings.HasSuffix(path, "_test.go") {
				continue
			}
			file, err := parser.ParseFile(token.NewFileSet(), path, nil, parser.ImportsOnly)
			if err != nil {
				t.Fatal(err)
			}
			for _, spec := range file.Imports {
				imported, ours := strings.CutPrefix(strings.Trim(spec.Path.Value, `"`), module)
				if first, _, _ := strings.Cut(imported, "/"); ours && slices.Contains(forbidden[top], first) {
					t.Errorf("%s imports %s, want no import of %s from %s/", path, imported, first, top)
				}
			}
		}
	}
}
