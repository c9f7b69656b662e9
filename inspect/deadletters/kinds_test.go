package deadletters

import (
	"fmt"
	"slices"
	"testing"
	"time"
)

func TestErrorsOfOneKindAreCountedTogether(t *testing.T) {
	many := func(format string, n int) (all []string) {
		for i := range n {
			all = append(all, fmt.Sprintf(format, i))
		}
		return all
	}
	for name, test := range map[string]struct{ errors, want []string }{
		"a few numbers":          {[]string{"status 503", "status 404", "status 503"}, []string{"2 status 503", "1 status 404"}},
		"short ids":              {many("status 503 for order %d", 500), []string{"500 status 503 for order #"}},
		"a short id among long":  {[]string{"order 17", "order 12345", "order 18"}, []string{"3 order #"}},
		"UUIDs":                  {many("no 550e8400-e29b-41d4-a716-4466554400%02d", 3), []string{"3 no #"}},
		"hexadecimal numbers":    {[]string{"at 0xdeadbeef1", "at 0xdeadbeef2"}, []string{"2 at #"}},
		"names with a digit":     {[]string{"Http2Exception: gone", "Http2Exception: gone"}, []string{"2 Http2Exception: gone"}},
		"nothing":                {[]string{"", ""}, []string{"2 "}},
		"only a number":          {many("%d", 20), []string{"20 #"}},
		"bytes that are no text": {[]string{"\xff 1"}, []string{"1  1"}},
	} {
		k := kinds{families: map[familyKey]*family{}}
		for i, text := range test.errors {
			written := time.UnixMilli(int64(i))
			k.add(Letter{Offset: int64(i), Error: &text, Written: &written})
		}
		var got []string
		for _, kind := range k.list() {
			got = append(got, fmt.Sprintf("%d %s", kind.Letters, *kind.Error))
			if kind.Last.Sub(*kind.First) != time.Duration(*kind.Example.Offset)*time.Millisecond-kind.First.Sub(time.UnixMilli(0)) {
				t.Errorf("%s: got example offset %d, want the newest record of %v to %v", name, *kind.Example.Offset, kind.First, kind.Last)
			}
			for _, text := range test.errors {
				if len(test.want) == 1 && !patternOf(*kind.Error).MatchString(text) && text != "\xff 1" {
					t.Errorf("%s: pattern %q does not match %q, want a match", name, *kind.Error, text)
				}
			}
		}
		if !slices.Equal(got, test.want) || k.rows != len(got) {
			t.Errorf("%s: got %q in %d rows, want %q", name, got, k.rows, test.want)
		}
	}
}

func TestKindsAreBounded(t *testing.T) {
	k := kinds{families: map[familyKey]*family{}}
	for i := range 3 * maxKinds {
		text := fmt.Sprintf("%c%c%c", 'a'+i%26, 'a'+i/26%26, 'a'+i/676)
		k.add(Letter{Error: &text})
	}
	if n := len(k.list()); n != maxKinds || len(k.families) != maxKinds || k.others != 2*maxKinds {
		t.Errorf("got %d kinds, %d families and %d others, want %d, %d and %d", n, len(k.families), k.others, maxKinds, maxKinds, 2*maxKinds)
	}
}
