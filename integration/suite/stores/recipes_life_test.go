package stores

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/integration/cluster"
	"github.com/groupkit/groupkit/integration/internal/harness"
)

// TestRecipesThroughADeploymentsLife covers the changes that must not be mistaken for a rewound log.
func TestRecipesThroughADeploymentsLife(t *testing.T) {
	l := newRecipeLab(t)
	mirror := startRestorableBroker(t)
	for program, deploy := range map[string]func(*testing.T) *deployment{"manual": l.manualState, "example": l.exampleState} {
		for name, test := range map[string]func(*deployment){
			"recreated": recreateCountedTopic,
			"compacted": compactCountedTopic,
			"expired":   expireCountedRecords,
			"rewind":    rewindState,
			"move":      func(d *deployment) { moveState(d, mirror) },
			"upgrade":   upgradeState,
		} {
			t.Run(program+" "+name, func(t *testing.T) {
				t.Parallel()
				d := deploy(t)
				d.produce(100, withStragglers)
				d.run(100)
				test(d)
			})
		}
	}
	t.Run("example handover", func(t *testing.T) {
		t.Parallel()
		handOverAfterLoweredOffset(l.exampleState(t))
	})
	t.Run("idempotent upgrade", func(t *testing.T) {
		t.Parallel()
		upgradeIdempotentHandler(l.idempotent(t, "current"))
	})
}

// recreateCountedTopic recreates the topic while no member runs, and then under a running member.
func recreateCountedTopic(d *deployment) {
	recreate := func() {
		if _, err := d.admin.DeleteTopic(d.t.Context(), d.topic); err != nil {
			d.t.Fatal(err)
		}
		d.use(d.kafka)
	}
	recreate()
	d.produce(150, inTens)
	d.start()
	d.awaitTotal(250)
	recreate()
	d.produce(50, inTens)
	d.awaitTotal(300)
}

// compactCountedTopic has Kafka remove every counted record.
func compactCountedTopic(d *deployment) {
	var configs []kadm.AlterConfig
	for name, value := range map[string]string{"cleanup.policy": "compact", "segment.ms": "100", "min.cleanable.dirty.ratio": "0"} {
		configs = append(configs, kadm.AlterConfig{Name: name, Value: &value})
	}
	if _, err := d.admin.AlterTopicConfigs(d.t.Context(), configs, d.topic); err != nil {
		d.t.Fatal(err)
	}
	first := func() int64 {
		reader := harness.NewClient(d.t, d.kafka, kgo.ConsumeTopics(d.topic))
		defer reader.Close()
		return reader.PollRecords(d.t.Context(), 1).Records()[0].Offset
	}
	d.produce(3, inTens)
	// A record with a later timestamp closes the segment. Its key is new, so no uncounted record is removed.
	await(d.t, "the counted records are compacted", func() bool {
		record := &kgo.Record{Topic: d.topic, Key: fmt.Append(nil, "key-", d.produced)}
		if err := d.client.ProduceSync(d.t.Context(), record).FirstErr(); err != nil {
			d.t.Fatal(err)
		}
		d.produced++
		return first() == 100
	})
	d.run(d.produced)
}

// expireCountedRecords deletes the counted records, and then also ten that were not counted.
func expireCountedRecords(d *deployment) {
	expire := func(before int64) {
		var offsets kadm.Offsets
		offsets.AddOffset(d.topic, 0, before, -1)
		if _, err := d.admin.DeleteRecords(d.t.Context(), offsets); err != nil {
			d.t.Fatal(err)
		}
	}
	expire(100)
	d.start()
	d.process.awaitOutput(d.t, joinedLine)
	d.produce(50, inTens)
	d.awaitTotal(150)
	terminate(d.t, d.process)

	d.produce(50, inTens)
	expire(160)
	d.run(190)
}

func rewindState(d *deployment) {
	if d.offsets == "counts" {
		d.follow("SET n = 0", d.topicID())
	} else {
		d.db.exec(`DELETE FROM counts; UPDATE partitions SET next_offset = 0`)
	}
	d.produce(50, inTens)
	d.run(150)
}

// moveState moves to a mirror that has a prefixed topic and lower offsets, and then back.
func moveState(d *deployment, mirror *cluster.Cluster) {
	original := *d
	move := func(from []byte, next int) {
		before := d.total()
		d.start()
		await(d.t, d.name+" refuses the other cluster", func() bool {
			if got := d.total(); got != before {
				d.t.Fatalf("%s has %d records in its store, want it to stop at %d", d.name, got, before)
			}
			return strings.Contains(d.process.output(d.t), "the store has state only from another cluster")
		})
		terminate(d.t, d.process)
		d.follow("SET topic_id = $1", d.topicID(), next, from, 0)
		if d.offsets != "counts" { // the example's rows also have the topic's name
			d.db.exec(fmt.Sprintf(`UPDATE partitions SET topic = '%[1]s'; UPDATE counts SET topic = '%[1]s', topic_id = '%x'`, d.topic, d.topicID()))
		}
	}
	d.topic = "source." + d.topic
	d.use(mirror)
	d.produced = 70
	d.produce(80, withStragglers) // 30 of them are counted
	move(original.topicID(), 30)
	d.run(150)

	mirrorID := d.topicID()
	*d = original
	d.produce(60, withStragglers) // 50 of them are counted
	move(mirrorID, 150)
	d.run(160)
}

// upgradeState starts with a table that lacks the columns for the checks, and has a member without them write in between.
func upgradeState(d *deployment) {
	d.db.exec(`ALTER TABLE ` + d.offsets + ` DROP cluster_id, DROP last_offset, DROP last_timestamp`)
	if d.offsets == "counts" { // the example migrates by itself
		d.db.exec(`ALTER TABLE counts ADD cluster_id text, ADD last_offset bigint, ADD last_timestamp bigint`)
	}
	d.produce(50, inTens)
	d.run(150)

	d.produce(50, inTens)
	d.db.exec(`UPDATE ` + d.offsets + ` SET next_offset = 170`)
	d.run(180)
}

// handOverAfterLoweredOffset checks that a warm-up misses no change, although old versions exceed the offset.
func handOverAfterLoweredOffset(d *deployment) {
	d.produce(100, inTens)
	d.run(100)
	d.db.exec(`UPDATE counts SET version = 1000000`)

	stop := produceKeys(d.t, d.kafka, d.topic)
	d.start()
	owner := d.process
	owner.awaitOutput(d.t, "INFO started ")
	d.start()
	d.process.awaitOutput(d.t, joinedLine)
	terminate(d.t, owner)
	d.process.awaitOutput(d.t, "INFO started ")
	const offset = `SELECT next_offset FROM partitions`
	handedOver := d.db.number(offset)
	await(d.t, "each key is counted again", func() bool { return d.db.number(offset) > handedOver+500 })
	d.awaitTotal(100 + int(sumOf(stop())))
}

// upgradeIdempotentHandler follows the changelog. During each deploy, a handler of either version can book
// records, and one of the other can get all records again.
func upgradeIdempotentHandler(d *deployment) {
	timestamps := withStragglers
	alternate := func(books, repeats string) {
		d.produce(50, timestamps)
		d.run(d.produced, "-recipe", books)
		d.deleteGroup()
		d.run(d.produced, "-recipe", repeats)
	}
	d.db.exec(`ALTER TABLE handled DROP newest`)
	d.produce(50, withStragglers)
	d.run(d.produced, "-recipe", "offset-only")

	d.db.exec(`ALTER TABLE handled ADD newest bigint[]`)
	alternate("first-deploy", "offset-only")
	alternate("offset-only", "first-deploy")

	d.db.exec(`UPDATE handled SET newest = greatest(newest, ARRAY[extract(epoch FROM now()) * 1000, pos]::bigint[])`)
	d.deleteGroup()
	d.run(d.produced)
	timestamps = func(int) time.Time { return time.Now() }
	alternate("first-deploy", "current")
	alternate("current", "first-deploy")
}
