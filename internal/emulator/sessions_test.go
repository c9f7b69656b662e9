package emulator

import (
	"context"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
)

// startWithOneCoordinator starts a cluster in which broker 1 coordinates every group.
func startWithOneCoordinator(t *testing.T) *Cluster {
	t.Helper()
	cluster, err := Start(Config{Brokers: 3, OffsetsPartition: func(string, int32) int32 { return 0 }})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(cluster.Close)
	return cluster
}

func newClient(t *testing.T, cluster *Cluster) *kgo.Client {
	t.Helper()
	client, err := kgo.NewClient(kgo.SeedBrokers(cluster.Seeds()...), kgo.Dialer(cluster.Dial), kgo.RequestRetries(0))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(client.Close)
	return client
}

func joinRequest(memberID string, session time.Duration) *kmsg.JoinGroupRequest {
	request := kmsg.NewPtrJoinGroupRequest()
	request.Group, request.MemberID, request.ProtocolType = "billing", memberID, "test"
	request.SessionTimeoutMillis, request.RebalanceTimeoutMillis = int32(session.Milliseconds()), 10_000
	request.Protocols = []kmsg.JoinGroupRequestProtocol{{Name: "test"}}
	return request
}

// joiner returns a function that sends JoinGroup with a new client.
func joiner(t *testing.T, cluster *Cluster) func(memberID string, session time.Duration) *kmsg.JoinGroupResponse {
	client := newClient(t, cluster)
	return func(memberID string, session time.Duration) *kmsg.JoinGroupResponse {
		response, err := joinRequest(memberID, session).RequestWith(t.Context(), client)
		if err != nil {
			t.Fatal(err)
		}
		return response
	}
}

func TestSessionDoesNotExpireDuringAJoin(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		cluster := startWithOneCoordinator(t)
		join := joiner(t, cluster)

		// The first member never rejoins, so the second waits until the first is evicted.
		join(join("", 5*time.Second).MemberID, 5*time.Second)
		waiting := join("", time.Second).MemberID
		time.AfterFunc(time.Millisecond, func() {
			// kfake starts the session of a new member only with its first heartbeat.
			heartbeat := &kmsg.HeartbeatRequest{Group: "billing", MemberID: waiting, Generation: 1}
			if _, err := heartbeat.RequestWith(t.Context(), cluster.direct); err != nil {
				t.Error(err)
			}
		})
		if got := join(waiting, time.Second); got.ErrorCode != 0 || got.LeaderID != waiting {
			t.Errorf("got error code %d and leader %q, want the leader %q", got.ErrorCode, got.LeaderID, waiting)
		}
	})
}

func TestSessionExpiresAfterARepeatedJoin(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		cluster := startWithOneCoordinator(t)
		join := joiner(t, cluster)
		join(join("", 5*time.Second).MemberID, 5*time.Second)
		waiting := join("", time.Second).MemberID

		abandon, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if _, err := joinRequest(waiting, time.Second).RequestWith(abandon, newClient(t, cluster)); err == nil {
			t.Fatal("got a response before the first member was evicted, want none")
		}
		if got := join(waiting, time.Second); got.ErrorCode != 0 {
			t.Fatalf("got error code %d for the repeated join, want 0", got.ErrorCode)
		}
		time.Sleep(2 * time.Second)
		if members := cluster.fake.GroupInfo("billing").Members; len(members) > 0 {
			t.Errorf("got the members %+v after two session timeouts, want none", members)
		}
	})
}
