package inspect

import "testing"

func TestShareKeyOfAGroupWithColons(t *testing.T) {
	key, problem := parseShareKey("team:eu:workers:orders:7")
	if problem != nil || key.group != "team:eu:workers" || key.topic != "orders" || key.partition != 7 {
		t.Errorf("got %+v and %v, want partition 7 of orders, for the group team:eu:workers", key, problem)
	}
}

// A key with a topic ID is hashed as it was given, except for the spelling of its partition.
func FuzzShareKey(f *testing.F) {
	f.Add("workers:4L6g3nShT-eMCtK--X86sw:1")
	f.Add("workers:orders:007")
	f.Fuzz(func(t *testing.T, text string) {
		key, problem := parseShareKey(text)
		if problem != nil {
			return
		}
		if key.group == "" || key.topic == "" || key.partition < 0 {
			t.Fatalf("got %+v, want a group, a topic and no negative partition", key)
		}
		if key.topicID == nil {
			return
		}
		written := ShareKey(key.group, *key.topicID, key.partition)
		if got, problem := parseShareKey(written); problem != nil || got.group != key.group || got.topic != key.topic || got.partition != key.partition {
			t.Errorf("got %+v, %v from %q, want %+v", got, problem, written, key)
		}
	})
}
