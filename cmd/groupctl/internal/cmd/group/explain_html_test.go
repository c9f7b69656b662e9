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
		t.Errorf("got %v", err)
	}
	if text, err := os.ReadFile(old); err != nil || string(text) != "what was there" {
		t.Errorf("the file has %q, %v", text, err)
	}
	if left, err := os.ReadDir(folder); err != nil || len(left) != 1 {
		t.Errorf("got files %v and error %v, want only the original", left, err)
	}
}
