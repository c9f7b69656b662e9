package stores

import (
	"crypto/rand"
	"fmt"
	"regexp"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/groupkit/groupkit/member"
)

// limitTopic switches to a new topic with the given max.message.bytes.
func (o *outbox) limitTopic(bytes int) {
	o.topic += "-limited"
	o.createTopic(o.topic, map[string]*string{"max.message.bytes": kadm.StringPtr(fmt.Sprint(bytes))})
}

// insert adds rows that do not compress, and returns the ID of the last.
func (o *outbox) insert(rows, bytes int) (last int64) {
	const insert = `WITH new AS (INSERT INTO outbox (key, value) VALUES ('backlog', $1) RETURNING *)
		INSERT INTO inserted SELECT * FROM new RETURNING id`
	value := make([]byte, bytes)
	for range rows {
		_, _ = rand.Read(value) // never fails
		if err := o.db.pool.QueryRow(o.t.Context(), insert, value).Scan(&last); err != nil {
			o.t.Fatal(err)
		}
	}
	return last
}

// leadFailures counts the logged failures of Lead. The log omits repeated ones for a minute.
func (o *outbox) leadFailures(r *relay) int {
	return strings.Count(r.output(o.t), string(member.EventLeadFailed))
}

// startIdle starts an elected relay, and stops the application once rows flow.
func (o *outbox) startIdle() *relay {
	o.elects = true
	r := o.start()
	o.awaitRelaying(r)
	o.drain()
	return r
}

func drainBacklog(limit, rows, bytes int) func(*outbox) {
	return func(o *outbox) {
		o.limitTopic(limit)
		o.insert(rows, bytes)
		o.wantNoSizeFailure(o.startIdle())
	}
}

// wantNoSizeFailure ignores other failures, such as the timeouts of a broker that has just started.
func (o *outbox) wantNoSizeFailure(r *relay) {
	for line := range strings.Lines(r.output(o.t)) {
		if strings.Contains(line, "TOO_LARGE") && !strings.Contains(line, "smaller batches") {
			o.t.Errorf("got %q, want no failure because of a batch's size", line)
		}
	}
}

// recoverBatchSize follows a backlog with rows that exceed the reduced size, but fit the topic when compressed.
func recoverBatchSize(o *outbox) {
	o.limitTopic(20_000)
	o.insert(20, 4000)
	o.startIdle().awaitOutput(o.t, "smaller batches")
	o.db.exec(`CREATE TABLE batches (size bigint);
		CREATE FUNCTION measure() RETURNS trigger LANGUAGE plpgsql AS $$
			BEGIN INSERT INTO batches SELECT count(*) FROM deleted; RETURN NULL; END $$;
		CREATE TRIGGER measure AFTER DELETE ON outbox REFERENCING OLD TABLE AS deleted EXECUTE FUNCTION measure()`)
	await(o.t, "ten rows leave in one batch", func() bool {
		o.db.exec(`WITH new AS (
				INSERT INTO outbox (key, value) SELECT 'later', repeat('x', 4000)::bytea FROM generate_series(1, 10) RETURNING *
			) INSERT INTO inserted SELECT * FROM new`)
		o.drain()
		return o.db.number(`SELECT max(size) FROM batches`) == 10
	})
}

func drainLoneRow(o *outbox) {
	o.limitTopic(4 << 20)
	r := o.startIdle()
	o.insert(1, 3<<20)
	o.drain()
	o.wantNoSizeFailure(r)
}

func timeOutLargeBatch(o *outbox) {
	o.insert(400, 4000)
	write := setTrap(o, moment{name: "the write of the backlog", matches: hasText("backlog")})
	r := o.start()
	r.awaitOutput(o.t, "smaller batches")
	write.release()
	if want := regexp.MustCompile("smaller batches.*deadline exceeded"); !want.MatchString(r.output(o.t)) {
		o.t.Errorf("the log does not say why the batches shrank, want %q", want)
	}
}

func nameOversizedRow(o *outbox) {
	o.stopWriting()
	o.limitTopic(256 << 10)
	o.insert(300, 4000)
	oversized := o.insert(1, 300<<10)
	o.insert(300, 4000)
	o.start().awaitOutput(o.t, fmt.Sprintf("row %d is too large", oversized))
	if got := o.db.number(`SELECT min(id) FROM outbox`); got != oversized {
		o.t.Errorf("the oldest waiting row is %d, want the oversized row %d", got, oversized)
	}
	o.db.exec(fmt.Sprintf(`DELETE FROM outbox WHERE id = %d; DELETE FROM inserted WHERE id = %[1]d`, oversized))
}

// failDeletesWhen takes an SQL condition, which can count the statements with the sequence "deletes".
func (o *outbox) failDeletesWhen(condition string) {
	o.db.exec(`CREATE SEQUENCE deletes;
		CREATE FUNCTION fail() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN RAISE 'injected failure'; END $$;
		CREATE TRIGGER fail BEFORE DELETE ON outbox FOR EACH STATEMENT WHEN (` + condition + `) EXECUTE FUNCTION fail()`)
}

// failBetweenBatches makes every second delete fail.
func failBetweenBatches(o *outbox) {
	leader := o.startIdle()
	before := o.leadFailures(leader)
	o.failDeletesWhen("nextval('deletes') % 2 = 0")
	o.startWriting()
	await(o.t, "six batches have failed", func() bool { return strings.Count(leader.output(o.t), "injected failure") >= 6 })
	if got := o.leadFailures(leader) - before; got > 0 {
		o.t.Errorf("Lead failed %d times while rows were leaving, want no failure", got)
	}
}

// failEachDelete sets only a lower bound on the time, which holds on a slow machine too.
func failEachDelete(o *outbox) {
	o.startIdle()
	o.failDeletesWhen("nextval('deletes') <= 4")
	began := time.Now()
	o.startWriting()
	await(o.t, "the fifth delete", func() bool { return o.db.number(`SELECT last_value FROM deletes`) >= 5 })
	const backoff = (1 + 2 + 4 + 8) * time.Second
	if got := time.Since(began); got < backoff {
		o.t.Errorf("the relay published a batch five times in %s, want at least %s", got, backoff)
	}
}

// protectRows makes deletes skip the rows that match an SQL condition, as row-level security does.
func protectRows(condition string) func(*outbox) {
	return func(o *outbox) {
		leader := o.startIdle()
		o.db.exec(`CREATE SEQUENCE skips;
			CREATE FUNCTION skip() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN PERFORM nextval('skips'); RETURN NULL; END $$;
			CREATE TRIGGER skip BEFORE DELETE ON outbox FOR EACH ROW WHEN (` + condition + `) EXECUTE FUNCTION skip();
			WITH new AS (INSERT INTO outbox (key, value) VALUES ('a', '1'), ('b', '1') RETURNING *) INSERT INTO inserted SELECT * FROM new`)
		await(o.t, "a row is published again", func() bool { return o.db.number(`SELECT last_value FROM skips`) > 2 })
		if want := "of 2 rows; check the row-level security"; !strings.Contains(leader.output(o.t), want) {
			o.t.Errorf("the relay repeats rows without an error, want %q", want)
		}
		o.db.exec(`DROP TRIGGER skip ON outbox`)
	}
}

// cleanUpFirst deletes rows between their publication and the relay's DELETE: part of a batch, and then a whole one.
func cleanUpFirst(o *outbox) {
	leader := o.startIdle()
	for _, rows := range []string{`('a', '1'), ('b', '1')`, `('a', '2')`} {
		err := pgx.BeginFunc(o.t.Context(), o.db.pool, func(tx pgx.Tx) error {
			if _, err := tx.Exec(o.t.Context(), `SELECT FROM fences FOR UPDATE`); err != nil {
				return err
			}
			o.db.exec(`WITH new AS (INSERT INTO outbox (key, value) VALUES ` + rows + ` RETURNING *) INSERT INTO inserted SELECT * FROM new`)
			await(o.t, "the relay's DELETE waits", func() bool {
				return o.db.number(`SELECT count(*) FROM pg_stat_activity WHERE $1 = ANY(pg_blocking_pids(pid))`, tx.Conn().PgConn().PID()) > 0
			})
			_, err := tx.Exec(o.t.Context(), `DELETE FROM outbox WHERE key = 'a'`)
			return err
		})
		if err != nil {
			o.t.Fatal(err)
		}
		o.insert(1, 10) // once this row is gone, the relay has logged any error of the earlier batch
		o.drain()
	}
	if output := leader.output(o.t); strings.Contains(output, "delete the published rows") {
		o.t.Errorf("got the log %q, want no failed delete", output)
	}
}

// outlastRestart fails Lead as often as a database restart of 7 s does. The relay has had no batch, so it does not retry by itself.
func outlastRestart(o *outbox) {
	o.elects = true
	o.db.exec(`ALTER TABLE fences ADD CONSTRAINT unavailable CHECK (false)`)
	leader := o.start()
	await(o.t, "the first failure", func() bool { return o.leadFailures(leader) > 0 })
	time.Sleep(7 * time.Second) // the log omits the next three failures
	o.db.exec(`ALTER TABLE fences DROP CONSTRAINT unavailable`)
	o.awaitRelaying(leader)
	if strings.Contains(leader.output(o.t), "steps down") {
		o.t.Error("the leader stepped down, want it to keep its term")
	}
}

func loseOnlyTheDatabase(o *outbox) {
	o.elects = true
	leader := o.start()
	o.awaitRelaying(leader)
	follower := o.start()
	leader.toDatabase.cut.Store(true)
	leader.awaitOutput(o.t, "steps down")
	o.awaitRelaying(follower)
}
