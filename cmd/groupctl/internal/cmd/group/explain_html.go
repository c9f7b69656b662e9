package group

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/groupkit/groupkit/cmd/groupctl/internal/output"
	"github.com/groupkit/groupkit/cmd/groupctl/internal/session"
	"github.com/groupkit/groupkit/inspect"
	"github.com/groupkit/groupkit/inspect/explain"
	"github.com/groupkit/groupkit/inspect/explain/webpage"
)

// writeReport writes the HTML report of a diagnosis, including its errors and warnings.
func writeReport(s *session.Session, path string, reply inspect.Answer[explain.Diagnosis]) error {
	content := webpage.Content{Diagnosis: reply.Data}
	if reply.ClusterID != nil {
		content.ClusterID = *reply.ClusterID
	}
	for _, p := range append(reply.Errors[:len(reply.Errors):len(reply.Errors)], reply.Warnings...) {
		content.Missing = append(content.Missing, p.Message)
	}
	err := replaceFile(path, func(file *os.File) error { return webpage.Write(file, content) })
	if err != nil {
		return fmt.Errorf("cannot write --html: %w", err)
	}
	s.Say("wrote the report to " + output.Printable(path))
	return nil
}

// replaceFile replaces a regular file atomically. Other files, such as pipes, are written in place.
func replaceFile(path string, write func(*os.File) error) error {
	target, mode, err := resolveTarget(path)
	if err != nil {
		return err
	}
	if mode.Type() != 0 {
		file, err := os.OpenFile(path, os.O_WRONLY, 0)
		if err != nil {
			return err
		}
		return errors.Join(write(file), file.Close())
	}
	file, err := createTemporary(target, mode)
	if err != nil {
		return err
	}
	if err = errors.Join(write(file), file.Sync(), file.Close()); err == nil {
		err = os.Rename(file.Name(), target)
	}
	if err != nil {
		return errors.Join(err, os.Remove(file.Name()))
	}
	return nil
}

// canReplace returns the error that replaceFile would return for an unusable path.
func canReplace(path string) error {
	target, mode, err := resolveTarget(path)
	if err != nil || mode.Type() != 0 {
		return err
	}
	file, err := createTemporary(target, mode)
	if err != nil {
		return err
	}
	return errors.Join(file.Close(), os.Remove(file.Name()))
}

// resolveTarget follows symbolic links, and returns the target's path and mode.
func resolveTarget(path string) (string, fs.FileMode, error) {
	target, err := filepath.EvalSymlinks(path)
	if errors.Is(err, fs.ErrNotExist) {
		return path, 0o666, nil // before the umask
	}
	if err != nil {
		return path, 0, err
	}
	info, err := os.Stat(target)
	if err == nil && info.IsDir() {
		err = fmt.Errorf("%s is a directory; use a file name", path)
	}
	if err != nil {
		return path, 0, err
	}
	return target, info.Mode(), nil
}

// createTemporary creates a file in the target's directory, so that it can be renamed atomically.
func createTemporary(target string, mode fs.FileMode) (*os.File, error) {
	for n := os.Getpid(); ; n++ {
		name := filepath.Join(filepath.Dir(target), fmt.Sprintf(".groupctl-%d.tmp", n))
		file, err := os.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_EXCL, mode.Perm())
		if !errors.Is(err, fs.ErrExist) {
			return file, err
		}
	}
}
