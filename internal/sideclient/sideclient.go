// Package sideclient creates auxiliary kgo clients with the brokers and credentials of the user's
// client, and produces records with them.
package sideclient

import (
	"reflect"
	"runtime"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl"
)

// inherited are the producer options that a side client keeps. The others can redirect a record, delay
// it indefinitely, or report it as written before it is replicated.
var inherited = []string{
	"RecordPartitioner", "RackAwarePartitioning",
	"ProducerBatchCompression", "WithCompressor", "ProducerBatchMaxBytesFn",
	"DisableIdempotentWrite", "AllowIdempotentProduceCancellation", "ProducerOnDataLossDetected",
	"ProduceRequestTimeout", "RecordRetries", "RecordDeliveryTimeout",
}

// New returns a client with the given client's configuration plus more. It consumes nothing and
// inherits no hooks. The caller must close it.
func New(client *kgo.Client, more ...kgo.Opt) (*kgo.Client, error) {
	opts := slices.DeleteFunc(slices.Clone(client.Opts()), func(opt kgo.Opt) bool {
		switch name := OptionName(opt); opt.(type) {
		case kgo.ConsumerOpt, kgo.GroupOpt:
			return true
		case kgo.ProducerOpt:
			return !slices.Contains(inherited, name)
		default:
			return name == "WithHooks" || name == "SASL"
		}
	})
	mechanisms, _ := client.OptValue(kgo.SASL).([]sasl.Mechanism)
	for _, mechanism := range mechanisms {
		opts = append(opts, kgo.SASL(borrowed{mechanism}))
	}
	return kgo.NewClient(append(append(opts, more...), kgo.DisableClientMetrics())...)
}

// borrowed hides a mechanism's Close method, which kgo would call while the user's client still needs it.
type borrowed struct{ sasl.Mechanism }

// OptionName returns the name of the kgo function that created opt, or "". An option wraps a
// closure, whose runtime name includes the enclosing function. The alternative, building a client
// and comparing OptValue, would call the user's hooks and cannot compare callbacks.
func OptionName(opt kgo.Opt) string {
	v := reflect.ValueOf(opt)
	if v.Kind() != reflect.Struct || v.NumField() != 1 || v.Field(0).Kind() != reflect.Func || v.Field(0).IsNil() {
		return ""
	}
	f := runtime.FuncForPC(v.Field(0).Pointer())
	if f == nil {
		return ""
	}
	// The last element names the closure: "…/kgo.Balancers.func1". If the call was inlined, the
	// name is "main.main.Balancers.func1", or "main.main.func1.Balancers.2" inside another closure.
	path := strings.Split(f.Name(), ".")
	if len(path) < 2 {
		return ""
	}
	return path[len(path)-2]
}
