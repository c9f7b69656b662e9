package consume

import (
	"math"
	"testing"
)

func TestSlotsKeepAnyLimit(t *testing.T) {
	const wanted = 10
	for _, limit := range []int{1, 3, math.MaxInt} {
		var s slots
		s.setLimit(limit)
		for range 3 {
			taken := 0
			for range wanted {
				if s.tryTake() {
					taken++
				}
			}
			if want := min(limit, wanted); taken != want {
				t.Errorf("limit %d: got %d slots, want %d", limit, taken, want)
			}
			for range taken {
				s.give()
			}
		}
	}
}
