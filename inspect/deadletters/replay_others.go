package deadletters

import (
	"context"
	"errors"
	"regexp"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/groupkit/groupkit/inspect"
	"github.com/groupkit/groupkit/inspect/internal/exchange"
)

// CodeSentBefore means that another replay has already sent some of the same records.
const CodeSentBefore inspect.Code = "SENT_BEFORE"

// otherReplays returns a predicate for the records that replays of other
// requests have sent. A replay with an unknown filter is assumed to match all
// records.
func (t *Topic) otherReplays(ctx context.Context, own string) (func(Record) bool, error) {
	admin := kadm.NewClient(t.client)
	listed, err := exchange.Await(ctx, func() (kadm.ListedGroups, error) { return admin.ListGroups(ctx) })
	if err != nil {
		return func(Record) bool { return false }, err
	}
	groups := slices.DeleteFunc(listed.Groups(), func(group string) bool { return group == own || progressOf(group) != t.name })
	if len(groups) == 0 {
		return func(Record) bool { return false }, nil
	}
	fetched, err := exchange.Await(ctx, func() (kadm.FetchOffsetsResponses, error) { return admin.FetchManyOffsets(ctx, groups...), nil })
	sent := map[int32][]func(Record) bool{}
	for _, response := range fetched {
		err = errors.Join(err, response.Err)
		response.Fetched.Each(func(r kadm.OffsetResponse) {
			err = errors.Join(err, r.Err)
			if r.Topic != t.name || r.At < 0 || r.Err != nil {
				return
			}
			p := progressFrom(r.At, r.Metadata)
			selected := func(Record) bool { return true }
			if p.filter != nil {
				matches := p.filter.matcher()
				selected = func(record Record) bool { return record.Replays < p.maxReplays && matches(record) }
			}
			sent[r.Partition] = append(sent[r.Partition], func(record Record) bool {
				if p.isAhead(record.Offset) {
					return true
				}
				return record.Offset < p.next && !slices.Contains(p.skipped, record.Offset) && selected(record)
			})
		})
	}
	return func(record Record) bool {
		return slices.ContainsFunc(sent[record.Partition], func(has func(Record) bool) bool { return has(record) })
	}, err
}

var progressName = regexp.MustCompile(`^(.+)\.replay-[0-9a-f]{12}$`)

// progressOf returns the topic in the name of a progress group, or "" for other
// names.
func progressOf(group string) string {
	if found := progressName.FindStringSubmatch(group); found != nil {
		return found[1]
	}
	return ""
}

// IsProgress reports whether a group is one that [Topic.Replay] created to store its position in a
// dead-letter topic; see [Replay.Progress]. Such a group shows lag whenever new dead-letter records
// arrive, so lag monitoring should ignore it.
func IsProgress(group inspect.Group) bool {
	topic := progressOf(group.Group)
	return topic != "" && len(group.Members) == 0 &&
		(group.Lag == nil || !slices.ContainsFunc(group.Lag.Partitions, func(p inspect.PartitionLag) bool { return p.Topic != topic }))
}
