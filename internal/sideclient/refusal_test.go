package sideclient

import (
	"context"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/internal/kgox"
)

func TestRefusalOutlastsAnInterruptedHandshake(t *testing.T) {
	for next, want := range map[error]bool{nil: false, context.Canceled: true, context.DeadlineExceeded: true, kgo.ErrClientClosed: true} {
		var hook RefusalHook
		hook.OnBrokerConnect(kgo.BrokerMetadata{}, 0, nil, kerr.SaslAuthenticationFailed)
		hook.OnBrokerConnect(kgo.BrokerMetadata{}, 0, nil, next)
		if err := hook.Explain(context.DeadlineExceeded); kgox.IsRefusal(err) != want {
			t.Errorf("after a handshake with the result %v, got %q, want a refusal: %t", next, err, want)
		}
	}
}
