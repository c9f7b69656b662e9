// Package private lets an exported type share a value with the other packages under inspect, without adding to its API.
// The type embeds a [Value] through an unexported alias.
package private

// A Value holds a value that only [Of] can read.
type Value[T any] struct{ value T }

// New returns a Value that holds value.
func New[T any](value T) Value[T] { return Value[T]{value} }

func (v Value[T]) get() T { return v.value }

// Of returns the value that holder embeds.
func Of[T any](holder interface{ get() T }) T { return holder.get() }
