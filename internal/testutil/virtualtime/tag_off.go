//go:build !synctests

package virtualtime

// clientsYield reports whether kgo was built with locks that let a synctest clock advance.
const clientsYield = false

// initGlobalLock is needed only with the tag.
func initGlobalLock() error { return nil }
