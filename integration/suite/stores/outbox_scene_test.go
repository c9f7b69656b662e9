package stores

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/integration/cluster"
	"github.com/groupkit/groupkit/integration/internal/harness"
)

const outboxExample = "../../../examples/outbox"

// An outbox is one deployment of the example, with an application that keeps inserting rows.
type outbox struct {
	t      *testing.T
	db     *schema
	binary string

	// The settings of the next relay.
	kafka                    *cluster.Cluster
	admin                    *kadm.Client
	job, group, input, topic string
	elects                   bool

	relays      []*relay // including those that have exited
	trap        atomic.Pointer[trap]
	stopWriting func()
	published   []publication
}

// A relay is one process of the example.
type relay struct {
	*child
	toKafka, toDatabase *link
}

// A publication is a committed record.
type publication struct {
	id, claim  int64
	key, value string
}

func newOutbox(t *testing.T, l *lab) *outbox {
	tables, err := os.ReadFile(outboxExample + "/schema.sql")
	if err != nil {
		t.Fatal(err)
	}
	o := &outbox{
		t: t, binary: l.binary, db: l.newSchema(t, string(tables)+"CREATE TABLE inserted (LIKE outbox)"),
		job: harness.UniqueName(t, "job"), group: harness.UniqueName(t, "group"),
		input: harness.UniqueName(t, "input"), topic: harness.UniqueName(t, "topic"),
	}
	o.use(l.kafka)
	o.startWriting()
	return o
}

// use creates the topics on a cluster, to which new relays then connect.
func (o *outbox) use(kafka *cluster.Cluster) {
	o.kafka = kafka
	o.admin = kadm.NewClient(harness.NewClient(o.t, kafka))
	o.createTopic(o.topic, nil)
	o.createTopic(o.input, nil)
	harness.Produce(o.t, kafka, o.input, 1)
}

// createTopic creates one partition, so that all records are ordered.
func (o *outbox) createTopic(topic string, configs map[string]*string) {
	if _, err := o.admin.CreateTopic(o.t.Context(), 1, 1, configs, topic); err != nil {
		o.t.Fatal(err)
	}
	harness.WaitForTopic(o.t, o.kafka, topic)
}

// startWriting inserts rows with two writers, whose commits are out of ID order. Each key is used only for a
// few transactions, so that no later value hides a stale one.
func (o *outbox) startWriting() {
	const insert = `WITH new AS (
			INSERT INTO outbox (key, value) SELECT $1, uuid_send(gen_random_uuid()) FROM generate_series(1, 5) RETURNING *
		) INSERT INTO inserted SELECT * FROM new RETURNING pg_sleep($2)`
	ctx, cancel := context.WithCancel(o.t.Context())
	var writers sync.WaitGroup
	for _, secondsPerRow := range []float64{0.02, 0.07} {
		writers.Go(func() {
			for n := 0; ctx.Err() == nil; n++ {
				key := fmt.Append(nil, secondsPerRow, "-", n/7)
				if _, err := o.db.pool.Exec(context.WithoutCancel(ctx), insert, key, secondsPerRow); err != nil {
					o.t.Errorf("insert: %v", err)
					return
				}
			}
		})
	}
	o.stopWriting = func() {
		cancel()
		writers.Wait()
	}
	o.t.Cleanup(o.stopWriting)
}

// start starts a relay, and waits until it has joined.
func (o *outbox) start() *relay {
	r := new(relay)
	onRequest := func(request []byte) { o.trap.Load().check(r, request) }
	r.toKafka = newLink(o.t, o.kafka.Seeds()[0], onRequest, readFrame)
	r.toDatabase = newLink(o.t, o.db.url.Host, onRequest, readAvailable)
	database := o.db.url
	database.Host = r.toDatabase.address

	args := []string{"-brokers", r.toKafka.address, "-database", database.String(), "-job", o.job, "-topic", o.topic, "-session", "10s"}
	if o.elects {
		args = append(args, "-group", o.group+"-election")
	} else {
		args = append(args, "-group", o.group, "-consume", o.input)
	}
	r.child = startChild(o.t, exec.Command(o.binary, args...))
	o.relays = append(o.relays, r)
	r.awaitOutput(o.t, joinedLine)
	return r
}

// A claim is an attempt of a leader that has claimed the job.
type claim struct {
	by     *relay
	number int64
	token  int64 // of its term
}

var claimLine = regexp.MustCompile(`INFO relaying claim=(\d+) token=(\d+)\n`)

// claims returns the claims that the relays have logged, in the order of their numbers.
func (o *outbox) claims() (claims []claim) {
	for _, r := range o.relays {
		for _, line := range claimLine.FindAllStringSubmatch(r.output(o.t), -1) {
			claims = append(claims, claim{by: r, number: parseNumber(o.t, line[1]), token: parseNumber(o.t, line[2])})
		}
	}
	slices.SortFunc(claims, func(a, b claim) int { return cmp.Compare(a.number, b.number) })
	return claims
}

func parseNumber(t *testing.T, text string) int64 {
	n, err := strconv.ParseInt(text, 10, 64)
	if err != nil {
		t.Fatal(err)
	}
	return n
}

// awaitRelaying waits until one of the relays has the stored claim, and a row inserted after that is relayed.
func (o *outbox) awaitRelaying(relays ...*relay) (current claim) {
	o.t.Helper()
	await(o.t, fmt.Sprintf("one of %s has the stored claim", relays), func() bool {
		claims := o.claims()
		if len(claims) == 0 {
			return false
		}
		current = claims[len(claims)-1]
		return slices.Contains(relays, current.by) && current.number == o.db.number(`SELECT token FROM fences`)
	})
	last := o.db.number(`SELECT max(id) FROM inserted`)
	await(o.t, "a new row is relayed", func() bool {
		return o.db.number(`SELECT count(*) FROM inserted WHERE id > $1 AND id NOT IN (SELECT id FROM outbox)`, last) > 0
	})
	return current
}

// drain stops the application, and waits for the outbox to be empty.
func (o *outbox) drain() {
	o.stopWriting()
	await(o.t, "the outbox is empty", func() bool { return o.db.number(`SELECT count(*) FROM outbox`) == 0 })
}

// collect reads the committed records of a cluster, and checks that none follows one of a higher claim.
func (o *outbox) collect(kafka *cluster.Cluster) {
	ctx, cancel := context.WithTimeout(o.t.Context(), harness.Patience)
	defer cancel()
	client := harness.NewClient(o.t, kafka, kgo.ConsumeTopics(o.topic), kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	end, err := client.ProduceSync(ctx, &kgo.Record{Topic: o.topic}).First()
	if err != nil {
		o.t.Fatal(err)
	}
	var highest int64
	for ctx.Err() == nil {
		for record := range client.PollFetches(ctx).RecordsAll() {
			if record.Offset == end.Offset {
				return
			}
			p := publication{key: string(record.Key), value: string(record.Value)}
			p.id = parseNumber(o.t, string(record.Headers[0].Value))
			p.claim = parseNumber(o.t, string(record.Headers[1].Value))
			if p.claim < highest {
				o.t.Fatalf("got claim %d at offset %d after claim %d, want no lower claim", p.claim, record.Offset, highest)
			}
			highest = p.claim
			o.published = append(o.published, p)
		}
	}
	o.t.Fatalf("got %d records, want all up to offset %d", len(o.published), end.Offset)
}

// verify checks that every row was published, and that each key ends with its newest value.
func (o *outbox) verify() {
	o.drain()
	o.collect(o.kafka)
	// Claims order the records of different clusters.
	slices.SortStableFunc(o.published, func(a, b publication) int { return cmp.Compare(a.claim, b.claim) })
	values := make(map[int64]string)
	lastIDs := make(map[string]int64)
	for _, p := range o.published {
		values[p.id] = p.value
		lastIDs[p.key] = p.id
	}

	var id int64
	var key, value []byte
	rows, _ := o.db.pool.Query(o.t.Context(), `SELECT id, key, value FROM inserted`)
	result, err := pgx.ForEachRow(rows, []any{&id, &key, &value}, func() error {
		if values[id] != string(value) {
			return fmt.Errorf("got the value %q for row %d, want %q", values[id], id, value)
		}
		if last := lastIDs[string(key)]; last < id {
			return fmt.Errorf("key %s ends with row %d, want at least row %d", key, last, id)
		}
		return nil
	})
	if err != nil {
		o.t.Fatal(err)
	}
	o.t.Logf("%d rows, %d keys, %d duplicates, %d claims", result.RowsAffected(), len(lastIDs), len(o.published)-len(values), len(o.claims()))
}
