package offline

import (
	"bytes"
	jsonv1 "encoding/json"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"reflect"
	"unicode/utf8"
)

// Parse parses one input line and validates it with [Problem.Check]. The error
// is a single line that names the invalid field and the expected value, or the
// byte offset of a JSON syntax error.
func Parse(line []byte) (Problem, error) {
	if !utf8.Valid(line) {
		return Problem{}, errors.New("the line is not valid UTF-8; convert it to UTF-8")
	}
	options := []json.Options{
		json.RejectUnknownMembers(true),
		jsontext.AllowInvalidUTF8(true),         // an escaped lone surrogate becomes U+FFFD
		jsonv1.ParseBytesWithLooseRFC4648(true), // base64 may have line breaks
	}
	if bytes.Contains(line, []byte("null")) { // a function for each value doubles the time
		options = append(options, json.WithUnmarshalers(json.UnmarshalFromFunc(rejectNullItem)))
	}
	var in inputLine
	if err := json.Unmarshal(line, &in, options...); err != nil {
		return Problem{}, explain(line, err)
	}
	p, err := in.problem()
	if err != nil {
		return Problem{}, err
	}
	if err := p.Check(); err != nil {
		return Problem{}, oneLine(err)
	}
	return p, nil
}

// rejectNullItem keeps a null in a list or in labels from becoming partition 0 or an empty string. It leaves all other
// values to package json.
func rejectNullItem(decoder *jsontext.Decoder, target any) error {
	switch target.(type) {
	case **float64, **string, *[]*string: // the weights and racks of an inputTopic
		return errors.ErrUnsupported
	}
	if decoder.PeekKind() != 'n' {
		return errors.ErrUnsupported
	}
	parent, _ := decoder.StackIndex(decoder.StackDepth())
	isLabel := decoder.StackPointer().Parent().LastToken() == "labels"
	if parent == '{' && !isLabel { // a field
		return errors.ErrUnsupported
	}
	return &json.SemanticError{GoType: reflect.TypeOf(target).Elem()}
}

// readID extracts the ID from an invalid line, or returns nil if it cannot.
func readID(line []byte) *string {
	if !utf8.Valid(line) {
		return nil
	}
	decoder := jsontext.NewDecoder(bytes.NewReader(line), jsontext.AllowDuplicateNames(true), jsontext.AllowInvalidUTF8(true))
	if token, err := decoder.ReadToken(); err != nil || token.Kind() != '{' {
		return nil
	}
	for {
		name, err := decoder.ReadToken()
		if err != nil || name.Kind() != '"' {
			return nil
		}
		if name.String() == "id" {
			break
		}
		if err := decoder.SkipValue(); err != nil {
			return nil
		}
	}
	id, err := decoder.ReadToken()
	if err != nil || id.Kind() != '"' {
		return nil
	}
	return new(id.String())
}
