package scenarios

import (
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/member"
	"github.com/groupkit/groupkit/member/membertest"
)

// Kafka expires the offsets of an empty KIP-848 group by the time of their last commit.
func TestOnKIP848AShutdownRenewsTheOffsetsOfQuietPartitions(t *testing.T) {
	membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
		kafka.CreateTopic("t", 1)
		kafka.Produce("t", "1", "2")
		m := kafka.Start(member.Config{Group: "g", Topics: []string{"t"}, GroupProtocol: member.ConsumerProtocol}, ignore)
		m.WaitCommitted()
		time.Sleep(time.Minute)
		if age := time.Since(kafka.Fake().GroupInfo("g").Commits["t"][0].At); age < time.Minute {
			t.Errorf("got a commit that is %s old, want none for a minute", age)
		}
		if err := m.Stop(); err != nil {
			t.Error(err)
		}
		if got := kafka.Fake().GroupInfo("g").Commits["t"][0]; got.Offset != 2 || time.Since(got.At) > 5*time.Second {
			t.Errorf("got offset %d, committed %s ago; want a new commit of 2", got.Offset, time.Since(got.At))
		}
	})
}

func TestAnOffsetIsRenewedIfTheLeaderWasUnavailableAtAssignment(t *testing.T) {
	membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
		kafka.CreateTopic("t", 1)
		kafka.Produce("t", "1")
		cfg := member.Config{Group: "g", Topics: []string{"t"}, GroupProtocol: member.ConsumerProtocol}
		first := kafka.Start(cfg, ignore)
		first.WaitCommitted()
		if err := first.Stop(); err != nil {
			t.Fatal(err)
		}
		var commits atomic.Int32
		kafka.Fake().ControlKey(int16(kmsg.OffsetCommit), func(kmsg.Request) (kmsg.Response, error, bool) {
			commits.Add(1)
			return nil, nil, false
		})
		fault := kafka.Fake().Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.ListOffsets}, Topic: "t", Err: kerr.LeaderNotAvailable, Count: -1})
		kafka.Start(cfg, ignore)
		time.Sleep(8 * time.Second)
		fault.Remove()
		time.Sleep(time.Minute)
		if got := commits.Load(); got != 1 {
			t.Errorf("got %d commits, want 1", got)
		}
	})
}
