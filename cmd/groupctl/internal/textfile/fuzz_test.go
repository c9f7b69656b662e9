package textfile

import (
	"bytes"
	"encoding/binary"
	"io"
	"strings"
	"testing"
	"testing/iotest"
	"unicode/utf16"
	"unicode/utf8"

	"github.com/groupkit/groupkit/internal/testutil/fuzztest"
)

// Any bytes give UTF-8 without CR, however they arrive, and that text survives each supported encoding.
func FuzzDecode(f *testing.F) {
	for _, seed := range []string{"user=ren\u00e9 \U0001F600\n", "user=ren\xe9\r", "\xef\xbb\xbfa=1\r\nb=2\r\n", "\xff\xfea\x00\r\x00\n\x00", "\x00a\xd8\x3d\xde\x00", "\xff\xfe\x00\x00a\x00\x00\x00"} {
		f.Add([]byte(seed))
	}
	f.Fuzz(func(t *testing.T, content []byte) {
		var text string
		var err error
		fuzztest.Bounded(t, len(content), func() { text, err = Decode(content) })
		if !utf8.ValidString(text) || strings.Contains(text, "\r") {
			t.Fatalf("got %q, want valid UTF-8 without CR", text)
		}
		if got, gotErr := io.ReadAll(NewReader(iotest.OneByteReader(bytes.NewReader(content)))); string(got) != text || gotErr != err {
			t.Fatalf("got %q, %v byte by byte, want %q, %v", got, gotErr, text, err)
		}
		want := "#" + text // a leading NUL would make UTF-16 look like UTF-32
		marked := "\ufeff" + strings.ReplaceAll(want, "\n", "\r\n")
		var little, big []byte
		for _, unit := range utf16.Encode([]rune(marked)) {
			little, big = binary.LittleEndian.AppendUint16(little, unit), binary.BigEndian.AppendUint16(big, unit)
		}
		for _, encoded := range [][]byte{[]byte(marked), little, big} {
			if got, err := Decode(encoded); got != want || err != nil {
				t.Errorf("got %q, %v from %q, want %q", got, err, encoded, want)
			}
		}
	})
}
