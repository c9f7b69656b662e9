package buffer

import (
	"testing"
	"testing/synctest"
	"time"
)

// overfull returns a buffer with shares of 1 MiB, which a slow partition has filled twice over.
func overfull() *Buffer {
	b := New(64 * MiB)
	b.Divide(64)
	receive(new(b.NewAccount()), delivery{bytes: 128 * MiB})
	return b
}

// handling returns an empty account whose handler takes that many bytes while a paused partition resumes.
func handling(b *Buffer, bytes int64) *Account {
	a := new(b.NewAccount())
	records := receive(a, delivery{bytes: bytes})
	time.Sleep(resumeTime)
	records.Drop(1)
	return a
}

func TestLoanCoversAPause(t *testing.T) {
	for name, c := range map[string]struct {
		handled int64
		blocked bool
		want    int64
	}{
		"a slow handler":      {handled: KiB, want: MiB},
		"a fast handler":      {handled: 3 * MiB, want: 3 * MiB},
		"a very fast handler": {handled: 300 * MiB, want: 9 * MiB},
		"blocked records":     {handled: 3 * MiB, blocked: true, want: MiB},
	} {
		synctest.Test(t, func(t *testing.T) {
			a := handling(overfull(), c.handled)
			if got := a.Room(c.blocked); got != c.want {
				t.Errorf("%s: got room for %d bytes, want %d", name, got, c.want)
			}
			a.Allocate(1, c.want, nil)
			atLimit := a.IsFull(c.blocked)
			a.Allocate(1, 1, nil)
			if above := a.IsFull(c.blocked); atLimit || !above {
				t.Errorf("%s: got full %t at %d bytes and %t above, want false and true", name, atLimit, c.want, above)
			}
		})
	}
}

func TestLoanRemainsAvailableAfterAnotherPartitionOvershoots(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := overfull()
		receive(handling(b, 30*MiB), delivery{bytes: 30 * MiB})
		if got := handling(b, 30*MiB).Room(false); got != 5*MiB {
			t.Errorf("got room for %d bytes, want a share and a quarter of the loans", got)
		}
	})
}

func TestLoansOfHungHandlersCountUntilTheyAreFreed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := overfull()
		var held []*Allocation
		var beyondShares int64
		for range 20 {
			a := handling(b, 30*MiB)
			held = append(held, receive(a, delivery{bytes: a.Room(false)}))
			beyondShares += a.bytes - b.Share()
			time.Sleep(time.Hour)
			held = append(held, receive(a, delivery{bytes: 1})) // which shows that the handler is slow
		}
		if beyondShares > 16*MiB {
			t.Errorf("got loans of %d bytes, want at most a quarter of the buffer", beyondShares)
		}
		for _, records := range held {
			records.Drop(1)
		}
		if got := b.lent.Load(); got != 0 {
			t.Errorf("got loans of %d bytes after all were freed, want 0", got)
		}
	})
}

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
