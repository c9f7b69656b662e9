package problem

import (
	"errors"
	"fmt"
	"net"
	"net/url"
	"regexp"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/inspect/internal/exchange"
)

const loginAdvice = "the SASL login failed; check the client's credentials, and the service that issues them, such as a KDC or a token endpoint"

// kgoFailure matches the errors of a connection for which kgo has no type.
var kgoFailure = regexp.MustCompile(`unable to dial|unknown broker|broker is too old|client closed`)

// isLoginError reports whether err is known to come from a SASL mechanism. kgo marks such errors only while it retries
// them, and with an unexported type. Only a mechanism sends HTTP requests.
func isLoginError(err error) bool {
	for ; err != nil && !kgoFailure.MatchString(err.Error()); err = errors.Unwrap(err) {
		if _, isHTTP := err.(*url.Error); isHTTP || fmt.Sprintf("%T", err) == "*kgo.errSASLAuthenticate" {
			return true
		}
	}
	return false
}

// hasNoOtherSource reports whether err is none of the errors of a connection or a response. That leaves the SASL
// mechanism, which can return any error.
func hasNoOtherSource(err error) bool {
	network, isNetwork := errors.AsType[*net.OpError](err)
	_, isImplausible := errors.AsType[exchange.Implausible](err)
	isOfConnection := kgo.IsRetryableBrokerErr(err) || kgoFailure.MatchString(err.Error()) || (isNetwork && network.Op != "dial")
	return !isOfConnection && !isImplausible && !exchange.IsUnreadable(err)
}
