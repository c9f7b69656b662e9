package features

import (
	"context"
	"crypto/rand"
	"encoding/base64"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/integration/cluster"
	"github.com/groupkit/groupkit/integration/internal/harness"
	"github.com/groupkit/groupkit/member"
)

// joinAs848 sends a KIP-848 join heartbeat, and leaves again if the coordinator admits the member.
func joinAs848(t *testing.T, client *kgo.Client, group, topic string) (message string, err error) {
	t.Helper()
	id := make([]byte, 16)
	_, _ = rand.Read(id)
	req := kmsg.NewPtrConsumerGroupHeartbeatRequest()
	req.Group, req.MemberID, req.RebalanceTimeoutMillis = group, base64.RawURLEncoding.EncodeToString(id), 10_000
	req.SubscribedTopicNames, req.Topics = []string{topic}, []kmsg.ConsumerGroupHeartbeatRequestTopic{}
	resp, err := req.RequestWith(t.Context(), client)
	if err != nil {
		t.Fatal(err)
	}
	if resp.ErrorMessage != nil {
		message = *resp.ErrorMessage
	}
	if err := kerr.ErrorForCode(resp.ErrorCode); err != nil {
		return message, err
	}
	req.MemberEpoch = -1
	if _, err := req.RequestWith(t.Context(), client); err != nil {
		t.Fatal(err)
	}
	return message, nil
}

// With kgo.GroupProtocol a group rejects standard consumers, and Kafka's tool no longer lists it.
func TestCustomProtocolTypeExcludesConsumers(t *testing.T) {
	cluster.Full(t)
	t.Parallel()
	const partitions, records = 4, 100
	c := cluster.Shared(t)
	topic, group := harness.NewTopic(t, c, partitions), harness.UniqueName(t, "group")
	own := kgo.GroupProtocol("groupkit")
	leader := startHooked(t, c, group, []string{topic}, member.HooksConfig{}, own)
	leader.awaitLeading(t)
	follower := startHooked(t, c, group, []string{topic}, member.HooksConfig{}, own)
	awaitShare(t, topic, partitions, leader, follower)

	client := harness.NewClient(t, c)
	if message, err := joinAs848(t, client, group, topic); !errors.Is(err, kerr.GroupIDNotFound) {
		t.Errorf("KIP-848 join: got %v, %q; want GROUP_ID_NOT_FOUND", err, message)
	} else {
		t.Log(message)
	}
	rejected := harness.StartRunner(t, c, group, topic, harness.NewRecordLog(), func(cfg *member.Config) { cfg.GroupProtocol = member.ConsumerProtocol })
	harness.Eventually(t, "a KIP-848 Member reports its rejection", func() (bool, string) {
		for _, e := range rejected.AllEvents() {
			if e.Kind == member.EventLost && errors.Is(e.Err, kerr.GroupIDNotFound) {
				return true, ""
			}
		}
		return false, fmt.Sprint(rejected.AllEvents())
	})
	for _, e := range rejected.AllEvents() {
		if e.Kind == member.EventFetchFailed {
			t.Errorf("got a fetch-failed event with %v, want only a lost event", e.Err)
		}
	}
	rejected.MustClose(t)
	join := kmsg.NewPtrJoinGroupRequest()
	join.Group, join.ProtocolType, join.SessionTimeoutMillis, join.RebalanceTimeoutMillis = group, "consumer", 10_000, 10_000
	protocol := kmsg.NewJoinGroupRequestProtocol()
	protocol.Name = "balanced"
	join.Protocols = append(join.Protocols, protocol)
	joined, err := join.RequestWith(t.Context(), client)
	if err != nil || !errors.Is(kerr.ErrorForCode(joined.ErrorCode), kerr.InconsistentGroupProtocol) {
		t.Errorf("standard consumer: got %v, %v; want INCONSISTENT_GROUP_PROTOCOL", err, joined)
	}

	admin := kadm.NewClient(client)
	groups, err := admin.DescribeGroups(t.Context(), group)
	if err != nil || groups[group].ProtocolType != "groupkit" {
		t.Errorf("got protocol type %q and error %v, want groupkit", groups[group].ProtocolType, err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), harness.Patience)
	defer cancel()
	tool, err := c.Tool(ctx, 1, "consumer.group.ConsumerGroupCommand",
		"--bootstrap-server", c.InternalSeeds()[0], "--timeout", "60000", "--list")
	if err != nil || strings.Contains(tool, group) {
		t.Errorf("Kafka's tool: got %q and error %v, want a list without the group", tool, err)
	}

	// Committed offsets and lag work as in any group.
	harness.Produce(t, c, topic, records)
	harness.Eventually(t, "all records are committed", func() (bool, string) {
		lags, err := admin.Lag(t.Context(), group)
		if err != nil {
			return false, err.Error()
		}
		offsets, err := admin.FetchOffsets(t.Context(), group)
		committed := int64(0)
		for _, o := range offsets.Offsets()[topic] {
			committed += o.At
		}
		return err == nil && committed == records, fmt.Sprintf("%d committed, lag %d", committed, lags[group].Lag.Total())
	})
}
