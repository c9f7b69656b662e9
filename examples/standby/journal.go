package main

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/groupkit/groupkit/examples/internal/checkpoint"
)

// A change is a line of a journal: a claim of the partition if it has a Fence, and otherwise a counted batch.
type change struct {
	Writer    string   `json:"writer"`
	Fence     int64    `json:"fence,omitempty"`
	Keys      [][]byte `json:"keys,omitempty"`
	Next      int64    `json:"next,omitempty"`      // the offset after the batch
	Timestamp *int64   `json:"timestamp,omitempty"` // of the batch's last record, in Unix milliseconds
}

// A journal is a partition's append-only file, which the processes of one machine share. It lets the example run
// without a database, and is neither flushed to disk nor compacted. examples/stateful has a store for production.
type journal struct {
	path       string
	position   int64         // of the first unread line
	loadDelay  time.Duration // simulates a large state; 0 after the first read
	writeDelay time.Duration
}

func newJournal(dir string, k key, loadDelay, writeDelay time.Duration) *journal {
	name := fmt.Sprintf("%s-%x-%d", k.Topic, k.topicID, k.Number)
	return &journal{path: filepath.Join(dir, name), loadDelay: loadDelay, writeDelay: writeDelay}
}

// claimCluster ties the journal's directory to the first cluster that uses it.
func (j *journal) claimCluster(id string) error {
	dir := filepath.Dir(j.path)
	name := url.QueryEscape(id) + ".cluster"
	claims, err := fs.Glob(os.DirFS(dir), "*.cluster")
	if err != nil {
		return err
	}
	if len(claims) > 0 && !slices.Contains(claims, name) {
		return fmt.Errorf("%w; to count from zero, choose another directory with -store", checkpoint.ErrOtherCluster)
	}
	return os.WriteFile(filepath.Join(dir, name), nil, 0o600)
}

func (j *journal) append(ctx context.Context, c change) error {
	if err := sleep(ctx, j.writeDelay); err != nil {
		return err
	}
	line, err := json.Marshal(c)
	if err != nil {
		return err
	}
	file, err := os.OpenFile(j.path, os.O_WRONLY|os.O_APPEND|os.O_CREATE, 0o600)
	if err != nil {
		return err
	}
	// The separator invalidates the line of a failed write, even if that lacks only its newline.
	_, err = fmt.Fprintf(file, "#\n%s\n", line)
	return errors.Join(err, file.Close())
}

// read calls apply for each change since the last call.
func (j *journal) read(ctx context.Context, apply func(change)) error {
	if err := sleep(ctx, j.loadDelay); err != nil {
		return err
	}
	j.loadDelay = 0
	file, err := os.Open(j.path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	defer file.Close()
	if _, err := file.Seek(j.position, io.SeekStart); err != nil {
		return err
	}
	lines := bufio.NewReader(file)
	for ctx.Err() == nil {
		line, err := lines.ReadBytes('\n')
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return err
		}
		j.position += int64(len(line))
		var c change
		if json.Unmarshal(line, &c) == nil { // otherwise the line is a separator, or its write never completed
			apply(c)
		}
	}
	return ctx.Err()
}
