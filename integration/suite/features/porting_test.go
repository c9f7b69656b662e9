package features

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/integration/cluster"
	"github.com/groupkit/groupkit/integration/internal/harness"
	"github.com/groupkit/groupkit/member"
)

// docs/start/migrating.md shows parts of this file.

type saveFunc = func(ctx context.Context, value []byte) error

// A portedProgram consumes until ctx is canceled. The old programs use only the names and seeds of config.
type portedProgram func(ctx context.Context, seeds []string, config member.Config, save saveFunc) error

type claimHandler saveFunc

func (claimHandler) Setup(sarama.ConsumerGroupSession) error   { return nil }
func (claimHandler) Cleanup(sarama.ConsumerGroupSession) error { return nil }

func (save claimHandler) ConsumeClaim(session sarama.ConsumerGroupSession, claim sarama.ConsumerGroupClaim) error {
	ctx := session.Context()
	for {
		select {
		case <-ctx.Done():
			return nil
		case message, open := <-claim.Messages():
			if !open {
				return nil
			}
			if err := save(ctx, message.Value); err != nil {
				return err
			}
			session.MarkMessage(message, "")
		}
	}
}

func beforeWithSarama(ctx context.Context, seeds []string, config member.Config, save saveFunc) error {
	settings := sarama.NewConfig()
	settings.Consumer.Offsets.Initial = sarama.OffsetOldest
	group, err := sarama.NewConsumerGroup(seeds, config.Group, settings)
	if err != nil {
		return err
	}
	for ctx.Err() == nil {
		_ = group.Consume(ctx, config.Topics, claimHandler(save)) // it joins again
	}
	return group.Close()
}

func beforeWithKgo(ctx context.Context, seeds []string, config member.Config, save saveFunc) error {
	client, err := kgo.NewClient(kgo.SeedBrokers(seeds...), kgo.ConsumerGroup(config.Group), kgo.ConsumeTopics(config.Topics...), kgo.AutoCommitMarks())
	if err != nil {
		return err
	}
	defer client.Close()
	for ctx.Err() == nil {
		for _, record := range client.PollFetches(ctx).Records() {
			if err := save(ctx, record.Value); err != nil {
				return err
			}
			client.MarkCommitRecords(record)
		}
	}
	return nil
}

func afterThePort(ctx context.Context, _ []string, config member.Config, save saveFunc) error {
	m, err := member.New(config)
	if err != nil {
		return err
	}
	startup, cancel := context.WithTimeout(ctx, 30*time.Second)
	defer cancel()
	if err := m.Client().Ping(startup); err != nil {
		return errors.Join(err, m.Close(context.Background()))
	}
	return m.RunUntil(ctx, member.Each(func(ctx context.Context, record *kgo.Record) error {
		return save(ctx, record.Value)
	}))
}

// portedLiterally keeps the nil of sarama's loop in a batch handler.
func portedLiterally(ctx context.Context, _ []string, config member.Config, save saveFunc) error {
	m, err := member.New(config)
	if err != nil {
		return err
	}
	return m.RunUntil(ctx, func(ctx context.Context, records []*kgo.Record) error {
		for _, record := range records {
			if save(ctx, record.Value) != nil {
				return nil
			}
		}
		return nil
	})
}

// Two processes with a backlog are replaced, one after the other.
func TestPortedConsumerLosesNoRecordInADeploy(t *testing.T) {
	t.Parallel()
	const records, processes, partitions = 10_000, 2, 2
	withRange := []member.Protocol{{Assignor: assign.CooperativeSticky()}, {Assignor: assign.Range()}}
	for name, deploy := range map[string]struct {
		from, to portedProgram
		config   member.Config
	}{
		"sarama":  {beforeWithSarama, afterThePort, member.Config{HooksConfig: member.HooksConfig{Protocols: withRange}}},
		"kgo":     {beforeWithKgo, afterThePort, member.Config{Concurrency: 1}},
		"literal": {portedLiterally, portedLiterally, member.Config{DrainTimeout: 4 * time.Second}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := cluster.Shared(t)
			topic := harness.NewTopic(t, c, partitions)
			harness.Produce(t, c, topic, records)
			config := deploy.config
			config.Group = harness.UniqueName(t, "group")
			config.Topics = []string{topic}
			config.Client = []kgo.Opt{kgo.SeedBrokers(c.Seeds()...)}

			saved := harness.NewRecordLog()
			var deployed atomic.Bool
			save := func(ctx context.Context, value []byte) error {
				if !deployed.Load() {
					time.Sleep(20 * time.Millisecond)
				}
				if err := ctx.Err(); err != nil {
					return err
				}
				saved.Add(&kgo.Record{Value: value})
				return nil
			}
			start := func(program portedProgram) (stop func()) {
				return startProgram(t, func(ctx context.Context) error { return program(ctx, c.Seeds(), config, save) })
			}

			stops := []func(){start(deploy.from), start(deploy.from)}
			saved.AwaitMore(t, 100)
			for _, stop := range stops {
				harness.WaitStable(t, c, config.Group, topic, processes, partitions)
				stop()
				start(deploy.to)
			}
			deployed.Store(true)
			harness.Eventually(t, "all records are committed", func() (bool, string) {
				committed := harness.CommittedSum(t, c, config.Group)
				return committed == records, fmt.Sprint(committed)
			})
			if got := saved.Distinct(); got != records {
				t.Errorf("got %d saved records, want %d", got, records)
			}
			t.Logf("%d records were redelivered", len(saved.Redelivered()))
		})
	}
}
