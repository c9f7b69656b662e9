package fetch

import (
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/internal/xtime"
)

// rewindInterval is the least time between two rewinds, each of which cancels kgo's fetches.
// A slow broker extends it; see rewindHold.
const rewindInterval = time.Second

// rewindTrimmed rewinds the trimmed partitions whenever one of them has room again. Any rewind also starts
// new fetch sessions, which kgo has no other call for. It also wakes resumed partitions, because the same limits
// apply to everything that cancels fetches repeatedly.
func (f *Fetcher) rewindTrimmed(halted <-chan struct{}) {
	for {
		renew := false
		select {
		case <-f.rewinds:
		case <-f.renewals:
			renew = true
		case <-f.resumptions.pending:
			if !f.wakeResumed(halted) {
				return
			}
			continue
		case <-halted:
			return
		}
		if !f.cfg.Hook.awaitHolds(halted) {
			return
		}
		f.polls.between(func() { f.rewind(renew) })
		if !xtime.SleepOrStop(rewindInterval, halted) {
			return
		}
	}
}

// rewind moves kgo to the first dropped record of each trimmed partition. If renew is true, it also rewinds
// one partition in place.
func (f *Fetcher) rewind(renew bool) {
	var trimmed []Partition
	offsets := make(map[string]map[int32]kgo.EpochOffset)
	for _, p := range f.list() {
		var at *kgo.EpochOffset
		p.WithCursor(func(c *Cursor, s State) {
			if !s.Open {
				return
			}
			if renew && s.Queued {
				renew = !c.rewindInPlace()
			}
			at = c.takeTrim()
		})
		if at == nil {
			continue
		}
		tp := p.ID()
		if offsets[tp.Topic] == nil {
			offsets[tp.Topic] = make(map[int32]kgo.EpochOffset)
		}
		offsets[tp.Topic][tp.Partition] = *at
		trimmed = append(trimmed, p)
	}
	if len(trimmed) == 0 {
		return
	}
	f.unpause(trimmed...) // first, or kgo's next fetch may lack them
	f.cfg.Hook.resetHolds()
	f.cfg.Client.SetOffsets(offsets)
}
