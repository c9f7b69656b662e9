package kgox

import (
	"context"
	"errors"
	"os"
	"runtime"
	"syscall"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
)

const (
	// Kafka enforces a connection limit by closing new connections, so a client cannot be sure of the cause.
	limitAdvice = "the broker closed a new connection, as it does at a connection limit; check max.connections.per.ip, or the service's quota"
	loginAdvice = "the broker refused the login; check whether the credentials were rotated or have expired"
	// firstAdvice follows the error if no connection has worked yet, because wrong settings are likelier then.
	firstAdvice = "if the port, TLS and SASL are right, the broker may be at a connection limit: check max.connections.per.ip, or the service's quota"
)

// A refusalError is the failure of a new connection, with its likely cause.
type refusalError struct {
	advice string
	err    error
}

func (e *refusalError) Error() string {
	if e.advice == firstAdvice {
		return e.err.Error() + " (" + e.advice + ")"
	}
	return e.advice + ": " + e.err.Error()
}

func (e *refusalError) Unwrap() error { return e.err }

// ExplainFirstRefusal is ExplainRefusal for a client whose settings have never worked.
func ExplainFirstRefusal(err error) error {
	if _, closed := errors.AsType[*kgo.ErrFirstReadEOF](err); closed && !IsRefusal(err) {
		return &refusalError{firstAdvice, err}
	}
	return ExplainRefusal(err)
}

// ExplainRefusal adds the likely cause to the error of a refused login, or of a connection that the broker closed
// at once. It returns other errors unchanged.
func ExplainRefusal(err error) error {
	_, closed := errors.AsType[*kgo.ErrFirstReadEOF](err)
	switch {
	case IsRefusal(err):
		return err
	case errors.Is(err, kerr.SaslAuthenticationFailed):
		return &refusalError{loginAdvice, err}
	case closed:
		return &refusalError{limitAdvice + ", unless TLS or SASL is misconfigured", err}
	}
	return err
}

// IsRefusal reports whether err names a refused login or a connection limit.
func IsRefusal(err error) bool {
	_, is := errors.AsType[*refusalError](err)
	return is
}

// IsConnectionLimit reports whether a connection limit is the likely cause of a failed connection.
func IsConnectionLimit(err error) bool {
	return IsRefusal(ExplainRefusal(err)) && !errors.Is(err, kerr.SaslAuthenticationFailed)
}

// IsTimeout reports whether a dial or handshake timed out.
func IsTimeout(err error) bool {
	return errors.Is(err, os.ErrDeadlineExceeded) || errors.Is(err, context.DeadlineExceeded)
}

// IsReset reports whether the peer reset a connection.
func IsReset(err error) bool { return isResetOn(runtime.GOOS, err) }

func isResetOn(goos string, err error) bool {
	// Winsock has its own error numbers. It reports an abort if the reset followed a write.
	const wsaeConnAborted, wsaeConnReset syscall.Errno = 10053, 10054
	isWinsockReset := errors.Is(err, wsaeConnReset) || errors.Is(err, wsaeConnAborted)
	return errors.Is(err, syscall.ECONNRESET) || (goos == "windows" && isWinsockReset)
}

// explainEarlyClose names connection limits if err ended a connection on which the broker had sent nothing.
func (c *Connections) explainEarlyClose(err error) error {
	switch {
	case errors.Is(err, errPeerClosed):
		return &refusalError{limitAdvice, err}
	case !IsReset(err):
		return err
	case c.responded.Load():
		return &refusalError{limitAdvice, err}
	}
	return &refusalError{firstAdvice, err}
}
