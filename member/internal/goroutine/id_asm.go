//go:build (amd64 || arm64) && gc

package goroutine

// id returns the address of the runtime's state for the goroutine. Parsing a stack trace takes thousands of
// times longer.
func id() uintptr
