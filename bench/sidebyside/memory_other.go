//go:build !unix

package main

// limitMemory is a no-op on systems without setrlimit.
func limitMemory(uint64) error { return nil }
