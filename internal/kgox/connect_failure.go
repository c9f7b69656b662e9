package kgox

import (
	"context"
	"errors"
	"net"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl"
)

// A connectError is the error of a dial or a login. The user's dialer and SASL mechanism can return any error, so
// only this mark shows where it came from.
type connectError struct{ error }

func (e *connectError) Unwrap() error { return e.error }

// ConnectFailure marks err for [IsConnectFailure]. It returns nil for nil.
func ConnectFailure(err error) error {
	if err == nil {
		return nil
	}
	return &connectError{err}
}

// IsConnectFailure reports whether a request or a record failed because the client could not connect or log in. It
// is false for kgo.ErrRecordTimeout and kgo.ErrRecordRetries, whatever they wrap.
//
// The errors of a dialer need [Connections.Dialer], and those of a SASL mechanism need [MarkLoginErrors].
func IsConnectFailure(err error) bool {
	if err == nil || namesProduceLimit(err) {
		return false
	}
	_, marked := errors.AsType[*connectError](err)
	return marked || IsRefusal(ExplainRefusal(err)) || isRejectedHandshake(err)
}

// isRejectedHandshake reports whether a broker has rejected the SASL mechanism or the client's certificate. With
// TLS 1.3, the alert about a certificate arrives only after the dial.
func isRejectedHandshake(err error) bool {
	failed, ok := errors.AsType[*net.OpError](err)
	isAlert := ok && failed.Op == "remote error"
	return isAlert || errors.Is(err, kerr.UnsupportedSaslMechanism) || errors.Is(err, kerr.IllegalSaslState)
}

// MarkLoginErrors returns opts with SASL mechanisms whose errors satisfy [IsConnectFailure]. A hook would miss the
// errors of a reauthentication (KIP-368).
func MarkLoginErrors(opts []kgo.Opt) []kgo.Opt {
	opts = slices.Clone(opts)
	for i, opt := range opts {
		var marking []sasl.Mechanism
		for _, mechanism := range mechanismsOf(opt) {
			marking = append(marking, markingMechanism{mechanism})
		}
		if len(marking) > 0 {
			opts[i] = kgo.SASL(marking...)
		}
	}
	return opts
}

// mechanismsOf returns the arguments of kgo.SASL, or nil for another option.
func mechanismsOf(opt kgo.Opt) []sasl.Mechanism {
	if OptionName(opt) != "SASL" {
		return nil
	}
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel() // Close would also close the mechanisms
	client, err := offlineClient(opt, kgo.WithContext(ctx))
	if err != nil {
		return nil
	}
	return Value[[]sasl.Mechanism](client, kgo.SASL)
}

type markingMechanism struct{ sasl.Mechanism }

// Authenticate implements sasl.Mechanism.
func (m markingMechanism) Authenticate(ctx context.Context, host string) (sasl.Session, []byte, error) {
	session, message, err := m.Mechanism.Authenticate(ctx, host)
	return markingSession{session}, message, ConnectFailure(err)
}

// Close implements sasl.ClosingMechanism.
func (m markingMechanism) Close() {
	if closing, ok := m.Mechanism.(sasl.ClosingMechanism); ok {
		closing.Close()
	}
}

type markingSession struct{ sasl.Session }

// Challenge implements sasl.Session. A broker rejects an OAUTHBEARER token with a challenge.
func (s markingSession) Challenge(challenge []byte) (done bool, message []byte, err error) {
	done, message, err = s.Session.Challenge(challenge)
	return done, message, ConnectFailure(err)
}
