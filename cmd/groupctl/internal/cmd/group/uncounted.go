package group

import (
	"fmt"

	"github.com/groupkit/groupkit/cmd/groupctl/internal/output"
	"github.com/groupkit/groupkit/cmd/groupctl/internal/session"
	"github.com/groupkit/groupkit/inspect"
	"github.com/groupkit/groupkit/inspect/problem"
)

// warnOfUncounted names the groups whose LAG omits records. The table has no mark for that, because
// scripts parse it.
func warnOfUncounted(s *session.Session, groups []inspect.Group) {
	var names []string
	partitions := 0
	for _, g := range groups {
		if n := countUncounted(g.Lag); n > 0 {
			names = append(names, g.Group)
			partitions += n
		}
	}
	if len(names) > 0 {
		s.Warn(fmt.Sprintf("the LAG of %s omits %s with records but no committed offset; see 'groupctl group describe GROUP --partitions'",
			problem.FewOf(names), output.Count(partitions, "assigned partition")))
	}
}

// countUncounted counts the assigned partitions with records but no commit. lag may be nil.
func countUncounted(lag *inspect.GroupLag) (n int) {
	if lag == nil {
		return 0
	}
	for _, p := range lag.Partitions {
		hasRecords := p.Start != nil && p.End != nil && *p.Start < *p.End
		if p.Uncommitted && p.Member != nil && hasRecords {
			n++
		}
	}
	return n
}
