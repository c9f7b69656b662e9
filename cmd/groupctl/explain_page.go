package main

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/groupkit/groupkit/inspect"
	"github.com/groupkit/groupkit/inspect/explain"
	"github.com/groupkit/groupkit/inspect/explain/webpage"
)

// writePage writes the page of a diagnosis, with what could not be found out.
func (s *session) writePage(path string, reply inspect.Answer[explain.Diagnosis]) error {
	content := webpage.Content{Diagnosis: reply.Data}
	if reply.ClusterID != nil {
		content.ClusterID = *reply.ClusterID
	}
	for _, p := range append(reply.Errors[:len(reply.Errors):len(reply.Errors)], reply.Warnings...) {
		content.Missing = append(content.Missing, p.Message)
	}
	err := replaceFile(path, func(file *os.File) error { return webpage.Write(file, content) })
	if err != nil {
		s.exit = exitFailed
		return fmt.Errorf("cannot write --html: %w", err)
	}
	s.say("wrote the report to " + printable(path))
	return nil
}

// replaceFile writes a file that has its old content until all of the new one is on the disk.
// What is no ordinary file, such as a pipe, is written to.
func replaceFile(path string, write func(*os.File) error) error {
	target, mode, err := replaced(path)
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
	file, err := newBeside(target, mode)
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

// canReplace reports why replaceFile would fail, before there is anything to write.
func canReplace(path string) error {
	target, mode, err := replaced(path)
	if err != nil || mode.Type() != 0 {
		return err
	}
	file, err := newBeside(target, mode)
	if err != nil {
		return err
	}
	return errors.Join(file.Close(), os.Remove(file.Name()))
}

// replaced returns the file that a path stands for, behind symbolic links, and its mode.
func replaced(path string) (string, fs.FileMode, error) {
	target, err := filepath.EvalSymlinks(path)
	if errors.Is(err, fs.ErrNotExist) {
		return path, 0o666, nil // less the umask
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

// newBeside makes a new file in the same folder, from which it can be renamed in one step.
func newBeside(target string, mode fs.FileMode) (*os.File, error) {
	for n := os.Getpid(); ; n++ {
		name := filepath.Join(filepath.Dir(target), fmt.Sprintf(".groupctl-%d.tmp", n))
		file, err := os.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_EXCL, mode.Perm())
		if !errors.Is(err, fs.ErrExist) {
			return file, err
		}
	}
}
