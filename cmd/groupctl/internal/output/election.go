package output

import (
	"encoding/base64"
	"strconv"
	"unicode/utf8"

	"github.com/groupkit/groupkit/inspect"
)

// Elected describes the result of an election. who formats the member ID.
func Elected(e *inspect.Elected, who func(string) string) string {
	if e.Member == nil {
		return "nobody elected"
	}
	text := "elected " + who(*e.Member) + ", ballot " + strconv.FormatInt(e.Ballot, 10)
	if len(e.Payload) > 0 {
		text += ", payload " + Payload(nil, e.Payload)
	}
	if e.HandsOver {
		text += ", asked to hand over"
	}
	return text
}

// Payload formats a candidate's payload as text, or as base64 if it is not UTF-8. It is truncated
// unless t is a wide table; t may be nil.
func Payload(t *Table, raw []byte) string {
	const most = 60
	text := "base64:" + base64.StdEncoding.EncodeToString(raw)
	switch {
	case len(raw) == 0:
		return Unknown
	case utf8.Valid(raw):
		text = Name(string(raw))
	}
	isWide := t != nil && t.wide
	if isWide || len(text) <= most {
		return text
	}
	cut := most
	for !utf8.RuneStart(text[cut]) {
		cut--
	}
	return text[:cut] + "…"
}
