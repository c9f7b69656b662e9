// Package exit defines groupctl's exit codes, and the error for an invalid command line.
package exit

import "fmt"

// Exit codes. Scripts depend on their values.
const (
	OK            = 0
	Failure       = 1 // Kafka or local failure
	Usage         = 2 // invalid command line; nothing was sent
	NotFound      = 3 // nothing that was requested exists
	LimitExceeded = 4 // a check failed: a group is behind, or a change is unsafe
	Partial       = 5 // a result with errors: data is missing, or a check of the cluster failed
)

// UsageError is an invalid command line or setting. It results in the exit code [Usage].
type UsageError struct{ message string }

func (e *UsageError) Error() string { return e.message }

// Usagef returns a [*UsageError] with a formatted message.
func Usagef(format string, args ...any) error {
	return &UsageError{fmt.Sprintf(format, args...)}
}
