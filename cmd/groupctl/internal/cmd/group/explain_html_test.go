package group

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
)

func TestReplaceFileIsAtomic(t *testing.T) {
	folder := t.TempDir()
	old := filepath.Join(folder, "old")
	if err := os.WriteFile(old, []byte("what was there"), 0o600); err != nil {
		t.Fatal(err)
	}
	failure := errors.New("the disk is full")
	err := replaceFile(old, func(file *os.File) error {
		_, err := file.WriteString("half of it")
		return errors.Join(err, failure)
	})
	if !errors.Is(err, failure) {
		t.Errorf("got error %v, want %v", err, failure)
	}
	if text, err := os.ReadFile(old); err != nil || string(text) != "what was there" {
		t.Errorf("got %q and error %v, want the original content", text, err)
	}
	if left, err := os.ReadDir(folder); err != nil || len(left) != 1 {
		t.Errorf("got files %v and error %v, want only the original", left, err)
	}
}
