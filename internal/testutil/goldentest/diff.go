package goldentest

import (
	"fmt"
	"strings"
)

const (
	maxLines = 20
	maxWidth = 120 // in characters
)

// diff returns the first lines that only want (-) or only got (+) has, with their numbers.
func diff(want, got string) string {
	a, b := strings.Split(want, "\n"), strings.Split(got, "\n")
	var lines []string
	i, j := 0, 0
	for _, next := range matches(a, b) {
		for i < next.a || j < next.b { // removed and added lines alternate, so that a changed line is a pair
			changedAt := 0
			if i < next.a && j < next.b {
				changedAt = commonPrefix(a[i], b[j])
			}
			if i < next.a {
				lines = append(lines, fmt.Sprintf("-%d: %s", i+1, excerpt(a[i], changedAt)))
				i++
			}
			if j < next.b {
				lines = append(lines, fmt.Sprintf("+%d: %s", j+1, excerpt(b[j], changedAt)))
				j++
			}
		}
		i++
		j++
	}
	if len(lines) > maxLines {
		lines = append(lines[:maxLines], fmt.Sprintf("and %d more lines", len(lines)-maxLines))
	}
	return strings.Join(lines, "\n")
}

// A match is the indexes of two equal lines.
type match struct{ a, b int }

// matches returns a longest common subsequence of a and b, followed by their lengths.
func matches(a, b []string) (found []match) {
	longest := make([][]int32, len(a)+1) // [i][j] is its length for a[i:] and b[j:]
	longest[len(a)] = make([]int32, len(b)+1)
	for i := len(a) - 1; i >= 0; i-- {
		longest[i] = make([]int32, len(b)+1)
		for j := len(b) - 1; j >= 0; j-- {
			if a[i] == b[j] {
				longest[i][j] = longest[i+1][j+1] + 1
			} else {
				longest[i][j] = max(longest[i+1][j], longest[i][j+1])
			}
		}
	}
	for i, j := 0, 0; i < len(a) && j < len(b); {
		switch {
		case a[i] == b[j]:
			found = append(found, match{i, j})
			i++
			j++
		case longest[i+1][j] >= longest[i][j+1]:
			i++
		default:
			j++
		}
	}
	return append(found, match{len(a), len(b)})
}

// commonPrefix returns the number of leading characters that a and b share.
func commonPrefix(a, b string) (n int) {
	x, y := []rune(a), []rune(b)
	for n < min(len(x), len(y)) && x[n] == y[n] {
		n++
	}
	return n
}

// excerpt shortens a long line to the characters around a position.
func excerpt(line string, position int) string {
	characters := []rune(line)
	from := 0
	if position > maxWidth/2 && len(characters) > maxWidth {
		from = position - maxWidth/2
	}
	to := min(from+maxWidth, len(characters))
	text := string(characters[from:to])
	if from > 0 {
		text = "…" + text
	}
	if to < len(characters) {
		text += "…"
	}
	return text
}
