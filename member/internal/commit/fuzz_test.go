package commit

import (
	"log/slog"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/internal/memberbytes"
)

// Whatever metadata is stored, the member's own recommit of it is no bypass, and a commit by kgo is one.
func FuzzBypassWatch(f *testing.F) {
	f.Add("billing-01234567-89ab-cdef-0123-456789abcdef", "other groupkit.fence=7 groupkit.owner=9 groupkit.partitions=2")
	f.Add("4L6g3nShT-eMCtK--X86sw", "written by another client")
	f.Fuzz(func(t *testing.T, member, stored string) {
		bypasses := func(metadata ...string) bool {
			topic := kmsg.OffsetCommitRequestTopic{Topic: "t"}
			for i, m := range metadata {
				topic.Partitions = append(topic.Partitions, kmsg.OffsetCommitRequestTopicPartition{Partition: int32(i), Metadata: &m})
			}
			watch := &BypassWatch{Group: "g", Logger: slog.New(slog.DiscardHandler)}
			watch.Observe(&kmsg.OffsetCommitRequest{Group: "g", MemberID: member, Topics: []kmsg.OffsetCommitRequestTopic{topic}})
			return watch.recent()
		}
		if memberbytes.HasNotes(member) {
			t.Skip("the client ID contains a note")
		}
		own := memberbytes.RestoreNotes(member, stored, 8)
		if bypasses(own) {
			t.Errorf("got a bypass for the metadata %q of member %q, want none", own, member)
		}
		if !bypasses(own, member) {
			t.Errorf("got no bypass for kgo's metadata %q, want one", member)
		}
		if !memberbytes.HasNotes(stored) && !bypasses(stored) {
			t.Errorf("got no bypass for the metadata %q without notes, want one", stored)
		}
	})
}
