package textfile

import (
	"errors"
	"io/fs"
	"os"
	"strings"
	"sync"
)

// A Rereader reads files that may be renewed while groupctl runs. It reads a regular file each time, and anything
// else, such as a pipe or standard input, only once. The zero value is ready to use, and safe for concurrent use.
type Rereader struct {
	sources sync.Map // path to func() ([]byte, error)
}

// Read is like the function [Read].
func (r *Rereader) Read(path string) (string, error) {
	content, err := r.ReadBytes(path)
	if err != nil {
		return "", err
	}
	return Decode(content)
}

// ReadBytes is like the function [ReadBytes]. The caller must not change the result.
func (r *Rereader) ReadBytes(path string) ([]byte, error) {
	source, known := r.sources.Load(path)
	if !known {
		source, _ = r.sources.LoadOrStore(path, sourceOf(path))
	}
	return source.(func() ([]byte, error))()
}

func sourceOf(path string) func() ([]byte, error) {
	if isStream(path) {
		return sync.OnceValues(func() ([]byte, error) { return ReadBytes(path) })
	}
	return func() ([]byte, error) {
		if isStream(path) { // it could block forever
			return nil, &fs.PathError{Op: "read", Path: path, Err: errors.New("no longer a regular file")}
		}
		return ReadBytes(path)
	}
}

// isStream reports whether reading path may consume its content. On macOS, that includes the descriptor of a regular file.
func isStream(path string) bool {
	if path == "/dev/stdin" || strings.HasPrefix(path, "/dev/fd/") {
		return true
	}
	info, err := os.Stat(path)
	return err == nil && !info.Mode().IsRegular()
}
