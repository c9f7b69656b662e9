package consume

import (
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/member/internal/xsync"
)

// refetchInterval is the least time between two rewinds, each of which cancels kgo's fetches.
// A slow broker extends it; see fetchTurns.
const refetchInterval = time.Second

// refetchTrimmed rewinds kgo to the first dropped record of each trimmed partition, whenever one
// of them has room again. Any rewind also starts new fetch sessions, which kgo has no other call for.
func (r *Run) refetchTrimmed() {
	co, turns := r.consumer, &r.cfg.Hooks.turns
	for {
		renew := false
		select {
		case <-co.refetch:
		case <-co.renew:
			renew = true
		case <-r.halted:
			return
		}
		if !turns.await(r.halted) {
			return
		}
		co.polls.between(func() {
			var trimmed []*partition
			parts := co.list()
			if renew {
				for _, p := range parts {
					if p.rewindInPlace() {
						break
					}
				}
			}
			offsets := make(map[string]map[int32]kgo.EpochOffset)
			for _, p := range parts {
				if at := p.takeTrim(); at != nil {
					if offsets[p.id.Topic] == nil {
						offsets[p.id.Topic] = make(map[int32]kgo.EpochOffset)
					}
					offsets[p.id.Topic][p.id.Partition] = *at
					trimmed = append(trimmed, p)
				}
			}
			if len(offsets) > 0 {
				co.resumeFetching(trimmed...) // first, or kgo's next fetch may lack them
				turns.restart()
				co.client.SetOffsets(offsets)
			}
		})
		select {
		case <-time.After(refetchInterval):
		case <-r.halted:
			return
		}
	}
}

// takeTrim returns where a trimmed partition has to be fetched next, and forgets it.
func (p *partition) takeTrim() *kgo.EpochOffset {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.phase != open {
		return nil
	}
	return p.fetch.takeTrim()
}

// rewindInPlace marks a partition with queued records for a rewind that drops nothing, and reports whether it did.
func (p *partition) rewindInPlace() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.phase == open && !p.queue.isEmpty() && p.fetch.rewindInPlace()
}

// resumeFetching resumes those of the partitions that have room. The member's lock orders it with
// the pauses of dispatch.
func (co *Consumer) resumeFetching(parts ...*partition) {
	co.mu.Lock()
	defer co.mu.Unlock()
	resumed := make(map[string][]int32)
	for _, p := range parts {
		p.mu.Lock()
		paused, trimmed := p.fetch.paused, p.fetch.isTrimmed()
		p.mu.Unlock()
		switch {
		case paused || co.partitions[p.id] != p:
		case trimmed:
			xsync.Signal(co.refetch)
		default:
			resumed[p.id.Topic] = append(resumed[p.id.Topic], p.id.Partition)
		}
	}
	if len(resumed) > 0 {
		co.client.ResumeFetchPartitions(resumed)
	}
}
