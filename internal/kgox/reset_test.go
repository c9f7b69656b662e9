package kgox_test

import (
	"context"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/internal/kgox"
	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
)

// ResetToStart relies on this. If kgo's default no longer skips the log, it is not needed.
func TestKgoResetsToItsPrivateFieldFromPastTheEnd(t *testing.T) {
	for want, opts := range map[int][]kgo.Opt{0: nil, 3: {kgox.ResetToStart()}} {
		contract(t, func(t *testing.T, cluster *kafkatest.Cluster) {
			produce(t, cluster, 3)
			var offsets kadm.Offsets
			offsets.AddOffset("t", 0, 5000, -1)
			if err := kadm.NewClient(cluster.NewClient(t)).CommitAllOffsets(t.Context(), "g", offsets); err != nil {
				t.Fatal(err)
			}
			client := groupClient(t, cluster, opts...)
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			if got := client.PollFetches(ctx).NumRecords(); got != want {
				t.Errorf("got %d records with %d options, want %d", got, len(opts), want)
			}
		})
	}
}

func TestResetToStartSparesAClientWithoutAGroup(t *testing.T) {
	contract(t, func(t *testing.T, cluster *kafkatest.Cluster) {
		client := cluster.NewClient(t, kgox.ResetToStart())
		if got := kgox.Value[kgo.Offset](client, kgo.ConsumeResetOffset); !kgox.PartsOf(got).Rewinds {
			t.Errorf("got the reset offset %v, want kgo's default", got)
		}
	})
}
