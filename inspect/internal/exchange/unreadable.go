package exchange

import (
	"errors"
	"strings"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// errUnreadable is kmsg's unexported error for a truncated response body. Truncated headers fail
// with kbin's error instead.
var errUnreadable = kmsg.NewPtrHeartbeatResponse().ReadFrom(nil)

// IsUnreadable reports whether a response arrived but is not valid Kafka protocol.
func IsUnreadable(err error) bool {
	if errors.Is(err, kbin.ErrNotEnoughData) || errors.Is(err, errUnreadable) {
		return true
	}
	// kgo exports no error for an invalid response size.
	return err != nil && strings.Contains(err.Error(), "response size ")
}

// Implausible is the error of a valid response whose content cannot be used.
type Implausible string

// Error implements error.
func (i Implausible) Error() string { return string(i) }
