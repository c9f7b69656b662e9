package kgox

import (
	"net"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// UnwrapForHooks returns the user's options with connection hooks that get the connection that the
// user's dialer returned, such as a *tls.Conn, instead of this package's wrapper. Other hooks are
// unchanged, and all keep their order. If this version of kgo does not allow that, hooks get the wrapper.
func UnwrapForHooks(opts []kgo.Opt) []kgo.Opt {
	opts = slices.Clone(opts)
	if !canTakeHooks() {
		return opts
	}
	for i, opt := range opts {
		if OptionName(opt) != "WithHooks" {
			continue
		}
		var taker hookTaker
		client, err := kgo.NewClient(kgo.WithHooks(&taker), opt, kgo.DisableClientMetrics()) // never connects
		if err != nil {
			continue // the real client rejects the option
		}
		client.Close()
		var hooks []kgo.Hook
		for _, hook := range taker.hooks {
			hooks = append(hooks, unwrapping(hook)...)
		}
		opts[i] = kgo.WithHooks(hooks...)
	}
	return opts
}

// A hookTaker, as a client's first hook, takes the other hooks out of the client before kgo calls
// them. With ValueOf, plugins would register their metrics for a client that is thrown away.
type hookTaker struct {
	hooks  []kgo.Hook
	called bool
}

// OnNewClient implements kgo.HookNewClient.
func (t *hookTaker) OnNewClient(client *kgo.Client) {
	t.called = true
	if all := Value[[]kgo.Hook](client, kgo.WithHooks); len(all) > 0 { // the client's own slice
		t.hooks = slices.Clone(all[1:])
		clear(all[1:])
	}
}

// canTakeHooks reports whether a hookTaker works with this version of kgo.
var canTakeHooks = sync.OnceValue(func() bool {
	var taker, taken hookTaker
	client, err := offlineClient(kgo.WithHooks(&taker, &taken))
	if err != nil {
		return false
	}
	client.Close()
	return len(taker.hooks) == 1 && !taken.called
})

// unwrapping returns the hooks that replace hook. A connection hook becomes one adapter for each of its
// interfaces, because a single adapter with all methods would make kgo call it for every record.
func unwrapping(hook kgo.Hook) []kgo.Hook {
	connection := slices.Concat(
		adapt(hook, func(h kgo.HookBrokerConnect) kgo.Hook { return connectHook{h} }),
		adapt(hook, func(h kgo.HookBrokerDisconnect) kgo.Hook { return disconnectHook{h} }),
	)
	if len(connection) == 0 {
		return []kgo.Hook{hook}
	}
	return slices.Concat(
		connection,
		adapt(hook, func(h kgo.HookNewClient) kgo.Hook { return struct{ kgo.HookNewClient }{h} }),
		adapt(hook, func(h kgo.HookClientClosed) kgo.Hook { return struct{ kgo.HookClientClosed }{h} }),
		adapt(hook, func(h kgo.HookBrokerWrite) kgo.Hook { return struct{ kgo.HookBrokerWrite }{h} }),
		adapt(hook, func(h kgo.HookBrokerRead) kgo.Hook { return struct{ kgo.HookBrokerRead }{h} }),
		adapt(hook, func(h kgo.HookBrokerE2E) kgo.Hook { return struct{ kgo.HookBrokerE2E }{h} }),
		adapt(hook, func(h kgo.HookBrokerThrottle) kgo.Hook { return struct{ kgo.HookBrokerThrottle }{h} }),
		adapt(hook, func(h kgo.HookGroupManageError) kgo.Hook { return struct{ kgo.HookGroupManageError }{h} }),
		adapt(hook, func(h kgo.HookProduceBatchWritten) kgo.Hook { return struct{ kgo.HookProduceBatchWritten }{h} }),
		adapt(hook, func(h kgo.HookProduceRecordBuffered) kgo.Hook { return struct{ kgo.HookProduceRecordBuffered }{h} }),
		adapt(hook, func(h kgo.HookProduceRecordPartitioned) kgo.Hook {
			return struct {
				kgo.HookProduceRecordPartitioned
			}{h}
		}),
		adapt(hook, func(h kgo.HookProduceRecordUnbuffered) kgo.Hook {
			return struct {
				kgo.HookProduceRecordUnbuffered
			}{h}
		}),
		adapt(hook, func(h kgo.HookFetchBatchRead) kgo.Hook { return struct{ kgo.HookFetchBatchRead }{h} }),
		adapt(hook, func(h kgo.HookFetchRecordBuffered) kgo.Hook { return struct{ kgo.HookFetchRecordBuffered }{h} }),
		adapt(hook, func(h kgo.HookFetchRecordUnbuffered) kgo.Hook { return struct{ kgo.HookFetchRecordUnbuffered }{h} }),
		adapt(hook, func(h kgo.HookPollStart) kgo.Hook { return struct{ kgo.HookPollStart }{h} }),
	)
}

// adapt returns the adapter of hook if it implements H, and otherwise nothing.
func adapt[H any](hook kgo.Hook, adapter func(H) kgo.Hook) []kgo.Hook {
	if h, ok := hook.(H); ok {
		return []kgo.Hook{adapter(h)}
	}
	return nil
}

type connectHook struct{ user kgo.HookBrokerConnect }

// OnBrokerConnect implements kgo.HookBrokerConnect.
func (h connectHook) OnBrokerConnect(broker kgo.BrokerMetadata, took time.Duration, conn net.Conn, err error) {
	h.user.OnBrokerConnect(broker, took, Dialed(conn), err)
}

type disconnectHook struct{ user kgo.HookBrokerDisconnect }

// OnBrokerDisconnect implements kgo.HookBrokerDisconnect.
func (h disconnectHook) OnBrokerDisconnect(broker kgo.BrokerMetadata, conn net.Conn) {
	h.user.OnBrokerDisconnect(broker, Dialed(conn))
}
