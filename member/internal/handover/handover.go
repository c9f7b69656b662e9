package handover

import (
	"context"
	"log/slog"
	"maps"
	"sync"
	"sync/atomic"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/internal/memberbytes"
	"github.com/groupkit/groupkit/member/internal/groupmeta"
	"github.com/groupkit/groupkit/member/internal/xsync"
)

// Config configures a Handover.
type Config struct {
	Traits memberbytes.Traits // the user's

	// Send passes encoded traits to the leader: at once if now is true, or else in the next rebalance.
	Send func(encoded []byte, now bool)
	// Owned returns the number of owned partitions.
	Owned func() int
	// Refused returns the partitions that the member wants to lose.
	Refused func() map[string][]int32

	Group  string
	Logger *slog.Logger
}

// A Handover publishes a member's traits and its requests to give up partitions.
type Handover struct {
	cfg      Config
	draining atomic.Bool
	done     chan struct{} // capacity 1: all partitions have moved, or no member takes them

	mu     sync.Mutex // held during Send, so that the last update wins
	traits memberbytes.Traits
}

// New returns a Handover.
func New(cfg Config) *Handover {
	cfg.Traits.Labels = maps.Clone(cfg.Traits.Labels) // the user may reuse the map
	return &Handover{cfg: cfg, traits: cfg.Traits, done: make(chan struct{}, 1)}
}

// SetTraits replaces the user's traits, and sends them at once.
func (h *Handover) SetTraits(traits memberbytes.Traits) error {
	if _, err := groupmeta.EncodeTraits(traits); err != nil {
		return err
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	h.traits = traits
	h.traits.Labels = maps.Clone(traits.Labels) // the user may reuse the map
	return h.sendLocked(true)
}

// RefusedChanged sends the refused partitions: at once if now is true, or else in the next rebalance.
func (h *Handover) RefusedChanged(now bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.warnUnsent(h.sendLocked(now))
}

// sendLocked sends the merged traits. If the refused partitions do not fit, it sends the rest.
func (h *Handover) sendLocked(now bool) error {
	traits := h.traits
	traits.Draining = traits.Draining || h.draining.Load()
	traits, err := groupmeta.WithRefused(traits, h.cfg.Refused())
	h.warnUnsent(err)
	encoded, err := groupmeta.EncodeTraits(traits)
	if err == nil {
		h.cfg.Send(encoded, now)
	}
	return err
}

func (h *Handover) warnUnsent(err error) {
	if err != nil {
		h.cfg.Logger.Warn("cannot tell the leader which stalled partitions to reassign", "group", h.cfg.Group, "err", err)
	}
}

// Drain asks the leader to move all partitions, and waits until it has, until no member takes them, or
// until ctx is canceled. Handlers keep running meanwhile. A member without partitions waits only if
// awaitsID returns true, because a static member needs its member ID to leave.
func (h *Handover) Drain(ctx context.Context, awaitsID func() bool) {
	h.draining.Store(true)
	if h.cfg.Owned() > 0 {
		h.mu.Lock()
		err := h.sendLocked(true)
		h.mu.Unlock()
		if err != nil {
			h.cfg.Logger.Warn("cannot request a partition handover from the leader", "group", h.cfg.Group, "err", err)
			return
		}
	} else if !awaitsID() {
		return
	}
	select {
	case <-h.done:
	case <-ctx.Done():
	}
}

// Assigned must be called with each assignment, and the traits that the leader computed it for.
// moving means that some partitions stay only until their next owner has warmed up.
func (h *Handover) Assigned(traits []byte, assigned []assign.TopicPartitions, moving bool) {
	if !h.draining.Load() {
		return
	}
	keeps := 0
	for _, tp := range assigned {
		keeps += len(tp.Partitions)
	}
	// Without partitions, the member was joining or has been evicted. If it keeps all of them while
	// draining, it is alone, or the leader's assignor does not support draining.
	seen, _ := memberbytes.ParseTraits(traits)
	owned := h.cfg.Owned()
	cannotDrain := keeps >= owned && seen.Draining && !moving
	if owned == 0 || cannotDrain {
		xsync.Signal(h.done)
	}
}

// Emptied must be called when the member has revoked its last partition. It reports whether that ends a Drain.
func (h *Handover) Emptied() (drained bool) {
	if drained = h.draining.Load(); drained {
		xsync.Signal(h.done)
	}
	return drained
}
