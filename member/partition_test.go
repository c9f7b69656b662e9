package member

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
)

// polled is a poll of the records with these offsets, to excluded.
func polled(from, to int64) kgo.FetchPartition {
	f := kgo.FetchPartition{HighWatermark: to}
	for at := from; at < to; at++ {
		f.Records = append(f.Records, &kgo.Record{Offset: at})
	}
	return f
}

// A log that lost records, because an unclean leader did not have them, goes on before
// what was committed.
func TestCommitsGoOnAfterTheLogLostRecords(t *testing.T) {
	p := newPartition(topicPartition{"t", 0}, newBuffer(1<<40))
	commit := func(want int64) {
		t.Helper()
		position, dirty := p.toCommit()
		if !dirty || position.Offset != want {
			t.Errorf("%d is to be committed: %t; want %d", position.Offset, dirty, want)
		}
		if err := p.committedTo(position, nil); err != nil {
			t.Error(err)
		}
		if _, dirty := p.toCommit(); dirty {
			t.Error("it is to be committed again")
		}
	}
	p.add(polled(0, 1000), p.buffer.newResponse())
	p.handled(1000)
	commit(1000)
	p.add(polled(1000, 1100), p.buffer.newResponse()) // of which the worker is handling the first
	p.add(polled(1100, 1200), p.buffer.newResponse())
	p.add(polled(1200, 1300), p.buffer.newResponse())
	p.add(polled(1150, 1160), p.buffer.newResponse())
	p.handled(100)
	commit(1100)
	p.handled(len(p.next(batching{})))
	commit(1150)
	if records := p.next(batching{}); len(records) != 10 || records[0].Offset != 1150 {
		t.Errorf("%d records come next, from %d on", len(records), records[0].Offset)
	}
	p.handled(10)
	commit(1160)
	p.add(polled(900, 950), p.buffer.newResponse())
	p.handled(50)
	commit(950)
	if p.bytes != 0 {
		t.Errorf("%d bytes are counted of an empty queue", p.bytes)
	}
}

// A broker that answers that there is no such topic may have lagged behind.
func TestAPartitionIsCommittedAgainOnceItsTopicIsKnown(t *testing.T) {
	p := newPartition(topicPartition{"t", 0}, newBuffer(1<<40))
	p.add(polled(0, 10), p.buffer.newResponse())
	p.handled(10)
	position, _ := p.toCommit()
	if err := p.committedTo(position, kerr.UnknownTopicOrPartition); err == nil {
		t.Error("the error is not told")
	}
	if _, dirty := p.toCommit(); dirty {
		t.Error("it is committed again and again")
	}
	p.add(polled(10, 20), p.buffer.newResponse())
	if position, dirty := p.toCommit(); !dirty || position.Offset != 10 {
		t.Errorf("%d is to be committed: %t; want 10", position.Offset, dirty)
	}
}

// What waits is bounded also where records have neither keys nor values, or all that they
// have is in headers.
func TestEmptyRecordsFillTheBuffer(t *testing.T) {
	for name, c := range map[string]struct {
		record kgo.Record
		bytes  int64
	}{
		"empty":   {kgo.Record{}, recordBytes},
		"value":   {kgo.Record{Key: make([]byte, 3), Value: make([]byte, 4)}, recordBytes + 7},
		"headers": {kgo.Record{Headers: []kgo.RecordHeader{{Key: "key", Value: make([]byte, 1000)}, {}}}, recordBytes + 2*headerBytes + 1003},
	} {
		const n = 100
		share := n * c.bytes
		p := newPartition(topicPartition{"t", 0}, newBuffer(share))
		records := make([]*kgo.Record, n)
		for i := range records {
			records[i] = &c.record
		}
		if p.add(kgo.FetchPartition{Records: records}, p.buffer.newResponse()) {
			t.Errorf("%s: paused at %d bytes of %d", name, p.bytes, share)
		}
		if !p.add(kgo.FetchPartition{Records: records[:1]}, p.buffer.newResponse()) {
			t.Errorf("%s: not paused at %d bytes of %d", name, p.bytes, share)
		}
		if p.handled(n-1) || !p.handled(1) || p.bytes != c.bytes {
			t.Errorf("%s: %d bytes are left, paused: %t", name, p.bytes, p.paused)
		}
	}
}

// An offset option means what kgo documents of it.
func TestWhereAnOffsetOptionBegins(t *testing.T) {
	log := logEnds{start: 10, end: 30}
	for name, c := range map[string]struct {
		offset kgo.Offset
		since  int64 // the first offset since a timestamp
		want   int64 // -1 if only kgo can find it
	}{
		"start":                       {kgo.NewOffset().AtStart(), -1, 10},
		"behind the start":            {kgo.NewOffset().AtStart().Relative(5), -1, 15},
		"end":                         {kgo.NewOffset().AtEnd(), -1, 30},
		"end, without a reset":        {kgo.NoResetOffset().AtEnd(), -1, 30},
		"before the end":              {kgo.NewOffset().AtEnd().Relative(-5), -1, 25},
		"before the end by too much":  {kgo.NewOffset().AtEnd().Relative(-50), -1, 10},
		"exact":                       {kgo.NewOffset().At(12), -1, 12},
		"exact, before the start":     {kgo.NewOffset().At(3), -1, 10},
		"exact, behind the end":       {kgo.NewOffset().At(300), -1, 30},
		"time":                        {kgo.NewOffset().AfterMilli(20), 17, 17},
		"time, without a reset":       {kgo.NoResetOffset().AfterMilli(20), 17, 17},
		"time, behind all records":    {kgo.NewOffset().AfterMilli(20), -1, 30},
		"rewind, nothing consumed":    {kgo.RewindOffset(time.Minute), -1, 10},
		"some time before the newest": {kgo.LookbackOffset(time.Minute), -1, -1},
		"committed":                   {kgo.NewOffset().AtCommitted(), -1, -1},
	} {
		got, known := originOf(c.offset).in(log, c.since)
		if !known {
			got = -1
		}
		if got != c.want {
			t.Errorf("%s: %d, want %d", name, got, c.want)
		}
	}
	if !originOf(kgo.NoResetOffset().AtStart()).noReset || originOf(kgo.NewOffset().AtStart()).noReset {
		t.Error("kgo.NoResetOffset is not known")
	}
}
