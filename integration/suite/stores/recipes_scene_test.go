package stores

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/integration/cluster"
	"github.com/groupkit/groupkit/integration/internal/harness"
)

// A recipeLab runs the programs that store offsets. The lab's own program has the manual's recipes.
type recipeLab struct {
	*lab
	example string // the binary of examples/stateful
}

// newRecipeLab skips the test unless it is a full run.
func newRecipeLab(t *testing.T) recipeLab {
	program := writeProgram(t, "recipes.go") // before the skip, so that CI notices a missing sample
	cluster.Full(t)
	t.Parallel()
	source, err := os.ReadFile("../../../examples/internal/checkpoint/checkpoint.go")
	if err != nil {
		t.Fatal(err)
	}
	copied := filepath.Join(filepath.Dir(program), "checkpoint.go")
	if err := os.WriteFile(copied, bytes.Replace(source, []byte("\npackage checkpoint"), []byte("\npackage main"), 1), 0o600); err != nil {
		t.Fatal(err)
	}
	return recipeLab{
		example: buildCounter(t),
		lab:     &lab{binary: buildProgram(t, ".", program, copied), kafka: startRestorableBroker(t), postgres: startPostgres(t)},
	}
}

// startRestorableBroker starts a cluster of one node, which replaces no files while they are being copied.
func startRestorableBroker(t *testing.T) *cluster.Cluster {
	const never = "86400000"
	return cluster.Start(t, cluster.WithNodes(1),
		cluster.WithProperty("offsets.topic.num.partitions", "1"),
		cluster.WithProperty("log.cleaner.backoff.ms", "500"),
		cluster.WithProperty("replica.high.watermark.checkpoint.interval.ms", never),
		cluster.WithProperty("log.flush.offset.checkpoint.interval.ms", never),
		cluster.WithProperty("log.flush.start.offset.checkpoint.interval.ms", never))
}

// A deployment is a program with a group, a topic of one partition, and a store of its own.
type deployment struct {
	t         *testing.T
	name      string
	db        *schema
	command   []string // the program, and its flags apart from those for Kafka
	topicFlag string
	total     func() int64 // the number of records in the store
	offsets   string       // the table with the offsets

	kafka        *cluster.Cluster
	client       *kgo.Client
	admin        *kadm.Client
	group, topic string
	produced     int
	process      *child // the latest
}

func (l recipeLab) deploy(t *testing.T, name, tables string, command ...string) *deployment {
	d := &deployment{t: t, name: name, db: l.newSchema(t, tables), group: harness.UniqueName(t, "g"), topic: harness.UniqueName(t, "t")}
	d.command = append(command, "-database", d.db.url.String(), "-session", "5m") // the lease outlasts a restore
	d.topicFlag = "-topic"
	d.use(l.kafka)
	return d
}

// idempotent deploys the manual's idempotent handler, or a variant in testdata/recipes.go.tmpl.
func (l recipeLab) idempotent(t *testing.T, recipe string) *deployment {
	tables := manualSample(t, "CREATE TABLE handled")
	if recipe == "by-key" {
		tables = strings.NewReplacer("PRIMARY", "key bytea, PRIMARY", "part)", "part, key)").Replace(tables)
	}
	d := l.deploy(t, recipe, tables+"; CREATE TABLE booked (value int)", l.binary, "-recipe", recipe)
	d.total = func() int64 { return d.db.number(`SELECT count(*) FROM booked`) }
	return d
}

// manualState deploys the manual's recipe for exact state.
func (l recipeLab) manualState(t *testing.T) *deployment {
	d := l.deploy(t, "the manual's state", manualSample(t, "CREATE TABLE counts"), l.binary, "-recipe", "state")
	d.total = func() int64 { return d.db.number(`SELECT sum(n) FROM counts`) }
	d.offsets = "counts"
	return d
}

// exampleState deploys examples/stateful.
func (l recipeLab) exampleState(t *testing.T) *deployment {
	d := l.deploy(t, "examples/stateful", "", l.example)
	d.total = func() int64 { return d.db.number(`SELECT sum(count) FROM counts`) }
	d.offsets = "partitions"
	return d
}

var totalLine = regexp.MustCompile(`(?s).*"total":(\d+)`)

// standbyState deploys examples/standby, which logs its total.
func (l recipeLab) standbyState(t *testing.T) *deployment {
	d := l.deploy(t, "examples/standby", "")
	d.command = []string{buildProgram(t, "../../..", "./examples/standby"), "-store", t.TempDir(), "-load", "0s"}
	d.topicFlag = "-topics"
	d.total = func() int64 { return parseNumber(t, totalLine.FindStringSubmatch(d.process.output(t))[1]) }
	return d
}

// use creates the topic in a cluster, to which new processes then connect.
func (d *deployment) use(kafka *cluster.Cluster) {
	d.kafka = kafka
	d.client = harness.NewClient(d.t, kafka)
	d.admin = kadm.NewClient(d.client)
	created, err := d.admin.CreateTopic(d.t.Context(), 1, 1, nil, d.topic)
	if err != nil {
		d.t.Fatal(err)
	}
	// The broker can still accept records for a deleted predecessor.
	await(d.t, "the broker knows the new topic", func() bool { return bytes.Equal(d.topicID(), created.ID[:]) })
	harness.WaitForTopic(d.t, kafka, d.topic)
}

func (d *deployment) topicID() []byte {
	topics, err := d.admin.ListTopics(harness.Uncached(d.t), d.topic)
	if err != nil {
		d.t.Fatal(err)
	}
	id := topics[d.topic].ID
	return id[:]
}

// A clock returns the timestamp of a deployment's nth record.
type clock func(n int) time.Time

var anHourAgo = time.Now().Add(-time.Hour)

// inTens gives ten records in a row the same timestamp.
func inTens(n int) time.Time { return anHourAgo.Add(time.Duration(n/10) * time.Second) }

// withStragglers makes every seventh record older than all others.
func withStragglers(n int) time.Time {
	if n%7 == 0 {
		return anHourAgo.Add(-time.Minute)
	}
	return inTens(n)
}

// produce writes n records with distinct values, and three keys.
func (d *deployment) produce(n int, timestamp clock) {
	producer := harness.NewClient(d.t, d.kafka, kgo.DefaultProduceTopic(d.topic)) // a restore invalidates earlier ones
	defer producer.Close()
	records := make([]*kgo.Record, n)
	for i := range records {
		records[i] = kgo.KeyStringRecord(fmt.Sprint(d.produced%3), fmt.Sprint(d.produced))
		records[i].Timestamp = timestamp(d.produced)
		d.produced++
	}
	if err := producer.ProduceSync(d.t.Context(), records...).FirstErr(); err != nil {
		d.t.Fatal(err)
	}
}

func (d *deployment) start(flags ...string) {
	command := exec.Command(d.command[0], d.command[1:]...)
	command.Args = append(command.Args, "-brokers", d.kafka.Seeds()[0], "-group", d.group, d.topicFlag, d.topic)
	command.Args = append(command.Args, flags...)
	d.process = startChild(d.t, command)
}

// caughtUp reports whether the group has committed the end of each of its topics, including retry topics.
func (d *deployment) caughtUp() bool {
	commits, err := d.admin.FetchOffsets(d.t.Context(), d.group)
	if err != nil || len(commits[d.topic]) == 0 {
		return false
	}
	ends, err := d.admin.ListEndOffsets(d.t.Context(), commits.Partitions().Topics()...)
	if err != nil || ends.Error() != nil {
		return false
	}
	for _, commit := range commits.Sorted() {
		if end, _ := ends.Lookup(commit.Topic, commit.Partition); end.Offset != commit.At {
			return false
		}
	}
	return true
}

// awaitTotal waits until the process has consumed everything, and checks how many records the store has.
func (d *deployment) awaitTotal(want int) {
	d.t.Helper()
	await(d.t, d.name+" catches up", func() bool {
		d.process.mustRun(d.t)
		return d.caughtUp()
	})
	d.wantTotal(want)
}

func (d *deployment) wantTotal(want int) {
	d.t.Helper()
	if got := d.total(); got != int64(want) {
		d.t.Errorf("%s has %d records in its store, want %d", d.name, got, want)
	}
}

// run runs a process until it has consumed everything, and checks how many records the store has.
func (d *deployment) run(want int, flags ...string) {
	d.t.Helper()
	d.start(flags...)
	d.process.awaitOutput(d.t, joinedLine)
	d.awaitTotal(want)
	terminate(d.t, d.process)
}

// deleteGroup makes the next process consume from the earliest record, unless the store has an offset.
func (d *deployment) deleteGroup() {
	harness.Eventually(d.t, "the group is deleted", func() (bool, string) {
		deleted, err := d.admin.DeleteGroup(d.t.Context(), d.group)
		return err == nil && deleted.Err == nil, fmt.Sprint(err, deleted.Err)
	})
}

// follow runs a statement of the manual on the table with the offsets.
func (d *deployment) follow(sample string, args ...any) {
	d.t.Helper()
	statement := strings.Replace(manualSample(d.t, sample), "UPDATE counts", "UPDATE "+d.offsets, 1)
	if result, err := d.db.pool.Exec(d.t.Context(), statement, args...); err != nil || result.RowsAffected() != 1 {
		d.t.Fatalf("%s: got %v and the error %v, want one row", statement, result, err)
	}
}
