package member

import (
	"context"
	"log/slog"
	"sync"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/internal/kgox"
	"github.com/groupkit/groupkit/member/internal/events"
)

// A contextWatch is the kgo hook that warns if the context of kgo.WithContext is canceled while the client is in its
// group. Ignoring the cancellation instead would break programs that stop that way.
type contextWatch struct {
	ctx    context.Context
	events *events.Emitter

	bind    sync.Once // other clients may share the options
	client  *kgo.Client
	unwatch func() bool
	ended   sync.Once
}

func newContextWatch(opts []kgo.Opt, emitter *events.Emitter) *contextWatch {
	return &contextWatch{ctx: kgox.ContextIn(opts), events: emitter}
}

// OnNewClient implements kgo.HookNewClient.
func (w *contextWatch) OnNewClient(client *kgo.Client) {
	w.bind.Do(func() {
		w.client = client
		w.unwatch = context.AfterFunc(w.ctx, w.end)
	})
}

// OnClientClosed implements kgo.HookClientClosed.
func (w *contextWatch) OnClientClosed(client *kgo.Client) {
	if client == w.client {
		w.unwatch()
		w.end()
	}
}

// end ends the watch. It returns only after any warning is logged, because the process may be about to exit.
func (w *contextWatch) end() {
	w.ended.Do(func() {
		if w.ctx.Err() != nil {
			w.events.Warn("the context of kgo.WithContext was canceled, so the client can neither commit nor leave, and the group waits for its session to expire; "+
				"remove that option, and stop with Close or the context of RunUntil", slog.Any("err", context.Cause(w.ctx)))
		}
	})
}
