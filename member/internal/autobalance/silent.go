package autobalance

import (
	"strings"

	"github.com/groupkit/groupkit/assign"
)

// Times are in seconds.
const (
	silentTime     = 60 // for which a member commits without measurements before it is reported
	silentInterval = 3600
)

// A silence is a series of commits without a load entry.
type silence struct {
	writer      string // empty for other clients than Member
	first, last float64
}

// implicates reports whether s, which may be nil, has lasted silentTime and may be that of the member.
func (s *silence) implicates(member string) bool {
	if s == nil || s.last < s.first+silentTime {
		return false
	}
	return s.writer == member || s.writer == ""
}

func (p *partition) followSilence(now float64, s Sample) {
	if s.Committed < 0 || p.committed < 0 || s.Committed == p.committed {
		return
	}
	if s.Metadata.HasLoad() {
		p.silence = nil
		return
	}
	if writer, _ := s.Metadata.Fence(); p.silence == nil || p.silence.writer != writer {
		p.silence = &silence{writer: strings.Clone(writer), first: now}
	}
	p.silence.last = now
}

// Silent returns the sorted members of g that commit offsets without measurements, so that their load is
// unknown. After it has returned any, it returns none for an hour.
func (p *Policy) Silent(g assign.Group) (silent []string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.observed < p.silentAt {
		return nil
	}
	owned := g.Ownership()
	for _, id := range owned.Members() {
		var measured, unmeasured bool
		for _, tp := range owned[id] {
			for _, n := range tp.Partitions {
				if parts := p.topics[tp.Topic]; int(n) < len(parts) {
					measured = measured || parts[n].report.writer == id
					unmeasured = unmeasured || parts[n].silence.implicates(id)
				}
			}
		}
		if unmeasured && !measured {
			silent = append(silent, id)
			p.silentAt = p.observed + silentInterval
		}
	}
	return silent
}
