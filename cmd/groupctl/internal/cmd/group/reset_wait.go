package group

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/groupkit/groupkit/cmd/groupctl/internal/output"
	"github.com/groupkit/groupkit/cmd/groupctl/internal/session"
	"github.com/groupkit/groupkit/inspect"
	"github.com/groupkit/groupkit/inspect/act"
)

func hasMembers(p inspect.Problem) bool { return p.Code == act.CodeGroupNotEmpty }

func inTransaction(p inspect.Problem) bool { return errors.Is(p, kerr.UnstableOffsetCommit) }

// isBusy reports whether waiting can resolve an error of a plan.
func isBusy(plan inspect.Answer[*act.Reset]) bool {
	return slices.ContainsFunc(plan.Errors, hasMembers) || slices.ContainsFunc(plan.Errors, inTransaction)
}

// awaitIdle waits until the group of a busy plan has no members and no open transaction, and returns
// a new plan.
func awaitIdle(ctx context.Context, s *session.Session, actor *act.Actor, group string, limit time.Duration, plan resetPlanner, reply inspect.Answer[*act.Reset]) (inspect.Answer[*act.Reset], error) {
	waiting, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	if slices.ContainsFunc(reply.Errors, hasMembers) {
		if err := actor.AwaitEmpty(waiting, group, func(left []inspect.Member) { sayWaiting(s, left) }); err != nil {
			return withError(reply, err)
		}
	}
	for first := true; ; first = false {
		planning, cancel := context.WithTimeout(ctx, s.Timeout())
		reply, err := plan(planning, actor)
		cancel()
		if !slices.ContainsFunc(reply.Errors, inTransaction) {
			return reply, err
		}
		if first {
			s.Say("waiting for an open transaction that holds offsets of the group")
		}
		select {
		case <-time.After(time.Second):
		case <-waiting.Done():
			return reply, err
		}
	}
}

func sayWaiting(s *session.Session, left []inspect.Member) {
	const shown = 3
	var ids []string
	for _, m := range left[:min(shown, len(left))] {
		ids = append(ids, m.ID)
	}
	more := ""
	if len(left) > shown {
		more = fmt.Sprintf(" and %d more", len(left)-shown)
	}
	s.Say(fmt.Sprintf("waiting for %s to leave: %s%s", output.Count(len(left), "member"), output.Names(ids), more))
}
