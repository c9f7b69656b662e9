package sideclient

import (
	"context"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/internal/kgox"
	"github.com/groupkit/groupkit/internal/xtime"
)

const (
	// refreshInterval is how long a write takes before the first refresh, and the time between refreshes.
	refreshInterval = 5 * time.Second
	// maxRefreshes is the number of refreshes in flight. One may wait for the broker that hangs, and
	// another for a seed at the same address.
	maxRefreshes = 3
)

// A refresher updates a client's list of brokers while a write is slow, so that kgo closes its connections
// to a broker that Kafka has fenced, and looks for the new leader.
//
// kgo alone retries a hung broker for several timeouts before it asks for metadata. It then sends one
// request at a time, which may wait for that same broker.
type refresher struct {
	client *kgo.Client

	mu       sync.Mutex
	last     time.Time
	inFlight int
}

// watchWrite refreshes the brokers until the caller reports the end of its write.
func (r *refresher) watchWrite() (ended func()) {
	ctx, cancel := context.WithCancel(context.Background())
	slow := time.AfterFunc(refreshInterval, func() {
		go r.refresh()
		for xtime.Sleep(ctx, refreshInterval) {
			go r.refresh()
		}
	})
	return func() {
		slow.Stop()
		cancel()
	}
}

// refresh sends a Metadata request for its effect on kgo, unless another write has just done so.
func (r *refresher) refresh() {
	r.mu.Lock()
	isRecent := time.Since(r.last) < refreshInterval/2 // a full interval would skip a tick after a late one
	if isRecent || r.inFlight == maxRefreshes {
		r.mu.Unlock()
		return
	}
	r.last = time.Now()
	r.inFlight++
	r.mu.Unlock()

	// Canceling the request would close a connection that kgo's own requests share.
	_, _ = r.client.Request(r.client.Context(), kgox.MetadataRequest())

	r.mu.Lock()
	defer r.mu.Unlock()
	r.inFlight--
}
