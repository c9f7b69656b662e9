package kgox

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// Relied on by PartsOf. See contract_group_test.go.
func TestKgoOffsetsShowTheirPartsByJSONAndComparison(t *testing.T) {
	for offset, want := range map[kgo.Offset]OffsetParts{
		kgo.NewOffset().AtStart():            {At: AtStart},
		kgo.NewOffset().AtEnd():              {At: AtEnd},
		kgo.NewOffset().AtEnd().Relative(-5): {At: AtEnd, Relative: -5},
		kgo.NewOffset().At(7):                {At: 7},
		kgo.NewOffset().AfterMilli(7):        {At: 7, ByTime: true},
		kgo.NoResetOffset().AtStart():        {At: AtStart, NoReset: true},
		kgo.NoResetOffset().AfterMilli(7):    {At: 7, ByTime: true, NoReset: true},
	} {
		if got := PartsOf(offset); got != want {
			t.Errorf("PartsOf(%v) = %+v, want %+v", offset, got, want)
		}
	}
	if got := PartsOf(kgo.RewindOffset(time.Minute)); !got.Rewinds || got.Lookback != "1m0s" {
		t.Errorf("got %+v for a RewindOffset, want it to rewind by 1m0s", got)
	}
}

// Each offset resolves as kgo documents it.
func TestResolve(t *testing.T) {
	log := Log{Start: 10, End: 30}
	for name, c := range map[string]struct {
		offset kgo.Offset
		since  int64 // the first offset since a timestamp
		want   int64 // -1 if only kgo can find it
	}{
		"start":                       {kgo.NewOffset().AtStart(), -1, 10},
		"after the start":             {kgo.NewOffset().AtStart().Relative(5), -1, 15},
		"end":                         {kgo.NewOffset().AtEnd(), -1, 30},
		"end, without a reset":        {kgo.NoResetOffset().AtEnd(), -1, 30},
		"before the end":              {kgo.NewOffset().AtEnd().Relative(-5), -1, 25},
		"before the end by too much":  {kgo.NewOffset().AtEnd().Relative(-50), -1, 10},
		"exact":                       {kgo.NewOffset().At(12), -1, 12},
		"exact, before the start":     {kgo.NewOffset().At(3), -1, 10},
		"exact, after the end":        {kgo.NewOffset().At(300), -1, 30},
		"time":                        {kgo.NewOffset().AfterMilli(20), 17, 17},
		"time, without a reset":       {kgo.NoResetOffset().AfterMilli(20), 17, 17},
		"time, after all records":     {kgo.NewOffset().AfterMilli(20), -1, 30},
		"rewind, nothing consumed":    {kgo.RewindOffset(time.Minute), -1, 10},
		"some time before the newest": {kgo.LookbackOffset(time.Minute), -1, -1},
		"committed":                   {kgo.NewOffset().AtCommitted(), -1, -1},
	} {
		got, known := PartsOf(c.offset).Resolve(log, c.since)
		if !known {
			got = -1
		}
		if got != c.want {
			t.Errorf("%s: got %d, want %d", name, got, c.want)
		}
		wantLogStart := name == "start" || name == "rewind, nothing consumed"
		if got := PartsOf(c.offset).IsLogStart(); got != wantLogStart {
			t.Errorf("%s: got IsLogStart() = %t, want %t", name, got, wantLogStart)
		}
	}
	if !PartsOf(kgo.NoResetOffset().AtStart()).NoReset || PartsOf(kgo.NewOffset().AtStart()).NoReset {
		t.Error("got the wrong NoReset, want it only for kgo.NoResetOffset")
	}
}
