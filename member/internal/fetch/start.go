package fetch

import "github.com/twmb/franz-go/pkg/kgo"

// Withheld returns the start offset with which kgo does not fetch a partition until StartLate or Seek. The next poll
// returns one error for the partition (TestKgoWithholdsAPartitionUntilSetOffsets).
func Withheld() kgo.Offset { return kgo.NewOffset().AtCommitted() }

// StartLate calls place between two polls. If that returns true, kgo starts the partition at the returned offset.
func (f *Fetcher) StartLate(p Partition, place func() (kgo.EpochOffset, bool)) {
	f.polls.between(func() {
		if offset, ok := place(); ok {
			tp := p.ID()
			f.cfg.Client.SetOffsets(map[string]map[int32]kgo.EpochOffset{tp.Topic: {tp.Partition: offset}})
		}
	})
}
