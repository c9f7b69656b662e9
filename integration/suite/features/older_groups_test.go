package features

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/inspect"
	"github.com/groupkit/groupkit/inspect/explain"
	"github.com/groupkit/groupkit/inspect/watch"
	"github.com/groupkit/groupkit/integration/cluster"
	"github.com/groupkit/groupkit/integration/internal/harness"
)

// A rawMember is a KIP-848 member made of raw requests, because kgo uses that protocol only with
// Kafka 4.0 or later. It accepts every assignment.
type rawMember struct {
	client *kgo.Client
	group  string

	mu    sync.Mutex
	id    string
	epoch int32
	owned []kmsg.ConsumerGroupHeartbeatResponseAssignmentTopic
}

func startRawMember(t *testing.T, c *cluster.Cluster, group, topic, clientID string) *rawMember {
	t.Helper()
	m := &rawMember{client: harness.NewClient(t, c, kgo.ClientID(clientID)), group: group}
	harness.Eventually(t, "the coordinator admits the member", func() (bool, string) {
		err := m.beat(t.Context(), func(req *kmsg.ConsumerGroupHeartbeatRequest) {
			req.RebalanceTimeoutMillis, req.SubscribedTopicNames = 10_000, []string{topic}
			req.Topics = []kmsg.ConsumerGroupHeartbeatRequestTopic{}
		})
		return err == nil, fmt.Sprint(err)
	})
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan struct{})
	go func() {
		defer close(done)
		for ticker := time.NewTicker(300 * time.Millisecond); ; {
			select {
			case <-ticker.C:
			case <-ctx.Done():
				return
			}
			if err := m.beat(ctx, m.owns); err != nil && ctx.Err() == nil && !kerr.IsRetriable(err) {
				t.Errorf("%s in %s: %v", clientID, group, err)
				return
			}
		}
	}()
	t.Cleanup(func() { cancel(); <-done })
	return m
}

// owns reports the whole assignment as owned.
func (m *rawMember) owns(req *kmsg.ConsumerGroupHeartbeatRequest) {
	req.Topics = []kmsg.ConsumerGroupHeartbeatRequestTopic{}
	for _, t := range m.owned {
		topic := kmsg.NewConsumerGroupHeartbeatRequestTopic()
		topic.TopicID, topic.Partitions = t.TopicID, t.Partitions
		req.Topics = append(req.Topics, topic)
	}
}

func (m *rawMember) beat(ctx context.Context, fill func(*kmsg.ConsumerGroupHeartbeatRequest)) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	req := kmsg.NewPtrConsumerGroupHeartbeatRequest()
	req.Group, req.MemberID, req.MemberEpoch = m.group, m.id, m.epoch
	req.RebalanceTimeoutMillis = -1
	fill(req)
	resp, err := req.RequestWith(ctx, m.client)
	if err != nil {
		return err
	}
	if err := kerr.ErrorForCode(resp.ErrorCode); err != nil {
		return err
	}
	if resp.MemberID != nil {
		m.id = *resp.MemberID
	}
	m.epoch = resp.MemberEpoch
	if resp.Assignment != nil {
		m.owned = resp.Assignment.Topics
	}
	return nil
}

// commit commits an offset for partitions 0 and 1.
func (m *rawMember) commit(ctx context.Context, topic string, offset int64) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	req := kmsg.NewPtrOffsetCommitRequest()
	req.Group, req.MemberID, req.Generation = m.group, m.id, m.epoch
	one := kmsg.NewOffsetCommitRequestTopic()
	one.Topic = topic
	for p := range int32(2) {
		partition := kmsg.NewOffsetCommitRequestTopicPartition()
		partition.Partition, partition.Offset = p, offset
		one.Partitions = append(one.Partitions, partition)
	}
	req.Topics = append(req.Topics, one)
	resp, err := req.RequestWith(ctx, m.client)
	if err != nil {
		return err
	}
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			err = errors.Join(err, kerr.ErrorForCode(p.ErrorCode))
		}
	}
	return err
}

// consumerGroupsOfAnOlderKafka runs KIP-848 groups on the only broker that enables the protocol,
// and looks up missing groups on that broker and another.
func consumerGroupsOfAnOlderKafka(t *testing.T, c *cluster.Cluster, with, without int32) {
	in := inspect.New(harness.NewClient(t, c))
	g := harness.BuildGroupctl(t, c)
	for _, broker := range []int32{with, without} {
		absent := harness.GroupAt(t, c, broker)
		if a := g.Run(t, 3, nil, "group", "describe", absent); len(a.Errors) != 1 || a.Errors[0].Code != inspect.CodeGroupNotFound {
			t.Errorf("describing a missing group on broker %d: got %+v, want group not found", broker, a)
		}
		if a := g.Run(t, 3, nil, "group", "explain", absent); len(a.Errors) != 1 || a.Errors[0].Code != inspect.CodeGroupNotFound {
			t.Errorf("explaining a missing group on broker %d: got %+v, want group not found", broker, a)
		}
		w := harness.StartWatch(t, c, inspect.Watched{GroupNames: []string{absent}})
		w.Await(t, "the watch reports the group as absent", func(e watch.Event) bool { return e.Snapshot != nil && slices.Contains(e.Snapshot.Absent, absent) })
	}

	topic, group := harness.NewTopic(t, c, 2), harness.GroupAt(t, c, with)
	harness.ProduceValues(t, c, topic, "value", 20)
	w := harness.StartWatch(t, c, inspect.Watched{GroupNames: []string{group}})
	w.Await(t, "the group is absent", func(e watch.Event) bool { return e.Snapshot != nil && slices.Contains(e.Snapshot.Absent, group) })
	first := startRawMember(t, c, group, topic, "first")
	w.Await(t, "the group is reported as a KIP-848 group", func(e watch.Event) bool {
		return e.Group != nil && e.Group.From == nil && e.Group.ToType != nil && *e.Group.ToType == "consumer" && e.Group.Members != nil && *e.Group.Members == 1
	})
	harness.Eventually(t, "the member commits", func() (bool, string) {
		err := first.commit(t.Context(), topic, 1)
		return err == nil, fmt.Sprint(err)
	})
	startRawMember(t, c, group, topic, "second")
	e := w.Await(t, "the second member joined", func(e watch.Event) bool {
		return e.Generation != nil && slices.ContainsFunc(e.Generation.Joined, func(m watch.MemberRef) bool { return m.ClientID == "second" })
	})
	if e.Generation.To == nil || e.Generation.From == nil || *e.Generation.To <= *e.Generation.From || e.Generation.Members != 2 {
		t.Errorf("got %+v, want a higher epoch and 2 members", e.Generation)
	}

	harness.Eventually(t, "the description is complete", func() (bool, string) {
		answer := harness.WithLag(t, c, group)
		if len(answer.Data) != 1 || answer.Err() != nil || len(answer.Warnings) > 0 {
			return false, fmt.Sprintf("%+v", answer)
		}
		row := answer.Data[0]
		ok := *row.Type == "consumer" && *row.State == "Stable" && len(row.Members) == 2 && row.Leader == nil && row.Epoch != nil && *row.Epoch == *row.TargetEpoch &&
			row.Since != nil && len(row.HeldUpBy) == 0 && row.Lag != nil && len(row.Lag.Partitions) == 2 && row.Lag.Records == 18
		for _, m := range row.Members {
			ok = ok && m.Epoch != nil && *m.Epoch == *row.Epoch && len(m.Owned) == 1 && len(m.Owned[0].Partitions) == 1 && m.Owned[0].Topic == topic &&
				slices.Equal(m.Owned[0].Partitions, m.Target[0].Partitions) && slices.Equal(m.Topics, []string{topic})
		}
		return ok, fmt.Sprintf("%+v, lag %+v", row, row.Lag)
	})
	var listed []inspect.Group
	harness.Eventually(t, group+" is in the list of consumer groups", func() (bool, string) {
		_, err := g.TryJSON(t, 0, &listed, "group", "list", "--type", "consumer")
		return err == nil && slices.ContainsFunc(listed, func(l inspect.Group) bool { return l.Group == group && *l.Type == "consumer" }), fmt.Sprintf("%v: %+v", err, listed)
	})

	var history inspect.Answer[*inspect.OffsetsHistory]
	harness.Eventually(t, "the history is complete", func() (bool, string) {
		var err error
		history, err = in.OffsetsLog(t.Context(), group, inspect.LogRange{})
		return err == nil && history.Err() == nil && len(history.Warnings) == 0 && history.Data.Complete, fmt.Sprintf("%v: %+v", err, history)
	})
	kinds := map[inspect.LogKind]int{}
	for _, e := range history.Data.Entries {
		if e.Unreadable != nil {
			t.Errorf("the entry at offset %d is unreadable: %s", e.Offset, *e.Unreadable)
		}
		kinds[e.Kind]++
	}
	for _, kind := range []inspect.LogKind{inspect.LogEpoch, inspect.LogMember, inspect.LogTargetEpoch, inspect.LogTarget, inspect.LogCurrent, inspect.LogTopics, inspect.LogCommit} {
		if kinds[kind] == 0 {
			t.Errorf("the log has no %s: %v", kind, kinds)
		}
	}
	harness.Eventually(t, "the group is explained", func() (bool, string) {
		answer, err := in.Explain(t.Context(), group, inspect.Explaining{})
		d := answer.Data
		isComplete := err == nil && answer.Err() == nil && d.Members != nil && *d.Members == 2
		rebalanceIsFine := len(d.Accounts) == 1 && d.Accounts[0].Cause == explain.Fine
		groupIsNotFine := len(d.Verdicts) > 0 && d.Verdicts[0].Cause != explain.Fine // its members never handle the waiting records
		return isComplete && rebalanceIsFine && groupIsNotFine, fmt.Sprintf("%v: %+v", err, answer)
	})
}
