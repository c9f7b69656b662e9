package main

import (
	"archive/tar"
	"bytes"
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

var (
	publicPackage = regexp.MustCompile(`^(assign|member|inspect|plugin|cmd/groupctl)(/|$)`)
	testFunction  = regexp.MustCompile(`(?m)^func ((?:Test|Example|Fuzz)\w*)\(`)
)

// A release is the source tree of a released version.
type release struct {
	dir     string
	sources map[string]string // Go files, by path relative to dir
}

// extract copies a revision of the repository at root to dir.
func extract(ctx context.Context, root, revision, dir string) (*release, error) {
	git := exec.CommandContext(ctx, "git", "-C", root, "archive", revision)
	git.Stderr = os.Stderr
	data, err := git.Output()
	if err != nil {
		return nil, fmt.Errorf("reading release %q: %w; in a shallow clone, run git fetch --unshallow", revision, err)
	}
	r := &release{dir: dir, sources: map[string]string{}}
	archive := tar.NewReader(bytes.NewReader(data))
	for {
		header, err := archive.Next()
		if err == io.EOF {
			return r, nil
		}
		if err != nil {
			return nil, err
		}
		if header.Typeflag != tar.TypeReg {
			continue
		}
		content, err := io.ReadAll(archive)
		if err != nil {
			return nil, err
		}
		if err := writeFile(filepath.Join(dir, header.Name), content, header.FileInfo().Mode()); err != nil {
			return nil, err
		}
		if strings.HasSuffix(header.Name, ".go") && !strings.Contains(header.Name, "/testdata/") {
			r.sources[header.Name] = string(content)
		}
	}
}

// packages returns the directories of the public packages that have tests.
func (r *release) packages() []string {
	var dirs []string
	for name := range r.sources {
		if isTest(name) && publicPackage.MatchString(name) && !strings.Contains(name, "/internal/") {
			dirs = append(dirs, path.Dir(name))
		}
	}
	slices.Sort(dirs)
	return slices.Compact(dirs)
}

// tests returns the names of a package's tests, examples and fuzz targets.
func (r *release) tests(pkg string) []string {
	var names []string
	for name, source := range r.sources {
		if !isTest(name) || path.Dir(name) != pkg {
			continue
		}
		for _, match := range testFunction.FindAllStringSubmatch(source, -1) {
			if match[1] != "TestMain" {
				names = append(names, match[1])
			}
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

func isTest(name string) bool { return strings.HasSuffix(name, "_test.go") }

func writeFile(name string, content []byte, mode os.FileMode) error {
	if err := os.MkdirAll(filepath.Dir(name), 0o755); err != nil {
		return err
	}
	return os.WriteFile(name, content, mode)
}
