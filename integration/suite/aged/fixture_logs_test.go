package aged

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/integration/internal/harness"
)

// These topics have one partition each.
const (
	prices    = "prices"    // compacted; its records are dead letters, as Spring Kafka writes them
	changelog = "changelog" // compacted, and ends in an open transaction
	events    = "events"    // has a deleted prefix, batches near 1 MiB, and ends in an aborted transaction
)

// wide has many partitions, and no records.
const wide, widePartitions = "wide", 25

const (
	keys          = 100
	deletedEvents = 3
)

// A topicLog is the ledger of a partition.
type topicLog struct {
	start, stable, end int64
	invisible          map[int64]bool // the offsets of aborted records, and those of the open transaction
	// records are those that retention and compaction have left, with markers. Only Kafka knows them, so plain kgo reads them.
	records []*kgo.Record
}

// firstSince returns the first offset at or after a time, or the end.
func (l *topicLog) firstSince(at time.Time) int64 {
	for _, r := range l.records {
		if !r.Timestamp.Before(at) {
			return r.Offset
		}
	}
	return l.end
}

// committed returns the records that a read_committed consumer gets from an offset on.
func (l *topicLog) committed(from int64) []*kgo.Record {
	return slices.DeleteFunc(slices.Clone(l.records), func(r *kgo.Record) bool {
		return r.Offset < from || r.Attrs.IsControl() || l.invisible[r.Offset]
	})
}

func (a *aged) createTopic(t *testing.T, topic string, partitions int32, configs map[string]*string) {
	_, err := a.admin.CreateTopic(t.Context(), partitions, -1, configs, topic)
	must(t, err)
	harness.WaitForTopic(t, a.cluster, topic)
}

func (a *aged) createLogs(t *testing.T) {
	for topic, policy := range map[string]string{prices: "compact", changelog: "compact", events: "delete"} {
		a.createTopic(t, topic, 1, map[string]*string{"cleanup.policy": &policy, "segment.bytes": new(smallSegment)})
		a.logs[topic] = &topicLog{invisible: map[int64]bool{}}
	}
	a.createTopic(t, wide, widePartitions, nil)
}

// mark notes a time between two writes.
func (a *aged) mark() {
	time.Sleep(5 * time.Millisecond)
	a.times = append(a.times, time.Now().Truncate(time.Millisecond))
	time.Sleep(5 * time.Millisecond)
}

// writeLogs adds almost two segments to each topic.
func (a *aged) writeLogs(t *testing.T) {
	transactional := a.newTransactional(t, "logs")
	defer transactional.Close()
	for round := range 18 {
		if round%6 == 0 {
			a.mark()
		}
		a.write(t, a.client, updates(prices)...)
		a.write(t, a.client, updates(changelog)...)
	}
	for range 2 {
		a.write(t, a.client, smallEvents()...)
		a.write(t, a.client, &kgo.Record{Topic: events, Value: make([]byte, 990_000)})
		a.mark()
		a.transact(t, transactional, kgo.TryCommit)
		a.transact(t, transactional, kgo.TryAbort)
	}
}

// updates returns about 100 kB of records, which replace all earlier ones.
func updates(topic string) (records []*kgo.Record) {
	headers := []kgo.RecordHeader{{Key: "kafka_dlt-original-topic", Value: []byte(events)}}
	for key := range keys {
		records = append(records, &kgo.Record{Topic: topic, Key: fmt.Append(nil, key), Value: make([]byte, 970), Headers: headers})
	}
	return records
}

func smallEvents() (records []*kgo.Record) {
	for range 10 {
		records = append(records, &kgo.Record{Topic: events, Value: []byte("event")})
	}
	return records
}

func (a *aged) write(t *testing.T, producer *kgo.Client, records ...*kgo.Record) {
	ctx, cancel := context.WithTimeout(t.Context(), harness.Patience)
	defer cancel()
	must(t, producer.ProduceSync(ctx, records...).FirstErr())
	last := records[len(records)-1]
	a.logs[last.Topic].end = last.Offset + 1
}

func (a *aged) newTransactional(t *testing.T, id string) *kgo.Client {
	return harness.NewClient(t, a.cluster, kgo.TransactionalID(id), kgo.TransactionTimeout(15*time.Minute))
}

func (a *aged) transact(t *testing.T, producer *kgo.Client, outcome kgo.TransactionEndTry) {
	must(t, producer.BeginTransaction())
	records := smallEvents()
	a.write(t, producer, records...)
	must(t, producer.EndTransaction(t.Context(), outcome))
	log := a.logs[events]
	for _, r := range records {
		log.invisible[r.Offset] = outcome == kgo.TryAbort
	}
	log.end++
	harness.Eventually(t, "the marker is written", func() (bool, string) {
		listed, err := a.admin.ListCommittedOffsets(t.Context(), events)
		return err == nil && listed[events][0].Offset == log.end, fmt.Sprint(listed, err)
	})
}

// finishLogs deletes the prefix, opens the transaction, and reads what is left.
func (a *aged) finishLogs(t *testing.T) {
	deleted, err := a.admin.DeleteRecords(t.Context(), kadm.Offsets{events: {0: {Topic: events, At: deletedEvents}}})
	must(t, err)
	must(t, deleted.Error())
	a.logs[events].start = deletedEvents
	for _, log := range a.logs {
		log.stable = log.end
	}
	a.mark()
	open := a.newTransactional(t, "open")
	must(t, open.BeginTransaction())
	record := &kgo.Record{Topic: changelog, Key: []byte("open"), Value: []byte("open")}
	a.write(t, open, record)
	a.logs[changelog].invisible[record.Offset] = true
	a.mark()
	for topic, log := range a.logs {
		log.records = a.read(t, topic, log.end)
	}
}

// read returns the records of a partition, whose last offset must be in the active segment.
func (a *aged) read(t *testing.T, topic string, end int64) (records []*kgo.Record) {
	reader := harness.NewClient(t, a.cluster, kgo.ConsumeTopics(topic), kgo.KeepControlRecords())
	defer reader.Close()
	ctx, cancel := context.WithTimeout(t.Context(), harness.Patience)
	defer cancel()
	for len(records) == 0 || records[len(records)-1].Offset+1 < end {
		fetches := reader.PollFetches(ctx)
		must(t, fetches.Err())
		records = append(records, fetches.Records()...)
	}
	return records
}
