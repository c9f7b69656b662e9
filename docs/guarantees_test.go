package docs

import (
	"context"
	"log/slog"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
	"github.com/groupkit/groupkit/member"
)

// If this test fails because the output is in order, remove that limit from guarantees.md.
func TestLimitOfLateOutputAppliesToHandlers(t *testing.T) {
	for name, write := range map[string]func(*member.Member, context.Context, ...*kgo.Record) error{
		"Produce": (*member.Member).Produce,
		"Client": func(m *member.Member, ctx context.Context, records ...*kgo.Record) error {
			return m.Client().ProduceSync(ctx, records...).FirstErr()
		},
	} {
		t.Run(name, func(t *testing.T) {
			kafkatest.InVirtualTime(t, func(t *testing.T) {
				cluster := kafkatest.NewCluster(t, kfake.NumBrokers(1), kfake.SeedTopics(1, "in", "out"))
				start := func(beforeWrite func(*kgo.Record), opts ...kgo.Opt) {
					m, err := member.New(member.Config{
						Group: "g", Topics: []string{"in"}, Client: cluster.Client(opts...),
						HooksConfig: member.HooksConfig{Logger: slog.New(slog.DiscardHandler)},
					})
					if err != nil {
						t.Fatal(err)
					}
					stopped := make(chan error)
					go func() {
						stopped <- m.RunUntil(t.Context(), member.Each(func(ctx context.Context, r *kgo.Record) error {
							beforeWrite(r)
							return write(m, ctx, &kgo.Record{Topic: "out", Value: r.Value})
						}))
					}()
					t.Cleanup(func() { <-stopped })
				}
				client := cluster.NewClient(t, kgo.DefaultProduceTopic("in"), kgo.ConsumeTopics("out"))
				send := func(value string, wait time.Duration) {
					if err := client.ProduceSync(t.Context(), kgo.StringRecord(value)).FirstErr(); err != nil {
						t.Fatal(err)
					}
					time.Sleep(wait)
				}

				link := cluster.NewLink(t)
				start(func(r *kgo.Record) { link.LoseRequests(r.Offset > 0) }, kgo.Dialer(link.Dial))
				send("1", 10*time.Second)
				send("2", 10*time.Second)
				start(func(*kgo.Record) {})
				time.Sleep(time.Minute)
				send("3", 10*time.Second)
				link.LoseRequests(false)

				ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
				defer cancel()
				var got []string
				for ctx.Err() == nil {
					client.PollFetches(ctx).EachRecord(func(r *kgo.Record) { got = append(got, string(r.Value)) })
				}
				if want := []string{"1", "2", "3", "2"}; !slices.Equal(got, want) {
					t.Errorf("got the output %v, want %v", got, want)
				}
			})
		})
	}
}
