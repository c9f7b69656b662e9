package kgox

import (
	"reflect"
	"sync/atomic"

	"github.com/twmb/franz-go/pkg/kgo"
)

// HasLeftGroup reports whether the client's LeaveGroup or Close was called, after which it never rejoins.
//
// kgo has no hook for that, and a static member sends no request, so this reads a private flag. It returns
// false with a version of kgo that lacks the flag: use it only for diagnostics.
func HasLeftGroup(client *kgo.Client) bool {
	consumer := reflect.ValueOf(client).Elem().FieldByName("consumer")
	if consumer.Kind() != reflect.Struct {
		return false
	}
	flag := consumer.FieldByName("leaving")
	if !flag.IsValid() || flag.Type() != reflect.TypeFor[atomic.Bool]() {
		return false
	}
	return (*atomic.Bool)(flag.Addr().UnsafePointer()).Load()
}
