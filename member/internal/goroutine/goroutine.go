package goroutine

// ID returns a number that is unique among running goroutines. A later goroutine may reuse it.
func ID() uintptr { return id() }
