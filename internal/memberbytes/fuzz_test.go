package memberbytes

import (
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/internal/testutil/fuzztest"
)

// A pause request or response that is encoded again reads the same.
func FuzzPause(f *testing.F) {
	f.Add(PauseAnswer{Leader: "a", Paused: true}.Encode())
	f.Add(PauseAnswer{Leader: "a", Unable: []string{"b", "c"}}.Encode())
	f.Add(PauseNote{Able: PauseVersion, Asks: PauseVersion}.Encode())
	f.Add(AddAble(nil, 7))
	f.Fuzz(func(t *testing.T, data []byte) {
		if want := ParsePauseNote(data); ParsePauseNote(want.Encode()) != want {
			t.Errorf("got %+v after a round trip, want %+v", ParsePauseNote(want.Encode()), want)
		}
		var want PauseAnswer
		var ok bool
		fuzztest.Bounded(t, len(data), func() { want, ok = ParsePauseAnswer(data) })
		if !ok {
			return
		}
		if got, ok := ParsePauseAnswer(want.Encode()); !ok || got.Leader != want.Leader || got.Paused != want.Paused || !slices.Equal(got.Unable, want.Unable) {
			t.Errorf("got %+v, %t after a round trip, want %+v", got, ok, want)
		}
	})
}

// A live reset finds its own mark in any metadata, and does not lower the owner's token.
func FuzzMoved(f *testing.F) {
	f.Add("a groupkit.fence=7 groupkit.owner=9 groupkit.partitions=2", "ABCD2345")
	f.Add("a groupkit.moved=OLD", "NEW")
	f.Add("written by another client", "ABCD2345")
	f.Fuzz(func(t *testing.T, text, id string) {
		if strings.Contains(id, " ") {
			t.Skip("an ID has no spaces")
		}
		metadata := OffsetMetadata(text)
		marked := metadata.MarkMoved(id)
		if got := marked.Moved(); got != id {
			t.Errorf("got the ID %q from %q, want %q", got, marked, id)
		}
		if got, want := marked.Owner(), metadata.Owner(); got < want {
			t.Errorf("got the owner's token %d from %q, want at least %d", got, marked, want)
		}
	})
}

// Whatever replaces a header, the fields are in range and survive a round trip.
func FuzzReadReplay(f *testing.F) {
	valid := Replay{Count: 1, To: "orders-replay", Topic: "orders", Partition: 3, Offset: 70, Time: 1_700_000_000_000}
	for _, h := range valid.Headers() {
		f.Add(h.Key, h.Value)
	}
	f.Fuzz(func(t *testing.T, key string, value []byte) {
		want, _ := ReadReplay(append(valid.Headers(), kgo.RecordHeader{Key: key, Value: value}))
		if want.Count < 0 || want.Partition < -1 || want.Offset < -1 || want.Time < -1 {
			t.Errorf("got %+v, want all fields in range", want)
		}
		if got, _ := ReadReplay(want.Headers()); got != want {
			t.Errorf("got %+v after a round trip, want %+v", got, want)
		}
	})
}

// The length checks reject nothing that kmsg reads, and change no result.
func FuzzLengthChecks(f *testing.F) {
	partitions := []int32{0, 2}
	f.Add((&kmsg.ConsumerMemberMetadata{Version: 3, Topics: []string{"t"}, UserData: TraitsPrefix, OwnedPartitions: []kmsg.ConsumerMemberMetadataOwnedPartition{{Topic: "t", Partitions: partitions}}}).AppendTo(nil))
	f.Add((&kmsg.ConsumerMemberAssignment{Topics: []kmsg.ConsumerMemberAssignmentTopic{{Topic: "t", Partitions: partitions}}}).AppendTo(nil))
	f.Add((&kmsg.StickyMemberMetadata{Generation: 7, CurrentAssignment: []kmsg.StickyMemberMetadataCurrentAssignment{{Topic: "t", Partitions: partitions}}}).AppendTo(nil))
	f.Fuzz(func(t *testing.T, data []byte) {
		if want := kmsg.NewConsumerMemberMetadata(); want.ReadFrom(data) == nil && want.Version >= 0 {
			if got, err := Subscription(data); err != nil || !reflect.DeepEqual(got, want) {
				t.Errorf("got the subscription %+v, %v, want kmsg's %+v", got, err, want)
			}
		}
		if want := kmsg.NewConsumerMemberAssignment(); want.ReadFrom(data) == nil {
			if got, err := Assignment(data); err != nil || !reflect.DeepEqual(got, want) {
				t.Errorf("got the assignment %+v, %v, want kmsg's %+v", got, err, want)
			}
		}
		if want := kmsg.NewStickyMemberMetadata(); want.ReadFrom(data) == nil {
			if got, ok := Sticky(data); !ok || !reflect.DeepEqual(got, want) {
				t.Errorf("got the sticky data %+v, %t, want kmsg's %+v", got, ok, want)
			}
		}
	})
}
