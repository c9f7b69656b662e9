package deadletters

import (
	"regexp"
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
	return digits >= 4 || len(word) >= 8 && strings.Trim(strings.TrimPrefix(word, "0x"), "0123456789abcdefABCDEF") == ""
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
		between, numbers = append(between, text[at:word[0]]), append(numbers, number)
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

// patternOf compiles a case-insensitive substring match in which # also matches
// any word or UUID.
func patternOf(part string) *regexp.Regexp {
	parts := strings.Split(part, anyNumber)
	for i := range parts {
		parts[i] = regexp.QuoteMeta(parts[i])
	}
	return regexp.MustCompile("(?i)" + strings.Join(parts, "(?:#|[0-9A-Za-z]+(?:-[0-9A-Za-z]+)*)"))
}
