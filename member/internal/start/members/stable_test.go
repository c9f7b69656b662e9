package members

import (
	"context"
	"io"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/internal/kgox"
	"github.com/groupkit/groupkit/member"
	"github.com/groupkit/groupkit/member/membertest"
)

// onStableListing calls fails for each request for last stable offsets, and breaks the connection if it returns true.
func onStableListing(kafka *membertest.Kafka, fails func() bool) {
	kafka.Fake().ControlKey(kmsg.ListOffsets.Int16(), func(req kmsg.Request) (kmsg.Response, error, bool) {
		kafka.Fake().KeepControl()
		isStable := kgox.Isolation(req.(*kmsg.ListOffsetsRequest).IsolationLevel) == kgox.ReadCommitted
		if isStable && fails() {
			return nil, io.EOF, true
		}
		return nil, nil, false
	})
}

// startOutOfRange starts a read_committed member that resets to the end. All partitions have the same commit.
func startOutOfRange(t *testing.T, kafka *membertest.Kafka, partitions int32, commit int64) *membertest.Member {
	kafka.CreateTopic("t", int(partitions))
	client := newClient(t, kafka, kgo.RecordPartitioner(kgo.ManualPartitioner()))
	var commits kadm.Offsets
	for partition := range partitions {
		log := records(0, highWatermark)
		for _, r := range log {
			r.Partition = partition
		}
		must(t, client.ProduceSync(t.Context(), log...).FirstErr())
		must(t, kafka.Fake().DeleteRecords("t", partition, logStart))
		commits.AddOffset("t", partition, commit, -1)
	}
	must(t, kadm.NewClient(client).CommitAllOffsets(t.Context(), "g", commits))
	c := startCase{start: unset, reset: "end", readCommitted: true}
	cfg := member.Config{Group: "g", Topics: []string{"t"}, Client: c.options()}
	return kafka.Start(cfg, func(context.Context, []*kgo.Record) error { return nil })
}

// The high watermark is no substitute, because it can be inside a transaction.
func TestResetIsLeftToKgoIfTheLastStableOffsetIsUnknown(t *testing.T) {
	membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
		began := time.Now()
		onStableListing(kafka, func() bool { return time.Since(began) < 4*time.Second })
		c := startCase{start: unset, reset: "end", readCommitted: true, open: true, commit: beforeLog}
		if got, _ := c.firstRecords(t, kafka); got != transactionStart {
			t.Errorf("the member's first record is %d, want %d", got, transactionStart)
		}
	})
}

func TestResetIsReportedAndCommittedOnceTheLastStableOffsetIsKnown(t *testing.T) {
	for _, outage := range []time.Duration{4 * time.Second, time.Minute} {
		membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
			began := time.Now()
			onStableListing(kafka, func() bool { return time.Since(began) < outage })
			m := startOutOfRange(t, kafka, 1, beforeLog)
			time.Sleep(3 * time.Minute)
			gaps := gapsOf(m)
			if want := highWatermark - beforeLog; len(gaps) != 1 || gaps[0].Records != want {
				t.Errorf("after an outage of %s, got the gaps %v, want one of %d records", outage, gaps, want)
			}
			if got := kafka.Committed("g", "t")[0]; got != highWatermark {
				t.Errorf("after an outage of %s, got the commit %d, want %d", outage, got, highWatermark)
			}
		})
	}
}

func TestResetFromPastTheLogIsReportedWithoutTheLastStableOffset(t *testing.T) {
	membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
		began := time.Now()
		onStableListing(kafka, func() bool { return time.Since(began) < 4*time.Second })
		m := startOutOfRange(t, kafka, 1, pastTheLog)
		time.Sleep(time.Minute)
		gaps := gapsOf(m)
		if want := pastTheLog - highWatermark; len(gaps) != 1 || gaps[0].Records != want {
			t.Errorf("got the gaps %v, want one of %d records", gaps, want)
		}
	})
}

func gapsOf(m *membertest.Member) []member.Event {
	return slices.DeleteFunc(m.Events(), func(e member.Event) bool { return e.Kind != member.EventOutOfRange })
}

func TestResetListsTheLastStableOffsetsOfALeaderAtOnce(t *testing.T) {
	membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
		var requests atomic.Int32
		onStableListing(kafka, func() bool {
			requests.Add(1)
			return false
		})
		startOutOfRange(t, kafka, 20, beforeLog).WaitCommitted()
		brokers := len(kafka.Fake().ListenAddrs())
		if got := int(requests.Load()); got == 0 || got > 2*brokers { // WaitCommitted lists them too
			t.Errorf("got %d requests, want some, and at most two for each of %d brokers", got, brokers)
		}
	})
}
