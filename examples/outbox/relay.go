package main

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"slices"
	"strconv"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/member"
)

const (
	batchSize    = 500
	pollInterval = 250 * time.Millisecond
	timeout      = 10 * time.Second // of the claim, and of each batch
)

// A relay moves the rows of the table outbox to a topic.
type relay struct {
	db     *pgxpool.Pool
	client []kgo.Opt // how to connect to Kafka
	job    string
	topic  string
}

// A row is a row of the table outbox.
type row struct {
	ID         int64
	Key, Value []byte
}

// lead relays until the term ends or anything fails. It retries nothing, because it is restarted after an
// error, with a new producer and a new claim.
func (r *relay) lead(ctx context.Context, term member.Term) error {
	producer, err := kgo.NewClient(slices.Concat(r.client, []kgo.Opt{kgo.TransactionalID(r.job), kgo.WithContext(ctx)})...)
	if err != nil {
		return err
	}
	defer producer.Close()

	claimed, err := r.claim(ctx, term, producer)
	if err != nil {
		return fmt.Errorf("claim job %q: %w", r.job, err)
	}
	slog.Info("relaying", "claim", claimed, "token", term.FencingToken().Number)

	for ctx.Err() == nil {
		relayed, err := r.relayBatch(ctx, producer, claimed)
		if err != nil {
			return err
		}
		if relayed < batchSize {
			select {
			case <-time.After(pollInterval):
			case <-ctx.Done():
			}
		}
	}
	return nil
}

// claim fences all earlier calls of lead, first in Kafka and then in the database. It returns a number above
// the stored one, even if the group's tokens have restarted.
func (r *relay) claim(ctx context.Context, term member.Term, producer *kgo.Client) (claimed int64, err error) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()

	// Kafka accepts the producer that got its ID last. By default kgo gets it for the first transaction, so a
	// leader that froze just before that could resume, fence its successor, and publish old rows.
	if _, _, err := producer.ProducerID(ctx); err != nil {
		return 0, fmt.Errorf("get a producer ID: %w", err)
	}

	// A frozen process cannot enforce its own timeout, so the server has to release the row lock.
	const begin = `BEGIN; SET LOCAL lock_timeout = '5s'; SET LOCAL idle_in_transaction_session_timeout = '10s'`
	err = pgx.BeginTxFunc(ctx, r.db, pgx.TxOptions{BeginQuery: begin}, func(tx pgx.Tx) error {
		err := tx.QueryRow(ctx, `INSERT INTO fences VALUES ($1, $2)
			ON CONFLICT (job) DO UPDATE SET token = greatest(fences.token + 1, excluded.token)
			RETURNING token`, r.job, term.FencingToken().Number).Scan(&claimed)
		if err != nil {
			return err
		}
		// The row is locked, so if this process still leads, every successor claims a higher number.
		return term.Check(ctx)
	})
	return claimed, err
}

// relayBatch publishes the oldest rows, and then deletes them. If it fails in between, they are published again.
func (r *relay) relayBatch(ctx context.Context, producer *kgo.Client, claimed int64) (relayed int, err error) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()

	var stored int64
	if err := r.db.QueryRow(ctx, `SELECT token FROM fences WHERE job = $1`, r.job).Scan(&stored); err != nil {
		return 0, fmt.Errorf("check the claim: %w", err)
	}
	if stored != claimed {
		return 0, fmt.Errorf("claim %d was replaced by %d; if this recurs, check that only one group runs job %q", claimed, stored, r.job)
	}

	rows, _ := r.db.Query(ctx, `SELECT id, key, value FROM outbox ORDER BY id LIMIT $1`, batchSize)
	batch, err := pgx.CollectRows(rows, pgx.RowToStructByPos[row]) // also returns the error of Query
	if err != nil {
		return 0, fmt.Errorf("read the outbox: %w", err)
	}
	if len(batch) == 0 {
		return 0, nil
	}
	if err := r.publish(ctx, producer, claimed, batch); err != nil {
		return 0, fmt.Errorf("publish rows %d to %d to topic %q: %w", batch[0].ID, batch[len(batch)-1].ID, r.topic, err)
	}
	if err := r.delete(ctx, claimed, batch); err != nil {
		return 0, fmt.Errorf("delete the published rows: %w", err)
	}
	return len(batch), nil
}

// publish commits a batch to Kafka. After an error, the producer is unusable. The next one aborts its transaction.
func (r *relay) publish(ctx context.Context, producer *kgo.Client, claimed int64, batch []row) error {
	records := make([]*kgo.Record, len(batch))
	for i, row := range batch {
		records[i] = &kgo.Record{Topic: r.topic, Key: row.Key, Value: row.Value, Headers: []kgo.RecordHeader{
			{Key: "outbox-id", Value: strconv.AppendInt(nil, row.ID, 10)},
			{Key: "outbox-claim", Value: strconv.AppendInt(nil, claimed, 10)},
		}}
	}

	// kgo ignores ctx once it has sent a record, so only closing the client enforces the timeout.
	stop := context.AfterFunc(ctx, producer.Close)
	defer stop()

	if err := producer.BeginTransaction(); err != nil {
		return err
	}
	if err := producer.ProduceSync(ctx, records...).FirstErr(); err != nil {
		return cmp.Or(ctx.Err(), err)
	}
	return producer.EndTransaction(ctx, kgo.TryCommit)
}

// delete deletes a batch, unless its claim was replaced. A successor may be repeating the start of the batch,
// and must then repeat the rest too, or a key would keep an old value.
func (r *relay) delete(ctx context.Context, claimed int64, batch []row) error {
	// A range of IDs would include rows that were committed after the batch was read.
	ids := make([]int64, len(batch))
	for i, row := range batch {
		ids[i] = row.ID
	}
	_, err := r.db.Exec(ctx, `DELETE FROM outbox WHERE id = ANY($1)
		AND EXISTS (SELECT FROM fences WHERE job = $2 AND token = $3 FOR SHARE)`, ids, r.job, claimed)
	return err
}
