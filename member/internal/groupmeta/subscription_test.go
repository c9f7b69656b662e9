package groupmeta

import (
	"bytes"
	"encoding/binary"
	"errors"
	"math"
	"reflect"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/internal/memberbytes"
)

// custom is a protocol name without a format of its own.
const custom = "balanced"

func joined(id string, metadata []byte) *kmsg.JoinGroupResponseMember {
	return &kmsg.JoinGroupResponseMember{MemberID: id, ProtocolMetadata: metadata}
}

// decode reads one member with a new Reader.
func decode(protocol, id string, metadata []byte) (assign.Member, error) {
	return NewReader(Assignments{}).Member(protocol, joined(id, metadata))
}

func twoTopics() []assign.TopicPartitions {
	return []assign.TopicPartitions{{Topic: "a", Partitions: []int32{0, 2}}, {Topic: "b", Partitions: []int32{1}}}
}

func TestSubscriptionsRoundTrip(t *testing.T) {
	traits := memberbytes.Traits{Capacity: 2.5, MaxPartitions: 40, MaxWeight: 1e6, Labels: map[string]string{"zone": "eu-1"}, Draining: true}
	userData, err := EncodeTraits(traits)
	if err != nil {
		t.Fatal(err)
	}
	plain := assign.Member{ID: "m", Topics: []string{"a", "b"}, Owned: twoTopics(), Generation: 7}
	full := plain
	full.Capacity, full.MaxPartitions, full.MaxWeight, full.Labels, full.Draining = 2.5, 40, 1e6, traits.Labels, true
	for protocol, want := range map[string]assign.Member{Sticky: plain, custom: full} {
		got, err := decode(protocol, "m", EncodeSubscription(protocol, []string{"b", "a", "b"}, twoTopics(), 7, userData))
		if err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("%s: got %+v, %v; want %+v", protocol, got, err, want)
		}
	}
}

// Java's StickyAssignor reads kgo's format.
func TestStickySubscriptionsEqualKgos(t *testing.T) {
	topics, current := []string{"a", "b"}, map[string][]int32{"b": {1}, "a": {0, 2}}
	got, want := EncodeSubscription(Sticky, topics, List(current), 7, nil), kgo.StickyBalancer().JoinGroupMetadata(topics, current, 7)
	if !bytes.Equal(got, want) {
		t.Errorf("got  % x\nwant % x", got, want)
	}
}

func TestCooperativeStickySubscriptionsDifferFromKgosOnlyInUserData(t *testing.T) {
	topics, current := []string{"a", "b"}, map[string][]int32{"b": {1}, "a": {0, 2}}
	var got, want kmsg.ConsumerMemberMetadata
	if err := errors.Join(
		got.ReadFrom(EncodeSubscription(CooperativeSticky, topics, List(current), 7, nil)),
		want.ReadFrom(kgo.CooperativeStickyBalancer().JoinGroupMetadata(topics, current, 7)),
	); err != nil {
		t.Fatal(err)
	}
	want.UserData = []byte{0, 0, 0, 7} // the generation, as Java's members send it
	if !reflect.DeepEqual(got, want) {
		t.Errorf("got  %+v\nwant %+v", got, want)
	}
}

func TestOtherClientsSubscriptionsAreRead(t *testing.T) {
	old := kmsg.ConsumerMemberMetadata{Topics: []string{"t"}, UserData: []byte("of another client")}
	mislabeled := old.AppendTo(nil)
	mislabeled[1] = 1 // some clients send version 1 without owned partitions
	future := (&kmsg.ConsumerMemberMetadata{Version: 3, Topics: []string{"t"}, Rack: new("r1")}).AppendTo(nil)
	future[1] = 9
	future = append(future, "the fields that version 9 adds"...)
	for name, c := range map[string]struct {
		data []byte
		rack string
	}{"version 0": {old.AppendTo(nil), ""}, "version 0 labeled as 1": {mislabeled, ""}, "future version": {future, "r1"}} {
		if m, err := decode(custom, "m", c.data); err != nil || !slices.Equal(m.Topics, []string{"t"}) || m.Rack != c.rack {
			t.Errorf("%s: got %+v, %v; want topic t and rack %q", name, m, err, c.rack)
		}
	}
}

func TestInvalidTopicNamesAreDropped(t *testing.T) {
	want := []string{"good.Topic_1-x", strings.Repeat("y", 249)}
	topics := append([]string{"", ".", "..", "a b", "né", "\xff\xfe", strings.Repeat("x", 250)}, want...)
	if m, err := decode(custom, "m", EncodeSubscription(custom, topics, nil, -1, nil)); err != nil || !slices.Equal(m.Topics, want) {
		t.Errorf("got %q, %v; want %q", m.Topics, err, want)
	}
}

// withLengths returns a subscription whose array lengths exceed its content.
func withLengths(topics, owned, partitions uint32) []byte {
	data := binary.BigEndian.AppendUint32([]byte{0, 3}, topics)
	if topics == 0 {
		data = binary.BigEndian.AppendUint32(data, math.MaxUint32) // no user data
		data = append(binary.BigEndian.AppendUint32(data, owned), 0, 1, 't')
		data = binary.BigEndian.AppendUint32(data, partitions)
	}
	return append(data, make([]byte, 100_000)...)
}

func TestMalformedSubscriptionsAreRejectedWithBoundedMemory(t *testing.T) {
	for name, data := range map[string][]byte{
		"empty":               nil,
		"one byte":            {0},
		"three bytes":         {1, 2, 3},
		"negative version":    append([]byte{0xff, 0xff}, make([]byte, 8)...),
		"many topics":         withLengths(60_000, 0, 0),
		"too many topics":     withLengths(math.MaxInt32, 0, 0),
		"many owned topics":   withLengths(0, 50_000, 0),
		"many partitions":     withLengths(0, 1, 90_000),
		"too many partitions": withLengths(0, 1, math.MaxInt32),
		"too large":           make([]byte, memberbytes.MaxSubscription+1),
	} {
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		_, err := decode(custom, "m", data)
		runtime.ReadMemStats(&after)
		if allocated := after.TotalAlloc - before.TotalAlloc; err == nil || allocated > 1_000_000 {
			t.Errorf("%s: got error %v and %d bytes allocated, want an error and at most 1 MB", name, err, allocated)
		}
	}
}

// Decoding leaves its input unchanged, and yields a member for which a plan can be computed.
func FuzzDecodeMember(f *testing.F) {
	for _, protocol := range []string{custom, Sticky} {
		f.Add(protocol == Sticky, EncodeSubscription(protocol, []string{"a", "b"}, twoTopics()[:1], 7, memberbytes.TraitsPrefix))
	}
	f.Add(false, []byte{1, 2, 3})
	f.Add(false, withLengths(0, 1, 30)[:50])
	f.Fuzz(func(t *testing.T, sticky bool, data []byte) {
		protocol := custom
		if sticky {
			protocol = Sticky
		}
		before := bytes.Clone(data)
		m, err := decode(protocol, "m", data)
		if !bytes.Equal(data, before) {
			t.Fatalf("the input became %x, want %x", data, before)
		}
		if err != nil {
			return
		}
		g := assign.Group{Members: []assign.Member{m}, Topics: []assign.Topic{{Name: "a", Partitions: 3}}}
		if err := g.Check(); err != nil {
			t.Fatal(err)
		}
		if err := assign.Validate(g, assign.Keep(g)); err != nil {
			t.Fatal(err)
		}
	})
}
