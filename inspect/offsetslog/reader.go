package offsetslog

import (
	"errors"

	"github.com/twmb/franz-go/pkg/kbin"

	"github.com/groupkit/groupkit/inspect/internal/wire"
	"github.com/groupkit/groupkit/inspect/watch"
)

var errTruncated = errors.New("it is truncated, or a length field exceeds the remaining bytes")

// recordReader reads a key or a value of __consumer_offsets. In flexible
// versions, strings and lists are compact and structs end with tagged fields.
// After an error, every read returns zero.
type recordReader struct {
	kbin.Reader
	version  int16 // the value's schema version
	flexible bool
}

func (r *recordReader) fail() { r.Span(len(r.Src) + 1) }

func (r *recordReader) string() string {
	if r.flexible {
		return r.CompactString()
	}
	return r.String()
}

func (r *recordReader) nullableString() *string {
	if r.flexible {
		return r.CompactNullableString()
	}
	return r.NullableString()
}

// bytes returns a slice that aliases the record.
func (r *recordReader) bytes() []byte {
	if r.flexible {
		return r.CompactNullableBytes()
	}
	return r.NullableBytes()
}

// list reads a list length. element is the minimum size of one element in
// bytes, so that an impossible length fails before anything is allocated.
func (r *recordReader) list(element int) int {
	n := 0
	if r.flexible {
		n = int(r.CompactArrayLen())
	} else {
		n = int(r.ArrayLen())
	}
	if n > len(r.Src)/element {
		r.fail()
		return 0
	}
	return max(n, 0)
}

func (r *recordReader) strings() []string {
	all := make([]string, r.list(1))
	for i := range all {
		all[i] = r.string()
	}
	return all
}

func (r *recordReader) int32s() []int32 {
	all := make([]int32, r.list(4))
	for i := range all {
		all[i] = r.Int32()
	}
	return all
}

// tags reads the tagged fields that end a struct. each may be nil.
func (r *recordReader) tags(each func(tag uint32, field *recordReader)) {
	if !r.flexible {
		return
	}
	n := int(r.Uvarint())
	if n > len(r.Src)/2 {
		r.fail()
		return
	}
	for range n {
		tag := r.Uvarint()
		field := r.Span(int(r.Uvarint()))
		if !r.Ok() {
			return
		}
		if each != nil {
			each(tag, &recordReader{Reader: kbin.Reader{Src: field}, flexible: true})
		}
	}
}

// partitionsByID reads partitions grouped by topic ID, and adds the IDs to ids.
func (r *recordReader) partitionsByID(ids map[[16]byte]bool) []watch.TopicPartitions {
	read := wire.Partitions{}
	for range r.list(18) {
		id := r.Uuid()
		partitions := r.int32s()
		r.tags(nil)
		if !r.Ok() {
			break
		}
		ids[id] = true
		read.Add(wire.TopicID(id), partitions...)
	}
	return read.Sorted()
}

// tasks reads partitions grouped by subtopology.
func (r *recordReader) tasks() []watch.TopicPartitions {
	read := wire.Partitions{}
	for range r.list(3) {
		subtopology := r.string()
		partitions := r.int32s()
		r.tags(nil)
		if !r.Ok() {
			break
		}
		read.Add(subtopology, partitions...)
	}
	return read.Sorted()
}
