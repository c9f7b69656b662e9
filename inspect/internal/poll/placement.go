package poll

import (
	"context"
	"time"

	"github.com/groupkit/groupkit/inspect/internal/rpc"
)

// placementInterval is how often the modulus is checked again, because brokers that restart adopt
// the partition count of a resized topic.
const placementInterval = 30 * time.Second

// placement tracks with which partition count the brokers hash group names. The check runs in the
// background, because it takes several requests at the rate of the watch. Only the goroutine that
// polls metadata uses a placement.
type placement struct {
	*watcher
	limited *rpc.Cluster           // shares the rate limit of the watch
	running chan *rpc.OffsetsTopic // delivers the result of the check in flight, nil if none is
	last    *rpc.OffsetsTopic      // the result of the last check
	began   time.Time              // when the last check began
}

func newPlacement(w *watcher) *placement {
	limited := rpc.New(w.Client)
	limited.Limiter = w.limiter
	return &placement{watcher: w, limited: limited}
}

// modulus returns the partition count with which the brokers were last known to hash group names. It
// starts a check if one is due.
func (p *placement) modulus(ctx context.Context, topic *rpc.OffsetsTopic) int32 {
	modulus := *topic.Count
	if !p.opts.Groups {
		return modulus
	}
	select {
	case p.last = <-p.running:
		p.running = nil
	default:
	}
	due := p.last == nil
	if p.last != nil {
		topic.KeepModulus(p.last)
		topicChanged := p.last.ID != topic.ID || *p.last.Count != *topic.Count
		due = topicChanged || time.Since(p.began) >= placementInterval
	}
	if topic.Modulus != nil { // otherwise findRejected corrects the coordinators
		modulus = *topic.Modulus
	}
	if due && p.running == nil {
		result := make(chan *rpc.OffsetsTopic, 1)
		p.running = result
		p.began = time.Now()
		p.all.Go(func() {
			p.limited.InferPlacement(ctx, topic, p.opts.GroupNames...)
			result <- topic
		})
	}
	return modulus
}
