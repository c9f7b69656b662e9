package inspect

import (
	"fmt"
	"math"
	"regexp"
	"strings"
	"time"

	"github.com/groupkit/groupkit/inspect/explain"
)

// suggestedFlag matches the advice to run groupctl for longer.
var suggestedFlag = regexp.MustCompile(`\(--(for|timeout) \w+\)`)

// raiseSuggestions replaces each suggested --for or --timeout that this run has already had with twice its
// own. The analysis cannot do that: it sees only the polls that succeeded, and no deadline.
func (f *groupFacts) raiseSuggestions(d *explain.Diagnosis) {
	given := map[string]time.Duration{"--for": f.how.For, "--timeout": f.timeout.Round(time.Second)}
	raise := func(suggestion string) string {
		flag, value, _ := strings.Cut(strings.Trim(suggestion, "()"), " ")
		suggested, err := time.ParseDuration(value)
		if err != nil || suggested > given[flag] {
			return suggestion
		}
		return fmt.Sprintf("(%s %.0fm)", flag, math.Ceil(2*given[flag].Minutes()))
	}
	for i, v := range d.Verdicts {
		d.Verdicts[i].Do = suggestedFlag.ReplaceAllStringFunc(v.Do, raise)
	}
	for i, entry := range d.Unknown {
		d.Unknown[i] = suggestedFlag.ReplaceAllStringFunc(entry, raise)
	}
}
