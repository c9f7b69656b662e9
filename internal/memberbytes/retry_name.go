package memberbytes

import (
	"regexp"
	"strings"
)

// retryEnding matches a delay or index, or a name of Spring Kafka that has neither.
var retryEnding = regexp.MustCompile(`(-[0-9]{1,12}|(?i:retry))$`)

// MayBeRetryTopic reports whether name fits a retry topic of source, with any suffix and delay. An ordinary topic
// such as "orders-2" fits too; only the headers of its records can tell.
func MayBeRetryTopic(name, source string) bool {
	rest, found := strings.CutPrefix(name, source)
	return found && retryEnding.MatchString(rest)
}
