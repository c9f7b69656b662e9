package offline

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
)

// MaxLine is the maximum length of an input line in bytes, excluding the
// newline.
const MaxLine = 512 << 20

// Counts holds the number of problems read, and how many of them produced an
// error, or a result with warnings.
type Counts struct{ Problems, Failed, Warned int }

// Run reads one problem per line from r, and writes one result per line to w,
// in input order and as soon as each is ready. An invalid line, including one
// longer than [MaxLine], produces an error result and processing continues.
// Blank lines are skipped, and the final newline is optional.
//
// Run returns an error early if reading or writing fails, or if ctx is
// canceled. It checks ctx between lines.
func (s Solver) Run(ctx context.Context, r io.Reader, w io.Writer) (Counts, error) {
	var counts Counts
	in, out := lines{r: bufio.NewReaderSize(r, 1<<16), max: MaxLine}, bufio.NewWriterSize(w, 1<<16)
	encoder := json.NewEncoder(out)
	encoder.SetEscapeHTML(false)
	for {
		if err := ctx.Err(); err != nil {
			return counts, err
		}
		line, err := in.next()
		if err == io.EOF {
			return counts, nil
		}
		var result Result
		switch {
		case errors.Is(err, errTooLong):
			result.Err = err
		case err != nil:
			return counts, fmt.Errorf("cannot read the problems: %w", err)
		case len(bytes.TrimSpace(line)) == 0:
			continue
		default:
			result = s.line(line)
		}
		counts.Problems++
		if result.Err != nil {
			counts.Failed++
		} else if len(result.Warnings) > 0 {
			counts.Warned++
		}
		if err := encoder.Encode(result.line()); err != nil {
			return counts, fmt.Errorf("cannot write the results: %w", err)
		}
		if err := out.Flush(); err != nil {
			return counts, fmt.Errorf("cannot write the results: %w", err)
		}
	}
}

func (s Solver) line(line []byte) Result {
	p, err := Parse(line)
	if err != nil {
		return Result{ID: readID(line), Err: err}
	}
	result := Result{ID: &p.ID}
	if result.Results, result.Err = s.solve(p); result.Err == nil {
		result.Warnings = p.Warnings()
	}
	return result
}

var errTooLong = errors.New("the line is too long")

// lines reads lines of up to max bytes.
type lines struct {
	r   *bufio.Reader
	max int
	// skipping is set while the rest of a refused line is unread.
	skipping bool
}

// next returns errTooLong as soon as a line passes the limit, because the line may never end.
func (l *lines) next() ([]byte, error) {
	if err := l.skipRefused(); err != nil {
		return nil, err
	}
	var parts [][]byte // growing one slice would allocate five times the line's size
	size := 0
	for {
		part, err := l.r.ReadSlice('\n')
		continues := err == bufio.ErrBufferFull
		size += len(bytes.TrimSuffix(part, []byte("\n")))
		switch {
		case err != nil && err != io.EOF && !continues:
			return nil, err
		case size > l.max:
			l.skipping = continues
			return nil, fmt.Errorf("%w: it has more than %d bytes; split the problem", errTooLong, l.max)
		case continues:
			parts = append(parts, bytes.Clone(part))
		case err == io.EOF && size == 0:
			return nil, io.EOF
		default:
			return bytes.Join(append(parts, part), nil), nil
		}
	}
}

func (l *lines) skipRefused() error {
	for l.skipping {
		_, err := l.r.ReadSlice('\n')
		if err != bufio.ErrBufferFull {
			l.skipping = false
			return err
		}
	}
	return nil
}
