package main

import (
	"sync"
	"time"
)

// rateWindow is the time over which arrivals are counted.
const rateWindow = time.Minute

// endOffsets is a sample of a topic's end offsets.
type endOffsets struct {
	at      time.Time
	offsets [partitions]int64
}

// arrivals estimates relative arrival rates from the growth of end offsets.
type arrivals struct {
	mu      sync.Mutex
	samples []endOffsets
}

// add returns the records that each partition received within rateWindow, or nil if none received any.
func (a *arrivals) add(latest endOffsets) []float64 {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.samples = append(a.samples, latest)
	for len(a.samples) > 2 && latest.at.Sub(a.samples[1].at) >= rateWindow {
		a.samples = a.samples[1:]
	}
	oldest := a.samples[0]
	if oldest.offsets == latest.offsets {
		return nil
	}
	growth := make([]float64, partitions)
	for p := range growth {
		growth[p] = float64(max(0, latest.offsets[p]-oldest.offsets[p]))
	}
	return growth
}
