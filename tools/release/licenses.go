package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// licensesFile is relative to a prefix such as /usr/local.
const licensesFile = "share/doc/groupctl/LICENSES.txt"

var licenseName = regexp.MustCompile(`(?i)^(licen[cs]e|copying|notice|patents)([-.].*)?$`)

// A linkedPackage is one result of `go list -json`.
type linkedPackage struct {
	ImportPath string
	Dir        string
	Standard   bool
	Module     module
}

type module struct{ Path, Dir string }

// linkedLicenses returns the licenses and notices of all packages that groupctl links on a platform, including the
// standard library. A package without any is an error.
func linkedLicenses(root, platform string) ([]byte, error) {
	packages, err := linkedPackages(root, platform)
	if err != nil {
		return nil, err
	}
	paths := make(map[string]string)
	for _, p := range packages {
		found, err := p.licenses()
		if err != nil {
			return nil, err
		}
		maps.Copy(paths, found)
	}
	var out bytes.Buffer
	for _, title := range slices.Sorted(maps.Keys(paths)) {
		text, err := os.ReadFile(paths[title])
		if err != nil {
			return nil, err
		}
		fmt.Fprintf(&out, "==== %s ====\n\n%s\n", title, text)
	}
	return out.Bytes(), nil
}

func linkedPackages(root, platform string) ([]linkedPackage, error) {
	command := goCommand(root, platform, "list", "-deps", "-json=ImportPath,Dir,Standard,Module", mainPackage)
	command.Stderr = os.Stderr
	output, err := command.Output()
	if err != nil {
		return nil, fmt.Errorf("cannot list the packages for %s: %w", platform, err)
	}
	var packages []linkedPackage
	decoder := json.NewDecoder(bytes.NewReader(output))
	for decoder.More() {
		var p linkedPackage
		if err := decoder.Decode(&p); err != nil {
			return nil, fmt.Errorf("cannot read the packages for %s: %w", platform, err)
		}
		if p.Standard {
			goroot := strings.TrimSuffix(p.Dir, filepath.FromSlash("/src/"+p.ImportPath))
			p.Module = module{Path: "go", Dir: goroot}
		}
		packages = append(packages, p)
	}
	return packages, nil
}

// licenses returns the paths of the package's license files, by titles that do not depend on the machine. It searches
// every directory up to the module's root, because code that a module has copied keeps its own license.
func (p linkedPackage) licenses() (map[string]string, error) {
	if p.Module.Dir == "" {
		return nil, fmt.Errorf("package %s has no module directory; build without vendoring", p.ImportPath)
	}
	paths := make(map[string]string)
	for dir := p.Dir; strings.HasPrefix(dir, p.Module.Dir); dir = filepath.Dir(dir) {
		entries, err := os.ReadDir(dir)
		if err != nil {
			return nil, err
		}
		for _, entry := range entries {
			if isLicense(entry) {
				path := filepath.Join(dir, entry.Name())
				title := p.Module.Path + filepath.ToSlash(strings.TrimPrefix(path, p.Module.Dir))
				paths[title] = path
			}
		}
	}
	if len(paths) == 0 {
		return nil, fmt.Errorf("package %s has no license file in %s; check that it may be distributed", p.ImportPath, p.Module.Dir)
	}
	return paths, nil
}

func isLicense(entry os.DirEntry) bool {
	if entry.IsDir() || strings.HasSuffix(entry.Name(), ".go") {
		return false
	}
	return licenseName.MatchString(entry.Name())
}
