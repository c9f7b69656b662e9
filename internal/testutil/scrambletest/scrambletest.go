// Package scrambletest overwrites values as careless user code might, to show that the library shares no
// memory with them.
package scrambletest

import (
	"math/rand/v2"
	"reflect"
)

// Scramble overwrites everything that is reachable from *v through pointers, slices, maps and exported
// fields, including the spare capacity of slices. It leaves interfaces and functions alone. The value
// must have no cycles.
func Scramble[T any](r *rand.Rand, v *T) { scramble(r, reflect.ValueOf(v).Elem()) }

func scramble(r *rand.Rand, v reflect.Value) {
	if !v.CanSet() {
		return
	}
	switch kind := v.Kind(); {
	case kind == reflect.Bool:
		v.SetBool(!v.Bool())
	case kind == reflect.String:
		v.SetString(v.String() + "?")
	case v.CanInt():
		v.SetInt(v.Int() + 1 + r.Int64N(3))
	case v.CanUint():
		v.SetUint(v.Uint() + 1 + r.Uint64N(3))
	case v.CanFloat():
		v.SetFloat(v.Float() + 100*r.Float64())
	case kind == reflect.Pointer:
		scramble(r, v.Elem())
	case kind == reflect.Struct:
		for _, field := range v.Fields() {
			scramble(r, field)
		}
	case kind == reflect.Slice:
		all := v.Slice(0, v.Cap())
		for i := range all.Len() {
			scramble(r, all.Index(i))
		}
		r.Shuffle(v.Len(), reflect.Swapper(v.Interface()))
	case kind == reflect.Map:
		// Each entry gets the same numbers, so that the result does not depend on the iteration order.
		seed := r.Uint64()
		for _, value := range v.Seq2() {
			entry := reflect.New(value.Type()).Elem()
			entry.Set(value)
			scramble(rand.New(rand.NewPCG(seed, 0)), entry)
		}
		v.Clear()
	}
}
