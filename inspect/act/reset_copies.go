package act

import (
	"fmt"
	"slices"
	"strings"

	"github.com/groupkit/groupkit/inspect"
)

// CodeRewindsCopies says that a reset also rewinds a retry topic or the replay topic of the group, whose
// records are copies of others.
const CodeRewindsCopies inspect.Code = "REWINDS_COPIES"

// rewoundCopies warns of each such topic of a plan. It goes by the names that they have by default, in
// groupkit and in Spring Kafka.
func rewoundCopies(plan *Reset) (warnings []inspect.Problem) {
	topics := map[string]bool{}
	var rewound []string
	for _, row := range plan.Partitions {
		topics[row.Topic] = true
		if row.From != nil && row.To.Offset < row.From.Offset {
			rewound = append(rewound, row.Topic)
		}
	}
	slices.Sort(rewound)
	for _, topic := range slices.Compact(rewound) {
		origin, retries := strings.CutSuffix(strings.TrimRight(topic, "-0123456789"), "-retry")
		retries = retries && (topics[origin] || topics[strings.TrimSuffix(origin, "-"+plan.Group)])
		if retries || topic == plan.Group+".replay" {
			warnings = append(warnings, inspect.Problem{
				Code: CodeRewindsCopies, Target: topic,
				Message: fmt.Sprintf("the plan also rewinds %q, which seems to hold copies of records that failed, so these are handled again too; to leave it as it is, name the topics to reset", topic),
			})
		}
	}
	return warnings
}
