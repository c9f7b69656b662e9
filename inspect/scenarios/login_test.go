package scenarios

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/url"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"github.com/groupkit/groupkit/inspect"
	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
)

// A contract test for inspect/problem/login.go, which knows kgo's errors by their text and type name.
func TestKgoLoginErrorsAreCalledThat(t *testing.T) {
	refused := &net.OpError{Op: "dial", Net: "tcp", Err: syscall.ECONNREFUSED}
	for name, failure := range map[string]error{
		"an expired ticket":             errors.New("KRB Error: (32) KRB_AP_ERR_TKT_EXPIRED"),
		"an unreachable KDC":            fmt.Errorf("sending to the KDC: %w", refused),
		"an unreachable token endpoint": &url.Error{Op: "Post", URL: "https://issuer.invalid", Err: refused},
		"a broker that is down":         nil,
	} {
		for _, hasConnected := range []bool{false, true} {
			kafkatest.InVirtualTime(t, func(t *testing.T) {
				fake := newFake(t, kfake.EnableSASL(), kfake.Superuser("PLAIN", "u", "p"))
				var fails atomic.Bool
				in := inspect.New(newClient(t, fake, kgo.SASL(plain.Plain(func(context.Context) (plain.Auth, error) {
					if fails.Load() {
						return plain.Auth{}, failure
					}
					return plain.Auth{User: "u", Pass: "p"}, nil
				}))))
				if hasConnected {
					if _, err := in.Brokers(testContext(t)); err != nil {
						t.Fatal(err)
					}
				}
				fails.Store(true)
				fake.Refuse(0, 1, 2)
				if failure != nil {
					fake.Recover()
				}
				for call := range 8 { // kgo stops retrying a login after a minute
					ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
					_, err := in.Brokers(ctx)
					cancel()
					if err == nil || strings.Contains(err.Error(), "login failed") != (failure != nil) {
						t.Fatalf("%s, connected before: %t, call %d: got %v, want a failed login: %t", name, hasConnected, call, err, failure != nil)
					}
					time.Sleep(10 * time.Second)
				}
			})
		}
	}
}
