// Package goroutine tells goroutines apart, which Go has no way to ask for: kgo calls a hook on the
// goroutine that produces a record, and with nothing else by which a handler's records are known.
package goroutine

// ID returns a number that no other goroutine has that runs now. A later one may have it.
func ID() uintptr { return id() }
