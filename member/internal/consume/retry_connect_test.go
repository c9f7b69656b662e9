package consume_test

import (
	"context"
	"errors"
	"log/slog"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl/oauth"

	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
	"github.com/groupkit/groupkit/internal/xtime"
	"github.com/groupkit/groupkit/member"
)

// skipsInRetryFault returns how often OnFailure is called in a fault that begins just before a write to a retry topic.
// The coordinator leads all partitions.
func skipsInRetryFault(t *testing.T, cluster *kafkatest.Cluster, begin func(), lasts time.Duration, opts ...kgo.Opt) int32 {
	var skipped atomic.Int32
	cfg := member.Config{Attempts: 1, RetryDelays: []time.Duration{time.Second}}
	cfg.Client = cluster.Client(append(opts, kgo.FetchMaxWait(5*time.Second))...)
	cfg.Logger = slog.New(slog.DiscardHandler)
	cfg.OnFailure = func(context.Context, member.Failure) member.Decision {
		skipped.Add(1)
		return member.Skip
	}
	for _, topic := range []string{"in", "in-g-retry-1000"} {
		if err := cluster.MoveTopicPartition(topic, 0, cluster.CoordinatorFor("g")); err != nil {
			t.Fatal(err)
		}
	}
	m, err := member.New(configure(cfg))
	if err != nil {
		t.Fatal(err)
	}
	var running sync.WaitGroup
	t.Cleanup(running.Wait)
	running.Go(func() {
		_ = m.RunUntil(t.Context(), member.Each(func(context.Context, *kgo.Record) error { // the fault may fail the shutdown
			time.Sleep(time.Second)
			begin()
			return errDown
		}))
	})
	time.Sleep(80 * time.Second)
	cluster.NewClient(t).Produce(t.Context(), &kgo.Record{Topic: "in"}, nil)
	time.Sleep(lasts)
	return skipped.Load()
}

func TestRetryWriteWaitsForASlowlyFailingProvider(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		cluster := kafkatest.NewCluster(t, kfake.SeedTopics(1, "in", "in-g-retry-1000"))
		kafkatest.NewCredentials(cluster, 0)
		var broken atomic.Bool
		provide := func(context.Context) (oauth.Auth, error) {
			if broken.Load() && xtime.Sleep(t.Context(), time.Minute) {
				return oauth.Auth{}, errors.New("gateway timeout")
			}
			return oauth.Auth{Token: "token"}, nil
		}
		got := skipsInRetryFault(t, cluster, func() { broken.Store(true) }, 40*time.Minute, kgo.SASL(oauth.Oauth(provide)))
		if got != 0 || !broken.Load() {
			t.Errorf("got %d skipped records and a fault %t, want 0 and true", got, broken.Load())
		}
	})
}

func TestRetryWriteIsNotExcusedByAnotherBroker(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		cluster := kafkatest.NewCluster(t, kfake.SeedTopics(1, "in", "in-g-retry-1000"))
		begin := func() {
			cluster.Refuse((cluster.CoordinatorFor("g") + 1) % 3)
			cluster.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.Produce}, Err: kerr.NotEnoughReplicas, Count: 1 << 20})
		}
		if got := skipsInRetryFault(t, cluster, begin, 5*time.Minute); got != 1 {
			t.Errorf("got %d skipped records, want 1", got)
		}
	})
}
