//go:build seeded

package simulate

import (
	"fmt"
	"reflect"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

func (e exchange) decode() (kmsg.Request, kmsg.Response, error) {
	request := e.key().Request()
	if err := readRequest(e.request, request); err != nil {
		return nil, nil, err
	}
	response := request.ResponseKind()
	return request, response, readResponse(e.response, response)
}

// describe formats the exchange as one line that starts with the request's arrival time.
func (e exchange) describe(began time.Time) string {
	line := fmt.Sprintf("%10s  %s to broker %d: %s", e.arrived.Sub(began).Round(time.Millisecond), e.host, e.broker, e.key().Name())
	request, response, err := e.decode()
	if err != nil {
		return fmt.Sprintf("%s: %v", line, err)
	}
	took := e.responded.Sub(e.arrived).Round(time.Millisecond)
	return fmt.Sprintf("%s %s; after %s %s", line, fields(reflect.ValueOf(request)), took, fields(reflect.ValueOf(response)))
}

// fields formats a kmsg message, omitting byte fields, null fields and fields that never vary.
func fields(v reflect.Value) string {
	var parts []string
	switch v = reflect.Indirect(v); v.Kind() {
	case reflect.Invalid, reflect.Array:
		return ""
	case reflect.Slice:
		if v.IsNil() || v.Type().Elem().Kind() == reflect.Uint8 {
			return ""
		}
		for i := range v.Len() {
			parts = append(parts, fields(v.Index(i)))
		}
		return fmt.Sprint(parts)
	case reflect.Struct:
		for i := range v.NumField() {
			switch name := v.Type().Field(i).Name; name {
			case "Version", "ThrottleMillis", "RetentionTimeMillis", "Timestamp", "Group", "UnknownTags":
			default:
				if text := fields(v.Field(i)); text != "" {
					parts = append(parts, name+":"+text)
				}
			}
		}
		return "{" + strings.Join(parts, " ") + "}"
	}
	return fmt.Sprint(v)
}
