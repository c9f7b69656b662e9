package autobalance

import (
	"fmt"
	"math"
	"testing"
	"time"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/internal/memberbytes"
)

// Two members keep up with a load of 1.5 members, but cannot commit for 15 minutes.
func TestScaleIgnoresTheLagOfFailedCommits(t *testing.T) {
	const partitions, rate, outageStart, outageEnd = 30, 10, 300, 1200
	g := assign.Group{Topics: []assign.Topic{{Name: "t", Partitions: partitions}}, Members: []assign.Member{{ID: "m0"}, {ID: "m1"}}}
	p := New(time.Second)
	s := &Scaler{Concurrency: 1}
	read := func(second, committedAt int64) Scale {
		load := memberbytes.Load{At: scaleEpoch.Add(time.Duration(committedAt) * time.Second), Cost: 0.005, Slots: 1, Limit: memberbytes.KnownLimit}
		samples := make([]Sample, partitions)
		for n := range samples {
			metadata := memberbytes.OffsetMetadata(fmt.Sprint("m", n%2)).WithFence(1).WithLoad(load).WithLoadContext(memberbytes.LoadContext{State: memberbytes.Running})
			samples[n] = Sample{End: rate * second, Committed: rate * committedAt, Metadata: metadata}
		}
		now := scaleEpoch.Add(time.Duration(second) * time.Second)
		p.Observe(now, Reading{"t": samples})
		s.Update(now, p, g)
		scale, _ := s.Scale()
		return scale
	}

	var got Scale
	for second := int64(0); second < outageEnd; second += 5 {
		if second > outageStart {
			p.CommitFailed()
		}
		got = read(second, min(second, outageStart))
	}
	if got.Needed != 2 || math.Abs(got.Work-1.5) > 0.05 {
		t.Errorf("got %+v while commits fail, want 2 members and work of 1.5", got)
	}

	for second := int64(outageEnd); second <= outageEnd+100; second += 5 {
		got = read(second, outageEnd)
	}
	if got.Work < 1.7 {
		t.Errorf("got %+v in a slow call after commits have recovered, want its backlog in the work", got)
	}
}
