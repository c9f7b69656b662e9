package emulator

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
)

func TestSessionDoesNotExpireDuringAJoin(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		cluster, err := Start(Config{Brokers: 3, OffsetsPartition: func(string, int32) int32 { return 0 }})
		if err != nil {
			t.Fatal(err)
		}
		defer cluster.Close()
		client, err := kgo.NewClient(kgo.SeedBrokers(cluster.Seeds()...), kgo.Dialer(cluster.Dial), kgo.RequestRetries(0))
		if err != nil {
			t.Fatal(err)
		}
		defer client.Close()
		join := func(memberID string, session time.Duration) *kmsg.JoinGroupResponse {
			request := kmsg.NewPtrJoinGroupRequest()
			request.Group, request.MemberID, request.ProtocolType = "billing", memberID, "test"
			request.SessionTimeoutMillis, request.RebalanceTimeoutMillis = int32(session.Milliseconds()), 10_000
			request.Protocols = []kmsg.JoinGroupRequestProtocol{{Name: "test"}}
			response, err := request.RequestWith(t.Context(), client)
			if err != nil {
				t.Fatal(err)
			}
			return response
		}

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
