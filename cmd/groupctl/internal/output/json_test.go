package output

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"math"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/groupkit/groupkit/inspect"
	"github.com/groupkit/groupkit/internal/testutil/slowtest"
)

// awkward has the values that encoding/json and its successor treat differently.
type awkward struct {
	Text     string
	Nil      []int
	Empty    []int
	NilMap   map[string]int
	Sorted   map[int32]struct{}
	Omitted  int `json:",omitempty"`
	Bytes    []byte
	Array    [2]byte
	Duration time.Duration
	Floats   []float64
	Raw      json.RawMessage
}

// largeReply is several megabytes of JSON, so that the encoder's buffer ends at many different places.
func largeReply() (reply inspect.Answer[[]awkward]) {
	for n := range 3000 {
		reply.Data = append(reply.Data, awkward{
			Text:   strings.Repeat("é<&\u202e\U000e0001\x7f\xff\u2028", n%40),
			Empty:  []int{},
			Sorted: map[int32]struct{}{2: {}, 10: {}, -1: {}},
			Bytes:  []byte{1}, Duration: time.Second,
			Floats: []float64{1e21, 1e-7, math.Copysign(0, -1)},
			Raw:    json.RawMessage(`{"b": [ ], "a": [1.0, "\u0041"]}`),
		})
	}
	return reply
}

type writerFunc func([]byte) (int, error)

func (f writerFunc) Write(p []byte) (int, error) { return f(p) }

func TestJSONIsStreamedWithTheBytesOfEncodingJSON(t *testing.T) {
	slowtest.SkipIfShort(t)
	reply := largeReply()
	var whole bytes.Buffer
	encoder := json.NewEncoder(&whole)
	encoder.SetEscapeHTML(false)
	encoder.SetIndent("", "  ")
	if err := encoder.Encode(envelope{Schema: "s", Data: reply.Data}); err != nil {
		t.Fatal(err)
	}

	var writes [][]byte
	err := WriteJSON(writerFunc(func(p []byte) (int, error) {
		writes = append(writes, bytes.Clone(p))
		return len(p), nil
	}), "s", reply, false)
	got, want := slices.Concat(writes...), escapeUnprintable(whole.Bytes())
	if err != nil || !bytes.Equal(got, want) {
		t.Fatalf("got the error %v and\n%.1000s\nwant\n%.1000s", err, got, want)
	}
	if len(writes) < 10 {
		t.Errorf("got %d bytes in %d writes, want at least 10 writes", len(got), len(writes))
	}
}

func TestJSONReportsAFailedWrite(t *testing.T) {
	full := errors.New("no space left")
	for name, c := range map[string]struct {
		reply inspect.Answer[[]awkward]
		room  int
	}{
		"small output": {},
		"first write":  {reply: largeReply()},
		"later write":  {reply: largeReply(), room: 1 << 20},
	} {
		err := WriteJSON(writerFunc(func(p []byte) (int, error) {
			if len(p) > c.room {
				return 0, full
			}
			c.room -= len(p)
			return len(p), nil
		}), "s", c.reply, false)
		if !errors.Is(err, full) || err.Error() != full.Error() {
			t.Errorf("%s: got the error %v, want %v", name, err, full)
		}
	}
}

func TestJSONReportsAValueThatItCannotEncode(t *testing.T) {
	if err := WriteJSON(io.Discard, "s", inspect.Answer[float64]{Data: math.NaN()}, false); err == nil {
		t.Error("got no error for NaN, want one")
	}
}
