// Package private lets an exported type share a value with the other packages of this module, without adding to its API.
// The type embeds a [Value] through an unexported alias.
package private

// A Value holds a value that only [Of] and [Set] can access.
type Value[T any] struct{ value T }

func (v *Value[T]) pointer() *T { return &v.value }

// Of returns the value that holder embeds.
func Of[T any](holder interface{ pointer() *T }) T { return *holder.pointer() }

// Set replaces the value that holder embeds.
func Set[T any](holder interface{ pointer() *T }, value T) { *holder.pointer() = value }
