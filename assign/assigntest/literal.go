package assigntest

import (
	"fmt"
	"reflect"
	"strings"

	"github.com/groupkit/groupkit/assign"
)

// literal returns g as a Go expression, with a line for each member and topic.
func literal(g assign.Group) string {
	return "assign.Group{\n" + listField("Members", g.Members) + listField("Topics", g.Topics) + "}"
}

func listField[T any](name string, list []T) string {
	if len(list) == 0 {
		return ""
	}
	var text strings.Builder
	fmt.Fprintf(&text, "\t%s: %T{\n", name, list)
	for _, element := range list {
		fmt.Fprintf(&text, "\t\t%s,\n", structLiteral(element))
	}
	return text.String() + "\t},\n"
}

// structLiteral omits the type and the empty fields.
func structLiteral(s any) string {
	var fields []string
	for field, value := range reflect.ValueOf(s).Fields() {
		emptyList := value.Kind() == reflect.Slice && value.Len() == 0
		if !value.IsZero() && !emptyList {
			fields = append(fields, field.Name+": "+valueLiteral(value.Interface()))
		}
	}
	return "{" + strings.Join(fields, ", ") + "}"
}

func valueLiteral(value any) string {
	switch value := value.(type) {
	case []byte:
		return fmt.Sprintf("[]byte(%q)", value)
	case []assign.TopicPartitions:
		var elements []string
		for _, tp := range value {
			elements = append(elements, structLiteral(tp))
		}
		return fmt.Sprintf("%T{%s}", value, strings.Join(elements, ", "))
	default:
		return fmt.Sprintf("%#v", value)
	}
}
