package kgox

import (
	"context"
	"errors"
	"net"
	"os"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// DialTimeout is kgo's default.
const DialTimeout = 10 * time.Second

// A DialFunc connects to a broker, as [net.Dialer.DialContext] does.
type DialFunc = func(ctx context.Context, network, address string) (net.Conn, error)

// RetryingDialer returns a dialer whose errors kgo retries with backoff, within the retry timeout of
// the request, while enabled returns true.
func RetryingDialer(dial DialFunc, enabled func() bool) DialFunc {
	return func(ctx context.Context, network, address string) (net.Conn, error) {
		conn, err := dial(ctx, network, address)
		if err != nil && ctx.Err() == nil && enabled() {
			err = asTemporary(err)
		}
		return conn, err
	}
}

// asTemporary makes a dial error look like a timeout. kgo retries timeouts, but takes other dial
// errors for a wrong address and moves on to the next broker.
func asTemporary(err error) error {
	failed, ok := errors.AsType[*net.OpError](err)
	if !ok || failed.Op != "dial" || failed.Timeout() {
		return err
	}
	temporary := *failed
	call := &os.SyscallError{Syscall: "connect", Err: temporaryError{failed.Err}}
	if err != error(failed) {
		call.Err = temporaryError{err} // keeps what the user's dialer added
	} else if inner, ok := errors.AsType[*os.SyscallError](failed.Err); ok {
		call = &os.SyscallError{Syscall: inner.Syscall, Err: temporaryError{inner.Err}}
	}
	temporary.Err = call
	return &temporary
}

// A temporaryError reports itself as a timeout.
type temporaryError struct{ error }

func (temporaryError) Timeout() bool { return true }

func (temporaryError) Temporary() bool { return true }

func (e temporaryError) Unwrap() error { return e.error }

// WrapDialer returns opts with their dialer wrapped. kgo builds that dialer from the options about
// dialing; if those are invalid, opts are returned unchanged for kgo to reject.
func WrapDialer(opts []kgo.Opt, wrap func(DialFunc) DialFunc) []kgo.Opt {
	dialing := []kgo.Opt{kgo.DisableClientMetrics()}
	for _, opt := range opts {
		if configuresDialer(opt) {
			dialing = append(dialing, opt)
		}
	}
	client, err := kgo.NewClient(dialing...) // never connects
	if err != nil {
		return opts
	}
	defer client.Close()
	return WithDialer(opts, wrap(DialerOf(client)))
}

// DialerOf returns the dialer of client, which includes its TLS options.
func DialerOf(client *kgo.Client) DialFunc { return Value[DialFunc](client, kgo.Dialer) }

type tlsKey struct{}

// TLSDialer returns the options for a dialer that does its own TLS handshakes. They include kgo.WithContext.
func TLSDialer(dial DialFunc) []kgo.Opt {
	return []kgo.Opt{kgo.Dialer(dial), kgo.WithContext(context.WithValue(context.Background(), tlsKey{}, true))}
}

// UsesTLS reports whether client has kgo's TLS options, or those of [TLSDialer].
func UsesTLS(client *kgo.Client) bool {
	return Value[bool](client, kgo.DialTLS) || client.Context().Value(tlsKey{}) != nil
}

// WithDialer returns opts with dial in place of their options about dialing.
func WithDialer(opts []kgo.Opt, dial DialFunc) []kgo.Opt {
	return append(slices.DeleteFunc(slices.Clone(opts), configuresDialer), kgo.Dialer(dial))
}

// configuresDialer reports whether opt configures the dialer. A KIP-848 lease depends on the wrapped
// dialer, so an option without a name is recognized by kgo's rule that a dialer and TLS conflict.
func configuresDialer(opt kgo.Opt) bool {
	if name := OptionName(opt); name != "" {
		return slices.Contains([]string{"Dialer", "DialTimeout", "DialTLS", "DialTLSConfig"}, name)
	}
	return opt != nil && kgo.ValidateOpts(opt) == nil &&
		(kgo.ValidateOpts(opt, kgo.DialTLS()) != nil || kgo.ValidateOpts(opt, kgo.Dialer(new(net.Dialer).DialContext)) != nil)
}
