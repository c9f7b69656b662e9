package scenarios

import (
	"testing"

	"github.com/groupkit/groupkit/inspect"
	"github.com/groupkit/groupkit/inspect/watch"
)

func TestExceeds(t *testing.T) {
	lagging := func(n int64) inspect.PartitionLag { return inspect.PartitionLag{Lag: &n} }
	uncommitted := func(start, end int64) inspect.PartitionLag {
		return inspect.PartitionLag{Uncommitted: true, Start: &start, End: &end}
	}
	yes, no := new(true), new(false)
	for name, test := range map[string]struct {
		lag  *inspect.GroupLag
		want *bool
	}{
		"no lag is known":                       {nil, nil},
		"no partition is known":                 {&inspect.GroupLag{}, nil},
		"at the limit":                          {&inspect.GroupLag{Records: 10, Partitions: []inspect.PartitionLag{lagging(4), lagging(6)}}, no},
		"over the limit":                        {&inspect.GroupLag{Records: 11, Partitions: []inspect.PartitionLag{lagging(11)}}, yes},
		"a part is unknown":                     {&inspect.GroupLag{Records: 3, Partitions: []inspect.PartitionLag{lagging(3), {}}}, nil},
		"over the limit, and a part is unknown": {&inspect.GroupLag{Records: 11, Partitions: []inspect.PartitionLag{lagging(11), {}}}, yes},
		"no commit in an empty log":             {&inspect.GroupLag{Records: 10, Partitions: []inspect.PartitionLag{lagging(10), uncommitted(7, 7)}}, no},
		"no commit in a short log":              {&inspect.GroupLag{Records: 4, Partitions: []inspect.PartitionLag{lagging(4), uncommitted(7, 13)}}, no},
		"no commit in a longer log":             {&inspect.GroupLag{Records: 4, Partitions: []inspect.PartitionLag{lagging(4), uncommitted(7, 14)}}, nil},
		"no commit, and no ends":                {&inspect.GroupLag{Partitions: []inspect.PartitionLag{{Uncommitted: true}}}, nil},
	} {
		got := test.lag.Exceeds(10)
		if (got == nil) != (test.want == nil) || got != nil && *got != *test.want {
			t.Errorf("%s: %v, want %v", name, got, test.want)
		}
	}
}

func TestOlderIsUnknownWithoutPartitions(t *testing.T) {
	lag := inspect.GroupLag{Age: new(watch.Millis)}
	if got := lag.Older(0); got != nil {
		t.Errorf("got %t, want nil", *got)
	}
}
