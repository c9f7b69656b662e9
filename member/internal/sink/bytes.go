package sink

import (
	"bytes"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/member/internal/buffer"
	"github.com/groupkit/groupkit/member/internal/callstate"
)

// keep returns the records of a call for a later write. A wrapper may have put buffers of its own into them, and
// reuse those. Only they are copied, because the member holds the fetched bytes anyway.
func keep(call *callstate.Call, records []*kgo.Record) []*kgo.Record {
	kept := slices.Clone(records)
	if call.Style == callstate.Sink {
		return kept
	}
	var unknown kgo.Record
	for i, r := range kept {
		fetched := &unknown
		if index, found := call.IndexOf(r.Offset); found {
			fetched = call.Records[index]
		}
		kept[i] = keepRecord(r, fetched)
	}
	return kept
}

func keepRecord(r, fetched *kgo.Record) *kgo.Record {
	hasKey := isPartOf(r.Key, fetched.Key)
	hasValue := isPartOf(r.Value, fetched.Value)
	hasHeaders := slices.EqualFunc(r.Headers, fetched.Headers, func(a, b kgo.RecordHeader) bool { return isPartOf(a.Value, b.Value) })
	if hasKey && hasValue && hasHeaders {
		return r
	}
	kept := *r
	if !hasKey {
		kept.Key = bytes.Clone(r.Key)
	}
	if !hasValue {
		kept.Value = bytes.Clone(r.Value)
	}
	kept.Headers = slices.Clone(r.Headers)
	for i, h := range kept.Headers {
		kept.Headers[i].Value = bytes.Clone(h.Value)
	}
	return &kept
}

// isPartOf reports whether part is empty, or was sliced from whole. Their capacities then end at the same byte.
func isPartOf(part, whole []byte) bool {
	if len(part) == 0 {
		return true
	}
	last := func(b []byte) *byte { return &b[:cap(b)][cap(b)-1] }
	return len(whole) > 0 && last(part) == last(whole)
}

// checksums returns those of the batch's records before a write. The member has them, unless there is a wrapper.
func (b batch) checksums() callstate.Checksums {
	sums := make(callstate.Checksums, 0, b.count())
	for _, p := range b {
		if call := p.of.call; call.Style == callstate.Sink {
			from, _ := call.IndexOf(p.records[0].Offset)
			sums = append(sums, call.Checksums[from:][:len(p.records)]...)
		} else {
			sums = sums.Append(p.records)
		}
	}
	return sums
}

// unshare gives the copies of the batch's records their own bytes, where their call requires that.
func (b batch) unshare(copies []*kgo.Record) {
	for _, p := range b {
		if p.of.call.CopiesBytes {
			for _, r := range copies[:len(p.records)] {
				buffer.Unshare(r)
			}
		}
		copies = copies[len(p.records):]
	}
}

// refetchOverwritten drops the records that a failed write has changed, and has the member fetch them again.
func (b batch) refetchOverwritten(before callstate.Checksums) {
	for _, p := range b {
		err := before.Verify(p.records)
		if err != nil && !p.hasEnded() {
			p.of.ack.Refetch(err)
		}
		before = before[len(p.records):]
	}
}
