package sideclient

import (
	"net"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/internal/kgox"
)

// An UnsharedHook is groupkit's own, and follows the state of one client. ProduceHooks omits it, and ShowsOutput
// assumes that it keeps no record.
type UnsharedHook interface{ Unshared() }

// ProduceHooks returns an option that forwards to the client's produce hooks. Other hooks are
// omitted, because plugins register and unregister metrics when a client opens and closes.
func ProduceHooks(client *kgo.Client) kgo.Opt { return kgo.WithHooks(produceHooksOf(client)) }

// ShowsOutput reports whether user code may get, and so keep, the records that the client or a side client produces.
func ShowsOutput(client *kgo.Client) bool {
	hooks := produceHooksOf(client)
	hasHooks := len(hooks.buffered)+len(hooks.partitioned)+len(hooks.unbuffered) > 0
	mayBePartitioner := func(opt kgo.Opt) bool {
		name := kgox.OptionName(opt)
		_, isGroupOpt := opt.(kgo.GroupOpt)
		isUnknown := name == "" && !isGroupOpt
		return name == "RecordPartitioner" || isUnknown
	}
	return hasHooks || slices.ContainsFunc(client.Opts(), mayBePartitioner)
}

func produceHooksOf(client *kgo.Client) *produceHooks {
	hooks := slices.Clone(kgox.Value[[]kgo.Hook](client, kgo.WithHooks))
	hooks = slices.DeleteFunc(hooks, func(hook kgo.Hook) bool {
		_, unshared := hook.(UnsharedHook)
		return unshared
	})
	return &produceHooks{
		buffered:    implementing[kgo.HookProduceRecordBuffered](hooks),
		partitioned: implementing[kgo.HookProduceRecordPartitioned](hooks),
		unbuffered:  implementing[kgo.HookProduceRecordUnbuffered](hooks),
		written:     implementing[kgo.HookProduceBatchWritten](hooks),
	}
}

// produceHooks are selected in advance, because type assertions for each record are slow.
type produceHooks struct {
	buffered    []kgo.HookProduceRecordBuffered
	partitioned []kgo.HookProduceRecordPartitioned
	unbuffered  []kgo.HookProduceRecordUnbuffered
	written     []kgo.HookProduceBatchWritten
}

func implementing[H any](hooks []kgo.Hook) (found []H) {
	each(hooks, func(h H) { found = append(found, h) })
	return found
}

func each[H any](hooks []kgo.Hook, call func(H)) {
	for _, hook := range hooks {
		if h, ok := hook.(H); ok {
			call(h)
		}
	}
}

func (p *produceHooks) OnProduceRecordBuffered(r *kgo.Record) {
	for _, h := range p.buffered {
		h.OnProduceRecordBuffered(r)
	}
}

func (p *produceHooks) OnProduceRecordPartitioned(r *kgo.Record, broker int32) {
	for _, h := range p.partitioned {
		h.OnProduceRecordPartitioned(r, broker)
	}
}

func (p *produceHooks) OnProduceRecordUnbuffered(r *kgo.Record, err error) {
	for _, h := range p.unbuffered {
		h.OnProduceRecordUnbuffered(r, err)
	}
}

func (p *produceHooks) OnProduceBatchWritten(broker kgo.BrokerMetadata, topic string, partition int32, metrics kgo.ProduceBatchMetrics) {
	for _, h := range p.written {
		h.OnProduceBatchWritten(broker, topic, partition, metrics)
	}
}

// BrokerHooks returns an option that forwards to the client's connection and request hooks, except one.
// It is for a side client whose only seed is the given broker.
func BrokerHooks(client *kgo.Client, broker kgo.BrokerMetadata, except kgo.Hook) kgo.Opt {
	hooks := kgox.Value[[]kgo.Hook](client, kgo.WithHooks)
	return kgo.WithHooks(&brokerHooks{slices.DeleteFunc(slices.Clone(hooks), func(h kgo.Hook) bool { return h == except }), broker})
}

type brokerHooks struct {
	all    []kgo.Hook
	broker kgo.BrokerMetadata
}

func (b *brokerHooks) OnBrokerConnect(_ kgo.BrokerMetadata, took time.Duration, conn net.Conn, err error) {
	each(b.all, func(h kgo.HookBrokerConnect) { h.OnBrokerConnect(b.broker, took, kgox.Dialed(conn), err) })
}

func (b *brokerHooks) OnBrokerDisconnect(_ kgo.BrokerMetadata, conn net.Conn) {
	each(b.all, func(h kgo.HookBrokerDisconnect) { h.OnBrokerDisconnect(b.broker, kgox.Dialed(conn)) })
}

func (b *brokerHooks) OnBrokerWrite(_ kgo.BrokerMetadata, key int16, bytes int, waited, took time.Duration, err error) {
	each(b.all, func(h kgo.HookBrokerWrite) { h.OnBrokerWrite(b.broker, key, bytes, waited, took, err) })
}

func (b *brokerHooks) OnBrokerRead(_ kgo.BrokerMetadata, key int16, bytes int, waited, took time.Duration, err error) {
	each(b.all, func(h kgo.HookBrokerRead) { h.OnBrokerRead(b.broker, key, bytes, waited, took, err) })
}

func (b *brokerHooks) OnBrokerE2E(_ kgo.BrokerMetadata, key int16, e2e kgo.BrokerE2E) {
	each(b.all, func(h kgo.HookBrokerE2E) { h.OnBrokerE2E(b.broker, key, e2e) })
}

func (b *brokerHooks) OnBrokerThrottle(_ kgo.BrokerMetadata, interval time.Duration, afterResponse bool) {
	each(b.all, func(h kgo.HookBrokerThrottle) { h.OnBrokerThrottle(b.broker, interval, afterResponse) })
}
