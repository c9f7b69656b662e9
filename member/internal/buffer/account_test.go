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
