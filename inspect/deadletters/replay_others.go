package deadletters

import (
	"context"
	"encoding/json"
	"errors"
	"math"
	"regexp"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/groupkit/groupkit/inspect"
	"github.com/groupkit/groupkit/inspect/internal/exchange"
)

// CodeSentBefore means that another replay has already sent some of the same records.
const CodeSentBefore inspect.Code = "SENT_BEFORE"

// mostNoted bounds what is noted of a request, in bytes. Brokers take 4096 by default.
const mostNoted = 2000

// noted is what a replay commits beside its offsets, so that others can tell what it has sent.
type noted struct {
	Run string `json:"run"` // tells it from others of the same request
	// Filter and MaxReplays are those of its request. Filter is nil if it was too long.
	Filter     *Filter `json:"filter,omitempty"`
	MaxReplays int64   `json:"maxReplays,omitempty"`
}

func (n noted) String() string {
	text, _ := json.Marshal(n) // of texts, numbers and times that were parsed
	if len(text) > mostNoted {
		text, _ = json.Marshal(noted{Run: n.Run})
	}
	return string(text)
}

// otherReplays returns a function that reports whether a letter was sent by a replay of another
// request. If it is not known which letters one chose, it is taken to have sent all.
func (t *Topic) otherReplays(ctx context.Context, own string) (func(Letter) bool, error) {
	admin := kadm.NewClient(t.client)
	listed, err := exchange.Await(ctx, func() (kadm.ListedGroups, error) { return admin.ListGroups(ctx) })
	if err != nil {
		return func(Letter) bool { return false }, err
	}
	groups := slices.DeleteFunc(listed.Groups(), func(group string) bool { return group == own || progressOf(group) != t.name })
	if len(groups) == 0 {
		return func(Letter) bool { return false }, nil
	}
	fetched, err := exchange.Await(ctx, func() (kadm.FetchOffsetsResponses, error) { return admin.FetchManyOffsets(ctx, groups...), nil })
	sent := map[int32][]func(Letter) bool{}
	for _, of := range fetched {
		err = errors.Join(err, of.Err)
		of.Fetched.Each(func(r kadm.OffsetResponse) {
			err = errors.Join(err, r.Err)
			if r.Topic != t.name || r.At <= 0 || r.Err != nil {
				return
			}
			var n noted
			if json.Unmarshal([]byte(r.Metadata), &n) != nil || n.Filter == nil {
				n.Filter, n.MaxReplays = &Filter{}, math.MaxInt64
			}
			matches := n.Filter.matcher()
			sent[r.Partition] = append(sent[r.Partition], func(l Letter) bool {
				return l.Offset < r.At && l.Replays < n.MaxReplays && matches(l)
			})
		})
	}
	return func(l Letter) bool {
		return slices.ContainsFunc(sent[l.Partition], func(has func(Letter) bool) bool { return has(l) })
	}, err
}

var progressName = regexp.MustCompile(`^(.+)\.replay-[0-9a-f]{12}$`)

// progressOf returns the topic of whose replay a group could have the progress, or nothing.
func progressOf(group string) string {
	if found := progressName.FindStringSubmatch(group); found != nil {
		return found[1]
	}
	return ""
}

// IsProgress reports whether a group exists only to store the progress of a replay
// ([Replay].Progress). Such a group shows lag whenever there are new dead-letter records, which is
// harmless.
func IsProgress(group inspect.Group) bool {
	topic := progressOf(group.Group)
	return topic != "" && len(group.Members) == 0 &&
		(group.Lag == nil || !slices.ContainsFunc(group.Lag.Partitions, func(p inspect.PartitionLag) bool { return p.Topic != topic }))
}
