package deadletters

import (
	"regexp"
	"strconv"
	"strings"
)

const (
	// maxErrorBytes is the length of the error prefix that is compared.
	maxErrorBytes = 512
	// maxDistinctNumbers is how many different numbers at one position of an
	// error count as separate kinds, like HTTP status codes. If there are more,
	// they are treated as IDs.
	maxDistinctNumbers = 8
	// anyNumber is the placeholder for an ID.
	anyNumber = "#"
)

var (
	numbered = regexp.MustCompile(`[0-9A-Za-z]*[0-9][0-9A-Za-z]*`)
	uuid     = regexp.MustCompile(`[0-9a-fA-F]{8}(?:-[0-9a-fA-F]{4}){3}-[0-9a-fA-F]{12}`)
)

// isID reports whether a word has at least four digits or is a long hexadecimal
// number.
func isID(word string) bool {
	digits := 0
	for _, c := range word {
		if c >= '0' && c <= '9' {
			digits++
		}
	}
	isLongHex := len(word) >= 8 && strings.Trim(strings.TrimPrefix(word, "0x"), "0123456789abcdefABCDEF") == ""
	return digits >= 4 || isLongHex
}

// split separates an error into the words that contain digits and the text
// between them, which is the same for all errors of one kind. IDs are replaced
// by #.
func split(text string) (between, numbers []string) {
	text = strings.ToValidUTF8(text[:min(len(text), maxErrorBytes)], "")
	text = uuid.ReplaceAllString(text, anyNumber)
	at := 0
	for _, word := range numbered.FindAllStringIndex(text, -1) {
		number := text[word[0]:word[1]]
		if isID(number) {
			number = anyNumber
		}
		between = append(between, text[at:word[0]])
		numbers = append(numbers, number)
		at = word[1]
	}
	return append(between, text[at:]), numbers
}

// join is the inverse of split.
func join(between, numbers []string) string {
	var text strings.Builder
	for i, number := range numbers {
		text.WriteString(between[i])
		text.WriteString(number)
	}
	text.WriteString(between[len(numbers)])
	return text.String()
}

// special matches the parts of a filter that can stand for something else: the placeholder, and the
// escapes with which groupctl prints invisible characters.
var special = regexp.MustCompile(anyNumber + `|\\(?:[abfnrtv]|x[0-7][0-9a-fA-F]|u[0-9a-fA-F]{4}|U[0-9a-fA-F]{8})`)

// patternOf compiles a case-insensitive substring match that accepts an error as groupctl prints it:
// # also matches any word or UUID, an escape also matches its character, and a final ellipsis is
// ignored.
func patternOf(part string) *regexp.Regexp {
	part = validText(part)
	if truncated := strings.TrimSuffix(part, "…"); truncated != "" {
		part = truncated
	}
	var pattern strings.Builder
	at := 0
	for _, found := range special.FindAllStringIndex(part, -1) {
		literal := part[found[0]:found[1]]
		meaning := "[0-9A-Za-z]+(?:-[0-9A-Za-z]+)*"
		if literal != anyNumber {
			character, err := strconv.Unquote(`"` + literal + `"`)
			if err != nil {
				continue
			}
			meaning = regexp.QuoteMeta(character)
		}
		pattern.WriteString(regexp.QuoteMeta(part[at:found[0]]) + "(?:" + regexp.QuoteMeta(literal) + "|" + meaning + ")")
		at = found[1]
	}
	return regexp.MustCompile("(?i)" + pattern.String() + regexp.QuoteMeta(part[at:]))
}
