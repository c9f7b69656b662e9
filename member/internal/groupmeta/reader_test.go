package groupmeta

import (
	"bytes"
	"reflect"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/internal/memberbytes"
)

// assignedEarlier returns the assignments of a rebalance that gave list to member "m".
func assignedEarlier(list []assign.TopicPartitions, userData []byte) Assignments {
	return EncodeAssignments([]string{"m", "another"}, assign.Assignment{"m": list}, func(string) []byte { return userData })
}

// The fast path agrees with memberbytes.Subscription, whatever the reader has cached.
func FuzzSubscriptionReader(f *testing.F) {
	owned := []assign.TopicPartitions{{Topic: "a", Partitions: []int32{0, 2}}, {Topic: "b"}}
	f.Add(EncodeSubscription(custom, []string{"a", "b"}, owned, 7, memberbytes.TraitsPrefix))
	f.Add(EncodeSubscription(Sticky, nil, owned, 7, nil))
	f.Add([]byte{0, 0, 0, 0, 0, 1, 0x80, 0, 'a', 0, 0, 0, 0})
	f.Add([]byte{0, 0, 0, 0, 0, 0, 0, 0, 0, 0})
	f.Add(withLengths(0, 1, 30)[:50])
	f.Fuzz(func(t *testing.T, data []byte) {
		reader := NewReader(Assignments{})
		fast, owned, ok := reader.readPlain("m", data)
		if !ok {
			return
		}
		if again, ownedAgain, ok := reader.readPlain("m", data); !ok || !reflect.DeepEqual(again, fast) || !reflect.DeepEqual(ownedAgain, owned) {
			t.Fatalf("got %+v, %+v from the second read, want %+v, %+v", again, ownedAgain, fast, owned)
		}
		same := func(l, r assign.TopicPartitions) bool {
			return l.Topic == r.Topic && slices.Equal(l.Partitions, r.Partitions)
		}
		for _, previous := range [][]assign.TopicPartitions{owned, twoTopics()[:1], {{Topic: "b"}}} {
			again, ownedAgain, ok := NewReader(assignedEarlier(previous, data[:len(data)%3])).readPlain("m", data)
			if !ok || !reflect.DeepEqual(again, fast) || !slices.EqualFunc(owned, ownedAgain, same) {
				t.Fatalf("got %+v, %+v after assignment %v, want %+v, %+v", again, ownedAgain, previous, fast, owned)
			}
		}
		for _, tp := range owned {
			fast.OwnedPartitions = append(fast.OwnedPartitions, kmsg.ConsumerMemberMetadataOwnedPartition{Topic: tp.Topic, Partitions: tp.Partitions})
		}
		if slow, err := memberbytes.Subscription(data); err != nil || !bytes.Equal(fast.AppendTo(nil), slow.AppendTo(nil)) {
			t.Fatalf("got %+v, want %+v, %v as from the slow path", fast, slow, err)
		}
	})
}

func TestAnUnchangedAssignmentIsSharedInsteadOfDecoded(t *testing.T) {
	list := twoTopics()
	for _, userData := range [][]byte{nil, {}, []byte("reason")} {
		reader := NewReader(assignedEarlier(list, userData))
		for _, c := range []struct {
			id     string
			owned  []assign.TopicPartitions
			shared bool
		}{
			{"m", list, true},
			{"m", list[:1], false},
			{"m", list[1:], false},
			{"m", []assign.TopicPartitions{list[1], list[0]}, false},
			{"m", append(twoTopics(), assign.TopicPartitions{Topic: "c", Partitions: []int32{0}}), false},
			{"m", nil, false},
			{"another", list, false},
			{"stranger", list, false},
		} {
			data := EncodeSubscription(custom, []string{"a", "b"}, c.owned, 4, nil)
			got, err := reader.Member(custom, joined(c.id, data))
			want, _ := decode(custom, c.id, data)
			if shared := Identical(got.Owned, list); err != nil || !reflect.DeepEqual(got, want) || shared != c.shared {
				t.Errorf("got %+v, %v, shared %t; want %+v, shared %t", got, err, shared, want, c.shared)
			}
		}
	}
}

func TestCommonSubscriptionsTakeTheFastPath(t *testing.T) {
	for _, data := range [][]byte{
		EncodeSubscription(custom, []string{"a"}, twoTopics()[:1], 7, []byte("x")),
		EncodeSubscription(Sticky, []string{"a"}, nil, -1, nil),
		(&kmsg.ConsumerMemberMetadata{Version: 3, Topics: []string{"t"}, Rack: new("r1")}).AppendTo(nil),
		{0, 0, 0, 0, 0, 1, 0, 1, 't', 0, 0, 0, 0}, // version 0
	} {
		if _, _, ok := NewReader(Assignments{}).readPlain("m", data); !ok {
			t.Errorf("got the slow path for %x, want the fast one", data)
		}
	}
}

func TestAMemberIsReadIndependentlyOfThePreviousOne(t *testing.T) {
	owned := []assign.TopicPartitions{{Topic: "b", Partitions: []int32{1}}, {Topic: "a", Partitions: []int32{0}}}
	usual := EncodeSubscription(custom, []string{"b", "a", "b", "not/valid"}, owned, 1, nil)
	reader := NewReader(Assignments{})
	for i, data := range [][]byte{
		usual, usual,
		EncodeSubscription(custom, nil, nil, 1, nil),
		EncodeSubscription(custom, []string{"b", "a"}, owned[1:], 1, nil),
		usual[:12], usual,
		EncodeSubscription(custom, []string{"b", "a", "b", "not/valid", "c"}, owned, 1, nil),
		{0, 1, 2}, usual,
	} {
		got, err := reader.Member(custom, joined("m", data))
		want, wantErr := decode(custom, "m", data)
		if !reflect.DeepEqual(got, want) || (err == nil) != (wantErr == nil) {
			t.Errorf("member %d: got %+v, %v; want %+v, %v", i, got, err, want, wantErr)
		}
		if spare := cap(got.Topics) - len(got.Topics); err == nil && spare > 0 {
			t.Errorf("member %d: got a spare capacity of %d in its shared topics, want none", i, spare)
		}
	}
}
