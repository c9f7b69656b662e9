package output

import (
	"unicode"

	"golang.org/x/text/width"
)

// displayWidth returns the number of terminal columns that text occupies, following Unicode's East
// Asian Width (UAX #11). The text must have no control characters.
func displayWidth(text string) int {
	columns := 0
	for _, r := range text {
		switch kind := width.LookupRune(r).Kind(); {
		case unicode.In(r, unicode.Mn, unicode.Me, unicode.Cf): // combining marks and format characters
		case kind == width.EastAsianWide, kind == width.EastAsianFullwidth:
			columns += 2
		default:
			columns++
		}
	}
	return columns
}
