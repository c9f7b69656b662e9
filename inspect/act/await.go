package act

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/groupkit/groupkit/inspect"
	"github.com/groupkit/groupkit/internal/xtime"
)

// AwaitEmpty waits until a group has no members, polling once a second. The optional callback
// waiting receives the remaining members, initially and whenever they change. A stopped static
// member remains until its session times out or it is removed.
//
// If ctx is done first, AwaitEmpty returns an error with [CodeGroupNotEmpty] that names the
// members, or the reason why the group could not be described.
//
// It requires DESCRIBE on the group and its topics.
func (a *Actor) AwaitEmpty(ctx context.Context, group string, waiting func([]inspect.Member)) error {
	var left []inspect.Member
	var last inspect.Group
	for {
		answer, err := a.in.DescribeGroups(ctx, inspect.GroupDetails{}, group)
		switch {
		case err == nil && len(answer.Data) > 0 && answer.Data[0].Members != nil:
			last = answer.Data[0]
			if len(last.Members) == 0 {
				return nil
			}
			if waiting != nil && !slices.EqualFunc(left, last.Members, func(a, b inspect.Member) bool { return a.ID == b.ID }) {
				waiting(last.Members)
			}
			left = last.Members
		case err == nil && len(answer.Errors) == 1 && answer.Errors[0].Code == inspect.CodeGroupNotFound:
			return nil
		case err == nil:
			err = answer.Err()
		}
		if !xtime.Sleep(ctx, time.Second) {
			if len(left) > 0 {
				return a.notEmpty(last, "wait any longer", left)
			}
			return cmp.Or(err, ctx.Err())
		}
	}
}
