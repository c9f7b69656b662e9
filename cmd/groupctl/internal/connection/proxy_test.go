package connection

import (
	"context"
	"errors"
	"io"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
	"github.com/groupkit/groupkit/internal/testutil/sockstest"
)

// kgo and the Inspector take a failed dial for a broker that is down, unless it has timed out.
func TestProxyErrorsAreDialErrors(t *testing.T) {
	hang := func(ctx context.Context, _, _ string) (net.Conn, error) {
		<-ctx.Done()
		return nil, ctx.Err()
	}
	for name, test := range map[string]struct {
		serve    func(net.Conn)
		want     string
		timesOut bool
	}{
		"hangs up":       {func(conn net.Conn) { _, _ = conn.Read(make([]byte, 9)) }, "failed: dial tcp: closed by the proxy", false},
		"says nothing":   {kafkatest.Silence, "failed: dial tcp: i/o timeout", true},
		"needs a login":  {(&sockstest.Proxy{Login: "ops:secret"}).Serve, "failed: dial tcp: no acceptable authentication methods", false},
		"unknown broker": {new(sockstest.Proxy).Serve, "cannot reach kafka:9092: dial tcp: host unreachable", false},
		"ssh":            {(&sockstest.Proxy{LikeSSH: true}).Serve, "cannot reach kafka:9092: dial tcp: closed by the proxy", false},
		"silent broker":  {(&sockstest.Proxy{Hosts: map[string]string{"kafka:9092": ""}, Dial: hang}).Serve, "cannot reach kafka:9092: dial tcp: i/o timeout", true},
	} {
		synctest.Test(t, func(t *testing.T) {
			pipe := func(context.Context, string, string) (net.Conn, error) {
				client, server := net.Pipe()
				go func() {
					defer server.Close()
					test.serve(server)
				}()
				return client, nil
			}
			c := &Connector{deps: Config{Dial: pipe, Stderr: io.Discard}, proxy: "socks5://bastion:1080"}
			dial, err := c.Dialer(time.Second)
			check(t, err)
			_, err = dial(t.Context(), "tcp", "kafka:9092")
			failed, ok := errors.AsType[*net.OpError](err)
			if want := "the proxy at bastion:1080 " + test.want; !ok || failed.Op != "dial" || err.Error() != want {
				t.Fatalf("%s: got %v, want the dial error %q", name, err, want)
			}
			if failed.Timeout() != test.timesOut || kgo.IsRetryableBrokerErr(err) != test.timesOut {
				t.Errorf("%s: got timeout = %t and retryable = %t, want %t", name, failed.Timeout(), kgo.IsRetryableBrokerErr(err), test.timesOut)
			}

			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()
			time.AfterFunc(time.Millisecond, cancel)
			if _, err := dial(ctx, "tcp", "kafka:9092"); test.timesOut && !errors.Is(err, context.Canceled) {
				t.Errorf("%s: got %v after a cancellation, want %v", name, err, context.Canceled)
			}
		})
	}
}
