package scenarios

import (
	"context"
	"errors"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"github.com/groupkit/groupkit/inspect"
	"github.com/groupkit/groupkit/inspect/predict"
	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
	"github.com/groupkit/groupkit/internal/testutil/slowtest"
)

func TestNoBrokerResponds(t *testing.T) {
	const allowed = 10 * time.Second
	for name, dial := range kafkatest.BadNetworks() {
		t.Run(name, func(t *testing.T) {
			kafkatest.InVirtualTime(t, func(t *testing.T) {
				client, err := kgo.NewClient(kgo.Dialer(dial))
				if err != nil {
					t.Fatal(err)
				}
				defer client.Close()
				in := inspect.New(client)
				for method, call := range map[string]func(context.Context) ([]inspect.Problem, error){
					"Coordinators": func(ctx context.Context) ([]inspect.Problem, error) {
						a, err := in.Coordinators(ctx, "orders")
						return a.Errors, err
					},
					"Controller": func(ctx context.Context) ([]inspect.Problem, error) {
						a, err := in.Controller(ctx)
						return a.Errors, err
					},
					"Partitions": func(ctx context.Context) ([]inspect.Problem, error) {
						a, err := in.Partitions(ctx)
						return a.Errors, err
					},
					"Brokers": func(ctx context.Context) ([]inspect.Problem, error) {
						a, err := in.Brokers(ctx)
						return a.Errors, err
					},
					"Predict": func(ctx context.Context) ([]inspect.Problem, error) {
						a, err := in.Predict(ctx, predict.Crash(1))
						return a.Errors, err
					},
					"Groups": func(ctx context.Context) ([]inspect.Problem, error) {
						a, err := in.Groups(ctx)
						return a.Errors, err
					},
				} {
					ctx, cancel := context.WithTimeout(t.Context(), allowed)
					start := time.Now()
					problems, err := call(ctx)
					cancel()
					problem, ok := errors.AsType[inspect.Problem](err)
					if !ok || problem.Code != inspect.CodeUnreachable || problem.Target != "cluster" || len(problems) != 1 {
						t.Errorf("%s: got error %v, problems %+v; want one BROKER_UNREACHABLE for the cluster", method, err, problems)
					}
					if took := time.Since(start); took > allowed {
						t.Errorf("%s took %v, want at most %v", method, took, allowed)
					}
				}
			})
		})
	}
}

func TestConnectionErrorNamesTheClientSecurity(t *testing.T) {
	slowtest.SkipIfShort(t)
	address := kafkatest.BadBrokers(t)["hangs up"] // a real socket, because kgo uses its own dialer for TLS
	plain := plain.Auth{User: "a", Pass: "b"}.AsMechanism()
	for want, options := range map[string][]kgo.Opt{
		"set up for neither":   nil,
		"set up for TLS only":  {kgo.DialTLS()},
		"set up for SASL only": {kgo.SASL(plain)},
		"set up for both":      {kgo.DialTLS(), kgo.SASL(plain)},
	} {
		client, err := kgo.NewClient(append(options, kgo.SeedBrokers(address), kgo.RequestRetries(1))...)
		if err != nil {
			t.Fatal(err)
		}
		defer client.Close()
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		if _, err := inspect.New(client).Partitions(ctx); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got error %v, want it to contain %q", err, want)
		}
	}
}

// Kafka responds to plaintext on a TLS listener with a TLS alert.
func TestAListenerThatRequiresTLS(t *testing.T) {
	alert := func(context.Context, string, string) (net.Conn, error) {
		client, server := net.Pipe()
		go func() {
			defer server.Close()
			_, _ = server.Read(make([]byte, 1024))
			_, _ = server.Write([]byte{21, 3, 3, 0, 2, 2, 80})
		}()
		return client, nil
	}
	client, err := kgo.NewClient(kgo.Dialer(alert), kgo.RequestRetries(1))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	if _, err := inspect.New(client).Partitions(testContext(t)); err == nil || !strings.Contains(err.Error(), "requires TLS, but the client is not using it; enable TLS") {
		t.Errorf("got error %v, want the advice to enable TLS", err)
	}
}

func TestCanceledBeforeTheFirstResponse(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		in := inspect.New(newClient(t, newFake(t)))
		ctx, cancel := context.WithCancel(context.Background())
		cancel()
		_, err := in.Partitions(ctx)
		if problem, ok := errors.AsType[inspect.Problem](err); !ok || problem.Code != inspect.CodeCanceled || !errors.Is(err, context.Canceled) {
			t.Errorf("got error %v, want a CANCELED Problem that wraps context.Canceled", err)
		}
	})
}
