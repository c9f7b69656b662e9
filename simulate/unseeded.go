//go:build !seeded

package simulate

func seedRuntime(uint64) {} // the runtime is unmodified; see seeded.go
