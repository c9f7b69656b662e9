package deadletters

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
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
			k.add(Record{Offset: int64(i), Error: &text, Written: &written})
		}
		var got []string
		listed, _ := k.list()
		for _, kind := range listed {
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

// The counts are compared with exact ones, for frequent errors that start late or are spread thinly.
func TestTheMostFrequentKindsAreKeptInBoundedMemory(t *testing.T) {
	word := func(i int) string {
		return strings.Map(func(r rune) rune { return r - '0' + 'g' }, strconv.Itoa(i))
	}
	const n = 30 * maxKinds
	for name, errorAt := range map[string]func(int) string{
		"an outage after many rare errors": func(i int) string {
			if i < 5*maxKinds {
				return word(i)
			}
			return "database is down"
		},
		"a trickle among unique errors, after repeated ones": func(i int) string {
			switch {
			case i < 3*maxKinds:
				return word(i % maxKinds)
			case i%500 == 0:
				return "database is down"
			}
			return word(i)
		},
	} {
		k, exact := kinds{families: map[familyKey]*family{}}, map[string]int64{}
		for i := range n {
			text := errorAt(i)
			exact[text]++
			if k.add(Record{Error: &text}); k.rows > 2*maxKinds || len(k.families) > k.rows {
				t.Fatalf("%s: got %d rows in %d families, want at most %d", name, k.rows, len(k.families), 2*maxKinds)
			}
		}
		top, total := k.list()
		if len(top) != maxKinds || *top[0].Error != "database is down" {
			t.Errorf("%s: got %d kinds led by %q, want %d led by the outage", name, len(top), *top[0].Error, maxKinds)
		}
		for _, kind := range top {
			total += kind.Letters
			if want := exact[*kind.Error]; kind.Letters > want || kind.Letters < want-n/maxKinds {
				t.Errorf("%s: got %d records of %q, want %d or up to %d fewer", name, kind.Letters, *kind.Error, want, n/maxKinds)
			}
		}
		if total != n {
			t.Errorf("%s: got %d records in kinds and others, want %d", name, total, n)
		}
	}
}
