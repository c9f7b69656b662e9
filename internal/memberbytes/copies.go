package memberbytes

import (
	"regexp"
	"slices"
	"strings"
)

// defaultRetryName matches the name of a retry topic of groupkit or Spring Kafka, and captures what precedes "-retry".
var defaultRetryName = regexp.MustCompile(`^(.+)-retry(-[0-9]+){0,2}$`)

// IsNamedAsAuxiliary reports whether a topic has the default name of a retry or replay topic, in a group that
// consumes the given topics.
func IsNamedAsAuxiliary(topic, group string, consumed []string) bool {
	found := defaultRetryName.FindStringSubmatch(topic)
	if found == nil {
		return topic == group+".replay" && len(consumed) > 1
	}
	return slices.Contains(consumed, found[1]) || slices.Contains(consumed, strings.TrimSuffix(found[1], "-"+group))
}
