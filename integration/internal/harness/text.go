package harness

import (
	"fmt"
	"strings"
)

// Show formats an optional number.
func Show(n *int32) string {
	if n == nil {
		return "none"
	}
	return fmt.Sprint(*n)
}

// LastLines returns the last n lines of text.
func LastLines(text string, n int) string {
	lines := strings.Split(strings.TrimSpace(text), "\n")
	return strings.Join(lines[max(0, len(lines)-n):], "\n")
}
