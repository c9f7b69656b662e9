package ballot

import (
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"
	"time"

	"github.com/groupkit/groupkit/internal/memberbytes"
	"github.com/groupkit/groupkit/internal/testutil/randomtest"
)

// A model simulates a group with late, lost and duplicated messages, and with members that crash, hang
// or resign. Its clock counts steps.
type model struct {
	rng        *rand.Rand
	now        int
	processes  []*modelProcess
	next       int // for ids
	generation int
	skewed     bool // clocks differ
	last       memberbytes.Verdict
	terms      map[int64]string
	led        int
}

type modelProcess struct {
	Candidate
	joined   bool
	synced   int                   // the generation whose verdict it has taken
	ghost    memberbytes.Candidacy // a JoinGroup that may be duplicated
	hasGhost bool
	work     int64 // the term whose Lead is running, 0 for none
	stopping bool  // its context is canceled
}

func (m *model) chance(n int) bool { return m.rng.IntN(n) == 0 }

// balance runs one rebalance, in which stale JoinGroups may stand in for members. That must not happen to
// the only member that knows the last term; in a real election, a heartbeat covers that case.
func (m *model) balance() {
	m.generation++
	var voters []Voter
	var readers []*modelProcess // those that get a response
	known := func(but *modelProcess) bool {
		return slices.ContainsFunc(readers, func(p *modelProcess) bool {
			last := p.Candidacy().Last // with clock skew, a higher number may be that of an earlier term
			return last == but.last || !m.skewed && last.Number >= but.last.Number
		})
	}
	for _, i := range m.rng.Perm(len(m.processes)) {
		p := m.processes[i]
		if !p.joined {
			continue
		}
		told := p.Candidacy()
		if p.hasGhost && m.chance(3) && known(p) {
			told = p.ghost
			p.synced = m.generation
		} else {
			p.synced = m.generation - 1
			readers = append(readers, p)
		}
		p.ghost, p.hasGhost = p.Candidacy(), true
		voters = append(voters, Voter{p.ID, told})
	}
	if len(readers) > 0 {
		at := m.now
		if m.skewed {
			at = m.rng.IntN(1000)
		}
		m.last = Decide(voters, ruleTime.Add(time.Duration(at)*time.Millisecond))
		readers[m.rng.IntN(len(readers))].decided = m.last.Ballot // the leader of the group
	}
}

func (m *model) sync(t *testing.T, p *modelProcess) {
	if !p.joined || p.synced == m.generation || m.generation == 0 {
		return
	}
	p.synced = m.generation
	v, err := memberbytes.ParseVerdict(m.last.Encode())
	if err != nil || !reflect.DeepEqual(v, m.last) {
		t.Fatalf("got %+v, %v; want %+v", v, err, m.last)
	}
	switch p.Adopt(v) {
	case Begin:
		if p.work == 0 { // the model omits a term that waits for the previous Lead
			p.work, p.stopping, p.ran = v.Number, false, v.Number
		}
		if other, twice := m.terms[v.Number]; twice && other != p.ID && !m.skewed {
			t.Fatalf("got term %d for both %s and %s, want one holder", v.Number, other, p.ID)
		}
		m.terms[v.Number] = p.ID
		m.led++
	case End:
		if !m.skewed {
			t.Fatalf("%s got End for term %d from %+v, want that only with clock skew", p.ID, p.work, v)
		}
		p.stopping = true
	case Yield:
		p.stopping = true
	}
}

func (m *model) step(t *testing.T) {
	p := m.processes[m.rng.IntN(len(m.processes))]
	switch m.rng.IntN(12) {
	case 0, 1, 2:
		m.balance()
	case 3, 4, 5, 6:
		m.sync(t, p)
	case 7: // Lead returns
		if p.work != 0 && (p.stopping || m.chance(20)) {
			p.Release(p.work)
			p.work, p.stopping = 0, false
		}
	case 8: // its candidacy changes
		p.Standing, p.TakesOver, p.Priority = !m.chance(3), !m.chance(3), m.rng.Int32N(3)
		p.Lead = leadRanks[m.rng.IntN(len(leadRanks))]
		if !p.Standing && p.holds {
			p.stopping = true
		}
	case 9: // it joins
		if !p.joined {
			m.next++
			p.ID, p.holds, p.joined, p.synced, p.hasGhost = fmt.Sprintf("%03d", m.rng.IntN(1000)+1000*m.next), false, true, m.generation, false
		}
	case 10: // it is evicted, leaves or crashes, after its lease has ended
		if p.joined && m.chance(3) {
			p.joined, p.hasGhost, p.work, p.stopping = false, false, 0, false
			if m.chance(2) { // a new process, which remembers nothing
				p.Candidate = Candidate{Standing: true, TakesOver: true}
			}
		}
	case 11: // its lease ends, without an eviction
		if p.work != 0 && m.chance(3) {
			p.stopping = true
		}
	}
	m.now++
}

// leading lists the processes whose Lead runs.
func (m *model) leading() (ids []string) {
	for _, p := range m.processes {
		if p.work != 0 {
			ids = append(ids, p.ID)
		}
	}
	return ids
}

func TestTermsNeverOverlapDespiteMessageFaults(t *testing.T) {
	led := 0
	for r := range randomtest.Cases(t, 100) {
		// With clock skew, a number may repeat once all members that knew it have left.
		m := &model{rng: r, terms: make(map[int64]string), skewed: r.IntN(2) == 0}
		for range 2 + m.rng.IntN(4) {
			m.processes = append(m.processes, &modelProcess{Candidate: Candidate{Standing: true, TakesOver: true}})
		}
		var highest int64
		for range 500 {
			m.step(t)
			if ids := m.leading(); len(ids) > 1 {
				t.Fatalf("step %d: got leaders %v from %+v, want at most one", m.now, ids, m.last)
			}
			for _, p := range m.processes {
				if p.work > 0 && p.work < highest && !m.skewed {
					t.Fatalf("step %d: got term %d after %d, want increasing numbers", m.now, p.work, highest)
				}
				highest = max(highest, p.work)
			}
		}
		// Without faults, a standing member is elected.
		for range 5 {
			m.balance()
			for _, p := range m.processes {
				p.hasGhost = false
				m.sync(t, p)
				if p.stopping {
					p.Release(p.work)
					p.work, p.stopping = 0, false
				}
			}
			m.balance()
			for _, p := range m.processes {
				p.synced = m.generation - 1
				m.sync(t, p)
			}
		}
		wanted := slices.ContainsFunc(m.processes, func(p *modelProcess) bool { return p.joined && p.Standing })
		if n := len(m.leading()); wanted && n != 1 {
			t.Fatalf("got %d leaders in the end from %+v, want 1", n, m.last)
		}
		led += m.led
	}
	randomtest.Showed(t, "a term", led, 250)
}
