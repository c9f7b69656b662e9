package scenarios

import (
	"context"
	"errors"
	"runtime"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/member"
	"github.com/groupkit/groupkit/member/membertest"
)

// An exitingHandler ends its goroutine in Handle, as t.Fatal does.
type exitingHandler struct{ member.PartitionHandler }

func (exitingHandler) Handle(context.Context, []*kgo.Record) error {
	runtime.Goexit()
	return nil
}

func TestAHandlerThatExitsItsGoroutineIsClosed(t *testing.T) {
	membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
		kafka.CreateTopic("t", 1)
		kafka.Produce("t", "1")
		store := newCountStore(t, 0)
		err := kafka.StartPartitions(statefulConfig(), func(ctx context.Context, p member.Partition) (member.PartitionHandler, error) {
			h, err := store.open("a")(ctx, p)
			return exitingHandler{h}, err
		}).Wait()
		if h := store.snapshot()[0]; err == nil || h.closes != 1 || h.closeErr == nil {
			t.Errorf("got %v and %d closes with context error %v, want an error and one Close with a canceled context", err, h.closes, h.closeErr)
		}
	})
}

func TestAShutdownCancelsTheCloseOfAHandlerThatNeverStarted(t *testing.T) {
	membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
		kafka.CreateTopic("t", 1)
		store, cfg := newCountStore(t, 0), statefulConfig()
		cfg.StopTimeout = 10 * time.Second // below the default DrainTimeout
		store.onStart = func(context.Context) error { return errors.New("the database is down") }
		store.onClose = func(ctx context.Context) error {
			<-ctx.Done()
			return ctx.Err()
		}
		m := kafka.StartPartitions(cfg, store.open("a"))
		time.Sleep(10 * time.Second)
		if err := m.Stop(); err != nil {
			t.Errorf("RunPartitions returned %v, want nil", err)
		}
	})
}

func TestAShutdownWaitsForTheCloseOfALostPartition(t *testing.T) {
	membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
		kafka.CreateTopic("t", 1)
		store, closing := newCountStore(t, 0), make(chan struct{})
		var began, returned atomic.Bool
		store.onClose = func(context.Context) error {
			if !began.Swap(true) {
				close(closing)
				time.Sleep(12 * time.Second)
				returned.Store(true)
			}
			return nil
		}
		m := kafka.StartPartitions(statefulConfig(), store.open("a"))
		time.Sleep(10 * time.Second)
		id, _ := m.Client().GroupMetadata()
		remove(t, m.Client(), id)
		<-closing
		time.Sleep(4 * time.Second) // until kgo has noticed too
		if err := m.Stop(); err != nil || !returned.Load() {
			t.Errorf("RunPartitions returned %v, and Close had returned: %t; want nil and true", err, returned.Load())
		}
	})
}

func TestALossDuringStartCancelsTheContextOfClose(t *testing.T) {
	membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
		kafka.CreateTopic("t", 1)
		store := newCountStore(t, 0)
		store.onStart = func(ctx context.Context) error {
			<-ctx.Done()
			return ctx.Err()
		}
		m := kafka.StartPartitions(statefulConfig(), store.open("a"))
		time.Sleep(10 * time.Second)
		id, _ := m.Client().GroupMetadata()
		remove(t, m.Client(), id)
		time.Sleep(10 * time.Second)
		if h := store.snapshot()[0]; h.closes != 1 || h.closeErr == nil {
			t.Errorf("got %d closes with context error %v, want one with a canceled context", h.closes, h.closeErr)
		}
	})
}

type outageHandler struct{ member.PartitionHandler }

func (outageHandler) Handle(context.Context, []*kgo.Record) error {
	return errors.New("the database is down")
}

func TestAnExpiredLeaseClosesAHandlerDuringItsBackoff(t *testing.T) {
	membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
		kafka.CreateTopic("t", 1)
		kafka.Produce("t", "1")
		store, cfg := newCountStore(t, 0), statefulConfig()
		cfg.Backoff = func(int) time.Duration { return time.Hour }
		kafka.StartPartitions(cfg, func(ctx context.Context, p member.Partition) (member.PartitionHandler, error) {
			h, err := store.open("a")(ctx, p)
			return outageHandler{h}, err
		})
		time.Sleep(10 * time.Second)
		kafka.Hang()
		time.Sleep(42 * time.Second) // past the lease, within the session
		if h := store.snapshot()[0]; !errors.Is(h.cause, member.ErrLost) {
			t.Errorf("the handler was closed with cause %v, want ErrLost", h.cause)
		}
		kafka.Recover()
	})
}
