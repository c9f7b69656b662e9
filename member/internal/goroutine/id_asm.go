//go:build (amd64 || arm64) && gc

package goroutine

// id returns the address at which the runtime keeps the goroutine's state. A stack trace, which has
// the goroutine's number, takes thousands of times longer.
func id() uintptr
