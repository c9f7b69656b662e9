package textfile

import (
	"context"
	"io"
	"os"
)

// Stdin is the path that means standard input.
const Stdin = "-"

// Open streams a file, or stdin if path is [Stdin], through [NewReader]. Opening and reading return
// when ctx is canceled, even if the file is an idle pipe or a terminal. The caller must close the
// result.
//
// Such system calls cannot be interrupted portably, so they run in a goroutine that ends when they
// return, or with the process.
func Open(ctx context.Context, path string, stdin io.Reader) (io.ReadCloser, error) {
	r, w := io.Pipe()
	stop := context.AfterFunc(ctx, func() { w.CloseWithError(ctx.Err()) })
	opened := make(chan error, 1)
	go func() {
		defer stop()
		source := stdin
		if path != Stdin {
			file, err := os.Open(path)
			if err != nil {
				opened <- err
				return
			}
			defer file.Close()
			source = file
		}
		opened <- nil
		_, err := io.Copy(w, NewReader(source))
		w.CloseWithError(err)
	}()
	select {
	case err := <-opened:
		if err != nil {
			return nil, err
		}
		return r, nil
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}
