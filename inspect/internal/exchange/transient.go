package exchange

import (
	"errors"
	"net"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
)

// IsTransient reports whether an error can end by itself, as after a broker's failover.
func IsTransient(err error) bool {
	_, isNetwork := errors.AsType[net.Error](err)
	_, closedEarly := errors.AsType[*kgo.ErrFirstReadEOF](err)
	return isNetwork || closedEarly || kerr.IsRetriable(err) || kgo.IsRetryableBrokerErr(err)
}
