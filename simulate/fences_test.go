package simulate

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/groupkit/groupkit/member"
)

// A group without records is stopped and begins anew with the other protocol, again and again. Each
// term has a higher fence than all before, as in every scenario.
func TestFencesOfAGroupThatBeginsAnewAgainAndAgain(t *testing.T) {
	simulate(t, Setup{}, func(t *T, c *Cluster) {
		started := 0
		start := func(protocol member.GroupProtocol) *Member {
			defer time.Sleep(time.Minute)
			started++
			return c.Host(fmt.Sprint("m", started)).Join(member.Config{GroupProtocol: protocol}, nil)
		}
		for range 4 {
			first := start(member.ClassicProtocol)
			second := start(member.ClassicProtocol)
			shut(t, first) // the second leads
			time.Sleep(time.Minute)
			third := start(member.ClassicProtocol)
			shut(t, second)
			time.Sleep(time.Minute)
			shut(t, third)
			shut(t, start(member.ConsumerProtocol))
			c.terms.wantTakeover(first.host.Name, second.host.Name, t.began)
			c.terms.wantTakeover(second.host.Name, third.host.Name, t.began)
		}
	})
}

// A leader is cut off as soon as its term begins, so that it commits nothing from then on, and the
// group begins anew before anybody else does. The fence of that term is not given to another.
func TestTheFenceOfATermWithoutACommitIsNotGivenAgain(t *testing.T) {
	simulate(t, Setup{}, func(t *T, c *Cluster) {
		c.Produce("t", time.Second)
		started := 0
		start := func(cfg member.Config) *Member {
			defer time.Sleep(time.Minute)
			started++
			return c.Host(fmt.Sprint("m", started)).Join(cfg, nil)
		}
		anew := func() { shut(t, start(member.Config{GroupProtocol: member.ConsumerProtocol})) }
		for range 3 {
			first := start(member.Config{})
			for range 5 { // rounds
				shut(t, start(member.Config{}))
			}
			host := c.Host("cut")
			began := false
			host.Join(member.Config{HooksConfig: member.HooksConfig{Lead: func(ctx context.Context, _ member.Term) error {
				began = true
				host.Cut(24 * time.Hour)
				<-ctx.Done()
				return nil
			}}}, nil)
			time.Sleep(time.Minute)
			shut(t, first)
			time.Sleep(5 * time.Minute) // the session of the member that was cut off is over
			if !began {
				t.Fatal("the member that is to be cut off never led")
			}
			anew()
		}
		start(member.Config{})
	})
}

// The fence of a group that did not begin anew is the generation, whoever leads.
func TestFencesAreGenerations(t *testing.T) {
	simulate(t, Setup{}, func(t *T, c *Cluster) {
		c.Produce("t", time.Second)
		var members []*Member
		var terms []member.Term // which do not overlap
		cfg := member.Config{HooksConfig: member.HooksConfig{Lead: func(ctx context.Context, term member.Term) error {
			terms = append(terms, term)
			<-ctx.Done()
			return nil
		}}}
		for i := range 6 {
			members = append(members, c.Host(fmt.Sprint("m", i)).Join(cfg, nil))
			time.Sleep(time.Minute)
			if i > 1 {
				shut(t, members[i-2])
				time.Sleep(time.Minute)
			}
		}
		for _, term := range terms {
			if term.Fence().Number != int64(term.Generation) {
				t.Errorf("the term of generation %d has the fence %d", term.Generation, term.Fence().Number)
			}
		}
		if len(terms) < 3 {
			t.Errorf("there were %d terms", len(terms))
		}
	})
}
