package simulate

import (
	"archive/tar"
	"cmp"
	"compress/gzip"
	"encoding/json"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// releasedCommits are hashes or tags. Each has an archive in testdata/versions, because a checkout may lack the
// history. It holds package member and the packages that it imports, without their tests. The latest
// release comes last; the others are mixed in only by `make full`.
var releasedCommits = []string{"153a1e2", "59eaf87", "b3276e33", "55ba338f", "be254bb6", "aacd1e87", "fc8c733c", "64e7f8d4", "26b1b8a6", "fa8742f0", "eab34122", "21e6554d"}

// statelessCommits are the releases without RunPartitions, warm-ups, JoinData and Plan.Data.
var statelessCommits = releasedCommits[:2]

// commitsWithoutTransact are the releases without package transact.
var commitsWithoutTransact = releasedCommits[:3]

const (
	franzGo       = "github.com/twmb/franz-go"
	releasePrefix = "github.com/groupkit/release-" // of the modules that the test creates
)

// copiedPackages are the directories of franz-go that the releases do not share with the current code: kgo, its
// internal packages, and kadm, which some releases pass a client to.
var copiedPackages = []string{"pkg/kgo", "pkg/internal", "pkg/kadm"}

// During a deploy, members of two versions share a group, and either may lead. Each release is
// unpacked as a module with its own path, so that one binary can import all of them. That needs
// another go.mod, so the scenarios in testdata/versions run in a child process.
//
// The releases use the kgo package that the latest of them was tested with, as its users do. If today's differs,
// that package becomes such a module too.
func TestMembersOfTwoVersionsShareAGroup(t *testing.T) {
	// A fixed path for the sources lets Go cache the build. Concurrent runs share it, so writes are atomic.
	shared, private := filepath.Join(os.Getenv("GROUPKIT_SIMULATE"), "releases"), t.TempDir()
	write := func(dir, name, content string) string {
		t.Helper()
		path := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			t.Fatal(err)
		}
		temporary := fmt.Sprintf("%s.%d", path, os.Getpid())
		if err := cmp.Or(os.WriteFile(temporary, []byte(content), 0o644), os.Rename(temporary, path)); err != nil {
			t.Fatal(err)
		}
		return path
	}
	read := func(path string) string {
		t.Helper()
		content, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		return string(content)
	}
	here, err := os.Getwd()
	if err != nil {
		t.Fatal(err)
	}

	sources := map[string]map[string]string{}
	for _, commit := range releasedCommits {
		sources[commit] = unpack(t, "testdata/versions/"+commit+".tar.gz")
	}
	// 153a1e2 holds a sync.Mutex across a request, which stops the virtual clock: see doc.go.
	for path, source := range sources["153a1e2"] {
		sources["153a1e2"][path] = strings.ReplaceAll(source, "committing sync.Mutex", "committing requestLock")
	}
	sources["153a1e2"]["member/requestlock.go"] = sources["59eaf87"]["member/requestlock.go"]
	sources["59eaf87"]["export/export.go"] = `package export
		import "github.com/groupkit/groupkit/internal/memberbytes"
		var ReadFence, RestoreNotes, ParsePauseNote = memberbytes.ReadFence, memberbytes.RestoreNotes, memberbytes.ParsePauseNote`

	mixed := sized(releasedCommits[len(releasedCommits)-1:], releasedCommits)
	mod := read("go.mod")
	added := map[string]string{filepath.Join(here, "together_test.go"): filepath.Join(here, "testdata/versions/together_test.go")}
	added[filepath.Join(here, "together_transact_test.go")] = filepath.Join(here, "testdata/versions/transact_test.go")
	addModule := func(name string, files map[string]string, imports *strings.Replacer) {
		for path, source := range files {
			write(shared, filepath.Join(name, path), imports.Replace(source))
		}
		write(shared, name+"/go.mod", "module "+releasePrefix+name+"\n\ngo 1.26.0\n") // it uses today's dependencies
		mod += fmt.Sprintf("\nrequire %s v0.0.0\nreplace %[1]s => %q\n", releasePrefix+name, filepath.Join(shared, name))
	}

	version := testedFranzGo(t, sources[releasedCommits[len(releasedCommits)-1]])
	releasedFranzGo, copyName := franzGo, "franz-go-"+strings.ReplaceAll(version, ".", "-")
	if !strings.Contains(mod, franzGo+" "+version+"\n") {
		releasedFranzGo = releasePrefix + copyName
	}
	var franzGoImports []string
	for _, dir := range copiedPackages {
		franzGoImports = append(franzGoImports, `"`+franzGo+"/"+dir, `"`+releasedFranzGo+"/"+dir)
	}
	if releasedFranzGo != franzGo {
		addModule(copyName, copyFranzGo(t, version), strings.NewReplacer(franzGoImports...))
	}
	releasedKgo := releasedFranzGo + "/pkg/kgo"
	t.Logf("the releases use the kgo package of franz-go %s", version)
	connector := strings.ReplaceAll(read("testdata/versions/kgo_test.go"), "RELEASED_KGO", releasedKgo)
	added[filepath.Join(here, "together_kgo_test.go")] = write(shared, "kgo_test.go", connector)

	for _, commit := range releasedCommits {
		ownImports := []string{`"github.com/groupkit/groupkit/`, `"` + releasePrefix + commit + "/"}
		addModule(commit, sources[commit], strings.NewReplacer(slices.Concat(ownImports, franzGoImports)...))
		if !slices.Contains(mixed, commit) {
			continue // only the packages that a test imports are compiled
		}
		// A tag such as v1.2.0 cannot be part of an identifier.
		identifier := strings.NewReplacer(".", "_", "-", "_").Replace(commit)
		placeholders := strings.NewReplacer("RELEASED_KGO", releasedKgo, "COMMIT", commit, "RELEASE", identifier)
		adapt := func(name string) {
			adapter := name + identifier + "_test.go"
			added[filepath.Join(here, adapter)] = write(shared, adapter, placeholders.Replace(read("testdata/versions/"+name+"_test.go")))
		}
		adapt("release")
		if !slices.Contains(statelessCommits, commit) {
			adapt("stateful")
		}
		if !slices.Contains(commitsWithoutTransact, commit) {
			adapt("transact_release")
		}
	}
	overlay, err := json.Marshal(map[string]map[string]string{"Replace": added})
	if err != nil {
		t.Fatal(err)
	}
	write(private, "go.sum", read("go.sum"))
	output, err := exec.Command("go", "test", "-mod=mod", "-modfile="+write(private, "go.mod", mod), "-overlay="+write(private, "overlay.json", string(overlay)),
		"-tags=synctests", "-vet=off", "-count=1", "-timeout=15m", "-v", "-run=^TestTogether", ".").CombinedOutput()
	if t.Logf("%s", output); err != nil {
		t.Fatal(err)
	}
	for _, commit := range mixed {
		want := "--- PASS: TestTogether/" + commit + " "
		if !slices.Contains(statelessCommits, commit) {
			want = "--- PASS: TestTogether/" + commit + "/stateful "
		}
		if !strings.Contains(string(output), want) {
			t.Errorf("the output lacks %q", want)
		}
	}
}

// testedFranzGo returns the version of franz-go that a release requires. Its archive has no go.mod.
func testedFranzGo(t *testing.T, release map[string]string) string {
	t.Helper()
	const file = "internal/kgox/check.go"
	match := regexp.MustCompile(`testedVersion += "(.+)"`).FindStringSubmatch(release[file])
	if match == nil {
		t.Fatalf("%s of the latest release has no testedVersion, want the version of franz-go that it requires", file)
	}
	return match[1]
}

// copyFranzGo returns the sources of copiedPackages by their paths. kadm is a module of its own, in today's version.
func copyFranzGo(t *testing.T, version string) map[string]string {
	t.Helper()
	files := moduleSources(t, t.TempDir(), franzGo+"@"+version) // outside this module, so that its go.sum stays
	for path, source := range moduleSources(t, ".", franzGo+"/pkg/kadm") {
		files["pkg/kadm/"+path] = source
	}
	maps.DeleteFunc(files, func(path, _ string) bool {
		return !slices.ContainsFunc(copiedPackages, func(dir string) bool { return strings.HasPrefix(path, dir+"/") })
	})
	return files
}

// moduleSources runs go mod download in dir, and returns the module's Go files by their paths, without tests.
func moduleSources(t *testing.T, dir, query string) map[string]string {
	t.Helper()
	download := exec.Command("go", "mod", "download", "-json", query)
	download.Dir = dir
	output, err := download.Output()
	var module struct{ Dir string }
	if err := cmp.Or(err, json.Unmarshal(output, &module)); err != nil {
		t.Fatalf("cannot download %s: %v\n%s", query, err, output)
	}
	files := make(map[string]string)
	root := os.DirFS(module.Dir)
	err = fs.WalkDir(root, ".", func(path string, _ fs.DirEntry, err error) error {
		isSource := strings.HasSuffix(path, ".go") && !strings.HasSuffix(path, "_test.go")
		if err != nil || !isSource {
			return err
		}
		content, err := fs.ReadFile(root, path)
		files[path] = string(content)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return files
}

// unpack returns the files of an archive by their paths.
func unpack(t *testing.T, name string) map[string]string {
	t.Helper()
	file, err := os.Open(name)
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	unzipped, err := gzip.NewReader(file)
	if err != nil {
		t.Fatal(err)
	}
	files := make(map[string]string)
	for archive := tar.NewReader(unzipped); ; {
		header, err := archive.Next()
		if err == io.EOF {
			return files
		}
		if err != nil {
			t.Fatal(err)
		}
		if header.Typeflag != tar.TypeReg {
			continue
		}
		content, err := io.ReadAll(archive)
		if err != nil {
			t.Fatal(err)
		}
		files[header.Name] = string(content)
	}
}
