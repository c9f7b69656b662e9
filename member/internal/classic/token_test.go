package classic

import (
	"testing"

	"github.com/groupkit/groupkit/internal/memberbytes"
	"github.com/groupkit/groupkit/member/internal/request"
)

func TestTheNextTokenExceedsAllStoredOnes(t *testing.T) {
	const fence = " groupkit.fence="
	for name, c := range map[string]struct {
		began, current int32
		metadata       []string
		want           int64
	}{
		"no commits":                      {5, 5, nil, 5},
		"same group":                      {5, 5, []string{"a" + fence + "3", "gone" + fence + "4"}, 5},
		"commit in this generation":       {5, 5, []string{"a" + fence + "5"}, 5},
		"later rebalances":                {5, 7, []string{"b" + fence + "7"}, 5},
		"replaced group":                  {1, 1, []string{"gone" + fence + "57"}, 58},
		"replaced in the same generation": {1, 1, []string{"gone" + fence + "1"}, 2},
		"replaced, and rebalanced since":  {1, 3, []string{"gone" + fence + "2"}, 3},
		"second term after replacement":   {3, 3, []string{"a" + fence + "58", "a" + fence + "57"}, 61},
		"generation has caught up":        {100, 100, []string{"a" + fence + "99"}, 100},
		"metadata without a token":        {5, 5, []string{"kgo-0a1b2c"}, 5},
		"further entries":                 {1, 1, []string{"gone" + fence + "57 groupkit.partitions=8"}, 58},
		"malformed":                       {5, 5, []string{fence, fence + "x", "a" + fence + "-7", "a" + fence + "9223372036854775807", "a" + fence + "99999999999999999999"}, 5},
	} {
		commits := []request.Commit{{}}
		for _, metadata := range c.metadata {
			commits = append(commits, request.Commit{Metadata: memberbytes.OffsetMetadata(metadata)})
		}
		if got := nextToken(0, c.began, c.current, func(id string) bool { return id == "a" || id == "b" }, commits); got != c.want {
			t.Errorf("%s: got %d, want %d", name, got, c.want)
		}
	}
}

func TestTokenCountsFromItsBase(t *testing.T) {
	const base, began, current = 1000, 5, 7
	for metadata, want := range map[memberbytes.OffsetMetadata]int64{
		"gone groupkit.fence=1004": 1005, // an earlier generation
		"a groupkit.fence=1007":    1005, // a follower has stored the announced base
		"gone groupkit.fence=1005": 1010,
		"a groupkit.fence=1008":    1013,
	} {
		commits := []request.Commit{{Metadata: metadata}}
		if got := nextToken(base, began, current, func(id string) bool { return id == "a" }, commits); got != want {
			t.Errorf("%s: got %d, want %d", metadata, got, want)
		}
	}
}
