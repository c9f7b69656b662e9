package textfile

import (
	"bufio"
	"errors"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/iotest"
	"unicode/utf16"
)

// utf16Of encodes text as UTF-16, little-endian if lowFirst is true.
func utf16Of(text string, lowFirst bool) string {
	var b strings.Builder
	for _, unit := range utf16.Encode([]rune(text)) {
		if lowFirst {
			b.WriteString(string([]byte{byte(unit), byte(unit >> 8)}))
		} else {
			b.WriteString(string([]byte{byte(unit >> 8), byte(unit)}))
		}
	}
	return b.String()
}

// saved returns text in each supported encoding and line ending.
func saved(text string) map[string]string {
	return map[string]string{
		"UTF-8":                             text,
		"UTF-8 with a mark":                 "\xEF\xBB\xBF" + text,
		"UTF-16, low byte first, a mark":    "\xFF\xFE" + utf16Of(text, true),
		"UTF-16, high byte first, a mark":   "\xFE\xFF" + utf16Of(text, false),
		"lines end in CR LF":                strings.ReplaceAll(text, "\n", "\r\n"),
		"lines end in CR":                   strings.ReplaceAll(text, "\n", "\r"),
		"UTF-16 with a mark and with CR LF": "\xFF\xFE" + utf16Of(strings.ReplaceAll(text, "\n", "\r\n"), true),
	}
}

func TestAllEncodingsDecodeToTheSameText(t *testing.T) {
	const text = "first=päßwörd ☕ 😀\n\n  second\tline\n"
	for name, content := range saved(text) {
		t.Run(name, func(t *testing.T) {
			got, err := Decode([]byte(content))
			if err != nil || !slices.Equal(Lines(got), strings.Split(text, "\n")) {
				t.Errorf("got %q, %v; want the lines of %q", got, err, text)
			}
			slow, err := io.ReadAll(NewReader(iotest.OneByteReader(strings.NewReader(content))))
			if err != nil || string(slow) != got {
				t.Errorf("byte by byte: got %q, %v; want %q", slow, err, got)
			}
		})
	}
}

func TestEncodingsWithNULAreRejectedByName(t *testing.T) {
	for _, content := range []string{"\xFF\xFE\x00\x00a\x00\x00\x00", "\x00\x00\xFE\xFF\x00\x00\x00a", utf16Of("a=1", true), utf16Of("a=1", false)} {
		stream := func(content []byte) (string, error) {
			text, err := io.ReadAll(Strict(NewReader(strings.NewReader(string(content)))))
			return string(text), err
		}
		for _, decode := range []func([]byte) (string, error){Decode, DecodeProperties, stream} {
			if got, err := decode([]byte(content)); err == nil || !strings.Contains(err.Error(), "UTF-32, or UTF-16 without") {
				t.Errorf("%q: got %q, %v; want an error that names the encodings", content, got, err)
			}
		}
	}
}

func TestEncodingsOtherThanUTF8AreRejectedByName(t *testing.T) {
	for content, want := range map[string]error{
		"m\xFCnchen\n": ErrNotUTF8, "caf\xE9": ErrNotUTF8, "\xEF\xBB\xBFm\xFCnchen": ErrNotUTF8, "münchen ☕": nil,
	} {
		_, whole := Decode([]byte(content))
		_, streamed := io.ReadAll(Strict(NewReader(iotest.OneByteReader(strings.NewReader(content)))))
		if !errors.Is(whole, want) || !errors.Is(streamed, want) {
			t.Errorf("%q: got %v, and %v from a stream, want %v", content, whole, streamed, want)
		}
	}
}

func TestALineArrivesBeforeTheNextIsWritten(t *testing.T) {
	in, out := io.Pipe()
	defer out.Close()
	lines := bufio.NewReader(Strict(NewReader(in)))
	for _, line := range []string{"{}\r\n", "\n", "ä\n"} {
		go func() { _, _ = io.WriteString(out, line) }()
		if got, err := lines.ReadString('\n'); err != nil || got != line {
			t.Errorf("got %q, %v; want the line %q", got, err, line)
		}
	}
}

func TestLargeFilesAreRejected(t *testing.T) {
	path := filepath.Join(t.TempDir(), "large")
	if err := os.WriteFile(path, make([]byte, MostBytes+1), 0o600); err != nil {
		t.Fatal(err)
	}
	if _, err := Read(path); err == nil {
		t.Error("Read accepted a file above MostBytes, want an error")
	}
}
