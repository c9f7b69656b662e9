// Package shell formats commands that users can paste into a shell.
package shell

import (
	"fmt"
	"strings"
	"unicode"
	"unicode/utf8"
)

// Join returns the words as a single command line, quoted for bash and zsh where necessary.
func Join(words ...string) string {
	quoted := make([]string, len(words))
	for i, word := range words {
		quoted[i] = quote(word)
	}
	return strings.Join(quoted, " ")
}

// OfGroup returns a "groupctl group" command line, without the program name.
func OfGroup(command, group string, flags ...string) string {
	if strings.HasPrefix(group, "-") { // would be parsed as a flag
		return Join(append(append([]string{"group", command}, flags...), "--", group)...)
	}
	return Join(append([]string{"group", command, group}, flags...)...)
}

func quote(word string) string {
	safe := func(r rune) bool {
		isAlphanumeric := r < utf8.RuneSelf && (unicode.IsLetter(r) || unicode.IsDigit(r))
		return isAlphanumeric || strings.ContainsRune("-_./:,@%+=", r)
	}
	shown := func(r rune) bool { return unicode.IsPrint(r) && r != unicode.ReplacementChar }
	switch {
	case word != "" && strings.IndexFunc(word, func(r rune) bool { return !safe(r) }) < 0:
		return word
	case strings.IndexFunc(word, func(r rune) bool { return !shown(r) }) < 0:
		return "'" + strings.ReplaceAll(word, "'", `'\''`) + "'"
	}
	var b strings.Builder
	for len(word) > 0 {
		r, size := utf8.DecodeRuneInString(word)
		switch {
		case r == '\'' || r == '\\':
			b.WriteString(`\` + word[:size])
		case shown(r):
			b.WriteString(word[:size])
		default:
			for _, c := range []byte(word[:size]) {
				fmt.Fprintf(&b, `\%03o`, c) // always three digits, in case a digit follows
			}
		}
		word = word[size:]
	}
	return "$'" + b.String() + "'"
}
