package consume

import (
	"errors"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/groupkit/groupkit/member/internal/fetch"
	"github.com/groupkit/groupkit/member/internal/lifecycle"
)

func TestFetchStateShowsThatAPartitionLeftItsStart(t *testing.T) {
	for name, c := range map[string]struct {
		change        func(buffered)
		open, atStart bool
	}{
		"new":      {func(buffered) {}, true, true},
		"polled":   {func(q buffered) { q.push(polled(0, 1)) }, true, false},
		"moved":    {func(q buffered) { q.moveTo(0) }, true, false},
		"released": {func(q buffered) { q.setPhase(released, lifecycle.ErrRevoked) }, false, true},
	} {
		q := newQueue(1 << 20)
		c.change(q)
		q.WithCursor(func(_ *fetch.Cursor, got fetch.State) {
			if got.Open != c.open || got.AtStart != c.atStart {
				t.Errorf("%s: got %+v, want Open %t and AtStart %t", name, got, c.open, c.atStart)
			}
		})
	}
}

func TestVerifyRejectsRecordsOfAnotherTopicID(t *testing.T) {
	q := newQueue(1 << 20)
	for _, c := range []struct {
		topicID byte
		records int
		err     error
	}{{1, 3, nil}, {0, 3, nil}, {2, 0, kerr.UnknownTopicID}} {
		got := polled(2, 5)
		q.Verify(&got, [16]byte{c.topicID})
		if len(got.Records) != c.records || !errors.Is(got.Err, c.err) {
			t.Errorf("topic ID %d: got %d records and %v, want %d and %v", c.topicID, len(got.Records), got.Err, c.records, c.err)
		}
	}
}
