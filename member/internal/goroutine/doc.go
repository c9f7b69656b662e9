// Package goroutine tells goroutines apart, which Go has no way to ask for: kgo calls a hook on the
// goroutine that produces a record, and with nothing else by which a handler's records are known.
package goroutine
