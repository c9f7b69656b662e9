package bench

import (
	"context"
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/integration/internal/harness"
)

const (
	gridLiveBytes        = 200
	gridBacklogBytes     = 1024
	gridBacklogRecords   = 800_000 // with the default window; most of a second at 1 GB/s
	gridBacklogBatch     = 100     // records in a row for one partition
	gridOutputPartitions = 12
)

// A gridBroker creates the topics of the grid and produces to them.
type gridBroker struct {
	b      *testing.B
	seeds  []string
	client *kgo.Client
	admin  *kadm.Client
	random *rand.ChaCha8
	failed atomic.Pointer[error] // the first produce error

	inputs map[gridInput]*gridTopic
	output *gridTopic // of live forwarders
}

// Cells with the same gridInput share a topic.
type gridInput struct {
	backlog    bool
	partitions int32
	shape      gridShape
}

type gridTopic struct {
	name string
	ends []int64 // by partition, the offset of the next record
}

func (t *gridTopic) records() int64 { return sumOf(t.ends) }

func newGridBroker(b *testing.B, seeds []string) *gridBroker {
	client, err := kgo.NewClient(kgo.SeedBrokers(seeds...), kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerLinger(0),
		kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.ProducerBatchMaxBytes(128<<10),
		kgo.MetadataMinAge(100*time.Millisecond), kgo.UnknownTopicRetries(-1), kgo.RecordDeliveryTimeout(harness.Patience))
	if err != nil {
		b.Fatal(err)
	}
	b.Cleanup(client.Close)
	g := &gridBroker{
		b: b, seeds: seeds, client: client, admin: kadm.NewClient(client),
		random: rand.NewChaCha8([32]byte{}), inputs: make(map[gridInput]*gridTopic),
	}
	g.output = g.create(gridOutputPartitions)
	return g
}

// create returns a new topic whose partitions have all accepted a record. It is deleted after the benchmark.
func (g *gridBroker) create(partitions int32) *gridTopic {
	topic, _ := g.createTemporary(partitions)
	return topic
}

// createTemporary is like create, and also returns a function that deletes the topic early.
func (g *gridBroker) createTemporary(partitions int32) (topic *gridTopic, remove func()) {
	topic = &gridTopic{name: fmt.Sprintf("grid-%d", time.Now().UnixNano()), ends: make([]int64, partitions)}
	if _, err := g.admin.CreateTopic(g.b.Context(), partitions, 1, nil, topic.name); err != nil {
		g.b.Fatalf("creating a topic on %v: %v", g.seeds, err)
	}
	remove = sync.OnceFunc(func() {
		if _, err := g.admin.DeleteTopic(context.Background(), topic.name); err != nil {
			g.b.Errorf("deleting topic %s: %v", topic.name, err)
		}
	})
	g.b.Cleanup(remove)
	g.prime(topic, partitions)
	return topic, remove
}

// input returns the topic of a cell, and creates it on first use.
func (g *gridBroker) input(cell gridCell, window time.Duration) (topic *gridTopic, created bool) {
	key := gridInput{cell.Rate == gridBacklog, cell.Partitions, cell.Shape}
	if topic := g.inputs[key]; topic != nil {
		return topic, false
	}
	topic = g.create(cell.Partitions)
	g.inputs[key] = topic
	if !key.backlog {
		return topic, true
	}
	share := min(1, window.Seconds()/gridWindow.Seconds())
	if cell.Shape != "" {
		g.fill(topic, cell.Shape, share)
	} else {
		for i := range int32(gridBacklogRecords * share) {
			g.produce(topic, i/gridBacklogBatch%cell.Partitions, gridBacklogBytes, 0)
		}
	}
	g.flush()
	syscall.Sync() // or the kernel writes the backlog to disk during a run
	return topic, true
}

// prime writes an unmeasured record to each of the first partitions.
func (g *gridBroker) prime(topic *gridTopic, partitions int32) {
	for partition := range partitions {
		g.produce(topic, partition, gridLiveBytes, 0)
	}
	g.flush()
}

// stream produces at a fixed rate until the span ends, however fast the consumer is, and returns
// how many records it sent within the span. Like a sticky partitioner, it sends the records of one
// millisecond to one partition; otherwise the broker would be the bottleneck.
func (g *gridBroker) stream(topic *gridTopic, rate int, span gridSpan) (measured int) {
	burst := max(1, rate/1000)
	interval := time.Second * time.Duration(burst) / time.Duration(rate)
	for i, due := 0, time.Now(); due.UnixNano() < span.To; i, due = i+1, due.Add(interval) {
		time.Sleep(time.Until(due))
		sent := time.Now().UnixNano()
		for range burst {
			g.produce(topic, int32(i%len(topic.ends)), gridLiveBytes, sent)
		}
		if span.contains(sent) {
			measured += burst
		}
	}
	g.flush()
	return measured
}

// produce writes an incompressible value that starts with the send time in Unix nanoseconds.
func (g *gridBroker) produce(topic *gridTopic, partition int32, size int, sent int64) {
	value := make([]byte, size)
	_, _ = g.random.Read(value) // never fails
	binary.BigEndian.PutUint64(value, uint64(sent))
	g.send(g.client, topic, &kgo.Record{Partition: partition, Value: value})
}

// send appends a record to its partition. flush reports a failure.
func (g *gridBroker) send(client *kgo.Client, topic *gridTopic, r *kgo.Record) {
	r.Topic = topic.name
	offset := topic.ends[r.Partition]
	topic.ends[r.Partition]++
	client.Produce(g.b.Context(), r, func(r *kgo.Record, err error) {
		if err == nil && r.Offset == offset {
			return
		}
		failure := fmt.Errorf("producing to %s[%d]: got offset %d and error %v, want offset %d", r.Topic, r.Partition, r.Offset, err, offset)
		g.failed.CompareAndSwap(nil, &failure)
	})
}

func (g *gridBroker) flush() {
	if err := g.client.Flush(g.b.Context()); err != nil {
		g.b.Fatal(err)
	}
	if err := g.failed.Load(); err != nil {
		g.b.Fatal(*err)
	}
}

// commit sets the offsets at which a new group starts.
func (g *gridBroker) commit(group string, topic *gridTopic, start []int64) {
	var offsets kadm.Offsets
	for partition, offset := range start {
		offsets.AddOffset(topic.name, int32(partition), offset, -1)
	}
	// A new broker has no coordinator at first, and may not know the topic yet.
	for began := time.Now(); ; time.Sleep(100 * time.Millisecond) {
		err := g.admin.CommitAllOffsets(g.b.Context(), group, offsets)
		if err == nil {
			return
		}
		if time.Since(began) > harness.Patience {
			g.b.Fatalf("committing the start offsets of group %s: %v", group, err)
		}
	}
}

// committed returns the offsets of a group by partition.
func (g *gridBroker) committed(group string, topic *gridTopic) []int64 {
	fetched, err := g.admin.FetchOffsets(g.b.Context(), group)
	if err == nil {
		err = fetched.Error()
	}
	if err != nil {
		g.b.Fatalf("fetching the offsets of group %s: %v", group, err)
	}
	offsets := make([]int64, len(topic.ends))
	for partition, offset := range fetched[topic.name] {
		offsets[partition] = offset.At
	}
	return offsets
}
