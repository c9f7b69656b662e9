package offline

import (
	"encoding/base64"
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/groupkit/groupkit/assign"
)

// reader strictly decodes a line of syntactically valid JSON. encoding/json is too lenient: it
// ignores the case of field names, and accepts duplicate fields and null for any value. After the
// first error, all reads are no-ops.
type reader struct {
	data    []byte
	at      int
	path    []step
	strings map[string]string // interns repeated names
	err     error
}

// step is one element of the path to a value.
type step struct {
	field string
	index int // list index; used if field is empty
}

// field describes how to decode one field of an object.
type field struct {
	name     string
	required bool
	read     func()
}

// fail records the first error. The message is prefixed with the current path.
func (r *reader) fail(format string, args ...any) {
	if r.err != nil {
		return
	}
	where := "the line"
	if len(r.path) > 0 {
		var b strings.Builder
		for i, s := range r.path {
			switch {
			case s.field == "":
				fmt.Fprintf(&b, "[%d]", s.index)
			default:
				if i > 0 {
					b.WriteByte('.')
				}
				b.WriteString(s.field)
			}
		}
		where = b.String()
	}
	r.err = fmt.Errorf("%s %s", where, fmt.Sprintf(format, args...))
}

// want reports that the next value is not of the expected type.
func (r *reader) want(what string) {
	if r.err == nil {
		r.fail("is %s; use %s", excerpt(r.value()), what)
	}
}

// excerpt returns an escaped, truncated form of a value for error messages.
func excerpt(raw []byte) string {
	const most = 40
	text, more := string(raw), ""
	switch raw[0] {
	case '{':
		return "an object"
	case '[':
		return "a list"
	case '"':
		_ = json.Unmarshal(raw, &text)
		if len(text) > most {
			cut := most
			for !utf8.RuneStart(text[cut]) {
				cut--
			}
			text, more = text[:cut], "…"
		}
		return strconv.Quote(text) + more
	}
	if len(text) > most {
		text, more = text[:most], "…"
	}
	return text + more
}

// next skips whitespace and returns the next byte without consuming it.
func (r *reader) next() byte {
	for r.at < len(r.data) {
		switch c := r.data[r.at]; c {
		case ' ', '\t', '\r', '\n':
			r.at++
		default:
			return c
		}
	}
	return 0
}

// value consumes the next value and returns its bytes.
func (r *reader) value() []byte {
	first := r.next()
	start := r.at
	depth := 0
	inString := first == '"'
	for r.at++; r.at < len(r.data); r.at++ {
		c := r.data[r.at]
		switch {
		case inString && c == '\\':
			r.at++
		case c == '"':
			inString = !inString
			if !inString && depth == 0 && first == '"' {
				r.at++
				return r.data[start:r.at]
			}
		case inString:
		case c == '{' || c == '[':
			depth++
		case c == '}' || c == ']' || c == ',' || c == ' ' || c == '\t' || c == '\r' || c == '\n':
			if first != '{' && first != '[' {
				return r.data[start:r.at]
			}
			if c == '}' || c == ']' {
				if depth == 0 {
					r.at++
					return r.data[start:r.at]
				}
				depth--
			}
		}
	}
	return r.data[start:r.at]
}

// object decodes an object, and rejects unknown, duplicate and missing fields.
func (r *reader) object(fields []field) {
	if r.err != nil {
		return
	}
	if r.next() != '{' {
		r.want("an object")
		return
	}
	r.at++
	var given, filled uint64
	for r.err == nil && r.next() != '}' {
		if r.next() == ',' {
			r.at++
		}
		key := r.string()
		r.next()
		r.at++ // the colon
		i := slices.IndexFunc(fields, func(f field) bool { return f.name == key })
		switch {
		case i < 0:
			names := make([]string, len(fields))
			for i, f := range fields {
				names[i] = f.name
			}
			r.fail("has unknown field %s; valid fields are %s", excerpt([]byte(mustQuote(key))), strings.Join(names, ", "))
		case given&(1<<i) != 0:
			r.fail("has the field %q twice; remove one", key)
		case r.null():
			given |= 1 << i
			if key == "partitions" {
				filled |= 1 << i // null means an unknown partition count, stored as 0
			}
		default:
			given, filled = given|1<<i, filled|1<<i
			r.path = append(r.path, step{field: key})
			fields[i].read()
			r.path = r.path[:len(r.path)-1]
		}
	}
	r.at++
	for i, f := range fields {
		if f.required && filled&(1<<i) == 0 {
			r.fail("has no %q; the field is required", f.name)
			return
		}
	}
}

// null consumes the next value if it is null.
func (r *reader) null() bool {
	if r.err != nil || r.next() != 'n' {
		return false
	}
	r.value()
	return true
}

// weights decodes partition weights. A null weight gets the median of the others, like weights
// missing from the end of the list.
func (r *reader) weights() []float64 {
	var known []float64
	var unknown []int
	all := list(r, func() float64 {
		if r.null() {
			unknown = append(unknown, r.path[len(r.path)-1].index)
			return 0
		}
		weight := r.number()
		known = append(known, weight)
		return weight
	})
	if len(unknown) == 0 {
		return all
	}
	if len(known) == 0 {
		return nil
	}
	others := assign.Topic{Partitions: int32(len(known)) + 1, Weights: known}
	median := others.EffectiveWeights()[len(known)]
	for _, i := range unknown {
		all[i] = median
	}
	return all
}

// racks decodes the racks of a partition's replicas; null becomes "".
func (r *reader) racks() []string {
	if r.null() {
		return nil
	}
	return list(r, func() string {
		if r.null() {
			return ""
		}
		return r.string()
	})
}

func mustQuote(s string) string {
	quoted, err := json.Marshal(s)
	if err != nil {
		return `""`
	}
	return string(quoted)
}

// list decodes an array with item. An empty array gives a non-nil slice.
func list[T any](r *reader, item func() T) []T {
	if r.err != nil {
		return nil
	}
	if r.next() != '[' {
		r.want("a list")
		return nil
	}
	r.at++
	all := []T{}
	r.path = append(r.path, step{})
	for r.err == nil && r.next() != ']' {
		if r.next() == ',' {
			r.at++
		}
		r.path[len(r.path)-1].index = len(all)
		all = append(all, item())
	}
	r.path = r.path[:len(r.path)-1]
	r.at++
	return all
}

func (r *reader) string() string {
	if r.err != nil {
		return ""
	}
	if r.next() != '"' {
		r.want("a string")
		return ""
	}
	raw := r.value()
	text := raw[1 : len(raw)-1]
	if known, ok := r.strings[string(text)]; ok {
		return known
	}
	decoded := string(text)
	if strings.Contains(decoded, `\`) {
		if err := json.Unmarshal(raw, &decoded); err != nil {
			r.fail("is not a valid string: %v", err)
		}
	}
	r.strings[string(text)] = decoded
	return decoded
}

// bytes reads a base64 string, as encoding/json writes for a []byte.
func (r *reader) bytes() []byte {
	r.next()
	start := r.at
	data, err := base64.StdEncoding.DecodeString(r.string())
	if err != nil {
		r.at = start
		r.want("a base64 string")
	}
	return data
}

func (r *reader) number() float64 {
	if r.err != nil {
		return 0
	}
	if c := r.next(); c != '-' && (c < '0' || c > '9') {
		r.want("a number")
		return 0
	}
	start := r.at
	n, err := strconv.ParseFloat(string(r.value()), 64)
	if err != nil {
		r.at = start
		r.want("a number within float64 range")
	}
	return n
}

func (r *reader) int32() int32 {
	if r.err != nil {
		return 0
	}
	r.next()
	start := r.at
	n, err := strconv.ParseInt(string(r.value()), 10, 32)
	if err != nil {
		r.at = start
		r.want("an integer within int32 range")
	}
	return int32(n)
}

func (r *reader) boolean() bool {
	if r.err != nil {
		return false
	}
	switch r.next() {
	case 't':
		r.value()
		return true
	case 'f':
		r.value()
		return false
	}
	r.want("true or false")
	return false
}

// labels reads an object of strings.
func (r *reader) labels() map[string]string {
	if r.err != nil {
		return nil
	}
	if r.next() != '{' {
		r.want("an object")
		return nil
	}
	r.at++
	labels := make(map[string]string)
	for r.err == nil && r.next() != '}' {
		if r.next() == ',' {
			r.at++
		}
		key := r.string()
		r.next()
		r.at++ // the colon
		if _, twice := labels[key]; twice {
			r.fail("has the label %q twice; remove one", key)
			break
		}
		r.path = append(r.path, step{field: strconv.Quote(key)})
		labels[key] = r.string()
		r.path = r.path[:len(r.path)-1]
	}
	r.at++
	return labels
}
