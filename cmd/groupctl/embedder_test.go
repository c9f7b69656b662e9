package main

import (
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/groupkit/groupkit/internal/testutil/slowtest"
)

// A program that imports the library neither compiles nor downloads the modules that only groupctl
// needs. It reads only their go.mod files.
func TestImportersDoNotDependOnGroupctlModules(t *testing.T) {
	slowtest.SkipIfShort(t)
	if _, err := exec.LookPath("go"); err != nil {
		t.Skip("a test binary that was built elsewhere cannot run the go command:", err)
	}
	needed := []string{
		"github.com/groupkit/groupkit", "github.com/klauspost/compress", "github.com/pierrec/lz4/v4",
		"github.com/twmb/franz-go", "github.com/twmb/franz-go/pkg/kmsg",
	}
	checkout, err := filepath.Abs("../..")
	if err != nil {
		t.Fatal(err)
	}
	sums, err := os.ReadFile(filepath.Join(checkout, "go.sum"))
	if err != nil {
		t.Fatal(err)
	}
	folder := files(t, map[string]string{
		"go.mod": "module example.org/program\n\ngo 1.27.0\n\nrequire github.com/groupkit/groupkit v0.0.0\n\nreplace github.com/groupkit/groupkit => " + strconv.Quote(checkout) + "\n",
		"go.sum": string(sums),
		"main.go": "package main\n\nimport (\n\t_ \"github.com/groupkit/groupkit/assign\"\n\t_ \"github.com/groupkit/groupkit/inspect\"\n" +
			"\t_ \"github.com/groupkit/groupkit/member\"\n)\n\nfunc main() {}\n",
	})
	cache, err := exec.Command("go", "env", "GOMODCACHE").Output()
	if err != nil {
		t.Fatal(err)
	}
	// The program's module cache starts empty, and uses the local cache as its proxy.
	cachePath := filepath.ToSlash(strings.TrimSpace(string(cache)))
	downloads := t.TempDir()
	list := exec.Command("go", "list", "-deps", "-f", "{{with .Module}}{{.Path}}{{end}}", ".")
	list.Dir = folder
	list.Env = append(os.Environ(), "GOFLAGS=-mod=mod -modcacherw", "GOWORK=off", "GOSUMDB=off", "GOMODCACHE="+downloads,
		"GOPROXY=file:///"+strings.TrimPrefix(cachePath, "/")+"/cache/download")
	var complaints strings.Builder
	list.Stderr = &complaints
	out, err := list.Output()
	if err != nil {
		t.Fatalf("go list: %v\n%s", err, &complaints)
	}
	compiled := slices.DeleteFunc(strings.Split(string(out), "\n"), func(module string) bool {
		return module == "" || module == "example.org/program"
	})
	slices.Sort(compiled)
	if compiled = slices.Compact(compiled); !slices.Equal(compiled, needed) {
		t.Errorf("got compiled modules %q, want %q", compiled, needed)
	}
	var downloaded []string
	root := filepath.Join(downloads, "cache", "download")
	err = filepath.WalkDir(root, func(path string, _ fs.DirEntry, err error) error {
		if filepath.Ext(path) == ".zip" {
			module, _, _ := strings.Cut(filepath.ToSlash(strings.TrimPrefix(path, root+string(filepath.Separator))), "/@v/")
			downloaded = append(downloaded, module)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	if needed = needed[1:]; !slices.Equal(downloaded, needed) { // the first is the checkout
		t.Errorf("got downloaded modules %q, want %q", downloaded, needed)
	}
}
