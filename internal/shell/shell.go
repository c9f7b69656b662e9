// Package shell formats commands that users can paste into a shell.
package shell

import (
	"fmt"
	"runtime"
	"strings"
	"unicode"
	"unicode/utf8"
)

// Join returns the words as a single command line, quoted for this system's shells where necessary.
func Join(words ...string) string { return joinFor(runtime.GOOS, words...) }

func joinFor(goos string, words ...string) string {
	quote := quoteUnix
	if goos == "windows" {
		quote = quoteWindows
	}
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

// isPlain reports whether a word consists of ASCII letters, digits and the given punctuation.
func isPlain(word, punctuation string) bool {
	return word != "" && !strings.ContainsFunc(word, func(r rune) bool {
		isAlphanumeric := r < utf8.RuneSelf && (unicode.IsLetter(r) || unicode.IsDigit(r))
		return !isAlphanumeric && !strings.ContainsRune(punctuation, r)
	})
}

func shown(r rune) bool { return unicode.IsPrint(r) && r != unicode.ReplacementChar }

// quoteUnix quotes a word for bash and zsh.
func quoteUnix(word string) string {
	switch {
	case isPlain(word, "-_./:,@%+="):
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

// quoteWindows uses double quotes, which both cmd.exe and PowerShell accept. The two have no escapes in
// common, so it escapes for PowerShell, which expands $(...) inside double quotes.
func quoteWindows(word string) string {
	if isPlain(word, "-_./:+=") {
		return word
	}
	var b strings.Builder
	for i, r := range word {
		startsVariable := r == '$' && i+1 < len(word) && word[i+1] != '\\' // unlike in \\host\c$\folder
		switch {
		case r == '"':
			b.WriteString(`""`)
		case startsVariable, strings.ContainsRune("`“”„", r):
			b.WriteString("`" + string(r))
		case shown(r):
			b.WriteRune(r)
		default:
			fmt.Fprintf(&b, "`u{%x}", r)
		}
	}
	// Unless they are doubled, final backslashes escape the closing quote.
	finalBackslashes := word[len(strings.TrimRight(word, `\`)):]
	return `"` + b.String() + finalBackslashes + `"`
}
