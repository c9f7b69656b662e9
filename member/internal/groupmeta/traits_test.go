package groupmeta

import (
	"bytes"
	"reflect"
	"strings"
	"testing"

	"github.com/groupkit/groupkit/internal/memberbytes"
)

func parseTraits(data []byte) memberbytes.Traits {
	traits, _ := memberbytes.ParseTraits(data)
	return traits
}

func withPrefix(body string) []byte { return append(bytes.Clone(memberbytes.TraitsPrefix), body...) }

// Java's CooperativeStickyAssignor.memberData reads the user data as an int32 generation if the
// subscription has none, and ignores -1.
func TestTraitsStartWithAGenerationThatJavaIgnores(t *testing.T) {
	got, err := EncodeTraits(memberbytes.Traits{Capacity: 2})
	if want := "\xff\xff\xff\xffgk\x01" + `{"capacity":2}`; err != nil || string(got) != want {
		t.Errorf("got %q, %v; want %q", got, err, want)
	}
}

func TestInvalidUserDataHasNoTraits(t *testing.T) {
	for name, data := range map[string][]byte{
		"none":                   nil,
		"prefix only":            withPrefix(""),
		"other client":           []byte("sarama"),
		"sticky":                 {0, 0, 0, 0, 0xff, 0xff, 0xff, 0xff},
		"not JSON":               withPrefix("{"),
		"trailing bytes":         withPrefix(`{"capacity":2}x`),
		"negative capacity":      withPrefix(`{"capacity":-1}`),
		"huge capacity":          withPrefix(`{"capacity":1e999}`),
		"negative MaxPartitions": withPrefix(`{"maxPartitions":-1}`),
		"huge MaxPartitions":     withPrefix(`{"maxPartitions":3000000000}`),
		"negative MaxWeight":     withPrefix(`{"maxWeight":-0.1}`),
		"wrong type":             withPrefix(`{"labels":[1]}`),
		"deeply nested":          withPrefix(strings.Repeat("[", 15_000)),
		"too long":               withPrefix(`{"labels":{"a":"` + strings.Repeat("x", memberbytes.MaxTraits) + `"}}`),
	} {
		if got := parseTraits(data); !got.IsZero() {
			t.Errorf("%s: got %+v, want zero traits", name, got)
		}
	}
}

func FuzzTraits(f *testing.F) {
	data, _ := EncodeTraits(memberbytes.Traits{Capacity: 2, Labels: map[string]string{"a": "b"}, Draining: true})
	f.Add(data)
	f.Add(withPrefix(`{"capacity":1e308,"labels":{"`))
	f.Fuzz(func(t *testing.T, data []byte) {
		want := parseTraits(data)
		encoded, err := EncodeTraits(want)
		if err != nil && len(data) < memberbytes.MaxTraits/8 { // escaping can exceed the limit
			t.Fatalf("got %v for %+v, want it to be encoded", err, want)
		}
		if got := parseTraits(encoded); err == nil && len(want.Labels) > 0 && !reflect.DeepEqual(got, want) {
			t.Fatalf("got %+v after a round trip, want %+v", got, want)
		}
	})
}
