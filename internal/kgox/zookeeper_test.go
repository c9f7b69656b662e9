package kgox_test

import (
	"context"
	"errors"
	"net"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/internal/kgox"
	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
	"github.com/groupkit/groupkit/internal/testutil/scripted"
)

func TestSkipTopicConfigsKeepsTheMarkOfTLS(t *testing.T) {
	options := kgox.TLSDialer(new(net.Dialer).DialContext)
	client := scripted.NewClient(t, kgox.SkipTopicConfigs(options)...)
	skips := kgox.SkipsTopicConfigs(client)
	usesTLS := kgox.UsesTLS(client)
	if !skips || !usesTLS {
		t.Errorf("got skipped configs: %t, and TLS: %t, want both", skips, usesTLS)
	}
}

func TestZooKeeperGuardIgnoresALateCancellation(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		cluster := kafkatest.NewCluster(t)
		zooKeeper := cluster.NewZooKeeper(t, kmsg.DescribeConfigs)
		zooKeeper.StopFor(time.Hour)
		broker := cluster.NewClient(t, kgo.Dialer(zooKeeper.Dial)).Broker(0)
		ctx, cancel := context.WithTimeout(t.Context(), 3*time.Minute)
		time.AfterFunc(time.Minute, cancel)
		guard := kgox.NewZooKeeperGuard()
		_, _, err := guard.Send(ctx, broker, kmsg.NewPtrDescribeConfigsRequest())
		if !errors.Is(err, context.Canceled) || guard.IsBackingOff() {
			t.Errorf("got %v and a backoff: %t, want only the cancellation", err, guard.IsBackingOff())
		}
	})
}
