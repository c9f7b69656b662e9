package output

import (
	"fmt"
	"strconv"
	"strings"
	"time"
	"unicode"

	"github.com/groupkit/groupkit/inspect"
	"github.com/groupkit/groupkit/inspect/watch"
)

// Time is like the function [Time], but omits the date within the last 24 hours unless the table is
// wide.
func (t *Table) Time(at *time.Time) string {
	if at != nil && !t.wide {
		if ago := time.Since(*at); ago < 24*time.Hour && ago > -time.Minute {
			return Clock(*at, "")
		}
	}
	return Time(at)
}

// Time formats a time in UTC, to the second.
func Time(at *time.Time) string {
	if at == nil {
		return Unknown
	}
	return at.UTC().Format(time.RFC3339)
}

// Duration formats a duration in its two largest units, such as 42s, 3h5m or 6d.
func Duration(of *watch.Millis) string {
	if of == nil {
		return Unknown
	}
	units := []struct {
		name string
		long time.Duration
	}{{"d", 24 * time.Hour}, {"h", time.Hour}, {"m", time.Minute}, {"s", time.Second}}
	d := of.Duration()
	for i, unit := range units {
		if d < unit.long {
			continue
		}
		text := fmt.Sprintf("%d%s", d/unit.long, unit.name)
		if i+1 < len(units) {
			if rest := d % unit.long / units[i+1].long; rest > 0 {
				text += fmt.Sprintf("%d%s", rest, units[i+1].name)
			}
		}
		return text
	}
	return "0s"
}

// Unknown is the cell for an unknown or inapplicable value. The functions of this package return it
// for nil pointers and empty lists.
const Unknown = "-"

// Printable escapes control and invisible characters as in Go source, so that untrusted text stays on
// one line and cannot affect the terminal.
func Printable(s string) string {
	var b strings.Builder
	for _, r := range s {
		if unicode.IsPrint(r) && r != unicode.ReplacementChar {
			b.WriteRune(r)
		} else {
			b.WriteString(strings.Trim(strconv.QuoteRuneToASCII(r), "'"))
		}
	}
	return b.String()
}

// Name formats a user-chosen name. It is quoted if it is empty or has leading or trailing spaces.
func Name(s string) string {
	if s == "" || strings.TrimSpace(s) != s {
		return `"` + Printable(strings.ReplaceAll(s, `\`, `\\`)) + `"`
	}
	// Backslashes are doubled to distinguish them from escapes.
	return Printable(strings.ReplaceAll(s, `\`, `\\`))
}

// OptionalName is [Name] for a value that may be unknown.
func OptionalName(s *string) string {
	if s == nil {
		return Unknown
	}
	return Name(*s)
}

// Number formats an integer that may be unknown.
func Number[N int32 | int64](n *N) string {
	if n == nil {
		return Unknown
	}
	return strconv.FormatInt(int64(*n), 10)
}

// Clock formats the time of day in UTC. fraction is a layout for fractional seconds, such as ".000",
// or empty.
func Clock(at time.Time, fraction string) string {
	return at.UTC().Format("15:04:05" + fraction + "Z")
}

// YesNo formats a boolean that may be unknown.
func YesNo(b *bool) string {
	switch {
	case b == nil:
		return Unknown
	case *b:
		return "yes"
	}
	return "no"
}

// Numbers formats a comma-separated list of integers.
func Numbers(ns []int32) string {
	if len(ns) == 0 {
		return Unknown
	}
	texts := make([]string, len(ns))
	for i, n := range ns {
		texts[i] = strconv.Itoa(int(n))
	}
	return strings.Join(texts, ",")
}

// Names formats a comma-separated list of names.
func Names(ss []string) string {
	if len(ss) == 0 {
		return Unknown
	}
	texts := make([]string, len(ss))
	for i, s := range ss {
		texts[i] = Name(s)
	}
	return strings.Join(texts, ",")
}

// Assignment formats partitions as "orders[0-3,7] payments[1]".
func Assignment(assigned []inspect.TopicPartitions) string {
	if len(assigned) == 0 {
		return Unknown
	}
	texts := make([]string, len(assigned))
	for i, tp := range assigned {
		texts[i] = Name(tp.Topic) + "[" + Ranges(tp.Partitions) + "]"
	}
	return strings.Join(texts, " ")
}

// Ranges formats sorted numbers as "0-3,7".
func Ranges(sorted []int32) string {
	var parts []string
	for start := 0; start < len(sorted); {
		end := start
		for end+1 < len(sorted) && sorted[end+1] == sorted[end]+1 {
			end++
		}
		part := strconv.Itoa(int(sorted[start]))
		if end > start {
			part += "-" + strconv.Itoa(int(sorted[end]))
		}
		parts = append(parts, part)
		start = end + 1
	}
	return strings.Join(parts, ",")
}

// PartitionName formats a partition as "orders-3".
func PartitionName(topic string, partition int32) string {
	return Name(topic) + "-" + strconv.Itoa(int(partition))
}

// Count formats a number with a regular English noun, such as "1 member" or "2 members".
func Count(n int, what string) string {
	if n == 1 {
		return "1 " + what
	}
	return fmt.Sprintf("%d %ss", n, what)
}
