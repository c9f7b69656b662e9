package main

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// A sink joins the handler calls of all partitions into batches.
//
// A partition has one call at a time, so its records are written in order, and records that arrive
// during a call go into the next batch: a record can wait for up to twice the wait. Leave
// Config.Concurrency unset, or fewer partitions can join a batch.
type sink struct {
	size     int
	wait     time.Duration
	shutdown <-chan struct{} // once it is closed, batches are flushed without waiting

	// write stores a batch. Batches with different partitions may be written concurrently.
	write func(context.Context, []*kgo.Record) error

	mu   sync.Mutex
	open *batch // the batch that calls join, or nil
}

type batch struct {
	records  []*kgo.Record
	contexts []context.Context // of the calls that joined
	full     chan struct{}
	flushed  chan struct{}
	err      error // set before flushed is closed
}

// handle is a member.Handler. Every call in a batch returns the error of its flush, and the member
// retries each of them.
func (s *sink) handle(ctx context.Context, records []*kgo.Record) error {
	b, first := s.join(ctx, records)
	if first {
		s.flush(b)
	}
	<-b.flushed
	return b.err
}

// join adds records to the open batch, and reports whether it had to start one.
func (s *sink) join(ctx context.Context, records []*kgo.Record) (b *batch, first bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if first = s.open == nil; first {
		s.open = &batch{full: make(chan struct{}), flushed: make(chan struct{})}
	}
	b = s.open
	b.records = append(b.records, records...)
	b.contexts = append(b.contexts, ctx)
	if len(b.records) >= s.size {
		s.open = nil
		close(b.full)
	}
	return b, first
}

// flush waits until the batch is due, and writes it.
func (s *sink) flush(b *batch) {
	b.err = errors.New("the flush panicked") // so that no other call reports success if it does
	defer close(b.flushed)
	select {
	case <-b.full:
	case <-time.After(s.wait):
	case <-s.shutdown:
	}
	s.mu.Lock()
	if s.open == b {
		s.open = nil
	}
	s.mu.Unlock()

	// If a call is canceled, another member may soon own its partition, so the write must stop.
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	for _, call := range b.contexts {
		if err := call.Err(); err != nil {
			b.err = err
			return
		}
		defer context.AfterFunc(call, cancel)()
	}
	b.err = s.write(ctx, b.records)
}
