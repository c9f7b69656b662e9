package scenarios

import (
	"context"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
	"github.com/groupkit/groupkit/internal/testutil/slowtest"
	"github.com/groupkit/groupkit/member"
)

// If the coordinator restarts within the session timeout, memberships, handlers and terms all continue, with
// one broker or three.
func TestMembershipSurvivesACoordinatorRestart(t *testing.T) {
	slowtest.SkipIfShort(t)
	for name, c := range map[string]struct {
		brokers  int
		members  int // more with three brokers, because kgo's behavior depends on which broker it contacts first
		protocol member.GroupProtocol
	}{
		"one broker, classic":    {1, 3, member.ClassicProtocol},
		"one broker, KIP-848":    {1, 3, member.ConsumerProtocol},
		"three brokers, classic": {3, 8, member.ClassicProtocol},
		"three brokers, KIP-848": {3, 8, member.ConsumerProtocol},
	} {
		t.Run(name, func(t *testing.T) {
			kafkatest.InVirtualTime(t, func(t *testing.T) {
				cluster := kafkatest.NewCluster(t, kfake.NumBrokers(c.brokers), kfake.SeedTopics(3, "t"))
				produce(t, cluster, 3, 60)
				running := make([]*recorder, c.members)
				all := make([]*member.Member, c.members)
				var canceled, terms atomic.Int64
				done := make(chan error, c.members)
				ctx, signal := context.WithCancel(t.Context())
				defer signal()
				for i := range c.members {
					running[i] = &recorder{}
					cfg := member.Config{Group: string(rune('a' + i)), Topics: []string{"t"}, GroupProtocol: c.protocol, Client: cluster.Client(kgo.FetchMaxWait(5 * time.Second))}
					cfg.OnEvent = running[i].add
					if c.protocol == member.ClassicProtocol {
						cfg.Lead = func(ctx context.Context, _ member.Term) error {
							terms.Add(1)
							<-ctx.Done()
							return nil
						}
					}
					m, err := member.New(cfg)
					if err != nil {
						t.Fatal(err)
					}
					all[i] = m
					go func() {
						done <- m.RunUntil(ctx, member.Each(func(ctx context.Context, _ *kgo.Record) error {
							select {
							case <-time.After(2 * time.Second):
							case <-ctx.Done():
								canceled.Add(1)
							}
							return ctx.Err()
						}))
					}()
				}
				time.Sleep(10 * time.Second)
				refused := make(map[int32]bool) // each coordinator restarts once
				for i := range c.members {
					if node := cluster.CoordinatorFor(string(rune('a' + i))); !refused[node] {
						refused[node] = true
						cluster.Refuse(node)
						time.Sleep(15 * time.Second)
						cluster.Recover()
						time.Sleep(15 * time.Second)
					}
				}
				for i, r := range running {
					if lost := r.all(member.EventLost); len(lost) > 0 {
						t.Errorf("member %d lost its membership with %v, want it kept", i, lost[0].Err)
					}
					if health := all[i].Health(); !health.Ready() {
						t.Errorf("member %d is %s, want ready", i, health)
					}
				}
				if n := canceled.Load(); n > 0 {
					t.Errorf("%d handlers were canceled, want none", n)
				}
				if n := terms.Load(); c.protocol == member.ClassicProtocol && n != int64(c.members) {
					t.Errorf("got %d terms, want one for each of %d leaders", n, c.members)
				}
				signal()
				for range c.members {
					if err := <-done; err != nil {
						t.Error(err)
					}
				}
			})
		})
	}
}

// member.Dialer does the same for Hooks on the user's own client.
func TestHooksWithTheDialerKeepTheirTerm(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		cluster := kafkatest.NewCluster(t, kfake.NumBrokers(1), kfake.SeedTopics(1, "t"))
		var terms atomic.Int64
		hooks, err := member.NewHooks(member.HooksConfig{
			Protocols: []member.Protocol{{Assignor: assign.Balanced{}}},
			Lead:      func(ctx context.Context, _ member.Term) error { terms.Add(1); <-ctx.Done(); return nil },
		})
		if err != nil {
			t.Fatal(err)
		}
		client, err := kgo.NewClient(append(hooks.Opts(), kgo.SeedBrokers(cluster.ListenAddrs()...), member.Dialer(cluster.Dial), kgo.ConsumerGroup("g"), kgo.ConsumeTopics("t"))...)
		if err != nil {
			t.Fatal(err)
		}
		defer client.Close()
		if err := hooks.Attach(client); err != nil {
			t.Fatal(err)
		}
		defer hooks.Close()
		time.Sleep(10 * time.Second)
		cluster.Refuse()
		time.Sleep(30 * time.Second)
		cluster.Recover()
		time.Sleep(30 * time.Second)
		if n := terms.Load(); n != 1 || !hooks.Leading() {
			t.Errorf("got %d terms and Leading() = %v, want 1 and true", n, hooks.Leading())
		}
	})
}
