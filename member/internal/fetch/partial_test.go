package fetch

import (
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
)

func TestJoinMergesOnlyTheRecordsOfOnePartition(t *testing.T) {
	poll := func(topic string, partition int32, offsets ...int64) kgo.Fetches {
		p := kgo.FetchPartition{Partition: partition}
		for _, offset := range offsets {
			p.Records = append(p.Records, &kgo.Record{Topic: topic, Partition: partition, Offset: offset})
		}
		return kgo.Fetches{{Topics: []kgo.FetchTopic{{Topic: topic, Partitions: []kgo.FetchPartition{p}}}}}
	}
	for name, c := range map[string]struct {
		rest    kgo.Fetches
		fetches int
	}{
		"the same partition": {poll("t", 0, 6, 7), 1},
		"nothing":            {nil, 1},
		"a gap":              {poll("t", 0, 9), 2}, // which the cursor has to see
		"another partition":  {poll("t", 1, 6), 2},
		"another topic":      {poll("u", 0, 6), 2},
		"an error":           {kgo.NewErrFetch(kgo.ErrClientClosed), 2},
	} {
		first := poll("t", 0, 5)
		want := slices.Concat(first, c.rest).Records()
		if got := join(first, c.rest); len(got) != c.fetches || !slices.Equal(got.Records(), want) {
			t.Errorf("%s: got %v in %d fetches, want %v in %d", name, got.Records(), len(got), want, c.fetches)
		}
	}
}

func TestPartsOfAPollReportTheirErrorOnce(t *testing.T) {
	withFetcher(t, func(t *testing.T, f *Fetcher, p *fakePartition) {
		part := oneRecord()
		part[0].Topics[0].Partitions[0].Err = kerr.CorruptMessage
		if got := f.dispatch(slices.Concat(part, part), false).failures; len(got) != 1 || p.queued != 2 {
			t.Errorf("got the failures %v and %d records, want one and 2", got, p.queued)
		}
	})
}
