package simulate

import (
	"archive/tar"
	"cmp"
	"compress/gzip"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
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

// During a deploy, members of two versions share a group, and either may lead. Each release is
// unpacked as a module with its own path, so that one binary can import all of them. That needs
// another go.mod, so the scenarios in testdata/versions run in a child process.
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
	for _, commit := range releasedCommits {
		module := "github.com/groupkit/release-" + commit
		for path, source := range sources[commit] {
			write(shared, filepath.Join(commit, path), strings.ReplaceAll(source, `"github.com/groupkit/groupkit/`, `"`+module+`/`))
		}
		write(shared, commit+"/go.mod", "module "+module+"\n\ngo 1.26.0\n") // it uses today's franz-go
		mod += fmt.Sprintf("\nrequire %s v0.0.0\nreplace %[1]s => %q\n", module, filepath.Join(shared, commit))
		if !slices.Contains(mixed, commit) {
			continue // only the packages that a test imports are compiled
		}
		// A tag such as v1.2.0 cannot be part of an identifier.
		identifier := strings.NewReplacer(".", "_", "-", "_").Replace(commit)
		placeholders := strings.NewReplacer("COMMIT", commit, "RELEASE", identifier)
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
