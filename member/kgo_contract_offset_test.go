package member

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// Relied on by originOf. See kgo_contract_test.go.
func TestKgoOffsetsShowTheirPartsByJSONAndComparison(t *testing.T) {
	for offset, want := range map[kgo.Offset]origin{
		kgo.NewOffset().AtStart():            {At: atStart},
		kgo.NewOffset().AtEnd():              {At: atEnd},
		kgo.NewOffset().AtEnd().Relative(-5): {At: atEnd, Relative: -5},
		kgo.NewOffset().At(7):                {At: 7},
		kgo.NewOffset().AfterMilli(7):        {At: 7, byTime: true},
		kgo.NoResetOffset().AtStart():        {At: atStart, noReset: true},
		kgo.NoResetOffset().AfterMilli(7):    {At: 7, byTime: true, noReset: true},
	} {
		if got := originOf(offset); got != want {
			t.Errorf("originOf(%v) = %+v, want %+v", offset, got, want)
		}
	}
	if got := originOf(kgo.RewindOffset(time.Minute)); !got.rewinds || got.Lookback != "1m0s" {
		t.Errorf("got %+v for a RewindOffset, want it to rewind by 1m0s", got)
	}
}
