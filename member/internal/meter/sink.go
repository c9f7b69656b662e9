package meter

import (
	"time"

	"github.com/groupkit/groupkit/internal/memberbytes"
)

// A Sink measures the writes of a member.Sink, as the calls of a member with one slot and one partition. All
// records in a sink have the same cost.
type Sink struct {
	writes *Partition

	// The lock of the meter of writes guards these fields.
	full   bool // the last write
	fitted bool // the cost per write is known
}

// NewSink returns the meter of a sink that starts at now.
func NewSink(now time.Time) *Sink {
	return &Sink{writes: New(Config{Concurrency: 1}, now).Partition("")}
}

// Begin notes that a write begins. fullBatch is the number of such records that would fill it.
func (s *Sink) Begin(now time.Time, records, fullBatch int) *Call {
	m := s.writes.meter
	m.mu.Lock()
	m.cfg.MaxBatch = max(fullBatch, records)
	s.full = records >= fullBatch
	_, known := s.writes.fit.perCall()
	s.fitted = s.fitted || known
	m.mu.Unlock()
	return s.writes.Begin(now)
}

// load returns the cost of a record, and whether records wait for the sink. A sink that writes small batches
// all the time may have room for far more, so it has no known limit until the cost of a full batch is known.
func (s *Sink) load() (load memberbytes.Load, saturated bool) {
	p := s.writes
	p.meter.mu.Lock()
	defer p.meter.mu.Unlock()
	load = memberbytes.Load{Cost: p.cost.Value(), Slots: 1, Failing: p.failures > failingShare}
	if load.Cost > 0 {
		load.Error = p.cost.Error() / load.Cost
	}
	if s.full || s.fitted {
		load.Limit = memberbytes.KnownLimit
	}
	return load, s.full && p.meter.busy > saturation
}
