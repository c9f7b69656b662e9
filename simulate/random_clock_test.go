//go:build seeded

package simulate

import (
	"context"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/member"
)

// A clockedMember calls a member with the clock of its host. Randomized runs, which alone have wrong clocks, keep
// no other reference to a member. It does not embed the member, so a call of a method that is missing here does
// not compile.
type clockedMember struct {
	host      *Host
	unclocked *member.Member
}

func (m *clockedMember) Health() member.Health {
	defer m.host.useClock()()
	return m.unclocked.Health()
}

func (m *clockedMember) Partitions() []member.PartitionStatus {
	defer m.host.useClock()()
	return m.unclocked.Partitions()
}

func (m *clockedMember) Pause(topic string, number int32) bool {
	defer m.host.useClock()()
	return m.unclocked.Pause(topic, number)
}

func (m *clockedMember) Resume(topic string, number int32) bool {
	defer m.host.useClock()()
	return m.unclocked.Resume(topic, number)
}

func (m *clockedMember) PauseAll() {
	defer m.host.useClock()()
	m.unclocked.PauseAll()
}

func (m *clockedMember) ResumeAll() {
	defer m.host.useClock()()
	m.unclocked.ResumeAll()
}

func (m *clockedMember) Seek(topic string, number int32, offset int64) error {
	defer m.host.useClock()()
	return m.unclocked.Seek(topic, number, offset)
}

func (m *clockedMember) SetObserveOnly(on bool) {
	defer m.host.useClock()()
	m.unclocked.SetObserveOnly(on)
}

func (m *clockedMember) Produce(ctx context.Context, records ...*kgo.Record) error {
	defer m.host.useClock()()
	return m.unclocked.Produce(ctx, records...)
}

// useOwnClock makes the functions of a process run with the clock of its host.
func (p *runProcess) useOwnClock() {
	state, leading, closeProcess := p.state, p.leading, p.close
	p.state = func() member.State {
		defer p.host.useClock()()
		return state()
	}
	p.leading = func() bool {
		defer p.host.useClock()()
		return leading()
	}
	p.close = func(ctx context.Context) error {
		defer p.host.useClock()()
		return closeProcess(ctx)
	}
}
