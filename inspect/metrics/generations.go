package metrics

import (
	"context"
	"math"
	"slices"
)

// maxGenerationBatch limits how many groups are looked up in the log at once.
// It is large because every lookup lists all groups and reads a whole
// partition.
const maxGenerationBatch = 1000

// readGenerations reads one partition of __consumer_offsets for the generations
// of classic groups that no event has shown. No request returns them. Each group
// is tried once per generation; the result is false if none is left.
func (e *Exporter) readGenerations(ctx context.Context) bool {
	names := e.withoutGeneration()
	if len(names) == 0 {
		return false
	}
	within, cancel := context.WithTimeout(ctx, logReadTimeout)
	defer cancel()
	answer, _ := e.in.Groups(within, names...) // on failure the generation stays unknown
	e.mu.Lock()
	defer e.mu.Unlock()
	for _, found := range answer.Data {
		if g := e.groups[found.Group]; g != nil && g.generation == nil && g.searched {
			g.generation = found.Generation
		}
	}
	return true
}

// repeatSearchesLocked runs when the log is readable again, because searches have failed meanwhile.
func (e *Exporter) repeatSearchesLocked() {
	for _, g := range e.groups {
		g.searched = false
	}
}

// withoutGeneration returns the next batch, all from one partition of
// __consumer_offsets.
func (e *Exporter) withoutGeneration() []string {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.isLogHidden() {
		return nil
	}
	var names []string // groups in the lowest partition
	lowest := int32(math.MaxInt32)
	for _, g := range e.groups {
		d := &g.described
		if g.generation != nil || g.searched || g.excluded || d.OffsetsPartition == nil || *d.OffsetsPartition > lowest || d.Type == nil || *d.Type != "classic" || !canBeLabel(g.name) {
			continue
		}
		if *d.OffsetsPartition < lowest {
			lowest, names = *d.OffsetsPartition, names[:0]
		}
		names = append(names, g.name)
	}
	slices.Sort(names)
	names = names[:min(len(names), maxGenerationBatch)]
	for _, name := range names {
		e.groups[name].searched = true
	}
	return names
}

// useTimeUntil reads the log for verdicts, and then for generations, until the
// next poll is due. It always runs once, so that slow polls cannot starve it.
func (e *Exporter) useTimeUntil(ctx context.Context, isTime func() bool) {
	for ctx.Err() == nil && (e.explainNext(ctx) || e.readGenerations(ctx)) && !isTime() {
	}
}
