package main

import (
	"context"
	"io"
	"log/slog"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/member"
	"github.com/groupkit/groupkit/plugin/prom"
)

func memberConfig(j *job) member.Config {
	topics := []string{j.topic}
	if j.live != "" {
		topics = append(topics, j.live)
	}
	return member.Config{
		Group:       j.group,
		Topics:      topics,
		BufferBytes: j.bufferBytes,
		MaxBatch:    j.maxBatch,
		HooksConfig: member.HooksConfig{Logger: slog.New(slog.NewJSONHandler(io.Discard, nil))},
		Client:      []kgo.Opt{kgo.SeedBrokers(j.broker), kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.WithHooks(outputHook{j})},
	}
}

type outputHook struct{ job *job }

// OnProduceRecordUnbuffered implements kgo.HookProduceRecordUnbuffered.
func (h outputHook) OnProduceRecordUnbuffered(_ *kgo.Record, err error) {
	must(err)
	h.job.handle(1)
}

func consumeEach(j *job) error { return runEach(j, memberConfig(j)) }

func consumeBatches(j *job) error { return runBatches(j, memberConfig(j)) }

func consumeWithChecklist(j *job) error { return runEach(j, checklistConfig(j)) }

func consumeBatchesWithChecklist(j *job) error {
	cfg := checklistConfig(j)
	cfg.MaxBatch = 100
	return runBatches(j, cfg)
}

// checklistConfig returns the configuration of docs/start/production-checklist.md with its tuning: static
// membership, HandOver, a 20 s session and StallTimeout.
func checklistConfig(j *job) member.Config {
	metrics := prom.New(j.group)
	cfg := memberConfig(j)
	cfg.HandOver = true
	cfg.StallTimeout = 5 * time.Minute
	cfg.DeadLetterTopic = j.topic + ".dead"
	cfg.OnFailure = member.DeadLetterPermanent
	cfg.Announce = true
	cfg.OnEvent = metrics.Observe
	cfg.Monitors = []member.Monitor{metrics.Monitor}
	cfg.Client = append(cfg.Client, kgo.InstanceID(j.group), kgo.SessionTimeout(20*time.Second), kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	return cfg
}

func runEach(j *job, cfg member.Config) error {
	m, err := member.New(cfg)
	if err != nil {
		return err
	}
	return m.RunUntil(context.Background(), member.Each(func(ctx context.Context, r *kgo.Record) error {
		read(r.Value)
		if r.Topic == j.live {
			j.handleLive(r.Partition, r.Timestamp)
			return nil
		}
		if j.forwards() {
			return m.Produce(ctx, &kgo.Record{Topic: j.output, Key: r.Key, Value: r.Value[:outputBytes]})
		}
		j.handle(1)
		return nil
	}))
}

func runBatches(j *job, cfg member.Config) error {
	m, err := member.New(cfg)
	if err != nil {
		return err
	}
	return m.RunUntil(context.Background(), func(ctx context.Context, records []*kgo.Record) error {
		for _, r := range records {
			read(r.Value)
		}
		if last := records[len(records)-1]; last.Topic == j.live {
			j.handleLive(last.Partition, last.Timestamp)
			return nil
		}
		if j.forwards() {
			outputs := make([]*kgo.Record, len(records))
			for i, r := range records {
				outputs[i] = &kgo.Record{Topic: j.output, Key: r.Key, Value: r.Value[:outputBytes]}
			}
			return m.Produce(ctx, outputs...)
		}
		j.handle(len(records))
		return nil
	})
}
