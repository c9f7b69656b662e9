package act

import (
	"fmt"
	"slices"
	"strings"

	"github.com/groupkit/groupkit/inspect"
)

// CodeRewindsCopies warns that a reset also rewinds the group's retry topics or replay topic. These
// topics hold copies of records that failed earlier, so the group would repeat those retries and
// replays.
const CodeRewindsCopies inspect.Code = "REWINDS_COPIES"

// rewoundCopies warns about each retry or replay topic that a plan rewinds. It
// recognizes the default names of groupkit and Spring Kafka.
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
				Message: fmt.Sprintf("the plan also rewinds %q, which appears to contain copies of failed records, so those are reprocessed too; to exclude it, name the topics to reset", topic),
			})
		}
	}
	return warnings
}
