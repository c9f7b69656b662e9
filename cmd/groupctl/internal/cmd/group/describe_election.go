package group

import (
	"strconv"

	"github.com/groupkit/groupkit/cmd/groupctl/internal/output"
	"github.com/groupkit/groupkit/inspect"
)

// steppedDownBelow bounds the priorities of processes that have stepped down; see member.ElectionConfig.StepDownAfter.
const steppedDownBelow = -2_147_000_000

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

// winnerCell says whether a member has won its group's election. result is nil if there is none.
func winnerCell(result *inspect.Elected, m inspect.Member) string {
	if result == nil {
		return output.Unknown
	}
	isWinner := result.Member != nil && *result.Member == m.ID
	return output.YesNo(&isWinner)
}

func candidacyCells(t *output.Table, c *inspect.Candidacy) (candidate, priority, payload string) {
	if c == nil {
		return output.Unknown, output.Unknown, output.Unknown
	}
	priority = strconv.Itoa(int(c.Priority))
	if c.Priority < steppedDownBelow && !t.Wide() { // the number shows whose turn is next
		priority = "stepped down"
	}
	return output.YesNo(&c.Candidate), priority, output.Payload(t, c.Payload)
}
