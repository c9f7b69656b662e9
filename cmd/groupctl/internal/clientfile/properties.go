package clientfile

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
	"unicode/utf16"
	"unicode/utf8"

	"github.com/groupkit/groupkit/cmd/groupctl/internal/textfile"
)

// property is a value and the range of lines that it spans.
type property struct {
	value       string
	first, last int
	// hasEscapes means that the file has single backslashes in the value, which the parser has removed.
	hasEscapes bool
}

// where names a property in messages, which never show its value.
func (p property) where(key string) string {
	switch p.first {
	case 0:
		return key // the property is not in the file
	case p.last:
		return fmt.Sprintf("%s (line %d)", key, p.first)
	}
	return fmt.Sprintf("%s (lines %d to %d, joined by a backslash at the end)", key, p.first, p.last)
}

// pathHint returns the end of an error message about the file that the property names, or "".
func (p property) pathHint() string {
	if !p.hasEscapes {
		return ""
	}
	return `; a backslash starts an escape in a properties file, so separate directories with / or \\`
}

// EncodingAdvice explains how to write non-ASCII characters in a properties file.
const EncodingAdvice = `like Kafka's tools, groupctl reads a properties file as ISO-8859-1; write other characters as \u escapes, such as \u00e4 for ä, or save it as UTF-8 with a byte-order mark`

// HasNonASCII reports whether text depends on the encoding in which it was read.
func HasNonASCII(text string) bool {
	return strings.ContainsFunc(text, func(letter rune) bool { return letter >= utf8.RuneSelf })
}

// encodingHint returns the end of an error message that the encoding of the given properties may explain, or "".
func (r *reader) encodingHint(keys ...string) string {
	for _, key := range keys {
		if HasNonASCII(r.properties[key].value) {
			return "; " + key + " has non-ASCII characters: " + EncodingAdvice
		}
	}
	return ""
}

// parseProperties parses text as java.util.Properties.load does: one pair per line, comments after # or !,
// and a trailing backslash to continue a line. The last value of a repeated key wins.
func parseProperties(text string) (map[string]property, error) {
	values := map[string]property{}
	lines := textfile.Lines(text)
	for i := 0; i < len(lines); i++ {
		var line strings.Builder
		first := i + 1
		for {
			next := strings.TrimLeft(lines[i], " \t\f")
			if line.Len() == 0 && (next == "" || next[0] == '#' || next[0] == '!') {
				break
			}
			if !continues(next) || i+1 == len(lines) {
				line.WriteString(next)
				break
			}
			line.WriteString(next[:len(next)-1])
			i++
		}
		if line.Len() == 0 {
			continue
		}
		key, value := splitPair(line.String())
		hasEscapes := strings.Contains(strings.ReplaceAll(value, `\\`, ""), `\`)
		key, err := unescape(key)
		if err == nil {
			value, err = unescape(value)
		}
		if err != nil {
			return nil, fmt.Errorf("line %d: %w", first, err)
		}
		values[key] = property{value, first, i + 1, hasEscapes}
	}
	return values, nil
}

// continues reports whether a line ends in an unescaped backslash.
func continues(line string) bool {
	backslashes := len(line) - len(strings.TrimRight(line, `\`))
	return backslashes%2 == 1
}

// splitPair splits a line at its first unescaped separator: = or : with optional whitespace, or whitespace
// alone.
func splitPair(line string) (key, value string) {
	end := len(line)
	for i := 0; i < len(line); i++ {
		if line[i] == '\\' {
			i++
		} else if strings.IndexByte("=: \t\f", line[i]) >= 0 {
			end = i
			break
		}
	}
	value = strings.TrimLeft(line[end:], " \t\f")
	if value != "" && (value[0] == '=' || value[0] == ':') {
		value = strings.TrimLeft(value[1:], " \t\f")
	}
	return line[:end], value
}

// errEscape does not quote the text, which may be a password.
var errEscape = errors.New(`\u is not followed by four hexadecimal digits; write \\ for a backslash`)

func unescape(s string) (string, error) {
	if !strings.Contains(s, `\`) {
		return s, nil
	}
	var b strings.Builder
	for i := 0; i < len(s); i++ {
		if s[i] != '\\' {
			b.WriteByte(s[i])
			continue
		}
		i++
		if i == len(s) {
			break
		}
		switch s[i] {
		case 't':
			b.WriteByte('\t')
		case 'n':
			b.WriteByte('\n')
		case 'r':
			b.WriteByte('\r')
		case 'f':
			b.WriteByte('\f')
		case 'u':
			r, ok := unit(s[i:])
			if !ok {
				return "", errEscape
			}
			i += 4
			if low, ok := pair(r, s[i+1:]); ok {
				r = low
				i += 6
			}
			b.WriteRune(r)
		default:
			b.WriteByte(s[i])
		}
	}
	return b.String(), nil
}

// unit reads "u" and four hexadecimal digits.
func unit(s string) (rune, bool) {
	if len(s) < 5 || s[0] != 'u' {
		return 0, false
	}
	n, err := strconv.ParseUint(s[1:5], 16, 16)
	return rune(n), err == nil
}

// pair joins a surrogate with the escaped one that follows it.
func pair(high rune, rest string) (rune, bool) {
	if !utf16.IsSurrogate(high) || !strings.HasPrefix(rest, `\`) {
		return 0, false
	}
	low, ok := unit(rest[1:])
	if !ok {
		return 0, false
	}
	r := utf16.DecodeRune(high, low)
	return r, r != '\uFFFD'
}
