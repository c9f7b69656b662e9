package buffer

import "testing"

func TestCollectingLeavesRoomInALargeShare(t *testing.T) {
	for partitions, want := range map[int]int64{1: 32, 2: 16, 6: 8, 16: 4} {
		b := New(64)
		b.Divide(partitions)
		account := b.NewAccount()
		for account.MayCollect() {
			account.Allocate(1, 1, nil)
		}
		if account.bytes != want {
			t.Errorf("%d partitions: got %d collected bytes, want %d", partitions, account.bytes, want)
		}
	}
}

func TestCopyingBeginsWhenResponsesWasteMemory(t *testing.T) {
	for name, c := range map[string]struct {
		response, needed int64
		want             bool
	}{
		"a small response":   {32, 1, false},
		"mostly waste":       {33, 16, true},
		"mostly needed":      {80, 64, false},
		"needed, but a risk": {97, 97, true},
	} {
		b := New(64)
		account := b.NewAccount()
		for range 2 { // the first leaves nothing behind
			response := b.NewResponse()
			records := account.Allocate(1, c.needed, response)
			response.Done(c.response)
			if got := b.NewResponse().Crowded(); got != c.want {
				t.Errorf("%s: got crowded %t, want %t", name, got, c.want)
			}
			records.Drop(1)
		}
	}
}

func TestCopyingBeginsLaterWhileRecordsArePending(t *testing.T) {
	b := New(64)
	b.FollowDemand(true)
	account := b.NewAccount()
	response := b.NewResponse()
	records := account.Allocate(1, 16, response)
	response.Done(48)
	queued := b.isCrowded()
	records.handle(1)
	if pending := b.isCrowded(); !queued || pending {
		t.Errorf("got crowded %t with queued and %t with pending records, want true and false", queued, pending)
	}
}
