package docs

import (
	"bytes"
	"go/parser"
	"go/token"
	"os"
	"os/exec"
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
	page, err := os.ReadFile("../DESIGN.md")
	if err != nil {
		t.Fatal(err)
	}
	listed := regexp.MustCompile(`^(member|member/internal|assign|assign/internal|inspect|inspect/internal|internal|plugin)/\w+$`)
	for dir := range packageDirs(t) {
		if listed.MatchString(dir) && !bytes.Contains(page, []byte("`"+filepath.Base(dir)+"`")) && !bytes.Contains(page, []byte("`"+dir+"/`")) {
			t.Errorf("DESIGN.md does not name %s, want a row for it", dir)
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

// In the diagram, "a, b ─► c, d" says that a and b each import c and d. Every other import between its packages
// must follow a path of arrows.
func TestDiagramShowsRealImports(t *testing.T) {
	list := exec.Command("go", "list", "-f", `{{.Name}} {{join .Imports " "}}`, "../member/...", "../inspect/...")
	out, err := list.Output()
	if err != nil {
		t.Fatal(err)
	}
	imported := make(map[string][]string)
	for line := range strings.Lines(string(out)) {
		words := strings.Fields(line)
		for _, path := range words[1:] {
			imported[words[0]] = append(imported[words[0]], filepath.Base(path))
		}
	}
	drawn, shown := make(map[string][]string), make(map[string]bool)
	for line := range strings.Lines(pages(t)["DESIGN.md"]) {
		steps := strings.Split(strings.ReplaceAll(line, ",", " "), "─►")
		for i, step := range steps[1:] {
			for from := range strings.FieldsSeq(steps[i]) {
				for to := range strings.FieldsSeq(step) {
					drawn[from], shown[from], shown[to] = append(drawn[from], to), true, true
					if !slices.Contains(imported[from], to) {
						t.Errorf("the diagram has %s ─► %s, want only imports that go list reports", from, to)
					}
				}
			}
		}
	}
	if len(drawn) == 0 {
		t.Error("got no arrow in DESIGN.md, want a diagram")
	}
	if t.Failed() { // wrong arrows may form a cycle
		return
	}
	var reaches func(from, to string) bool
	reaches = func(from, to string) bool {
		return from == to || slices.ContainsFunc(drawn[from], func(next string) bool { return reaches(next, to) })
	}
	for from := range shown {
		for _, to := range imported[from] {
			if shown[to] && !reaches(from, to) {
				t.Errorf("%s imports %s, want a path for that in the diagram", from, to)
			}
		}
	}
}
