package assign_test

import (
	"go/ast"
	"go/doc"
	"go/parser"
	"go/token"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/assign/offline"
	"github.com/groupkit/groupkit/internal/assignors"
)

func TestBuiltInAssignorsAreListedEverywhere(t *testing.T) {
	manual, err := os.ReadFile("../docs/library/assignors.md")
	if err != nil {
		t.Fatal(err)
	}
	pkg := readPackage(t)
	for _, name := range builtInNames(t, pkg) {
		if !strings.Contains(pkg.Doc, "["+name+"]") {
			t.Errorf("%s is missing from the package comment in assign/doc.go", name)
		}
		if row := regexp.MustCompile("(?m)^\\|[^|]*`" + name + "[({]"); !row.Match(manual) {
			t.Errorf("%s is missing from the table in docs/library/assignors.md", name)
		}

		a := buildByGoName(t, name)
		if a == nil {
			t.Errorf("%s is missing from builders in assign/offline/options.go", name)
			continue
		}
		isSame := func(g guarantees) bool {
			return reflect.TypeOf(g.Assignor) == reflect.TypeOf(a) && g.Name() == a.Name()
		}
		if !slices.ContainsFunc(everyAssignor(), isSame) {
			t.Errorf("%s is missing from everyAssignor in assign/invariants_test.go", name)
		}
		for input, kind := range map[string]assignors.Input{
			"Weights": assignors.Weights, "Capacity": assignors.Capacity, "Caps": assignors.Caps, "Racks": assignors.Racks,
		} {
			if got, want := assignors.Ignores(a, kind), !reactsTo(t, a, kind); got != want {
				t.Errorf("%s is missing or wrong in Ignores in internal/assignors/assignors.go: got %t for %s, want %t", name, got, input, want)
			}
		}
	}
}

func readPackage(t *testing.T) *doc.Package {
	paths, err := filepath.Glob("*.go")
	if err != nil {
		t.Fatal(err)
	}
	positions := token.NewFileSet()
	var files []*ast.File
	for _, path := range paths {
		file, err := parser.ParseFile(positions, path, nil, parser.ParseComments)
		if err != nil {
			t.Fatal(err)
		}
		files = append(files, file)
	}
	pkg, err := doc.NewFromFiles(positions, files, "assign")
	if err != nil {
		t.Fatal(err)
	}
	return pkg
}

// builtInNames returns the exported types that are an Assignor, and the functions that return one.
func builtInNames(t *testing.T, pkg *doc.Package) (names []string) {
	for _, typ := range pkg.Types {
		if slices.ContainsFunc(typ.Methods, func(f *doc.Func) bool { return f.Name == "Assign" }) {
			names = append(names, typ.Name)
		}
		if typ.Name == "Assignor" {
			for _, f := range typ.Funcs {
				names = append(names, f.Name)
			}
		}
	}
	if !slices.Contains(names, "Balanced") || !slices.Contains(names, "Range") {
		t.Fatalf("got the assignors %v from the source, want Balanced and Range among them", names)
	}
	takeUserCode := []string{"LimitMoves", "New", "Partial", "Prefer", "Review"}
	return slices.DeleteFunc(names, func(name string) bool { return slices.Contains(takeUserCode, name) })
}

// buildByGoName builds "cooperative-sticky" for CooperativeSticky. It returns nil if there is no such assignor.
func buildByGoName(t *testing.T, goName string) assign.Assignor {
	for _, name := range offline.Assignors() {
		if !strings.EqualFold(strings.ReplaceAll(name, "-", ""), goName) {
			continue
		}
		a, err := offline.Build(name, offline.DefaultOptions())
		if err != nil {
			t.Fatal(err)
		}
		return a
	}
	return nil
}

// reactsTo reports whether a moves partitions in a settled group once an input speaks against their owners.
func reactsTo(t *testing.T, a assign.Assignor, input assignors.Input) bool {
	const partitions = 12
	g := assign.Group{
		Members: []assign.Member{{ID: "a", Topics: []string{"t"}}, {ID: "b", Topics: []string{"t"}}},
		Topics:  []assign.Topic{{Name: "t", Partitions: partitions}},
	}
	before := mustAssign(t, a, g).Assignment
	for i, m := range g.Members {
		g.Members[i].Owned = before[m.ID]
	}
	busy, other, topic := &g.Members[0], &g.Members[1], &g.Topics[0]
	if len(busy.Owned) == 0 {
		busy, other = other, busy
	}

	switch input {
	case assignors.Weights:
		topic.Weights = slices.Repeat([]float64{1}, partitions)
		for _, p := range busy.Owned[0].Partitions {
			topic.Weights[p] = 9
		}
	case assignors.Capacity:
		other.Capacity = 9
	case assignors.Caps:
		busy.MaxPartitions = 1
	case assignors.Racks:
		busy.Rack, other.Rack = "x", "y"
		topic.Racks = slices.Repeat([][]string{{busy.Rack}}, partitions)
		for _, p := range busy.Owned[0].Partitions {
			topic.Racks[p] = []string{other.Rack}
		}
	}
	return !mustAssign(t, a, g).Assignment.Equal(before)
}
