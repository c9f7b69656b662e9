package explaintest

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/internal/xtime"
	"github.com/groupkit/groupkit/member"
)

// A Worker is a kgo consumer in a [Group].
type Worker struct {
	client *kgo.Client
	setCut func(bool)
	hooks  *member.Hooks // nil for a plain client
	stop   context.CancelFunc
	done   chan struct{}
	leave  sync.Once

	batchTime   atomic.Int64 // how long each batch takes
	slowBatches atomic.Int64 // the batches started with a batchTime
}

func (w *Worker) poll(ctx context.Context) {
	defer close(w.done)
	for ctx.Err() == nil {
		polling, cancel := context.WithTimeout(ctx, 300*time.Millisecond)
		w.client.PollFetches(polling)
		cancel()
		if d := time.Duration(w.batchTime.Load()); d > 0 {
			w.slowBatches.Add(1)
			xtime.Sleep(ctx, d)
		}
		w.client.AllowRebalance()
	}
}

// slowDown makes each batch take d, and returns when the next batch has just started.
func (w *Worker) slowDown(ctx context.Context, d time.Duration) {
	w.batchTime.Store(int64(d))
	for before := w.slowBatches.Load(); w.slowBatches.Load() == before && ctx.Err() == nil; {
		xtime.Sleep(ctx, 50*time.Millisecond)
	}
}

// Leave shuts the worker down gracefully. Repeated calls do nothing.
func (w *Worker) Leave() {
	w.leave.Do(func() {
		w.setCut(false) // or Close would wait for timeouts
		w.stop()
		<-w.done
		if w.hooks != nil {
			w.hooks.Close()
		}
		w.client.Close()
	})
}

func protocols(assignors ...assign.Assignor) member.HooksConfig {
	var cfg member.HooksConfig
	for _, a := range assignors {
		cfg.Protocols = append(cfg.Protocols, member.Protocol{Assignor: a})
	}
	return cfg
}

type slowAssignor struct {
	assign.Assignor
	takes *atomic.Int64
}

func (s slowAssignor) Assign(group assign.Group) (assign.Plan, error) {
	time.Sleep(time.Duration(s.takes.Load()))
	return s.Assignor.Assign(group)
}

// garbledBalancer joins with metadata that cannot be decoded.
type garbledBalancer struct{ kgo.GroupBalancer }

func (garbledBalancer) JoinGroupMetadata([]string, map[string][]int32, int32) []byte {
	return []byte{1, 2, 3}
}
