package offline

import (
	"bytes"
	"cmp"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"fmt"
	"reflect"
	"strconv"
	"strings"
	"unicode/utf8"
)

// explain turns an error of package json into one that names the field, and says what to use.
func explain(line []byte, err error) error {
	// A syntax error may come after the value that err is about, or within it.
	err = cmp.Or(json.Unmarshal(line, new(jsontext.Value), jsontext.AllowInvalidUTF8(true)), err)
	if syntax, ok := errors.AsType[*jsontext.SyntacticError](err); ok {
		if at := syntax.JSONPointer; errors.Is(err, jsontext.ErrDuplicateName) {
			return fmt.Errorf("%s has the field %s twice; remove one", path(at.Parent()), shorten("%q", at.LastToken()))
		}
		position := min(syntax.ByteOffset+1, int64(len(line)))
		return fmt.Errorf("the line is not one JSON object: at byte %d, %w", position, syntax.Err)
	}
	wrong, ok := errors.AsType[*json.SemanticError](err)
	if !ok {
		return fmt.Errorf("the line is not one JSON object: %w", err)
	}
	at := wrong.JSONPointer
	if errors.Is(err, json.ErrUnknownName) {
		return fmt.Errorf("%s has unknown field %s; valid fields are %s", path(at.Parent()), shorten("%q", at.LastToken()), fieldsOf(wrong.GoType))
	}
	return fmt.Errorf("%s is %s; use %s", path(at), excerpt(line[wrong.ByteOffset:]), wanted(wrong))
}

// path formats a pointer like topics[0].name.
func path(at jsontext.Pointer) string {
	text := ""
	for token := range at.Tokens() {
		_, err := strconv.Atoi(token)
		switch {
		case strings.HasSuffix(text, ".labels"):
			text += "." + strconv.Quote(token)
		case err == nil:
			text += "[" + token + "]"
		default:
			text += "." + token
		}
	}
	return cmp.Or(strings.TrimPrefix(text, "."), "the line")
}

// fieldsOf lists the JSON names of a struct's fields.
func fieldsOf(t reflect.Type) string {
	var names []string
	for _, field := range reflect.VisibleFields(t) {
		if name, _, _ := strings.Cut(field.Tag.Get("json"), ","); name != "" {
			names = append(names, name)
		}
	}
	return strings.Join(names, ", ")
}

// excerpt describes the first value in text.
func excerpt(text []byte) string {
	token, _ := jsontext.NewDecoder(bytes.NewReader(text), jsontext.AllowInvalidUTF8(true)).ReadToken()
	switch token.Kind() {
	case '{':
		return "an object"
	case '[':
		return "a list"
	case '"':
		return shorten("%q", token.String())
	}
	return shorten("%s", token.String())
}

// shorten formats the beginning of text.
func shorten(verb, text string) string {
	const most = 40
	if utf8.RuneCountInString(text) <= most {
		return fmt.Sprintf(verb, text)
	}
	return fmt.Sprintf(verb, fmt.Sprintf("%.*s", most, text)) + "…"
}

// wanted describes the value that a field needs.
func wanted(wrong *json.SemanticError) string {
	if wrong.GoType == reflect.TypeFor[[]byte]() {
		return "a base64 string"
	}
	switch wrong.GoType.Kind() {
	case reflect.Bool:
		return "true or false"
	case reflect.Float64:
		if errors.Is(wrong, strconv.ErrRange) {
			return "a number within float64 range"
		}
		return "a number"
	case reflect.Int, reflect.Int32:
		return "an integer within int32 range"
	case reflect.Slice:
		return "a list"
	case reflect.String:
		return "a string"
	}
	return "an object"
}

// oneLine reduces joined errors to the first error and a count of the rest.
func oneLine(err error) error {
	first, more := err, 0
	for {
		joined, ok := first.(interface{ Unwrap() []error })
		if !ok {
			break
		}
		list := joined.Unwrap()
		first, more = list[0], more+len(list)-1
	}
	if more > 0 {
		return fmt.Errorf("%w (and %d more)", first, more)
	}
	return first
}
