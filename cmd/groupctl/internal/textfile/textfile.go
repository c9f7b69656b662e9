// Package textfile normalizes the encoding of all text that groupctl reads: client
// configurations, passwords, certificates, plan input and member logs.
//
// The result is UTF-8 without a byte-order mark, with "\n" line endings. The input can be:
//
//	UTF-8, with or without a mark
//	UTF-16 in either byte order, with or without a mark, as PowerShell 5 and Notepad save it
//	ISO-8859-1 (Latin-1), assumed for bytes that are not valid UTF-8
//	lines that end in LF, CR LF or CR
//
// UTF-32 is rejected with a specific error.
package textfile

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"unicode/utf8"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// MostBytes is the size limit for files that are read whole. It is far above the size of any
// configuration or key store.
const MostBytes = 4 << 20

// Read reads a whole text file of at most [MostBytes].
func Read(path string) (string, error) {
	content, err := ReadBytes(path)
	if err != nil {
		return "", err
	}
	return Decode(content)
}

// ReadBytes reads a whole file of at most [MostBytes], without decoding it.
func ReadBytes(path string) ([]byte, error) {
	if _, err := os.Stat(path); err != nil {
		return nil, err
	}
	file, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	content, err := io.ReadAll(io.LimitReader(file, MostBytes+1)) // a pipe has no size
	if err == nil && len(content) > MostBytes {
		err = fmt.Errorf("%s is too large: the limit is %d bytes", path, MostBytes)
	}
	return content, err
}

// Decode is [NewReader] for text that is already in memory.
func Decode(content []byte) (string, error) {
	text, err := io.ReadAll(NewReader(bytes.NewReader(content)))
	return string(text), err
}

// Latin1 decodes text as java.util.Properties does: each byte is an ISO-8859-1 character, even if
// the file was saved in UTF-8.
func Latin1(content []byte) string {
	letters := make([]rune, len(content))
	for i, b := range content {
		letters[i] = rune(b)
	}
	text, _ := Decode([]byte(string(letters))) // valid UTF-8 cannot fail
	return text
}

// NewReader returns a reader that decodes r. It reads ahead as little as possible, so lines from a
// pipe arrive as they are written.
func NewReader(r io.Reader) io.Reader { return &reader{source: bufio.NewReader(r)} }

type reader struct {
	source *bufio.Reader
	text   io.Reader // nil before the first Read
}

func (r *reader) Read(p []byte) (int, error) {
	if r.text == nil {
		text, err := decoded(r.source)
		if err != nil {
			return 0, err
		}
		r.text = text
	}
	return r.text.Read(p)
}

var errUTF32 = errors.New("the text is in UTF-32, which groupctl does not support; save it in UTF-8")

// decoded detects the encoding from the first bytes, and returns a reader that decodes it.
func decoded(source *bufio.Reader) (io.Reader, error) {
	start, err := source.Peek(1)
	// Wait for more bytes only if the first may start a byte-order mark or UTF-16, because a lone "\n" may be
	// all that a pipe has for a while.
	if err == nil && start[0] != '\n' {
		start, err = source.Peek(2)
	}
	if len(start) == 2 && (start[0] == 0 || start[0] >= 0xEF) {
		start, err = source.Peek(4)
	}
	if err != nil && err != io.EOF {
		return nil, err
	}
	order := unicode.LittleEndian
	switch {
	case bytes.HasPrefix(start, []byte{0xFF, 0xFE, 0, 0}), bytes.HasPrefix(start, []byte{0, 0, 0xFE, 0xFF}):
		return nil, errUTF32
	case bytes.HasPrefix(start, []byte{0xEF, 0xBB, 0xBF}):
		_, err := source.Discard(3)
		return transform.NewReader(source, new(plain)), err
	case bytes.HasPrefix(start, []byte{0xFE, 0xFF}), len(start) >= 2 && start[0] == 0 && start[1] != 0:
		order = unicode.BigEndian
	case bytes.HasPrefix(start, []byte{0xFF, 0xFE}), len(start) >= 2 && start[0] != 0 && start[1] == 0:
	default:
		return transform.NewReader(source, new(plain)), nil
	}
	utf16 := unicode.UTF16(order, unicode.UseBOM).NewDecoder()
	return transform.NewReader(source, transform.Chain(utf16, new(plain))), nil
}

// plain normalizes line endings to "\n", and decodes invalid UTF-8 as ISO-8859-1.
type plain struct{ afterCR bool }

func (p *plain) Reset() { p.afterCR = false }

func (p *plain) Transform(dst, src []byte, atEOF bool) (nDst, nSrc int, err error) {
	for nSrc < len(src) {
		letter, size := rune(src[nSrc]), 1
		if letter >= utf8.RuneSelf {
			if !atEOF && !utf8.FullRune(src[nSrc:]) {
				return nDst, nSrc, transform.ErrShortSrc
			}
			if r, n := utf8.DecodeRune(src[nSrc:]); r != utf8.RuneError || n > 1 {
				letter, size = r, n
			}
		}
		if nDst+utf8.RuneLen(letter) > len(dst) {
			return nDst, nSrc, transform.ErrShortDst
		}
		nSrc += size
		ended := p.afterCR
		p.afterCR = letter == '\r'
		switch {
		case letter == '\n' && ended: // the LF of CR LF
		case letter == '\r':
			dst[nDst] = '\n'
			nDst++
		default:
			nDst += utf8.EncodeRune(dst[nDst:], letter)
		}
	}
	return nDst, nSrc, nil
}
