package clientfile

import (
	"errors"
	"strings"
	"unicode/utf8"
)

// login is one entry of sasl.jaas.config.
type login struct {
	module  string // the class's name without its package
	options map[string]string
}

// These errors never quote sasl.jaas.config, which contains secrets.
var (
	errNoEntry = errors.New(`it is not of the form 'CLASS required username="…" password="…";'`)
	errOption  = errors.New(`an option is not of the form name="value"`)
	errEntries = errors.New("it has several login modules; keep only one")
)

// parseJAAS parses the value of sasl.jaas.config as Kafka's JaasConfig does:
//
//	org.apache.kafka.common.security.scram.ScramLoginModule required username="a" password="b";
func parseJAAS(text string) (login, error) {
	tokens := jaasTokens(text)
	if len(tokens) < 3 || !tokens[len(tokens)-1].is(';') {
		return login{}, errNoEntry
	}
	class := tokens[0].text
	entry := login{module: class[strings.LastIndexByte(class, '.')+1:], options: map[string]string{}}
	for rest := tokens[2 : len(tokens)-1]; len(rest) > 0; rest = rest[3:] {
		switch {
		case rest[0].is(';'):
			return login{}, errEntries
		case len(rest) < 3, rest[0].sign, !rest[1].is('='), rest[2].sign:
			return login{}, errOption
		}
		entry.options[rest[0].text] = rest[2].text
	}
	return entry, nil
}

// jaasToken is a word, a quoted string without its quotes, or the sign "=" or ";".
type jaasToken struct {
	text string
	sign bool
}

func (t jaasToken) is(sign byte) bool { return t.sign && t.text[0] == sign }

// jaasTokens splits text as Kafka's StreamTokenizer does: an unquoted slash starts a comment, and a quoted
// string ends at the end of its line at the latest.
func jaasTokens(text string) (tokens []jaasToken) {
	for i := 0; i < len(text); {
		switch c := text[i]; {
		case c <= ' ':
			i++
		case c == '=' || c == ';':
			tokens = append(tokens, jaasToken{string(c), true})
			i++
		case c == '/':
			i += jaasComment(text[i:])
		case c == '"' || c == '\'':
			value, size := jaasString(text[i:])
			tokens = append(tokens, jaasToken{value, false})
			i += size
		default:
			end := strings.IndexFunc(text[i:], func(r rune) bool { return r <= ' ' || strings.ContainsRune(`=;/"'`, r) })
			if end < 0 {
				end = len(text) - i
			}
			tokens = append(tokens, jaasToken{text[i : i+end], false})
			i += end
		}
	}
	return tokens
}

// jaasComment returns the length of the comment at the start of text.
func jaasComment(text string) int {
	end, mark := strings.IndexAny(text, "\r\n"), 0
	if strings.HasPrefix(text, "/*") {
		end, mark = strings.Index(text[2:], "*/"), 4
	}
	if end < 0 {
		return len(text)
	}
	return end + mark
}

// jaasString returns the value of the quoted string at the start of text, and its encoded length.
func jaasString(text string) (value string, size int) {
	var b strings.Builder
	i := 1
	for ; i < len(text) && text[i] != text[0] && text[i] != '\n' && text[i] != '\r'; i++ {
		if text[i] != '\\' || i+1 == len(text) {
			b.WriteByte(text[i])
			continue
		}
		i++
		if digits := octal(text[i:]); digits > 0 {
			letter := 0
			for range digits {
				letter = letter*8 + int(text[i]-'0')
				i++
			}
			i--
			b.WriteString(string(rune(letter)))
			continue
		}
		if at := strings.IndexByte("abfnrtv", text[i]); at >= 0 {
			b.WriteByte("\a\b\f\n\r\t\v"[at])
			continue
		}
		_, width := utf8.DecodeRuneInString(text[i:])
		b.WriteString(text[i : i+width])
		i += width - 1
	}
	if i < len(text) && text[i] == text[0] {
		i++
	}
	return b.String(), i
}

// octal returns the number of digits in the octal escape, up to \377, at the start of text.
func octal(text string) int {
	digits := 0
	for digits < len(text) && digits < 3 && text[digits] >= '0' && text[digits] <= '7' {
		digits++
	}
	if digits == 3 && text[0] > '3' {
		return 2
	}
	return digits
}
