// Package goroutine identifies goroutines, for which Go has no API. kgo calls its produce hook on the
// producing goroutine, and that is the only way to attribute a record with an unrelated context to its
// handler.
package goroutine
