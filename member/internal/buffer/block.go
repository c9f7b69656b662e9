package buffer

import (
	"sync"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/internal/kgox"
	"github.com/groupkit/groupkit/internal/sideclient"
)

// The size of a Block, unless the records that start it need more.
const (
	blockRecords = 64
	blockBytes   = 128 << 10
)

// An Extent is an amount of output.
type Extent struct{ Records, Bytes int }

// Size returns the memory that e counts for.
func (e Extent) Size() int64 { return int64(e.Records*recordBytes + e.Bytes) }

// ExtentOf returns the number of records, and the size of their payloads.
func ExtentOf(records []*kgo.Record) Extent {
	e := Extent{Records: len(records)}
	for _, r := range records {
		e.Bytes += int(kgox.PayloadOf(r))
	}
	return e
}

// FirstBlock returns the leading records that fit in one block, at least one, and their extent.
func FirstBlock(records []*kgo.Record) ([]*kgo.Record, Extent) {
	var e Extent
	for _, r := range records[:min(len(records), blockRecords)] {
		bytes := e.Bytes + int(kgox.PayloadOf(r))
		if e.Records > 0 && bytes > blockBytes {
			break
		}
		e = Extent{Records: e.Records + 1, Bytes: bytes}
	}
	return records[:e.Records], e
}

// Times returns the extent of n times as many such records, as far as they fit in one block.
func (e Extent) Times(n int) Extent {
	if e.Records == 0 {
		return e
	}
	bytesPerRecord := max(e.Bytes/e.Records, 1)
	records := min(n*e.Records, blockRecords, blockBytes/bytesPerRecord)
	return Extent{Records: records, Bytes: records * bytesPerRecord}
}

// A Block is memory for copies of output records.
type Block struct {
	records []kgo.Record
	data    []byte
}

// Used returns how much has been cut from the block.
func (b *Block) Used() Extent { return Extent{Records: len(b.records), Bytes: len(b.data)} }

// SharedSize returns the memory of a block that has room for several records, and otherwise 0.
func (b *Block) SharedSize() int64 {
	if cap(b.records) == 1 {
		return 0
	}
	return Extent{Records: cap(b.records), Bytes: cap(b.data)}.Size()
}

// Fits reports whether the block has room for e.
func (b *Block) Fits(e Extent) bool {
	return len(b.records)+e.Records <= min(cap(b.records), blockRecords) && len(b.data)+e.Bytes <= cap(b.data)
}

// Cut reserves room for e, which must fit, or be what Get was told is needed.
func (b *Block) Cut(e Extent) Room {
	used := b.Used()
	b.records = b.records[:used.Records+e.Records]
	b.data = b.data[:used.Bytes+e.Bytes]
	return Room{Records: b.records[used.Records:], data: b.data[used.Bytes:used.Bytes:len(b.data)]}
}

// A Room is a part of a Block.
type Room struct {
	Records []kgo.Record
	data    []byte
}

// Fill makes Records copies of the originals, which kgo and its hooks may change. They have their own bytes.
func (room Room) Fill(originals []*kgo.Record) {
	data := room.data
	for i, r := range originals {
		// A plain copy would keep a private mark of an earlier Produce, for which kgo replaces the Context.
		room.Records[i] = kgo.Record{
			Key: r.Key, Value: r.Value, Headers: r.Headers, Timestamp: r.Timestamp, Context: r.Context,
			Topic: r.Topic, Partition: r.Partition, Offset: r.Offset, LeaderEpoch: r.LeaderEpoch,
			Attrs: r.Attrs, ProducerID: r.ProducerID, ProducerEpoch: r.ProducerEpoch,
		}
		data = moveBytes(&room.Records[i], data)
	}
}

// A BlockPool provides the blocks for a client's output. It is safe for concurrent use.
type BlockPool struct {
	reuses bool
	unused sync.Pool // of *Block
}

// NewBlockPool returns a pool that reuses blocks only if no user code can have kept a record.
func NewBlockPool(client *kgo.Client) *BlockPool {
	return &BlockPool{reuses: !sideclient.ShowsOutput(client)}
}

// Get returns an empty block with room for the larger of needed and expected.
func (p *BlockPool) Get(needed, expected Extent) *Block {
	b, _ := p.unused.Get().(*Block)
	if b == nil {
		b = new(Block)
	}
	b.records = emptyFor(b.records, max(needed.Records, expected.Records))
	b.data = emptyFor(b.data, max(needed.Bytes, expected.Bytes, 1)) // nil would turn empty values into tombstones
	return b
}

// emptyFor returns an empty slice with room for n elements. It uses s, unless that would waste most of it.
func emptyFor[T any](s []T, n int) []T {
	if n <= cap(s) && cap(s) <= 2*n {
		return s[:0]
	}
	return make([]T, 0, n)
}

// Put takes back a block whose records the brokers have all acknowledged.
func (p *BlockPool) Put(b *Block) {
	if p.reuses {
		clear(b.records)
		p.unused.Put(b)
	}
}
