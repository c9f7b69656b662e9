package buffer

import (
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/internal/kgox"
)

// The approximate size of a record and of a header, without their contents.
const (
	recordBytes = 200
	headerBytes = 40
)

// wireOverhead is about what a record takes in a fetch in addition to its payload.
const wireOverhead = 16

// SizeOf returns the memory that a record counts for.
func SizeOf(r *kgo.Record) int64 {
	return recordBytes + headerBytes*int64(len(r.Headers)) + kgox.PayloadOf(r)
}

// WireSize estimates the uncompressed size in a fetch of records whose SizeOf adds up to size.
func WireSize(size int64, records int) int64 { return size - int64(records)*(recordBytes-wireOverhead) }

// PrefixOver returns the length and size of the shortest prefix of records that exceeds room.
func PrefixOver(records []*kgo.Record, room int64) (n int, size int64) {
	for n < len(records) && (n == 0 || size <= room) {
		size += SizeOf(records[n])
		n++
	}
	return n, size
}

// Detach is like Copy, but copies no decompressed records, which keep only their own batch alive.
func Detach(records []*kgo.Record) []*kgo.Record {
	inResponse := func(r *kgo.Record) bool { return r.Attrs.CompressionType() == 0 }
	if slices.ContainsFunc(records, inResponse) {
		return Copy(records)
	}
	return slices.Clone(records) // the array may also point to transaction markers
}

// Copy returns records that share no memory with a response.
func Copy(records []*kgo.Record) []*kgo.Record {
	var payload int64
	for _, r := range records {
		payload += kgox.PayloadOf(r)
	}
	data := make([]byte, 0, payload)
	copies, pointers := make([]kgo.Record, len(records)), make([]*kgo.Record, len(records))
	for i, r := range records {
		c := &copies[i]
		*c = *r
		data = moveBytes(c, data)
		for j, h := range c.Headers {
			c.Headers[j].Key = strings.Clone(h.Key)
		}
		pointers[i] = c
	}
	return pointers
}

// Unshare gives r its own key, value and headers, so that their source can be reused. All bytes take one allocation.
func Unshare(r *kgo.Record) { moveBytes(r, make([]byte, 0, kgox.PayloadOf(r))) }

// moveBytes appends the key, value and header values of r to data, which must not be nil, and points r at them.
func moveBytes(r *kgo.Record, data []byte) []byte {
	clone := func(b []byte) []byte {
		if b == nil {
			return nil // a tombstone, or no key
		}
		data = append(data, b...)
		return slices.Clip(data[len(data)-len(b):])
	}
	r.Key = clone(r.Key)
	r.Value = clone(r.Value)
	r.Headers = slices.Clone(r.Headers)
	for i, h := range r.Headers {
		r.Headers[i].Value = clone(h.Value)
	}
	return data
}
