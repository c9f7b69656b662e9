package kgox

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"
)

// BrokerHooksOf returns only the connection and request hooks that hook implements, for use in a second
// client. Plugins register and unregister their metrics when a client opens and closes.
func BrokerHooksOf(hook kgo.Hook) []kgo.Hook {
	return slices.Concat(
		adapt(hook, func(h kgo.HookBrokerConnect) kgo.Hook { return connectHook{h} }),
		adapt(hook, func(h kgo.HookBrokerDisconnect) kgo.Hook { return disconnectHook{h} }),
		adapt(hook, func(h kgo.HookBrokerWrite) kgo.Hook { return struct{ kgo.HookBrokerWrite }{h} }),
		adapt(hook, func(h kgo.HookBrokerRead) kgo.Hook { return struct{ kgo.HookBrokerRead }{h} }),
		adapt(hook, func(h kgo.HookBrokerE2E) kgo.Hook { return struct{ kgo.HookBrokerE2E }{h} }),
		adapt(hook, func(h kgo.HookBrokerThrottle) kgo.Hook { return struct{ kgo.HookBrokerThrottle }{h} }),
	)
}
