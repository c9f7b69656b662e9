package commit

import (
	"errors"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/internal/kgox"
)

// A fakePartition is t[0].
type fakePartition struct {
	Partition
	offsets Offsets
}

func (p *fakePartition) ID() kgox.TopicPartition        { return kgox.TP("t", 0) }
func (p *fakePartition) Offsets() Offsets               { return p.offsets }
func (p *fakePartition) SetCommitted(o kgo.EpochOffset) { p.offsets.Committed = o }
func (p *fakePartition) SetUnknown(unknown bool)        { p.offsets.Unknown = unknown }

func TestAFailedCommitStaysPendingUnlessTheTopicIsUnknown(t *testing.T) {
	for code, want := range map[int16]bool{0: false, kerr.RebalanceInProgress.Code: true, kerr.UnknownTopicOrPartition.Code: false, kerr.UnknownTopicID.Code: false} {
		position := kgo.EpochOffset{Offset: 10} // below the committed offset, as after a log truncation
		p := &fakePartition{offsets: Offsets{Position: position, Committed: kgo.EpochOffset{Offset: 20}}}
		err := applyResponse([]Partition{p}, map[string]map[int32]kgo.EpochOffset{"t": {0: position}}, new(kmsg.OffsetCommitRequest),
			&kmsg.OffsetCommitResponse{Topics: []kmsg.OffsetCommitResponseTopic{{Topic: "t", Partitions: []kmsg.OffsetCommitResponseTopicPartition{{ErrorCode: code}}}}})
		if _, got := pending(p); got != want || !errors.Is(err, kerr.ErrorForCode(code)) {
			t.Errorf("got %v and pending %t, want %v and %t", err, got, kerr.ErrorForCode(code), want)
		}
	}
}
