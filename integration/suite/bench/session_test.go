package bench

import (
	"context"
	"fmt"
	"log/slog"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/integration/cluster"
	"github.com/groupkit/groupkit/integration/internal/harness"
	"github.com/groupkit/groupkit/member"
)

// TestSessionsInACoordinatorFailure kills each of three brokers in turn, and prints how often that ended the term of
// a healthy leader whose coordinator it was.
func TestSessionsInACoordinatorFailure(t *testing.T) {
	cluster.Full(t)
	const brokers = 3
	c := cluster.Start(t, // with Kafka's default failure detection
		cluster.WithProperty("broker.session.timeout.ms", ""),
		cluster.WithProperty("broker.heartbeat.interval.ms", ""),
		cluster.WithProperty("controller.quorum.fetch.timeout.ms", ""))
	topic := harness.NewTopic(t, c, 3)
	rows := []struct {
		session     time.Duration
		lead, elect int // terms that ended
	}{{session: 10 * time.Second}, {session: 20 * time.Second}, {session: 45 * time.Second}}
	for broker := int32(1); broker <= brokers; broker++ {
		t.Run(fmt.Sprint("broker ", broker), func(t *testing.T) {
			terms := make(map[*int]context.Context) // by the cell that counts them
			for i := range rows {
				row := &rows[i]
				terms[&row.lead] = leadGroup(t, c, harness.GroupAt(t, c, broker), topic, row.session)
				terms[&row.elect] = leadElection(t, c, harness.GroupAt(t, c, broker), row.session)
			}
			if err := c.Kill(t.Context(), broker); err != nil {
				t.Fatal(err)
			}
			time.Sleep(rows[len(rows)-1].session)
			for ended, term := range terms {
				if term.Err() != nil {
					*ended++
				}
			}
			if err := c.Restart(t.Context(), broker); err != nil {
				t.Fatal(err)
			}
		})
	}
	fmt.Print("| Session timeout | `Lead` | `Elect` |\n|---|--:|--:|\n")
	for _, row := range rows {
		fmt.Printf("| %.0f s | %d of %d | %d of %d |\n", row.session.Seconds(), row.lead, brokers, row.elect, brokers)
	}
}

// leadGroup starts a group of one member, and returns the context of its term.
func leadGroup(t *testing.T, c *cluster.Cluster, group, topic string, session time.Duration) context.Context {
	var term termWatch
	m, err := member.New(member.Config{
		Group: group, Topics: []string{topic},
		HooksConfig: member.HooksConfig{Lead: term.lead, Logger: slog.New(slog.DiscardHandler)},
		Client:      []kgo.Opt{kgo.SeedBrokers(c.Seeds()...), kgo.SessionTimeout(session)},
	})
	if err != nil {
		t.Fatal(err)
	}
	stopped := make(chan error)
	go func() { stopped <- m.RunUntil(t.Context(), func(context.Context, []*kgo.Record) error { return nil }) }()
	t.Cleanup(func() {
		if err := <-stopped; err != nil {
			t.Logf("stopping the member: %v", err)
		}
	})
	return term.await(t)
}

// leadElection starts an election with one candidate, and returns the context of its term.
func leadElection(t *testing.T, c *cluster.Cluster, name string, session time.Duration) context.Context {
	var term termWatch
	election, err := member.Elect(name, member.ElectionConfig{
		SessionTimeout: session, Lead: term.lead, Logger: slog.New(slog.DiscardHandler),
		Client: []kgo.Opt{kgo.SeedBrokers(c.Seeds()...)},
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { election.Close(context.Background()) })
	return term.await(t)
}

type termWatch struct {
	ctx atomic.Pointer[context.Context]
}

func (w *termWatch) lead(ctx context.Context, _ member.Term) error {
	w.ctx.Store(&ctx)
	<-ctx.Done()
	return nil
}

func (w *termWatch) await(t *testing.T) context.Context {
	harness.Eventually(t, "a term starts", func() (bool, string) { return w.ctx.Load() != nil, "no term" })
	return *w.ctx.Load()
}
