package goroutine

import (
	"runtime"
	"sync"
	"testing"
)

// Each goroutine keeps its ID while its stack grows and it moves between threads, and no other has
// it meanwhile.
func TestGoroutinesDiffer(t *testing.T) {
	for name, id := range map[string]func() uintptr{"ID": ID, "by a stack trace": traceID} {
		t.Run(name, func(t *testing.T) {
			const n = 100
			ids := make([]uintptr, n)
			var all, read sync.WaitGroup
			read.Add(n)
			for i := range n {
				all.Go(func() {
					ids[i] = id()
					read.Done()
					read.Wait()
					for range 10 {
						runtime.Gosched()
						if now := deep(1000, id); now != ids[i] {
							t.Errorf("a goroutine was %d and is %d", ids[i], now)
						}
					}
				})
			}
			all.Wait()
			seen := make(map[uintptr]bool)
			for _, id := range ids {
				if id == 0 || seen[id] {
					t.Errorf("%d is the ID of two goroutines, or of none", id)
				}
				seen[id] = true
			}
		})
	}
}

// deep calls id with a large stack.
func deep(frames int, id func() uintptr) uintptr {
	var room [64]byte
	if frames == 0 {
		return id()
	}
	found := deep(frames-1, id)
	runtime.KeepAlive(&room)
	return found
}

func BenchmarkID(b *testing.B) {
	for b.Loop() {
		ID()
	}
}
