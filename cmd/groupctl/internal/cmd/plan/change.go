package plan

import (
	"fmt"
	"slices"
	"strings"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/cmd/groupctl/internal/exit"
	"github.com/groupkit/groupkit/inspect"
	"github.com/groupkit/groupkit/inspect/act"
	"github.com/groupkit/groupkit/inspect/live"
	"github.com/groupkit/groupkit/internal/memberid"
)

// change applies --remove and --add-members to a copy of the group.
func (r *planner) change(g *live.Group, flags planFlags) (changed assign.Group, ok bool) {
	changed = assign.Group{Members: slices.Clone(g.Problem.Members), Topics: g.Problem.Topics}
	for i := range changed.Members {
		changed.Members[i].Data = nil // may be secret, and no built-in assignor reads it
	}
	topics := subscribed(changed)
	for _, who := range flags.remove {
		index, several := findMember(changed.Members, who)
		switch {
		case index >= 0:
			changed.Members = slices.Delete(changed.Members, index, index+1)
		case several:
			r.errors = append(r.errors, inspect.Problem{
				Code: act.CodeMemberNotFound, Target: who,
				Message: fmt.Sprintf("several members of the group %[2]q have an id that begins with %[1]q; use a full id: %[3]s", who, g.Seen.Group, someMembers(changed)),
			})
			return changed, false
		default:
			r.errors = append(r.errors, inspect.Problem{
				Code: act.CodeMemberNotFound, Target: who,
				Message: fmt.Sprintf("the group %q has no member %q to remove; it has %s", g.Seen.Group, who, someMembers(changed)),
			})
			return changed, false
		}
	}
	taken := make(map[string]bool)
	for i := range g.Problem.Members {
		taken[g.Problem.Members[i].ID] = true
	}
	for n, number := 0, 1; n < flags.addMembers; number++ {
		id := fmt.Sprintf("new-%d", number)
		if !taken[id] {
			changed.Members = append(changed.Members, assign.Member{ID: id, Topics: topics})
			n++
		}
	}
	if len(changed.Members) == 0 {
		r.usage = exit.Usagef("--remove leaves no member in the group %q; remove fewer, or add some with --add-members", g.Seen.Group)
		return changed, false
	}
	return changed, true
}

// findMember returns the index of the member with the given ID, instance ID or shortened ID. It
// returns -1 if no member or several members match.
func findMember(members []assign.Member, who string) (found int, several bool) {
	found = slices.IndexFunc(members, func(m assign.Member) bool {
		matchesInstance := m.Instance != "" && m.Instance == who
		return m.ID == who || matchesInstance
	})
	if found >= 0 {
		return found, false
	}
	for i, m := range members {
		switch {
		case !memberid.IsShortFor(who, m.ID):
		case found >= 0:
			return -1, true
		default:
			found = i
		}
	}
	return found, false
}

func someMembers(g assign.Group) string {
	const most = 5
	var ids []string
	for i := range g.Members {
		if i == most {
			return strings.Join(ids, ", ") + fmt.Sprintf(" and %d more", len(g.Members)-most)
		}
		ids = append(ids, fmt.Sprintf("%q", g.Members[i].ID))
	}
	return strings.Join(ids, ", ")
}

func subscribed(g assign.Group) []string {
	var names []string
	for i := range g.Members {
		names = append(names, g.Members[i].Topics...)
	}
	slices.Sort(names)
	return slices.Compact(names)
}
