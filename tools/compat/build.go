package main

import (
	"context"
	"encoding/json"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"os/exec"
	"path"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
)

// Tests use some internal packages as helpers. They get the release's copies, in internal/released, so
// that the current packages are free to change. A test inside its package shares types with the current
// code, so it gets only the copy of testutil.
var (
	helperFile     = regexp.MustCompile(`^((?:member/)?internal/)(.*)`)
	helperImport   = regexp.MustCompile(`("github\.com/groupkit/groupkit/(?:member/)?internal/)(.*")`)
	testutilImport = regexp.MustCompile(`("github\.com/groupkit/groupkit/internal/)(testutil/.*")`)
	externalTest   = regexp.MustCompile(`(?m)^package (\w+_test|scenarios)$`)
)

const releasedCopy = "${1}released/${2}"

var compileError = regexp.MustCompile(`(?m)^\S*?([^/\s]+_test\.go):(\d+):\d+: (.*)`)

// build compiles the release's tests of pkg with the code at root, and returns the path of the binary.
// It disables test code that no longer compiles, so that only the tests that use that code fail.
func build(ctx context.Context, root, scratch string, old *release, pkg string) (string, error) {
	sources := testSources(old, pkg)
	binary := filepath.Join(scratch, path.Base(pkg)+".test")
	for {
		overlay, err := writeOverlay(root, scratch, pkg, sources)
		if err != nil {
			return "", err
		}
		output, err := exec.CommandContext(ctx, "go", "-C", filepath.Join(root, pkg), "test", "-c", "-o", binary,
			"-overlay", overlay, "-tags=synctests", "-vet=off", "-ldflags=-s -w").CombinedOutput()
		if err == nil {
			return binary, nil
		}
		changed := false
		for _, match := range compileError.FindAllStringSubmatch(string(output), -1) {
			name := path.Join(pkg, match[1])
			line, _ := strconv.Atoi(match[2]) // the pattern matches only digits
			if source := disable(sources[name], line, match[3]); source != sources[name] {
				sources[name] = source
				changed = true
			}
		}
		if !changed {
			return "", fmt.Errorf("%s does not build: %w\n%s", pkg, err, output)
		}
	}
}

// testSources returns the release's tests of pkg and their helper packages, by path in the checkout.
func testSources(old *release, pkg string) map[string]string {
	sources := map[string]string{}
	for name, source := range old.sources {
		switch {
		case isTest(name) && path.Dir(name) == pkg:
			imports := testutilImport
			if externalTest.MatchString(source) {
				imports = helperImport
			}
			sources[name] = imports.ReplaceAllString(source, releasedCopy)
		case !isTest(name) && helperFile.MatchString(name):
			sources[helperFile.ReplaceAllString(name, releasedCopy)] = helperImport.ReplaceAllString(source, releasedCopy)
		}
	}
	return sources
}

// writeOverlay returns the path of a build overlay that hides the current tests of pkg and adds sources.
func writeOverlay(root, scratch, pkg string, sources map[string]string) (string, error) {
	current, err := filepath.Glob(filepath.Join(root, pkg, "*_test.go"))
	if err != nil {
		return "", err
	}
	replace := map[string]string{}
	for _, name := range current {
		replace[name] = ""
	}
	for name, source := range sources {
		file := filepath.Join(scratch, "overlay", name)
		if err := writeFile(file, []byte(source), 0o644); err != nil {
			return "", err
		}
		replace[filepath.Join(root, name)] = file
	}
	encoded, err := json.Marshal(struct{ Replace map[string]string }{replace})
	if err != nil {
		return "", err
	}
	overlay := filepath.Join(scratch, "overlay.json")
	return overlay, writeFile(overlay, encoded, 0o644)
}

const disabledPrefix = "no longer compiles: "

// disable removes the code that has a compile error in the given line, and keeps all line numbers. A
// function first loses only its body, which becomes a panic, so that its callers still compile.
func disable(source string, line int, cause string) string {
	files := token.NewFileSet()
	file, err := parser.ParseFile(files, "", source, parser.SkipObjectResolution)
	if err != nil {
		return source
	}
	contains := func(n ast.Node) bool {
		return files.Position(n.Pos()).Line <= line && line <= files.Position(n.End()).Line
	}
	replace := func(n ast.Node, text string) string {
		from := files.Position(n.Pos()).Offset
		to := files.Position(n.End()).Offset
		return source[:from] + text + strings.Repeat("\n", strings.Count(source[from:to], "\n")) + source[to:]
	}
	for _, spec := range file.Imports {
		if contains(spec) {
			return replace(spec, `_ "testing"`)
		}
	}
	for _, declaration := range file.Decls {
		if !contains(declaration) {
			continue
		}
		function, ok := declaration.(*ast.FuncDecl)
		if !ok {
			return replace(declaration, "")
		}
		stub := fmt.Sprintf("{ panic(%q) }", disabledPrefix+cause)
		if strings.HasPrefix(function.Name.Name, "Example") {
			stub = strings.TrimSuffix(stub, "}") + "/* Output: */ }" // or it would not run
		}
		body := source[files.Position(function.Body.Pos()).Offset:]
		switch {
		case !strings.HasPrefix(body, `{ panic("`+disabledPrefix):
			return replace(function.Body, stub)
		case !testFunction.MatchString("func " + function.Name.Name + "("): // a removed test would pass
			return replace(function, "")
		}
	}
	return source
}
