package member_test

import (
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/member"
	"github.com/groupkit/groupkit/member/membertest"
)

// quietMember starts a KIP-848 member that has committed two records and then gets no more.
func quietMember(kafka *membertest.Kafka) *membertest.Member {
	kafka.CreateTopic("t", 1)
	kafka.Produce("t", "1", "2")
	m := kafka.Start(member.Config{Group: "g", Topics: []string{"t"}, GroupProtocol: member.ConsumerProtocol, Client: []kgo.Opt{kgo.FetchMaxWait(20 * time.Second)}}, rejectX)
	m.WaitCommitted()
	return m
}

// commitAge returns how long ago offset 2 was committed, which is what Kafka expires offsets by.
func commitAge(t *testing.T, kafka *membertest.Kafka) time.Duration {
	t.Helper()
	commit := kafka.Fake().GroupInfo("g").Commits["t"][0]
	if commit.Offset != 2 {
		t.Errorf("the committed offset is %d, want 2", commit.Offset)
	}
	return time.Since(commit.At)
}

func TestOnKIP848OffsetsOfQuietPartitionsAreRenewed(t *testing.T) {
	membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
		m := quietMember(kafka)
		time.Sleep(25 * time.Minute)
		if age := commitAge(t, kafka); age < time.Minute || age > 11*time.Minute {
			t.Errorf("while the member runs the last commit is %s old, want one about every 10 minutes", age)
		}
		if err := m.Stop(); err != nil {
			t.Error(err)
		}
		if age := commitAge(t, kafka); age > 5*time.Second {
			t.Errorf("after the shutdown the last commit is %s old, want a new one", age)
		}
	})
}

func TestRenewalGivesARecreatedTopicNoOldOffset(t *testing.T) {
	membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
		m := quietMember(kafka)
		time.Sleep(time.Minute)
		if _, err := kadm.NewClient(clientOf(t, kafka)).DeleteTopic(t.Context(), "t"); err != nil {
			t.Fatal(err)
		}
		kafka.CreateTopic("t", 1)
		if err := m.Stop(); err != nil {
			t.Error(err)
		}
		if got := kafka.Committed("g", "t")[0]; got != 0 {
			t.Errorf("the new topic has the offset %d, want none or 0", got)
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
