package metrics_test

import (
	"log/slog"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/inspect/metrics"
	"github.com/groupkit/groupkit/internal/testutil/capture"
	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
	"github.com/groupkit/groupkit/internal/testutil/slowtest"
)

func TestZooKeeperOutageKeepsTheTimeUntilLoss(t *testing.T) {
	slowtest.SkipIfShort(t)
	outage, want := 45*time.Minute, 2
	if os.Getenv("GROUPKIT_FULL") != "" {
		outage, want = 6*time.Hour, 4
	}
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		fake := newFake(t, kafkatest.WithoutKRaft())
		kafkatest.ShowZooKeeper(t, fake)
		produce(t, fake, 10)
		commit(t, fake, "g", 1)
		zooKeeper := fake.NewZooKeeper(t, kmsg.DescribeConfigs)
		var log capture.Log
		t.Cleanup(func() { // after the exporter has stopped
			if got := strings.Count(log.String(), "ZooKeeper may be down"); got != 1 {
				t.Errorf("got the log %q, want one warning about ZooKeeper", &log)
			}
		})
		exporter := start(t, fake.NewClient(t, kgo.Dialer(zooKeeper.Dial)), metrics.Options{
			Logger: slog.New(slog.NewTextHandler(&log, nil)),
		})
		time.Sleep(time.Minute)
		zooKeeper.StopFor(outage)
		for minute := range int(outage.Minutes()) {
			if _, ok := scrape(t, exporter)[`groupkit_group_lost_in_seconds{group="g"}`]; !ok {
				t.Fatalf("minute %d: got no time until records are lost, want it from the configs last read", minute)
			}
			time.Sleep(time.Minute)
		}
		if got := zooKeeper.Blocked(); got != want {
			t.Errorf("got %d blocked threads, want %d", got, want)
		}
	})
}
