package features

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/integration/cluster"
	"github.com/groupkit/groupkit/integration/internal/harness"
	"github.com/groupkit/groupkit/internal/testutil/capture"
	"github.com/groupkit/groupkit/member"
)

// hooked is a kgo client with member.Hooks and a poll loop.
type hooked struct {
	hooks  *member.Hooks
	client *kgo.Client
	close  func() // may be called repeatedly

	harness.Recorder
	handled capture.Counter[string] // by record value
}

func startHooked(t *testing.T, c *cluster.Cluster, group string, topics []string, cfg member.HooksConfig, opts ...kgo.Opt) *hooked {
	t.Helper()
	k := new(hooked)
	cfg.OnEvent = k.Events.Add
	if cfg.Protocols == nil {
		cfg.Protocols = []member.Protocol{{Assignor: assign.Balanced{}}}
	}
	var err error
	if k.hooks, err = member.NewHooks(cfg); err != nil {
		t.Fatal(err)
	}
	k.client, err = k.hooks.NewClient(append([]kgo.Opt{
		kgo.SeedBrokers(c.Seeds()...), kgo.ConsumerGroup(group), kgo.ConsumeTopics(topics...),
		harness.LongSession, kgo.HeartbeatInterval(200 * time.Millisecond),
		kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()), kgo.AutoCommitInterval(200 * time.Millisecond),
	}, opts...)...)
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	polled := make(chan struct{})
	go func() {
		defer close(polled)
		for ctx.Err() == nil {
			k.client.PollFetches(ctx).EachRecord(func(r *kgo.Record) {
				k.handled.Add(string(r.Value))
			})
		}
	}()
	k.close = sync.OnceFunc(func() {
		k.hooks.Close()
		cancel()
		<-polled
		k.client.Close()
	})
	t.Cleanup(func() {
		k.close()
		if t.Failed() {
			for _, e := range k.AllEvents() {
				t.Logf("%s %s gen %d %s (%s) %s %v %v", e.Time.Format("05.000"), e.Member, e.Generation, e.Kind, e.State, e.Reason, e.Assigned, e.Err)
			}
		}
	})
	return k
}

func (k *hooked) id() string {
	id, _ := k.client.GroupMetadata()
	return id
}

// partitions returns the member's partitions of a topic.
func (k *hooked) partitions(topic string) []int32 {
	for _, tp := range k.Last(member.EventAssigned).Assigned {
		if tp.Topic == topic {
			return tp.Partitions
		}
	}
	return nil
}

func (k *hooked) awaitLeading(t *testing.T) {
	t.Helper()
	harness.Eventually(t, "the member leads and has reported that", func() (bool, string) {
		reported := k.Last(member.EventLeading).Time.After(k.Last(member.EventResigned).Time)
		return reported && k.hooks.Leading(), string(k.hooks.State())
	})
}

// awaitShare waits until each partition of the topic has exactly one owner, and each member owns some.
func awaitShare(t *testing.T, topic string, partitions int, members ...*hooked) {
	t.Helper()
	harness.Eventually(t, fmt.Sprintf("%d members share %d partitions", len(members), partitions), func() (bool, string) {
		var all []int32
		some := true
		for _, k := range members {
			all = append(all, k.partitions(topic)...)
			some = some && len(k.partitions(topic)) > 0
		}
		slices.Sort(all)
		return some && len(all) == partitions && len(slices.Compact(slices.Clone(all))) == partitions, fmt.Sprint(all)
	})
}
