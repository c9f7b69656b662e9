package simulate

import (
	"context"
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/member"
)

// A group without records is repeatedly stopped and restarted with the other protocol. As in every scenario,
// fencing tokens must increase.
func TestFencingTokensIncreaseWhenGenerationsRestart(t *testing.T) {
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
			shut(t, first) // the second member becomes the leader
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

// A leader is cut off as soon as its term begins, and the group's generation restarts before any other member
// commits. That term's fencing token must not be reused.
func TestTheFencingTokenOfATermWithoutACommitIsNotReused(t *testing.T) {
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
			for range 5 { // rebalances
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
			time.Sleep(5 * time.Minute) // the disconnected member's session has expired
			if !began {
				t.Fatal("the member to be cut off never led, want a term")
			}
			anew()
		}
		start(member.Config{})
	})
}

// consumeWithoutLead leaves a group whose commits store generations as fencing tokens.
func consumeWithoutLead(t *T, c *Cluster) {
	m, err := member.New(member.Config{Group: "g", Topics: []string{"t"}, Client: c.Host("earlier").Opts(), HooksConfig: member.HooksConfig{Logger: silent}})
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	if err := m.RunUntil(ctx, func(context.Context, []*kgo.Record) error { return nil }); err != nil {
		t.Fatal(err)
	}
}

// wantGenerations returns a Config whose Lead counts its terms, and checks that each token is the generation.
func wantGenerations(t *T, terms *int) member.Config {
	return member.Config{HooksConfig: member.HooksConfig{Lead: func(ctx context.Context, term member.Term) error {
		*terms++ // terms do not overlap, so no lock is needed
		if token := term.FencingToken().Number; token != int64(term.Generation) {
			t.Errorf("the term of generation %d has the fencing token %d, want the generation", term.Generation, token)
		}
		<-ctx.Done()
		return nil
	}}}
}

// In a group whose commits store generations, the fencing token stays the generation, whichever member leads.
func TestFencingTokensContinueFromStoredGenerations(t *testing.T) {
	simulate(t, Setup{}, func(t *T, c *Cluster) {
		c.Produce("t", time.Second)
		consumeWithoutLead(t, c)
		var members []*Member
		terms := 0
		cfg := wantGenerations(t, &terms)
		for i := range 6 {
			members = append(members, c.Host(fmt.Sprint("m", i)).Join(cfg, nil))
			time.Sleep(time.Minute)
			if i > 1 {
				shut(t, members[i-2])
				time.Sleep(time.Minute)
			}
		}
		if terms < 3 {
			t.Errorf("got %d terms, want at least 3", terms)
		}
	})
}

// A leader's SyncGroup response arrives after its eviction, so it reads the commits of a later generation. It
// must not conclude that generations have restarted. Its tokens would jump ahead, and then fall back once another
// client has erased them.
func TestAnEvictedLeaderDoesNotRaiseTheFencingToken(t *testing.T) {
	simulate(t, Setup{}, func(t *T, c *Cluster) {
		c.Produce("t", time.Second)
		consumeWithoutLead(t, c)
		terms := 0
		cfg := wantGenerations(t, &terms)
		var armed atomic.Bool
		late, lateCfg := c.Host("late"), cfg
		lateCfg.OnEvent = func(e member.Event) {
			if e.Kind == member.EventPlanned && armed.Swap(false) {
				late.Down.Hold(time.Minute)
			}
		}
		late.Join(lateCfg, nil)
		time.Sleep(time.Minute)
		for i := range 3 { // at a low generation, the group would catch up with the raised token
			visitor := c.Host(fmt.Sprint("visitor", i)).Join(member.Config{}, nil)
			time.Sleep(10 * time.Second)
			shut(t, visitor)
			time.Sleep(10 * time.Second)
		}
		armed.Store(true)
		successor := c.Host("successor").Join(cfg, nil)
		time.Sleep(3 * time.Minute)
		shut(t, successor)
		time.Sleep(time.Minute)

		if terms != 3 {
			t.Fatalf("got %d terms, want 3", terms)
		}
	})
}

// After generations have restarted, a term begins in the generation that equals its predecessor's token. Only the
// new leader's own commits still have that token.
func TestAFencingTokenIsNotReusedWhenTheGenerationReachesIt(t *testing.T) {
	simulate(t, Setup{}, func(t *T, c *Cluster) {
		c.Produce("t", time.Second)
		consumeWithoutLead(t, c)
		var token atomic.Int64
		start := func(name string, cfg member.Config) *Member {
			defer time.Sleep(time.Minute)
			return c.Host(name).Join(cfg, nil)
		}
		old := start("old", member.Config{})
		for i := range 3 { // rebalances
			shut(t, start(fmt.Sprint("visitor", i), member.Config{}))
		}
		shut(t, old)
		shut(t, start("kip848", member.Config{GroupProtocol: member.ConsumerProtocol}))

		leader := start("leader", member.Config{HooksConfig: member.HooksConfig{
			Traits: member.Traits{Draining: true},
			Lead: func(ctx context.Context, term member.Term) error {
				token.Store(term.FencingToken().Number)
				<-ctx.Done()
				return nil
			},
		}})
		successor := start("successor", member.Config{})
		generation := func() int64 { return int64(lastOf(successor, member.EventAssigned).Generation) }
		for range token.Load() - 1 - generation() {
			leader.Replan("to advance the generation")
			time.Sleep(time.Minute)
		}
		shut(t, leader)
		time.Sleep(time.Minute)
		if generation() != token.Load() {
			t.Fatalf("the successor leads in generation %d, want %d", generation(), token.Load())
		}
		c.terms.wantTakeover("leader", "successor", t.began)
	})
}
