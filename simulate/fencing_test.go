package simulate

import (
	"context"
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/internal/testutil/capture"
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

// Hooks cannot store a token, so the group's commits keep an outdated one.
func TestFencingTokensOfHooksIncreaseAboveStoredGenerations(t *testing.T) {
	simulate(t, Setup{}, func(t *T, c *Cluster) {
		c.Produce("t", time.Second)
		consumeWithoutLead(t, c)
		var bases capture.Events[int64]
		for i := range 3 {
			k := c.Host(fmt.Sprint("m", i)).Hook(recordBases(&bases))
			time.Sleep(time.Minute)
			k.Hooks.Close()
			k.Client.Close()
		}
		if got := len(bases.All()); got != 3 { // Cluster.tokens has checked their order
			t.Errorf("got %d terms, want 3", got)
		}
	})
}

// A leader's SyncGroup response arrives after its eviction, so it reads the commits of a later generation.
func TestFencingTokensIncreaseAroundAnEvictedLeader(t *testing.T) {
	simulate(t, Setup{}, func(t *T, c *Cluster) {
		c.Produce("t", time.Second)
		var bases capture.Events[int64]
		cfg := member.Config{HooksConfig: recordBases(&bases)}
		var armed atomic.Bool
		late, lateCfg := c.Host("late"), cfg
		lateCfg.OnEvent = func(e member.Event) {
			if e.Kind == member.EventPlanned && armed.Swap(false) {
				late.Down.Hold(time.Minute)
			}
		}
		late.Join(lateCfg, nil)
		time.Sleep(time.Minute)
		for i := range 3 {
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

		if terms := len(bases.All()); terms != 3 { // Cluster.tokens has checked their order
			t.Fatalf("got %d terms, want 3", terms)
		}
	})
}
