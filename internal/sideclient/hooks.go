package sideclient

import "github.com/twmb/franz-go/pkg/kgo"

// ProduceHooks returns an option that forwards to the client's produce hooks. Other hooks are
// omitted, because plugins register and unregister metrics when a client opens and closes.
func ProduceHooks(client *kgo.Client) kgo.Opt {
	hooks, _ := client.OptValue(kgo.WithHooks).([]kgo.Hook)
	return kgo.WithHooks(&produceHooks{hooks})
}

type produceHooks struct{ all []kgo.Hook }

func each[H any](hooks []kgo.Hook, call func(H)) {
	for _, hook := range hooks {
		if h, ok := hook.(H); ok {
			call(h)
		}
	}
}

func (p *produceHooks) OnProduceRecordBuffered(r *kgo.Record) {
	each(p.all, func(h kgo.HookProduceRecordBuffered) { h.OnProduceRecordBuffered(r) })
}

func (p *produceHooks) OnProduceRecordPartitioned(r *kgo.Record, broker int32) {
	each(p.all, func(h kgo.HookProduceRecordPartitioned) { h.OnProduceRecordPartitioned(r, broker) })
}

func (p *produceHooks) OnProduceRecordUnbuffered(r *kgo.Record, err error) {
	each(p.all, func(h kgo.HookProduceRecordUnbuffered) { h.OnProduceRecordUnbuffered(r, err) })
}

func (p *produceHooks) OnProduceBatchWritten(broker kgo.BrokerMetadata, topic string, partition int32, metrics kgo.ProduceBatchMetrics) {
	each(p.all, func(h kgo.HookProduceBatchWritten) { h.OnProduceBatchWritten(broker, topic, partition, metrics) })
}
