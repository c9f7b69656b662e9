package act

import (
	"fmt"

	"github.com/groupkit/groupkit/inspect"
)

// CodeTokensRestart warns that the fencing tokens of the group's leaders restart, because the group
// is deleted, or continues from another group's offsets. It matters only to applications that pass
// the token of member.Term to a store. The tokens of partition owners keep increasing.
const CodeTokensRestart inspect.Code = "FENCING_TOKENS_RESTART"

// tokensRestart warns if the highest leader token that a group stores is below that of the group it replaces.
func tokensRestart(group string, highest, replaced int64) []inspect.Problem {
	if highest >= replaced {
		return nil
	}
	return []inspect.Problem{{
		Code: CodeTokensRestart, Target: group,
		Message: fmt.Sprintf("the fencing token of Lead has reached about %d, and will restart lower in the group %q; if a store checks that token, reset it there, or the store rejects the next leader", replaced, group),
	}}
}
