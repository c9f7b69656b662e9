package parse_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/groupkit/groupkit/internal/parse"
)

var now = time.Date(2026, 12, 25, 12, 0, 0, 0, time.UTC)

// check compares each result with its printed form. A leading ! marks a part of the wanted error.
func check[T any](t *testing.T, parser func(string) (T, error), cases map[string]string) {
	t.Helper()
	for text, want := range cases {
		got, err := parser(text)
		if says, fails := strings.CutPrefix(want, "!"); fails {
			if err == nil || !strings.Contains(err.Error(), says) {
				t.Errorf("%q: got %v, %v, want an error with %q", text, got, err, says)
			}
		} else if err != nil || fmt.Sprint(got) != want {
			t.Errorf("%q: got %v, %v, want %s", text, got, err, want)
		}
	}
}

func TestBool(t *testing.T) {
	check(t, parse.Bool, map[string]string{
		"true": "true", "T": "true", "Yes": "true", " on ": "true", "1": "true",
		"FALSE": "false", "f": "false", "no": "false", "off": "false", "0": "false",
		"": "!true or false", "maybe": "!true or false",
	})
}

func TestNumbers(t *testing.T) {
	check(t, parse.Int, map[string]string{
		"05000": "5000", "-100": "-100", "+7": "7", " 12 ": "12", "1500.0": "1500", "1500,00": "1500", "1_500": "1500", "0x10": "16",
		"1,500": "!thousands", "1.000": "!thousands", "1 500": "!thousands", "1,500.00": "!thousands", "1.23457E+11": "!lost digits",
		"": "!use an integer", "1.5": "!use an integer", "0_17": "!use an integer", "9223372036854775808": "!out of range",
	})
	check(t, parse.Offset, map[string]string{"0": "0", "9223372036854775807": "9223372036854775807", "-1": "!0 or more"})
	check(t, parse.Partition, map[string]string{"2147483647": "2147483647", "2147483648": "!out of range", "-1": "!0 or more"})
}

func TestTopicPartitions(t *testing.T) {
	check(t, func(text string) (string, error) {
		topic, partitions, err := parse.TopicPartitions(text)
		return fmt.Sprint(topic, partitions), err
	}, map[string]string{
		"orders": "orders[]", "orders-3": "orders-3[]", "orders:0-2": "orders[0 1 2]", "orders:0, 3": "orders[0 3]", "orders[0-1,7]": "orders[0 1 7]",
		"t:2147483646-2147483647": "t[2147483646 2147483647]",
		"":                        "!no topic", ":1": "!no topic", "t]": "!no topic", "t:": "!use numbers", "t[]": "!use numbers", "t:0,": "!use numbers", "t:-1": "!use numbers",
		"t:5-2": "!use 2-5", "t:0-2147483647": "!at most", "t:0-999999,0-999999": "!at most",
	})
}

func TestDuration(t *testing.T) {
	check(t, parse.Duration, map[string]string{
		"0": "0s", "500ms": "500ms", "-5s": "-5s", "2d": "48h0m0s", "6d3h": "147h0m0s", "1.5d": "36h0m0s", "1w": "168h0m0s", "-1d": "-24h0m0s",
		"2H": "2h0m0s", "1h 30m": "1h30m0s", "PT2H": "2h0m0s", "PT5M": "5m0s", "P1DT2H3M4.5S": "26h3m4.5s", "p2w": "336h0m0s",
		"": "!with a unit", "5": "!with a unit", "1h30": "!with a unit", "P": "!with a unit", "PT": "!with a unit", "2x": "!with a unit",
		"1M": "!months", "P1M": "!months", "1y": "!years", "200000d": "!out of range", "100000d100000d": "!out of range",
	})
}

func TestTime(t *testing.T) {
	check(t, func(text string) (string, error) {
		m, err := parse.Time(text, now)
		return strings.TrimSpace(fmt.Sprintf("%s %t %s", m.At.UTC().Format("01-02T15:04:05.999"), m.Relative, m.Missing)), err
	}, map[string]string{
		"2d":                           "12-23T12:00:00 true",
		"PT2H":                         "12-25T10:00:00 true",
		"2026-12-25T06:00:00Z":         "12-25T06:00:00 false",
		"2026-12-25T06:00:00.250+0530": "12-25T00:30:00.25 false",
		"2026-12-25 06:00:00,250 UTC":  "12-25T06:00:00.25 false",
		"2026-12-25t06:00-08":          "12-25T14:00:00 false",
		"2026-12-25T06:00:00+01:00":    "12-25T05:00:00 false",
		"2026-12-25T06:00:00.000":      "12-25T06:00:00 false time zone",
		"2026-12-25":                   "12-25T00:00:00 false time zone",
		"06:00:00Z":                    "12-25T06:00:00 true date",
		"12:00:30Z":                    "12-25T12:00:30 true date",
		"23:00:00.500Z":                "12-24T23:00:00.5 true date",
		"01:00+14:00":                  "12-25T11:00:00 true date",
		"1798181264":                   "12-25T06:47:44 false",
		"1798181264250":                "12-25T06:47:44.25 false",
		"":                             "!use a duration",
		"20261225":                     "!use a duration",
		"-2h":                          "!minus sign",
		"1M":                           "!months",
		"06:00":                        "!no date or time zone",
		"01/02/2026":                   "!day and month",
		"2026-12-25 06:00 IST":         "!zone names",
		"2026-02-30":                   "!no such date",
		"25:00:00Z":                    "!no such date",
	})
}

// Values that Go's own parsers accept keep their meaning, and no text causes a panic.
func FuzzParsers(f *testing.F) {
	for _, seed := range []string{"1h30m", "P1DT2H", "2026-12-25T06:00:00.5+05:30", "06:00:00Z", "t:0-2", "1_500"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		_, _ = parse.Int(text)
		_, _, _ = parse.TopicPartitions(text)
		d, err := parse.Duration(text)
		if want, failed := time.ParseDuration(text); failed == nil && (err != nil || d != want) {
			t.Errorf("Duration(%q): got %v, %v, want %v", text, d, err, want)
		}
		m, err := parse.Time(text, now)
		if want, failed := time.Parse(time.RFC3339, text); failed == nil && (err != nil || !m.At.Equal(want)) {
			t.Errorf("Time(%q): got %v, %v, want %v", text, m.At, err, want)
		}
	})
}
