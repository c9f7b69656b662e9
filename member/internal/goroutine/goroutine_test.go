package goroutine

import (
	"runtime"
	"sync"
	"testing"
)

// A goroutine keeps a unique ID while its stack grows and it moves between threads.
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
							t.Errorf("the ID changed from %d to %d, want it constant", ids[i], now)
						}
					}
				})
			}
			all.Wait()
			seen := make(map[uintptr]bool)
			for _, id := range ids {
				if id == 0 || seen[id] {
					t.Errorf("got the ID %d, want one that is unique and not 0", id)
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
