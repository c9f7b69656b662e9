package classic

import (
	"context"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/internal/kgox"
	"github.com/groupkit/groupkit/internal/memberbytes"
	"github.com/groupkit/groupkit/member/internal/request"
	"github.com/groupkit/groupkit/member/internal/xsync"
)

// An empty group that is joined with the other protocol is replaced by a new one, whose generations
// restart at 1 (GroupMetadataManager.maybeDeleteEmptyClassicGroup and maybeDeleteEmptyConsumerGroup).
// Only its offsets survive. So the metadata of each commit carries a number that no fencing token so
// far exceeds, and a leader reads all of them before its term begins.

// issueToken sets the fencing token of t, and has the Owner store it. If the coordinator rejects the
// request for the offsets, the token stays the generation.
func (g *Group) issueToken(t *term, client *kgo.Client, s kgox.Settings, blocked func()) (retry func()) {
	// The timeout doubles, because a retry is useless against a coordinator that is slow in everything.
	for timeout := s.Session / 3; t.Context().Err() == nil; timeout *= 2 {
		ctx, cancel := context.WithTimeout(t.Context(), timeout)
		commits, err := request.Commits(ctx, client, s.Group, nil)
		done := request.IsFatal(err) || err == nil && g.setToken(ctx, t, client, commits)
		cancel()
		if done {
			break
		}
		xsync.Sleep(t.Context(), s.Heartbeat/10)
	}
	t.hasMember = nil
	if g.cfg.Owner == nil {
		return nil
	}
	return g.cfg.Owner.StoreToken(t.Term, func() (int32, []assign.TopicPartitions) {
		r := g.lastAdopted()
		if r == nil || r.Info().LeaderID != t.Info().Member {
			return -1, nil // another assignment is about to follow
		}
		return r.Info().Generation, r.Sent().Assignment[t.Info().Member]
	}, blocked)
}

// setToken sets the token of t from the group's commits. It reports false if the coordinator did not
// confirm a token other than the generation.
func (g *Group) setToken(ctx context.Context, t *term, client *kgo.Client, commits []request.Commit) bool {
	began := t.Info().Generation
	next := func() int64 {
		_, now := client.GroupMetadata()
		latest := g.lastAdopted()
		return nextToken(began, max(now, began), func(id string) bool {
			return t.hasMember(id) || latest != nil && latest.HasMember(id)
		}, commits)
	}
	if next() == int64(began) {
		return true
	}
	// An evicted member also reads commits of future generations. Its later commits would spread the
	// raised token, which falls back to the generation once another client erases it.
	if t.Check(ctx) != nil {
		return false
	}
	t.SetToken(next())
	return true
}

// nextToken returns the token of a term that began in the given generation. The group was replaced if a
// stored number belongs to a future generation, or to the current one but was written by a non-member.
// The token then counts on from the highest stored number.
func nextToken(began, current int32, isMember func(id string) bool, commits []request.Commit) int64 {
	var highest int64
	replaced := false
	for _, c := range commits {
		writer, number := memberbytes.ReadFence(c.Metadata)
		highest = max(highest, number)
		replaced = replaced || number > int64(current) || number == int64(current) && !isMember(writer)
	}
	if !replaced {
		return int64(began)
	}
	return highest + int64(began)
}
