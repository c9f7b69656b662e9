package features

import (
	"bytes"
	"context"
	"fmt"
	"os/exec"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/inspect/metrics"
	"github.com/groupkit/groupkit/integration/cluster"
	"github.com/groupkit/groupkit/integration/internal/harness"
)

// A static member stops for good, and then the last member leaves while records are written in
// transactions.
func TestExporterFollowsAGroupUntilItIsDead(t *testing.T) {
	t.Parallel()
	c := cluster.Shared(t)
	topic, group := harness.NewTopic(t, c, 2), harness.UniqueName(t, "group")
	producer := harness.NewClient(t, c, kgo.TransactionalID(harness.UniqueName(t, "producer")))
	write := func(records int) {
		t.Helper()
		if err := producer.BeginTransaction(); err != nil {
			t.Fatal(err)
		}
		for range records {
			producer.Produce(t.Context(), &kgo.Record{Topic: topic, Value: []byte("x")}, nil)
		}
		if err := producer.Flush(t.Context()); err != nil {
			t.Fatal(err)
		}
		if err := producer.EndTransaction(t.Context(), kgo.TryCommit); err != nil {
			t.Fatal(err)
		}
	}
	write(10)
	join := func(options ...kgo.Opt) (stop func()) {
		client := harness.NewClient(t, c, append(options, kgo.ConsumerGroup(group), kgo.ConsumeTopics(topic), kgo.SessionTimeout(6*time.Second), kgo.Balancers(kgo.RangeBalancer()),
			kgo.HeartbeatInterval(500*time.Millisecond), kgo.ConsumeStartOffset(kgo.NewOffset().AtStart()),
			kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.AutoCommitInterval(500*time.Millisecond))...)
		ctx, cancel := context.WithCancel(context.Background())
		polled := make(chan struct{})
		go func() {
			defer close(polled)
			for ctx.Err() == nil {
				client.PollFetches(ctx)
			}
		}()
		t.Cleanup(func() { cancel(); <-polled })
		return func() { cancel(); <-polled; client.Close() }
	}

	fetches := &fetchCounter{}
	exporter := metrics.New(harness.NewClient(t, c, kgo.WithHooks(fetches)), metrics.Options{Groups: []string{group}, Rate: 20, Every: time.Second})
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan error, 1)
	go func() { ended <- exporter.Run(ctx) }()
	t.Cleanup(func() {
		cancel()
		if err := <-ended; err != nil {
			t.Error(err)
		}
	})
	has := func(metric, labels string, value int) {
		t.Helper()
		line := fmt.Sprintf("\ngroupkit_group_%s{group=%q%s} %d\n", metric, group, labels, value)
		harness.Eventually(t, "the exporter shows"+line, func() (bool, string) {
			text := string(exporter.Text())
			return strings.Contains(text, line), text
		})
	}
	has("look_failed", `,reason="GROUP_NOT_FOUND"`, 1)
	// Members in the exporter's first snapshot of a group do not count as joined. No metric shows that
	// snapshot, but a fetch of __consumer_offsets follows each attempt to take it. One attempt may fail.
	harness.Eventually(t, "the exporter follows __consumer_offsets", func() (bool, string) {
		sent := fetches.Load()
		return sent >= 2, fmt.Sprintf("%d fetches", sent)
	})
	stopStatic := join(kgo.InstanceID("one"))
	has("members", "", 1)
	has("generation", "", 1)
	stopOther := join()
	has("members", "", 2)
	has("generation", "", 2)
	stopStatic()
	has("members", "", 1)
	has("members_joined_total", "", 2)
	has("members_left_total", "", 1)
	has("members_timed_out_total", "", 1)
	has("verdict", `,verdict="fine"`, 1) // two of three rebalances are ordinary
	has("age_seconds", "", 0)
	stopOther()
	has("members", "", 0)
	has("verdict", `,verdict="empty"`, 1)
	before := exporter.Text()
	write(100)
	harness.Eventually(t, "the lag grows by 100 records and their transaction marker", func() (bool, string) {
		text := exporter.Text()
		return lagIn(t, text) >= lagIn(t, before)+101, string(text)
	})

	check := exec.Command("../../../scripts/promtool.sh", "check", "metrics")
	check.Stdin = bytes.NewReader(exporter.Text())
	if out, err := check.CombinedOutput(); err != nil {
		t.Errorf("promtool check metrics: %v\n%s", err, out)
	}
}

// fetchCounter counts a client's Fetch requests.
type fetchCounter struct{ atomic.Int64 }

// OnBrokerWrite implements kgo.HookBrokerWrite.
func (f *fetchCounter) OnBrokerWrite(_ kgo.BrokerMetadata, key int16, _ int, _, _ time.Duration, _ error) {
	if key == int16(kmsg.Fetch) {
		f.Add(1)
	}
}

// lagIn returns the lag of the only group.
func lagIn(t *testing.T, text []byte) int {
	t.Helper()
	_, after, _ := strings.Cut(string(text), "\ngroupkit_group_lag{")
	_, after, _ = strings.Cut(after, "} ")
	lag := 0
	if _, err := fmt.Sscan(after, &lag); err != nil {
		t.Fatalf("parsing the lag: %v in %s", err, text)
	}
	return lag
}
