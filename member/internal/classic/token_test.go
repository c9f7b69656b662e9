package classic

import (
	"testing"

	"github.com/groupkit/groupkit/internal/memberbytes"
	"github.com/groupkit/groupkit/member/internal/request"
)

func TestTheNextTokenExceedsAllStoredOnes(t *testing.T) {
	const note = memberbytes.FenceNote
	for name, c := range map[string]struct {
		began, current int32
		metadata       []string
		want           int64
	}{
		"no commits":                      {5, 5, nil, 5},
		"same group":                      {5, 5, []string{"a" + note + "3", "gone" + note + "4"}, 5},
		"commit in this generation":       {5, 5, []string{"a" + note + "5"}, 5},
		"later rebalances":                {5, 7, []string{"b" + note + "7"}, 5},
		"replaced group":                  {1, 1, []string{"gone" + note + "57"}, 58},
		"replaced in the same generation": {1, 1, []string{"gone" + note + "1"}, 2},
		"replaced, and rebalanced since":  {1, 3, []string{"gone" + note + "2"}, 3},
		"second term after replacement":   {3, 3, []string{"a" + note + "58", "a" + note + "57"}, 61},
		"generation has caught up":        {100, 100, []string{"a" + note + "99"}, 100},
		"metadata of 153a1e2 and of kgo":  {5, 5, []string{"kgo-0a1b2c"}, 5},
		"further notes":                   {1, 1, []string{"gone" + note + "57" + memberbytes.PartitionsNote + "8"}, 58},
		"malformed":                       {5, 5, []string{note, note + "x", "a" + note + "-7", "a" + note + "9223372036854775807", "a" + note + "99999999999999999999"}, 5},
	} {
		commits := []request.Commit{{}}
		for _, metadata := range c.metadata {
			commits = append(commits, request.Commit{Metadata: metadata})
		}
		if got := nextToken(c.began, c.current, func(id string) bool { return id == "a" || id == "b" }, commits); got != c.want {
			t.Errorf("%s: got %d, want %d", name, got, c.want)
		}
	}
}
