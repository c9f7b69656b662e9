package member

import (
	"context"
	"errors"
	"net"
	"os"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// dialTimeout is kgo's own.
const dialTimeout = 10 * time.Second

// A dialFunc connects to a broker, as [net.Dialer.DialContext] does.
type dialFunc = func(ctx context.Context, network, address string) (net.Conn, error)

// Dialer returns a kgo.Dialer option that keeps a client with [Hooks] in its
// group during a broker restart. A [Member] does this automatically.
//
// Without it, kgo drops its classic group membership, which cancels Lead, after
// two consecutive refused connections while it looks for the coordinator. When
// one of three brokers restarts, that affects about one member in six. With
// this dialer, kgo keeps retrying for the session timeout.
//
// dial opens the connections. If it is nil, a net.Dialer with a 10 s timeout is
// used, as in kgo. kgo rejects kgo.DialTLSConfig together with a dialer, so for
// TLS pass the DialContext method of a tls.Dialer.
//
// Behind a TCP proxy, which accepts and then closes connections instead of
// refusing them, also set kgo.AlwaysRetryEOF.
func Dialer(dial func(ctx context.Context, network, address string) (net.Conn, error)) kgo.Opt {
	if dial == nil {
		dial = (&net.Dialer{Timeout: dialTimeout}).DialContext
	}
	return kgo.Dialer(patientDialer(dial, func() bool { return true }))
}

// patientDialer returns a dialer whose errors kgo tries again after a pause, for as long as a
// request may take, if the client is a member.
func patientDialer(dial dialFunc, isMember func() bool) dialFunc {
	return func(ctx context.Context, network, address string) (net.Conn, error) {
		conn, err := dial(ctx, network, address)
		if err != nil && ctx.Err() == nil && isMember() {
			err = asPassing(err)
		}
		return conn, err
	}
}

// asPassing makes a failure to connect one that may pass. kgo tries timeouts again, and takes
// other errors of dialing for a wrong address, of which it tries the next.
func asPassing(err error) error {
	failed, ok := errors.AsType[*net.OpError](err)
	if !ok || failed.Op != "dial" || failed.Timeout() {
		return err
	}
	passing := *failed
	call := &os.SyscallError{Syscall: "connect", Err: passingError{failed.Err}}
	if err != error(failed) {
		call.Err = passingError{err} // keeps what the user's dialer added
	} else if inner, ok := errors.AsType[*os.SyscallError](failed.Err); ok {
		call = &os.SyscallError{Syscall: inner.Syscall, Err: passingError{inner.Err}}
	}
	passing.Err = call
	return &passing
}

// A passingError says of itself that it is a timeout.
type passingError struct{ error }

func (passingError) Timeout() bool   { return true }
func (passingError) Temporary() bool { return true }
func (e passingError) Unwrap() error { return e.error }

// withDialer returns opts with their dialer wrapped. kgo builds that dialer from the options about
// dialing; if those are invalid, opts are returned unchanged for kgo to reject.
func withDialer(opts []kgo.Opt, wrap func(dialFunc) dialFunc) []kgo.Opt {
	dialing := []kgo.Opt{kgo.DisableClientMetrics()}
	for _, opt := range opts {
		if aboutDialing(opt) {
			dialing = append(dialing, opt)
		}
	}
	client, err := kgo.NewClient(dialing...) // connects to nobody
	if err != nil {
		return opts
	}
	defer client.Close()
	dial := wrap(optValue[dialFunc](client, kgo.Dialer))
	return append(slices.DeleteFunc(slices.Clone(opts), aboutDialing), kgo.Dialer(dial))
}

// aboutDialing reports whether opt configures the dialer. A KIP-848 lease depends on the wrapped
// dialer, so an option without a name is recognized by kgo's rule that a dialer and TLS conflict.
func aboutDialing(opt kgo.Opt) bool {
	if name := optionName(opt); name != "" {
		return slices.Contains([]string{"Dialer", "DialTimeout", "DialTLS", "DialTLSConfig"}, name)
	}
	return opt != nil && kgo.ValidateOpts(opt) == nil &&
		(kgo.ValidateOpts(opt, kgo.DialTLS()) != nil || kgo.ValidateOpts(opt, kgo.Dialer(new(net.Dialer).DialContext)) != nil)
}
