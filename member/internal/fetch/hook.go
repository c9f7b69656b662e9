package fetch

import (
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/member/internal/blocked"
	"github.com/groupkit/groupkit/member/internal/buffer"
)

// A Hook observes the client's fetches. It has to exist before the client. The zero value is ready to use.
type Hook struct {
	sizes   buffer.Sizer
	fetches blocked.FetchWatch
	turns   fetchTurns
	parked  parkedFetches
}

// Defaults returns the options to put before the user's.
func (h *Hook) Defaults(bufferBytes int64, user []kgo.Opt) []kgo.Opt {
	return h.sizes.Options(bufferBytes, user)
}

// Opt installs the hook.
func (h *Hook) Opt() kgo.Opt { return kgo.WithHooks(&h.fetches, &h.turns, &h.parked) }

func (h *Hook) attach(client *kgo.Client) {
	h.sizes.Attach(client)
	h.turns.attach(client)
	maxBytes, _ := h.sizes.Initial()
	h.fetches.SetMaxBytes(maxBytes)
}
