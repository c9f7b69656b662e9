package stores

import (
	"crypto/rand"
	"fmt"
	"strings"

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

// leadFailures counts the failed calls of Lead.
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
		log := o.startIdle().output(o.t)
		if strings.Contains(log, "too large") || strings.Contains(log, "MESSAGE_TOO_LARGE") {
			o.t.Error("the relay logged a failure because of a batch's size, want none")
		}
	}
}

func drainLoneRow(o *outbox) {
	o.limitTopic(4 << 20)
	o.startIdle()
	o.insert(1, 3<<20)
}

func timeOutLargeBatch(o *outbox) {
	o.insert(400, 4000)
	write := setTrap(o, moment{name: "the write of the backlog", matches: hasText("backlog")})
	o.start().awaitOutput(o.t, "smaller batches")
	write.release()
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

// failBetweenBatches makes every second delete fail.
func failBetweenBatches(o *outbox) {
	leader := o.startIdle()
	before := o.leadFailures(leader)
	o.db.exec(`CREATE SEQUENCE deletes;
		CREATE FUNCTION fail() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN RAISE 'injected failure'; END $$;
		CREATE TRIGGER fail BEFORE DELETE ON outbox FOR EACH STATEMENT WHEN (nextval('deletes') % 2 = 0) EXECUTE FUNCTION fail()`)
	o.startWriting()
	await(o.t, "six batches have failed", func() bool { return strings.Count(leader.output(o.t), "injected failure") >= 6 })
	if got := o.leadFailures(leader) - before; got > 0 {
		o.t.Errorf("Lead failed %d times while rows were leaving, want no failure", got)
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
