package group

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/groupkit/groupkit/inspect"
	"github.com/groupkit/groupkit/internal/xtime"
)

const (
	rebalancePause = 250 * time.Millisecond
	// minReadTime is the time that must remain to read groups again.
	minReadTime = time.Second
)

// awaitRebalances reads the groups whose topics are pending again, until they have settled or time runs out.
// It leaves the other groups alone, because a large cluster may never be without a rebalance.
func (l *limits) awaitRebalances(ctx context.Context, read groupReader, answer *inspect.Answer[[]inspect.Group]) {
	deadline, _ := ctx.Deadline()
	for {
		pending := l.pendingGroups(*answer)
		if len(pending) == 0 || time.Until(deadline) < rebalancePause+minReadTime {
			return
		}
		if !xtime.Sleep(ctx, rebalancePause) {
			return
		}
		later, err := read(ctx, pending...)
		if err != nil {
			return // the earlier answer says that they could not be checked
		}
		l.replace(answer, pending, later)
	}
}

// pendingGroups returns the groups that cannot be checked, or matched against --topic, until they have settled.
func (l *limits) pendingGroups(answer inspect.Answer[[]inspect.Group]) (names []string) {
	for _, g := range answer.Data {
		if whyPending(g) != "" && l.whyIncomplete(g, nil) != "" {
			names = append(names, g.Group)
		}
	}
	for _, p := range answer.Errors {
		if p.Code == inspect.CodeRebalancing {
			names = append(names, p.Target)
		}
	}
	return names
}

// replace replaces the rows and problems of the named groups with those of a later answer.
func (l *limits) replace(answer *inspect.Answer[[]inspect.Group], names []string, later inspect.Answer[[]inspect.Group]) {
	position := make(map[string]int, len(answer.Data))
	for i, g := range answer.Data {
		position[g.Group] = i
	}
	answer.Data = slices.DeleteFunc(answer.Data, func(g inspect.Group) bool { return slices.Contains(names, g.Group) })
	answer.Data = append(answer.Data, later.Data...)
	slices.SortFunc(answer.Data, func(a, b inspect.Group) int {
		if l.allGroups {
			return strings.Compare(a.Group, b.Group)
		}
		return position[a.Group] - position[b.Group]
	})
	if l.allGroups { // a listing omits a deleted group
		later.Errors = slices.DeleteFunc(later.Errors, func(p inspect.Problem) bool { return p.Code == inspect.CodeGroupNotFound })
	}
	answer.Warnings = replaceProblems(answer.Warnings, names, later.Warnings)
	answer.Errors = replaceProblems(answer.Errors, names, later.Errors)
}

func replaceProblems(earlier []inspect.Problem, targets []string, later []inspect.Problem) []inspect.Problem {
	kept := slices.DeleteFunc(earlier, func(p inspect.Problem) bool {
		isRepeated := slices.ContainsFunc(later, func(other inspect.Problem) bool { return other.Message == p.Message })
		return isRepeated || slices.Contains(targets, p.Target)
	})
	return append(kept, later...)
}
