package memberbytes

import (
	"regexp"
	"slices"
	"strings"
)

// defaultRetryName matches the name of a retry topic of groupkit or Spring Kafka, and captures what precedes "-retry".
var defaultRetryName = regexp.MustCompile(`^(.+)-retry(-[0-9]+){0,2}$`)

// RetrySource returns the consumed topic of which topic is a retry topic by its default name, or "". isOwn means
// that the name includes the group's. Other retry topics, such as Spring Kafka's, can be shared among groups.
func RetrySource(topic, group string, consumed []string) (source string, isOwn bool) {
	found := defaultRetryName.FindStringSubmatch(topic)
	if found == nil {
		return "", false
	}
	source, isOwn = strings.CutSuffix(found[1], "-"+group)
	switch {
	case slices.Contains(consumed, source):
		return source, isOwn
	case slices.Contains(consumed, found[1]):
		return found[1], false
	}
	return "", false
}

// IsNamedAsAuxiliary reports whether a topic has the default name of a retry or replay topic, in a group that
// consumes the given topics. Such a topic never comes without a source.
func IsNamedAsAuxiliary(topic, group string, consumed []string) bool {
	source, _ := RetrySource(topic, group, consumed)
	isReplay := topic == group+".replay" && len(consumed) > 1
	return source != "" || isReplay
}
