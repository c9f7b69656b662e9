package main

import (
	"os"
	"strings"
	"testing"
	"testing/fstest"
)

// writeProgram writes a groupctl that links the module "licensed", and on Windows also "unlicensed".
func writeProgram(t *testing.T) (root string) {
	t.Helper()
	files := fstest.MapFS{}
	for name, text := range map[string]string{
		"go.mod": `module example.com/program
go 1.27
require example.com/licensed v0.0.0
require example.com/unlicensed v0.0.0
replace example.com/licensed => ./licensed
replace example.com/unlicensed => ./unlicensed`,
		"LICENSE":                      "our license",
		"cmd/groupctl/main.go":         `package main; import _ "example.com/licensed/copied"`,
		"cmd/groupctl/main_windows.go": `package main; import _ "example.com/unlicensed"`,
		"licensed/go.mod":              "module example.com/licensed",
		"licensed/LICENSE":             "their license",
		"licensed/NOTICE.txt":          "their notice",
		"licensed/copied/COPYING":      "the license of copied code",
		"licensed/copied/license.go":   `package copied; import _ "net"`, // which imports a package that Go vendors
		"licensed/unused/LICENSE":      "the license of unused code",
		"unlicensed/go.mod":            "module example.com/unlicensed",
		"unlicensed/code.go":           "package unlicensed",
	} {
		files[name] = &fstest.MapFile{Data: []byte(text + "\n")}
	}
	root = t.TempDir()
	if err := os.CopyFS(root, files); err != nil {
		t.Fatal(err)
	}
	return root
}

func TestLicensesCoverTheLinkedPackages(t *testing.T) {
	root := writeProgram(t)
	licenses, err := linkedLicenses(root, "linux/amd64")
	if err != nil {
		t.Fatal(err)
	}
	for text, want := range map[string]int{
		"our license":                1,
		"their license":              1,
		"their notice":               1,
		"the license of copied code": 1,
		"==== go/LICENSE ====":       1,
		"the license of unused code": 0,
		"package copied":             0,
		root:                         0,
	} {
		if got := strings.Count(string(licenses), text); got != want {
			t.Errorf("got %q %d times, want %d", text, got, want)
		}
	}
}

func TestLicensesAreRequired(t *testing.T) {
	_, err := linkedLicenses(writeProgram(t), "windows/amd64")
	const want = "example.com/unlicensed has no license file"
	if err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("got the error %v, want %q", err, want)
	}
}
