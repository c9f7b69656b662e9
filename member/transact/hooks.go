package transact

import (
	"reflect"
	"strings"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/internal/kgox"
	"github.com/groupkit/groupkit/member"
)

// userBrokerHooks returns the connection and request hooks that the user gave to a member's client.
func userBrokerHooks(client *kgo.Client) (hooks []kgo.Hook) {
	for _, hook := range kgox.Value[[]kgo.Hook](client, kgo.WithHooks) {
		if !isMemberHook(hook) {
			hooks = append(hooks, kgox.BrokerHooksOf(hook)...)
		}
	}
	return hooks
}

// isMemberHook reports whether hook is one of the member's components, which would take a producer's
// connections for the member's own.
func isMemberHook(hook kgo.Hook) bool {
	t := reflect.TypeOf(hook)
	if t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	return strings.HasPrefix(t.PkgPath(), reflect.TypeFor[member.Member]().PkgPath()+"/internal/")
}

// A requestWatch is the hook that follows the requests of a producer's current transaction.
type requestWatch struct {
	// legacy is set if kgo uses the protocol before transaction version 2 (KIP-890). kgo shows
	// that only by sending AddPartitionsToTxn.
	legacy     atomic.Bool
	unanswered atomic.Int64
}

// begin starts a transaction. kgo changes the protocol when the cluster is upgraded.
func (w *requestWatch) begin() {
	w.legacy.Store(false)
	w.unanswered.Store(0)
}

// mayLeak reports whether a request of the ended transaction may still arrive, and become part of the next one
// (KAFKA-17754). With transaction version 2, the next one has another epoch.
func (w *requestWatch) mayLeak() bool { return w.legacy.Load() && w.unanswered.Load() > 0 }

// OnBrokerWrite implements kgo.HookBrokerWrite.
func (w *requestWatch) OnBrokerWrite(_ kgo.BrokerMetadata, key int16, _ int, _, _ time.Duration, _ error) {
	if kmsg.Key(key) == kmsg.AddPartitionsToTxn {
		w.legacy.Store(true)
	}
	if changesTransaction(kmsg.Key(key)) {
		w.unanswered.Add(1)
	}
}

// OnBrokerRead implements kgo.HookBrokerRead.
func (w *requestWatch) OnBrokerRead(_ kgo.BrokerMetadata, key int16, _ int, _, _ time.Duration, err error) {
	if err == nil && changesTransaction(kmsg.Key(key)) {
		w.unanswered.Add(-1)
	}
}

// changesTransaction omits Produce, because brokers recognize a late copy by its sequence numbers.
func changesTransaction(key kmsg.Key) bool {
	return key == kmsg.AddPartitionsToTxn || key == kmsg.AddOffsetsToTxn || key == kmsg.TxnOffsetCommit || key == kmsg.EndTxn
}
