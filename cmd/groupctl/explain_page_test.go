package main

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
)

func TestExplainWritesAPage(t *testing.T) {
	folder := files(t, map[string]string{"old.html": "what was there", "kept.html": "what was there"})
	at := func(name string) string { return filepath.Join(folder, name) }
	if err := os.Symlink(at("old.html"), at("link.html")); err != nil {
		t.Fatal(err)
	}
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		fake := newCluster(t)
		for _, test := range []struct {
			group, file string
			code        int
			says, holds string
		}{
			{"workers", "new.html", exitFound, "wrote the report to " + at("new.html"), "<bdi>workers</bdi>"},
			{"workers", "link.html", exitFound, "wrote the report to", "<bdi>workers</bdi>"},
			{"nobody", "kept.html", exitNotFound, "does not exist", "what was there"},
			{"workers", "no/folder.html", exitUsage, "cannot write --html", ""},
			{"workers", ".", exitUsage, "is a directory; use a file name", ""},
		} {
			result := fake.run(t, "group", "explain", test.group, "--for", "1s", "--html", at(test.file))
			if result.code != test.code || !strings.Contains(result.stderr, test.says) {
				t.Errorf("%s: %+v", test.file, result)
			}
			if test.holds == "" {
				continue
			}
			if text, err := os.ReadFile(at(test.file)); err != nil || !strings.Contains(string(text), test.holds) {
				t.Errorf("%s has no %q: %v %s", test.file, test.holds, err, text)
			}
		}
	})
	if info, err := os.Lstat(at("link.html")); err != nil || info.Mode().Type() != os.ModeSymlink {
		t.Errorf("the link was replaced, and not the file that it names: %v, %v", info, err)
	}
	if info, err := os.Stat(at("old.html")); err != nil || info.Mode() != 0o600 {
		t.Errorf("the file has another mode: %v, %v", info, err)
	}
	onlyFiles(t, folder, 4)
}

// TestAFileIsReplacedWhole keeps what was there if the new content fails halfway.
func TestAFileIsReplacedWhole(t *testing.T) {
	folder := files(t, map[string]string{"old": "what was there"})
	old := filepath.Join(folder, "old")
	failure := errors.New("the disk is full")
	err := replaceFile(old, func(file *os.File) error {
		_, err := file.WriteString("half of it")
		return errors.Join(err, failure)
	})
	if !errors.Is(err, failure) {
		t.Errorf("got %v", err)
	}
	if text, err := os.ReadFile(old); err != nil || string(text) != "what was there" {
		t.Errorf("the file has %q, %v", text, err)
	}
	onlyFiles(t, folder, 1)
}

func onlyFiles(t *testing.T, folder string, n int) {
	t.Helper()
	if left, err := os.ReadDir(folder); err != nil || len(left) != n {
		t.Errorf("want %d files, and there are %v, %v", n, left, err)
	}
}
