package fetch

import (
	"errors"
	"io"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/internal/kgox"
	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
)

func TestFailedFetchCountsUntilItsBrokerSendsAFullResponse(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var h Hook
		wantFailure := func(when string, want error) {
			t.Helper()
			if got := h.facts(kgox.TP("t", 0)).LastWire.Err; !errors.Is(got, want) {
				t.Errorf("%s: got the failure %v, want %v", when, got, want)
			}
		}
		h.fetchEnded(1, kgo.BrokerE2E{ReadErr: io.EOF})
		time.Sleep(time.Second)
		h.fetchEnded(1, kgo.BrokerE2E{})
		wantFailure("after a small response", io.EOF)
		h.update(2, (*broker).limitReached)
		wantFailure("after a full response of another broker", io.EOF)
		h.update(1, (*broker).limitReached)
		wantFailure("after a full response", nil)

		time.Sleep(time.Second)
		h.fetchEnded(1, kgo.BrokerE2E{ReadErr: io.EOF})
		wantFailure("before kgo has retried", nil)
		time.Sleep(5 * time.Second)
		wantFailure("without a further response", io.EOF)
	})
}

func TestFailedFetchCountsThoughMostOfItsResponseWasRead(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		h := newFetcher(kafkatest.NewCluster(t).NewClient(t)).cfg.Hook
		h.OnBrokerRead(kgo.BrokerMetadata{NodeID: 1}, int16(kmsg.Fetch), 50<<20, 0, time.Second, io.EOF)
		h.fetchEnded(1, kgo.BrokerE2E{ReadErr: io.EOF})
		if got := h.facts(kgox.TP("t", 0)); !errors.Is(got.LastWire.Err, io.EOF) || len(got.Turns) > 0 {
			t.Errorf("got %+v, want the failure, and no partitions that wait for their turn", got)
		}
	})
}
