package main

import (
	"fmt"
	"go/format"
	"maps"
	"regexp"
	"slices"
	"strings"
)

var importLine = regexp.MustCompile(`(?m)^\t(\w+) "(.+)"$`)

// importsOf returns the names of a snapshot's imports by path.
func importsOf(snapshot string) map[string]string {
	imports := map[string]string{}
	for _, match := range importLine.FindAllStringSubmatch(snapshot, -1) {
		imports[match[2]] = match[1]
	}
	return imports
}

// appendVersion returns snapshot with the given imports, and with a test for the assertions that it
// lacks. Each assertion is one line. Existing tests are never changed.
func appendVersion(snapshot, version string, imports map[string]string, assertions string) ([]byte, error) {
	recorded := layout.Replace(snapshot)
	var added strings.Builder
	for line := range strings.Lines(assertions) {
		if !strings.Contains(recorded, "\n"+layout.Replace(line)) {
			added.WriteString(line)
		}
	}
	if added.Len() == 0 {
		return []byte(snapshot), nil
	}
	test := "func TestAPIOf_" + regexp.MustCompile(`\W`).ReplaceAllString(version, "_") + "("
	if strings.Contains(snapshot, test) {
		return nil, fmt.Errorf("%s is already recorded with another API: give a new version", version)
	}
	header, rest, _ := strings.Cut(snapshot, "import (\n")
	_, tests, _ := strings.Cut(rest, ")\n")
	var out strings.Builder
	out.WriteString(header + "import (\n")
	for _, path := range slices.Sorted(maps.Keys(imports)) {
		fmt.Fprintf(&out, "\t%s %q\n", imports[path], path)
	}
	fmt.Fprintf(&out, ")\n%s\n%st *testing.T) {\n%s}\n", tests, test, &added)
	return format.Source([]byte(out.String()))
}

// layout removes the differences that gofmt introduces, which include line breaks in an interface type.
var layout = strings.NewReplacer(" ", "", "\t", "", "\n\t\t", ";", "{\n\t\t", "{", "\n\t}", "}")
