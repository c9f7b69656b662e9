//go:build seeded

package simulate

import (
	"slices"
	"time"

	"github.com/groupkit/groupkit/internal/testutil/greynet"
)

// greyFaults make the network of one process slow or half-broken for d. A fault also ends when an earlier one of
// its kind does.
var greyFaults = map[string]func(w *randomRun, h *Host, d time.Duration){
	"latency": func(w *randomRun, h *Host, d time.Duration) {
		longest := w.upTo(800 * time.Millisecond)
		jitter := w.upTo(longest)
		h.SetLatency(longest-jitter, jitter)
		time.AfterFunc(d, func() { h.SetLatency(roundTrip, 0) })
	},
	"bandwidth": func(w *randomRun, h *Host, d time.Duration) {
		h.SetBandwidth(100 + w.roll(2000)) // records are tiny
		time.AfterFunc(d, func() { h.SetBandwidth(0) })
	},
	"busy": func(w *randomRun, h *Host, d time.Duration) {
		broker := w.c.Coordinator()
		if w.roll(3) == 0 {
			broker = int32(w.roll(brokers))
		}
		slowDown(h, broker, w.upTo(longestService), d)
	},
	"drop": func(w *randomRun, h *Host, d time.Duration) {
		for _, conn := range w.someConnections(h) {
			conn.Drop()
			time.AfterFunc(d, conn.Reset) // as TCP keepalive does
		}
	},
	"rst": func(w *randomRun, h *Host, _ time.Duration) {
		for _, conn := range w.someConnections(h) {
			conn.Reset()
		}
	},
}

const (
	// greyStretch makes grey faults last longer than the others, so that queues build up and JoinGroup times out.
	greyStretch    = 3
	longestService = 4 * time.Second
)

// overload makes the coordinator's broker slow for all existing hosts.
func (w *randomRun) overload(d time.Duration) {
	d *= greyStretch
	w.health.clusterFault(d)
	broker, service := w.c.Coordinator(), w.upTo(longestService)
	for _, h := range w.c.allHosts() {
		slowDown(h, broker, service, d)
	}
}

func slowDown(h *Host, broker int32, perRequest, d time.Duration) {
	h.Slow(address(broker), perRequest)
	time.AfterFunc(d, func() { h.Slow(address(broker), 0) })
}

// someConnections returns all connections of a host, or about half of them.
func (w *randomRun) someConnections(h *Host) []*greynet.Conn {
	all := w.roll(3) == 0
	return slices.DeleteFunc(h.Conns(), func(*greynet.Conn) bool { return !all && w.roll(2) == 0 })
}

func (w *randomRun) upTo(d time.Duration) time.Duration { return time.Duration(w.roll(int(d) + 1)) }
