package handover

import (
	"fmt"
	"strings"
	"testing"

	"github.com/groupkit/groupkit/internal/memberbytes"
)

func TestTraitsAreSentEvenIfTheRefusedPartitionsDoNotFit(t *testing.T) {
	refused := make(map[string][]int32)
	for n := range int32(200) {
		refused[strings.Repeat("x", 40)+fmt.Sprint(n)] = []int32{n}
	}
	h := newRig(0, memberbytes.Traits{})
	h.refused = refused
	sent := &h.seen
	label := func(size int) map[string]string { return map[string]string{"big": strings.Repeat("y", size)} }

	if err := h.SetTraits(memberbytes.Traits{Draining: true, Labels: label(15_800)}); err != nil || !sent.Draining || len(sent.Labels) != 1 {
		t.Errorf("got %v, draining %t and %d labels; want nil, true and 1", err, sent.Draining, len(sent.Labels))
	}
	if err := h.SetTraits(memberbytes.Traits{Capacity: 2}); err != nil || sent.Capacity != 2 || len(sent.Refused) != 200 {
		t.Errorf("got %v, capacity %v and %d refused topics; want nil, 2 and 200", err, sent.Capacity, len(sent.Refused))
	}
	err := h.SetTraits(memberbytes.Traits{Labels: label(17_000)})
	if h.RefusedChanged(true); err == nil || sent.Capacity != 2 {
		t.Errorf("got %v and capacity %v after oversized traits, want an error and the previous 2", err, sent.Capacity)
	}
}

func TestTheUserMayReuseTheLabelMap(t *testing.T) {
	traits := memberbytes.Traits{Labels: map[string]string{"zone": "a"}}
	h := newRig(0, traits)
	sent := &h.seen
	for _, next := range []string{"b", "c"} {
		want := traits.Labels["zone"]
		traits.Labels["zone"] = next
		if h.RefusedChanged(true); sent.Labels["zone"] != want {
			t.Errorf("got zone %q, want %q", sent.Labels["zone"], want)
		}
		if err := h.SetTraits(traits); err != nil {
			t.Fatal(err)
		}
	}
}
