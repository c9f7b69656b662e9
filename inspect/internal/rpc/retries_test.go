package rpc

import (
	"cmp"
	"context"
	"errors"
	"io"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/internal/testutil/scripted"
	"github.com/groupkit/groupkit/internal/testutil/virtualtime"
	"github.com/groupkit/groupkit/internal/xtime"
)

func TestFencingIsCheckedOnlyWhileACoordinatorIsSilent(t *testing.T) {
	const listed, fenced = 0, 1
	for name, c := range map[string]struct {
		node         int32
		takes        time.Duration
		result, want error
		checks       int
	}{
		"prompt":                 {listed, 0, nil, nil, 0},
		"rejected":               {listed, 0, kerr.UnsupportedVersion, kerr.UnsupportedVersion, 0},
		"slow":                   {listed, 5 * time.Second, nil, nil, 2},
		"unreachable":            {listed, 0, io.EOF, io.EOF, 1},
		"unreachable and fenced": {fenced, 0, io.EOF, kerr.CoordinatorNotAvailable, 1},
		"hanging and fenced":     {fenced, time.Hour, nil, kerr.CoordinatorNotAvailable, 1},
	} {
		t.Run(name, func(t *testing.T) {
			virtualtime.Test(t, func(t *testing.T) {
				broker := scripted.NewCoordinator(t)
				_, err := unlessFenced(t.Context(), New(scripted.NewClient(t, broker.Options()...)), c.node, func(ctx context.Context) (any, error) {
					xtime.Sleep(ctx, c.takes)
					return nil, cmp.Or(ctx.Err(), c.result)
				})
				if checks := len(broker.Arrivals(kmsg.Metadata)); !errors.Is(err, c.want) || checks != c.checks {
					t.Errorf("got %v after %d checks, want %v after %d", err, checks, c.want, c.checks)
				}
			})
		})
	}
}

func TestFailoverIsAwaitedOnceAndOnlyOnRequest(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		cluster := New(scripted.NewClient(t, scripted.NewCoordinator(t).Options()...))
		check := func(cluster *Cluster, name string, want time.Duration) {
			began := time.Now()
			_, err := unlessFenced(t.Context(), cluster, 0, func(context.Context) (any, error) { return nil, io.EOF })
			if took := time.Since(began); !errors.Is(err, io.EOF) || took != want {
				t.Errorf("%s: got %v after %v, want EOF after %v", name, err, took, want)
			}
		}
		awaiting := cluster.AwaitFailover()
		check(cluster, "by default", 0)
		check(awaiting, "the first request", failoverTime)
		check(awaiting, "the second request", 0)
	})
}

func TestPartitionsRestartsAnUnstableTopicOnlyOnce(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		broker := scripted.NewCoordinator(t)
		pages := func() int { return len(broker.Arrivals(kmsg.DescribeTopicPartitions)) }
		scripted.Edit(broker, func(_ *kmsg.DescribeTopicPartitionsRequest, resp *kmsg.DescribeTopicPartitionsResponse) {
			resp.Topics = []kmsg.DescribeTopicPartitionsResponseTopic{{Topic: new("a"), TopicID: [16]byte{byte(pages())}}}
			resp.NextCursor = &kmsg.DescribeTopicPartitionsResponseNextCursor{Topic: "a", Partition: 1}
		})
		cluster := New(scripted.NewClient(t, broker.Options()...))
		truncated, err := cluster.Partitions(t.Context(), nil, func(*kmsg.DescribeTopicPartitionsResponseTopic) {}, func(string) {})
		if truncated != "a" || !errors.Is(err, errTopicUnstable) || pages() != 4 {
			t.Errorf("got %q and %v after %d pages, want \"a\" and errTopicUnstable after 4", truncated, err, pages())
		}
	})
}
