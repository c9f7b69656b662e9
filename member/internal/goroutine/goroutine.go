package goroutine

// ID returns a number that no other goroutine has that runs now. A later one may have it.
func ID() uintptr { return id() }
