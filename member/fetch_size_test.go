package member

import (
	"os"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestFetchSizesFollowTheLoad(t *testing.T) {
	const KiB, MiB = 1 << 10, 1 << 20
	initial := fetchSizes{8 * MiB, MiB}
	for name, c := range map[string]struct {
		load    fetchLoad
		userSet bool
		want    fetchSizes
	}{
		"live traffic":                {load: fetchLoad{read: KiB, decoded: 2 * KiB}, want: initial},
		"a backlog that is handled":   {load: fetchLoad{read: 8 * MiB, decoded: 9 * MiB}, want: fetchSizes{32 * MiB, MiB}},
		"small records":               {load: fetchLoad{read: 8 * MiB, decoded: 32 * MiB}, want: fetchSizes{10 * MiB, MiB}},
		"compression":                 {load: fetchLoad{read: 8 * MiB, decoded: 80 * MiB}, want: initial},
		"a slow link":                 {load: fetchLoad{read: 8 * MiB, decoded: 9 * MiB, slow: true}, want: initial},
		"handlers fall behind":        {load: fetchLoad{read: 8 * MiB, decoded: 10 * MiB, queued: 40 * MiB}, want: fetchSizes{8 * MiB, 64 * KiB}},
		"a batch has to fit":          {load: fetchLoad{read: 8 * MiB, decoded: 9 * MiB, queued: 70 * MiB, largestBatch: 100 * KiB}, want: fetchSizes{8 * MiB, 100*KiB + batchHeaderBytes}},
		"a batch is far too large":    {load: fetchLoad{read: 500 * KiB, queued: 70 * MiB, largestBatch: 500 * KiB}, want: fetchSizes{8 * MiB, 64 * KiB}},
		"one partition has a backlog": {load: fetchLoad{read: 64 * KiB, queued: 40 * MiB}, want: fetchSizes{8 * MiB, 128 * KiB}},
		"the user's total":            {load: fetchLoad{read: 8 * MiB, decoded: 9 * MiB}, userSet: true, want: initial},
		"the user's partition size":   {load: fetchLoad{queued: 40 * MiB}, userSet: true, want: initial},
	} {
		s := fetchSizer{initial: initial, current: fetchSizes{8 * MiB, 64 * KiB}, wasLarge: true, setsTotal: !c.userSet, setsPartition: !c.userSet}
		c.load.buffer, c.load.share = 64*MiB, 128*KiB
		if got := s.next(c.load); got != c.want {
			t.Errorf("%s: got %+v, want %+v", name, got, c.want)
		}
	}
}

func TestAFetchThatTimesOutResetsTheSizes(t *testing.T) {
	var got fetchSizes
	s := fetchSizer{initial: fetchSizes{8, 1}, current: fetchSizes{32, 1}, update: func(total, partition int32) { got = fetchSizes{total, partition} }}
	s.OnBrokerRead(kgo.BrokerMetadata{}, int16(kmsg.Fetch), 20, 0, 10*time.Second, os.ErrDeadlineExceeded)
	if got != s.initial {
		t.Errorf("got the sizes %+v, want %+v", got, s.initial)
	}
}
