package group

import (
	"strconv"

	"github.com/groupkit/groupkit/cmd/groupctl/internal/output"
	"github.com/groupkit/groupkit/inspect"
)

// isElection reports whether a group is a member.Election, in which Kafka's group leader only counts
// the votes.
func isElection(g inspect.Group) bool {
	if g.Elected != nil {
		return true
	}
	for _, m := range g.Members {
		if m.Candidacy != nil {
			return true
		}
	}
	return false
}

// electedCells returns the ELECTED, BALLOT and PAYLOAD cells of a group.
func electedCells(t *output.Table, g inspect.Group, who func(string) string) []string {
	if g.Elected == nil {
		return []string{output.Unknown, output.Unknown, output.Unknown}
	}
	return []string{electedName(g.Elected, who), strconv.FormatInt(g.Elected.Ballot, 10), output.Payload(t, g.Elected.Payload)}
}

func electedName(e *inspect.Elected, who func(string) string) string {
	if e.Member == nil {
		return "nobody"
	}
	return who(*e.Member)
}

// candidacyCells returns the COUNTS, ELECTED, CANDIDATE, PRIORITY and PAYLOAD cells of a member.
func candidacyCells(t *output.Table, g inspect.Group, m inspect.Member) []string {
	cells := []string{output.YesNo(m.Leader), output.Unknown, output.Unknown, output.Unknown, output.Unknown}
	if g.Elected != nil {
		cells[1] = output.YesNo(new(g.Elected.Member != nil && *g.Elected.Member == m.ID))
	}
	if c := m.Candidacy; c != nil {
		cells[2] = output.YesNo(&c.Candidate)
		cells[3] = strconv.Itoa(int(c.Priority))
		cells[4] = output.Payload(t, c.Payload)
	}
	return cells
}
