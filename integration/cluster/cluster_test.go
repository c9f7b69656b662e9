package cluster_test

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/integration/cluster"
)

// TestCluster injects every kind of fault. The surviving nodes must keep serving, and each node
// must return at its address with its data.
func TestCluster(t *testing.T) {
	cluster.Full(t)
	ctx, cancel := context.WithTimeout(t.Context(), 8*time.Minute)
	defer cancel()
	began := time.Now()
	c := cluster.Start(t, cluster.WithProperty("num.partitions", "3"))
	t.Logf("ready after %v", time.Since(began).Round(time.Second))

	client, err := kgo.NewClient(kgo.SeedBrokers(c.Seeds()...), kgo.DefaultProduceTopic("orders"),
		kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.MetadataMinAge(100*time.Millisecond),
		// An unresponsive node must not delay the test for long.
		kgo.DialTimeout(2*time.Second), kgo.ProduceRequestTimeout(2*time.Second), kgo.RequestTimeoutOverhead(2*time.Second))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	admin := kadm.NewClient(client)
	if _, err := admin.CreateTopic(ctx, 3, 3, nil, "orders"); err != nil {
		t.Fatal(err)
	}
	produced := 0
	produce := func(t *testing.T) {
		t.Helper()
		// One record per partition, to reach each leader.
		for partition := range int32(3) {
			record := &kgo.Record{Partition: partition, Value: []byte{byte(produced)}}
			if err := client.ProduceSync(ctx, record).FirstErr(); err != nil {
				t.Fatalf("produce: %v", err)
			}
			produced++
		}
	}
	produce(t)

	t.Run("racks and ids", func(t *testing.T) {
		brokers, err := admin.ListBrokers(ctx)
		if err != nil {
			t.Fatal(err)
		}
		if got, want := brokers.NodeIDs(), c.NodeIDs(); !slices.Equal(got, want) {
			t.Errorf("brokers %v, want %v", got, want)
		}
		for _, broker := range brokers {
			if broker.Rack == nil || !strings.HasSuffix(*broker.Rack, string(rune('0'+broker.NodeID))) {
				t.Errorf("broker %d: got rack %v, want one that ends in its ID", broker.NodeID, broker.Rack)
			}
		}
	})

	t.Run("exec", func(t *testing.T) {
		out, err := c.Tool(ctx, 1, "TopicCommand",
			"--list", "--bootstrap-server", c.InternalSeeds()[1])
		if err != nil {
			t.Fatal(err)
		}
		if !strings.Contains(out, "orders\n") {
			t.Errorf("Kafka's tool listed %q, want orders", out)
		}
		if _, err := c.Exec(ctx, 1, "sh", "-c", "echo no; exit 3"); err == nil || !strings.Contains(err.Error(), "exit code 3: no") {
			t.Errorf("failing command: got %v, want exit code 3 and its output", err)
		}
	})

	faults := []struct {
		name            string
		id              int32
		inject, recover func(context.Context, int32) error
	}{
		{"kill", 1, c.Kill, c.Restart},
		{"pause", 2, c.Pause, c.Unpause},
		{"disconnect", 3, c.Disconnect, c.Reconnect},
		{"stop", 1, c.Stop, c.Restart},
	}
	for _, fault := range faults {
		t.Run(fault.name, func(t *testing.T) {
			began := time.Now()
			if err := fault.inject(ctx, fault.id); err != nil {
				t.Fatal(err)
			}
			if err := c.WaitReady(ctx); err != nil {
				t.Fatal(err)
			}
			noticed := time.Since(began)
			produce(t)
			if err := fault.inject(ctx, fault.id); err == nil {
				t.Errorf("repeating the fault succeeded, want an error")
			}
			if err := fault.recover(ctx, fault.id); err != nil {
				t.Fatal(err)
			}
			produce(t)
			t.Logf("the other nodes were ready after %v; the whole cycle took %v", noticed.Round(100*time.Millisecond), time.Since(began).Round(100*time.Millisecond))
		})
	}

	// No record was lost.
	total := 0
	for deadline := time.Now().Add(time.Minute); ; time.Sleep(100 * time.Millisecond) { // a new leader's high watermark lags at first
		offsets, err := admin.ListEndOffsets(ctx, "orders")
		if err != nil {
			t.Fatal(err)
		}
		total = 0
		offsets.Each(func(offset kadm.ListedOffset) { total += int(offset.Offset) })
		if total == produced || time.Now().After(deadline) {
			break
		}
	}
	if total != produced {
		t.Errorf("got %d records, want %d", total, produced)
	}
}
