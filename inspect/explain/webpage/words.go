package webpage

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"github.com/groupkit/groupkit/inspect/watch"
)

// visible escapes invisible and bidirectional control characters.
func visible(s string) string {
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

// short elides the middle of a long name, because its ends identify it best.
func short(name string) string {
	const most, end = 40, 14
	runes := []rune(name)
	if len(runes) <= most {
		return name
	}
	return string(runes[:most-end-1]) + "…" + string(runes[len(runes)-end:])
}

func counted(n int, noun string) string {
	if n == 1 {
		return "1 " + noun
	}
	return fmt.Sprintf("%s %ss", thousands(n), noun)
}

func thousands(n int) string {
	text := strconv.Itoa(n)
	for i := len(text) - 3; i > 0; i -= 3 {
		text = text[:i] + "," + text[i:]
	}
	return text
}

func times(n int) string {
	switch n {
	case 1:
		return "once"
	case 2:
		return "twice"
	}
	return thousands(n) + " times"
}

// partitionsOf lists partitions as "orders 0–3, 7; payments 2".
func partitionsOf(topics []watch.TopicPartitions) string {
	var all []string
	for _, t := range topics {
		if len(t.Partitions) == 0 {
			continue
		}
		var ranges []string
		sorted := slices.Sorted(slices.Values(t.Partitions))
		for i := 0; i < len(sorted); {
			last := i
			for last+1 < len(sorted) && sorted[last+1] == sorted[last]+1 {
				last++
			}
			switch text := strconv.Itoa(int(sorted[i])); {
			case last == i:
				ranges = append(ranges, text)
			case last == i+1:
				ranges = append(ranges, text, strconv.Itoa(int(sorted[last])))
			default:
				ranges = append(ranges, text+"–"+strconv.Itoa(int(sorted[last])))
			}
			i = last + 1
		}
		all = append(all, visible(t.Topic)+" "+abbreviateList(ranges, 12))
	}
	return abbreviateList(all, 12)
}

// abbreviateList joins the first items and counts the rest.
func abbreviateList(all []string, most int) string {
	if len(all) > most+1 {
		return fmt.Sprintf("%s and %s more", strings.Join(all[:most], ", "), thousands(len(all)-most))
	}
	return strings.Join(all, ", ")
}

func countPartitions(topics []watch.TopicPartitions) int {
	n := 0
	for _, t := range topics {
		n += len(t.Partitions)
	}
	return n
}

// naturally compares names so that orders-2 comes before orders-10.
func naturally(a, b string) int {
	for a != "" && b != "" {
		numberA, restA := digits(a)
		numberB, restB := digits(b)
		if numberA != "" && numberB != "" {
			numberA, numberB = strings.TrimLeft(numberA, "0"), strings.TrimLeft(numberB, "0")
			if order := cmp.Or(cmp.Compare(len(numberA), len(numberB)), cmp.Compare(numberA, numberB)); order != 0 {
				return order
			}
			a, b = restA, restB
			continue
		}
		if a[0] != b[0] {
			return cmp.Compare(a[0], b[0])
		}
		a, b = a[1:], b[1:]
	}
	return cmp.Compare(len(a), len(b))
}

// digits splits off the leading digits.
func digits(s string) (number, rest string) {
	n := 0
	for n < len(s) && s[n] >= '0' && s[n] <= '9' {
		n++
	}
	return s[:n], s[n:]
}
