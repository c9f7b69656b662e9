//go:build !seeded

package simulate

import "time"

func seedRuntime(uint64) {} // the runtime is unmodified; see seeded.go

func swapSkew(*time.Duration) *time.Duration { return nil }
