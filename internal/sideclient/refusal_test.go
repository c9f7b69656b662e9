package sideclient

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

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

func TestRefusalIsKeptPerBroker(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var hook RefusalHook
		hook.OnBrokerConnect(kgo.BrokerMetadata{NodeID: 1}, 0, nil, kerr.SaslAuthenticationFailed)
		hook.OnBrokerConnect(kgo.BrokerMetadata{NodeID: 2}, 0, nil, nil)
		if hook.Last() == nil || hook.Of(1).Err == nil || hook.Of(2).Err != nil {
			t.Errorf("got %v, with %v at broker 1 and %v at broker 2, want only broker 1's refusal", hook.Last(), hook.Of(1).Err, hook.Of(2).Err)
		}
		time.Sleep(refusalLifetime)
		if err := hook.Last(); err != nil {
			t.Errorf("got %v for a broker that is no longer dialed, want nil", err)
		}
	})
}
