package bench

import (
	"fmt"
	"math/rand/v2"

	"github.com/twmb/franz-go/pkg/kgo"
)

// A gridShape names a backlog of keyed JSON records. The zero value is the default backlog.
type gridShape string

const (
	gridSmall      gridShape = "100B-lz4"
	gridHeaders    gridShape = "300B-headers-zstd"
	gridCompressed gridShape = "1KB-zstd"
	gridLogs       gridShape = "1KB-logs-zstd" // compresses 13-fold
)

const (
	gridPageView = `{"user":%d,"event":"page_view","ms":%d}`
	gridLogLine  = `{"level":"info","service":"checkout-api","message":"request completed","method":"POST","path":"/api/v1/orders","user":%d,"ms":%d}`
)

var gridShapes = map[gridShape]struct {
	records int // with the default window
	bytes   int
	headers []string
	codec   kgo.CompressionCodec
	event   string // the format of the JSON objects in a value
}{
	gridSmall:      {8_000_000, 100, nil, kgo.Lz4Compression(), gridPageView},
	gridHeaders:    {3_000_000, 300, []string{"traceparent", "content-type", "source"}, kgo.ZstdCompression(), gridPageView},
	gridCompressed: {600_000, 1000, nil, kgo.ZstdCompression(), gridPageView},
	gridLogs:       {1_200_000, 1000, nil, kgo.ZstdCompression(), gridLogLine},
}

// fill writes a share of a shape's records, evenly to all partitions.
func (g *gridBroker) fill(topic *gridTopic, name gridShape, share float64) {
	shape, random := gridShapes[name], rand.New(g.random)
	client, err := kgo.NewClient(append(g.client.Opts(), kgo.ProducerBatchCompression(shape.codec))...)
	if err != nil {
		g.b.Fatal(err)
	}
	defer client.Close()
	var events []byte
	for len(events) < 8<<20 {
		events = fmt.Appendf(events, shape.event, random.IntN(1e7), random.IntN(1e3))
	}
	for i := range int(share * float64(shape.records)) {
		value := events[random.IntN(len(events)-shape.bytes):][:shape.bytes]
		r := &kgo.Record{Partition: int32(i % len(topic.ends)), Key: value[:12], Value: value}
		for _, key := range shape.headers {
			r.Headers = append(r.Headers, kgo.RecordHeader{Key: key, Value: value[:24]})
		}
		g.send(client, topic, r)
	}
	if err := client.Flush(g.b.Context()); err != nil {
		g.b.Fatal(err)
	}
}

// A gridTally checks the records of one partition of a backlog, and reports them to the ledger in steps. Taking
// the ledger's lock for each record would cost more than consuming it.
type gridTally struct {
	next, end int64
	_         [112]byte // keeps other partitions off its cache line
}

const gridTallyStep = 1024

func (w *gridWork) tally(r *kgo.Record) {
	readRecord(r)
	t := &w.tallies[r.Partition]
	if r.Offset != t.next {
		gridMust(fmt.Errorf("partition %d: got offset %d, want %d", r.Partition, r.Offset, t.next))
	}
	t.next++
	if t.next%gridTallyStep == 0 || t.next == t.end {
		w.ledger.advance(r.Partition, t.next)
	}
}

// flushTallies reports the incomplete steps, once the handlers have returned.
func (w *gridWork) flushTallies() {
	for partition, t := range w.tallies {
		w.ledger.advance(int32(partition), t.next)
	}
}
