package memberbytes

import (
	"fmt"
	"strings"
	"testing"
)

// These bytes are a wire format that later versions must be able to read.
func TestPauseWireFormat(t *testing.T) {
	for name, c := range map[string]struct {
		got  []byte
		want string
	}{
		"a member without traits":           {AddAble(nil, -1), "\xff\xff\xff\xffgk\x01" + `{"pauses":1}`},
		"in cooperative-sticky":             {AddAble(nil, 7), "\x00\x00\x00\x07gk\x01" + `{"pauses":1}`},
		"a member with traits":              {AddAble([]byte("\xff\xff\xff\xffgk\x01"+`{"capacity":2}`), -1), "\xff\xff\xff\xffgk\x01" + `{"capacity":2,"pauses":1}`},
		"request":                           {PauseNote{Asks: PauseVersion}.Encode(), "\xff\xff\xff\xffgk\x01" + `{"pause":1}`},
		"response":                          {PauseAnswer{Leader: "a", Paused: true}.Encode(), "gk\x01" + `{"leader":"a","paused":true}`},
		"response with unsupported members": {PauseAnswer{Leader: "a", Unable: []string{"b"}}.Encode(), "gk\x01" + `{"leader":"a","paused":false,"unable":["b"]}`},
	} {
		if string(c.got) != c.want {
			t.Errorf("%s: got %q, want %q", name, c.got, c.want)
		}
	}
}

func TestParsePauseNote(t *testing.T) {
	const prefix = "\xff\xff\xff\xffgk\x01"
	for data, want := range map[string]PauseNote{
		string(AddAble(nil, 7)):                     {Able: 1},
		string(AddAble(nil, -1)):                    {Able: 1},
		prefix + `{"capacity":2,"pauses":1}`:        {Able: 1},
		prefix + `{"pause":1}`:                      {Asks: 1},
		prefix + `{"pauses":2,"pause":3,"more":{}}`: {Able: 2, Asks: 3},
		prefix + `{"capacity":2}`:                   {},
		prefix + `{"pauses":"1"}`:                   {},
		prefix:                                      {},
		"":                                          {},
		"\x00\x00\x00\x07":                          {},
		"sarama has its own":                        {},
		prefix + `{"pauses":1` + strings.Repeat(" ", MaxTraits) + "}": {},
	} {
		if got := ParsePauseNote([]byte(data)); got != want {
			t.Errorf("%.40q: got %+v, want %+v", data, got, want)
		}
	}
}

// Leaders from the first release must read the same traits, and tools must not show traits for a
// member without any.
func TestAddAblePreservesTraits(t *testing.T) {
	if traits, ok := ParseTraits(AddAble(nil, -1)); ok {
		t.Errorf("got traits %+v, want none", traits)
	}
	with := append(append([]byte{}, TraitsPrefix...), `{"capacity":2,"labels":{"a":"}"}}`...)
	if traits, ok := ParseTraits(AddAble(with, -1)); !ok || traits.Capacity != 2 || traits.Labels["a"] != "}" {
		t.Errorf("got %+v, want capacity 2 and the original label", traits)
	}
	full := append(append([]byte{}, TraitsPrefix...), `{"labels":{"a":"`+strings.Repeat("x", MaxTraits-7-19)+`"}}`...)
	if got := AddAble(full, -1); string(got) != string(full) {
		t.Errorf("traits at the size limit: want %d bytes unchanged, got %d", len(full), len(got))
	}
}

func TestParsePauseAnswer(t *testing.T) {
	for _, data := range []string{"", "gk\x01", "gk\x01{}", `{"paused":true}`, "gk\x01" + `{"leader":"a","reason":"announced"}`} {
		if answer, ok := ParsePauseAnswer([]byte(data)); ok {
			t.Errorf("ParsePauseAnswer(%q) = %+v, true; want false", data, answer)
		}
	}
	want := PauseAnswer{Leader: "a", Paused: true, Unable: []string{"b"}}
	if got, ok := ParsePauseAnswer(want.Encode()); !ok || fmt.Sprint(got) != fmt.Sprint(want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
}
