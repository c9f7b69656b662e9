package output

import (
	"bytes"
	"encoding/json"
	"strings"
	"testing"

	"github.com/groupkit/groupkit/inspect"
)

func TestPrintable(t *testing.T) {
	for in, want := range map[string]string{
		"plain":      "plain",
		"a b":        "a b",
		"日本 😀":       "日本 😀",
		"a\tb\r\n":   `a\tb\r\n`,
		"\x1b]0;x\a": `\x1b]0;x\a`,
		"a\u202eb":   `a\u202eb`,
		"\u200b":     `\u200b`,
		"\xff":       `\ufffd`,
	} {
		if got := Printable(in); got != want {
			t.Errorf("printable(%q) = %s, want %s", in, got, want)
		}
	}
	if got := Name(`a\n`); got != `a\\n` {
		t.Errorf("got %s, want a doubled backslash", got)
	}
	if got := Name(" a b"); got != `" a b"` {
		t.Errorf("got %s, want quotes around a name with a leading space", got)
	}
	if got := Name(""); got != `""` {
		t.Errorf("got %s, want quotes for an empty name", got)
	}
}

func TestALongNameDoesNotPadTheOtherRows(t *testing.T) {
	long := strings.Repeat("x", 120)
	var out strings.Builder
	err := WriteTable(&out, false, func(t *Table) {
		t.Row("only text")
		t.Row("GROUP", "STATE", "MEMBERS", "")
		t.Row("orders", "Stable", "2", "")
		t.Row(long, "Stable", "3", "x")
		t.Row("日本", "Empty", "-", "x")
		t.Gap()
		t.Row(long, "1")
		t.Row(long+"y", "2")
	})
	want := `only text
GROUP   STATE   MEMBERS
orders  Stable  2
` + long + `  Stable  3  x
日本    Empty   -        x

` + long + `   1
` + long + `y  2
`
	if err != nil || out.String() != want {
		t.Errorf("got error %v and\n%s\nwant\n%s", err, out.String(), want)
	}
}

func TestWidth(t *testing.T) {
	for text, want := range map[string]int{
		"": 0, "orders": 6, "日本": 4, "ｋ": 2, "한글": 4, "e\u0301": 1, "é": 1, "😀": 2, "…": 1, "█▍·": 3, "かな ": 5,
		"✅": 2, "❌ ⚡": 5, "ｶﾅ": 2, "か\u3099": 2, "1\u20e3": 1, "a\u200db": 2,
	} {
		if got := displayWidth(text); got != want {
			t.Errorf("%q is %d columns wide, want %d", text, got, want)
		}
	}
}

func TestUniformColumnsAreOmitted(t *testing.T) {
	for wide, want := range map[bool]string{
		false: "A  C\n1  x\n2\n\nELR\n-\n",
		true:  "A  ELR  LOST  C\n1  -    0     x\n2\n\nELR\n-\n",
	} {
		var out strings.Builder
		err := WriteTable(&out, wide, func(t *Table) {
			t.OmitIfAll(Unknown, "ELR")
			t.OmitIfAll("0", "LOST", "C")
			t.Row("A", "ELR", "LOST", "C")
			t.Row("1", Unknown, "0", "x")
			t.Row("2", "", "", "")
			t.Gap()
			t.Row("ELR") // starts a new table
			t.Row(Unknown)
		})
		if err != nil || out.String() != want {
			t.Errorf("wide = %v: got error %v and\n%s\nwant\n%s", wide, err, &out, want)
		}
	}
}

func TestRanges(t *testing.T) {
	for want, in := range map[string][]int32{"": nil, "1": {1}, "0-3": {0, 1, 2, 3}, "0,2-3,9": {0, 2, 3, 9}} {
		if got := Ranges(in); got != want {
			t.Errorf("ranges(%v) = %q, want %q", in, got, want)
		}
	}
}

func TestJSONEscapesUnprintableCharacters(t *testing.T) {
	const name = "a\x7fb\u0085c\u202ed\u200be\U000e0041f\ufeffg\u2028 日本 😀 <&> é"
	var out bytes.Buffer
	if err := WriteJSON(&out, "test", inspect.Answer[[]string]{Data: []string{name}}, false); err != nil {
		t.Fatal(err)
	}
	if !strings.Contains(out.String(), `"a\u007fb\u0085c\u202ed\u200be\udb40\udc41f\ufeffg\u2028 日本 😀 <&> é"`) {
		t.Errorf("got %+q, want only the unprintable characters escaped", out.String())
	}
	var read struct{ Data []string }
	if err := json.Unmarshal(out.Bytes(), &read); err != nil || len(read.Data) != 1 || read.Data[0] != name {
		t.Errorf("got error %v and %+q, want %+q", err, read.Data, name)
	}
}

func TestNarrowTerminalOmitsMinorColumns(t *testing.T) {
	const all = "GROUP TYPE ASSIGNOR LAG"
	for _, test := range []struct {
		columns int
		wide    bool
		want    string
	}{
		{0, false, all},
		{40, false, all},
		{39, false, "GROUP ASSIGNOR LAG"},
		{30, false, "GROUP TYPE LAG"},
		{19, false, "GROUP LAG"},
		{19, true, all},
		{10, false, all}, // every row wraps anyway
	} {
		var out strings.Builder
		table := &Table{w: &out, columns: test.columns, wide: test.wide}
		table.OmitIfNarrow("ABSENT", "TYPE", "ASSIGNOR")
		table.Row(strings.Fields(all)...)
		table.Row("orders", "classic", "cooperative-sticky", "120")
		table.flush()
		head, _, _ := strings.Cut(out.String(), "\n")
		if got := strings.Join(strings.Fields(head), " "); got != test.want {
			t.Errorf("%d columns, wide %t: got %s, want %s", test.columns, test.wide, got, test.want)
		}
	}
}
