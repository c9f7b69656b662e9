package main

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/examples/internal/checkpoint"
	"github.com/groupkit/groupkit/member"
)

var errFenced = errors.New("the journal has a higher fencing token: another member owns the partition")

// A counter is the state of one partition. Even the owner changes it only by reading the journal, so all
// copies agree.
type counter struct {
	journal *journal
	source  source
	logger  *slog.Logger
	writer  string                // identifies the last Start of this copy
	handled checkpoint.Checkpoint // of its last successful Start or Handle

	owner  string // the first writer of the highest fencing token
	fence  int64
	stored checkpoint.Checkpoint
	counts map[string]int64
	total  int64
}

// A source is the Kafka cluster of a partition.
type source struct {
	connect   []kgo.Opt
	clusterID func(context.Context) (string, error)
}

func newCounter(j *journal, from source, logger *slog.Logger) *counter {
	return &counter{
		journal: j, source: from, logger: logger,
		stored: checkpoint.Checkpoint{Next: member.Committed}, counts: make(map[string]int64),
	}
}

func (c *counter) Sync(ctx context.Context) error {
	return c.journal.read(ctx, c.apply)
}

// apply does the fencing. A file cannot reject a former owner's write, so every reader ignores it.
func (c *counter) apply(ch change) {
	switch {
	case ch.Fence > c.fence:
		c.owner, c.fence = ch.Writer, ch.Fence
	case ch.Writer == c.owner:
		for _, k := range ch.Keys {
			c.counts[string(k)]++
			c.total++
		}
		c.stored = checkpoint.Checkpoint{Next: ch.Next, Timestamp: ch.Timestamp}
	}
}

// write appends a change, and reads the journal to its end. It returns errFenced if there is another owner.
func (c *counter) write(ctx context.Context, ch change) error {
	ch.Writer = c.writer
	if err := c.journal.append(ctx, ch); err != nil {
		return err
	}
	if err := c.Sync(ctx); err != nil {
		return err
	}
	if c.owner != c.writer {
		return errFenced
	}
	return nil
}

// Start locks out the previous owner, and then catches up with its last writes.
func (c *counter) Start(ctx context.Context, fence member.FencingToken) (int64, error) {
	clusterID, err := c.source.clusterID(ctx)
	if err != nil {
		return 0, err
	}
	if err := c.journal.claimCluster(clusterID); err != nil {
		return 0, err
	}
	c.writer = rand.Text()
	err = c.write(ctx, change{Fence: fence.Number})
	if errors.Is(err, errFenced) {
		return 0, member.StaleToken(c.fence)
	}
	if err != nil {
		return 0, fmt.Errorf("store the fencing token: %w", err)
	}
	c.handled = c.stored
	return c.stored.Next, nil
}

// Handle stores the keys and the next offset atomically.
func (c *counter) Handle(ctx context.Context, records []*kgo.Record) error {
	if err := c.handled.Verify(ctx, c.source.connect, records[0]); err != nil {
		return err
	}
	after := checkpoint.After(records[len(records)-1])

	// A failed call may have stored some of these records.
	if err := c.Sync(ctx); err != nil {
		return fmt.Errorf("read the counts: %w", err)
	}
	batch := change{Next: c.stored.Next, Timestamp: c.stored.Timestamp}
	for _, record := range records {
		if record.Offset >= c.stored.Next {
			batch.Keys = append(batch.Keys, record.Key)
			batch.Next, batch.Timestamp = after.Next, after.Timestamp
		}
	}
	if err := c.write(ctx, batch); err != nil {
		return fmt.Errorf("store the counts: %w", err)
	}
	c.handled = after
	c.logger.Info("counted", "total", c.total, "keys", len(c.counts), "waited_ms", time.Since(records[0].Timestamp).Milliseconds())
	return nil
}

// Discard has nothing to free but memory.
func (c *counter) Discard() {}
