package main

import (
	"bytes"
	"context"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/groupkit/groupkit/cmd/groupctl/internal/cmd/root"
	"github.com/groupkit/groupkit/cmd/groupctl/internal/exit"
	"github.com/groupkit/groupkit/cmd/groupctl/internal/session"
	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
)

func TestUnresponsiveBrokers(t *testing.T) {
	const address = "kafka:9092"
	for name, dial := range kafkatest.BadNetworks() {
		for _, command := range []string{"group coordinator x", "group describe x", "cluster brokers", "cluster controller", "topic leaders", "group list", "group explain x --for 1s", "offsets dump x", "plan x", "impact --brokers-down 1", "elect preferred --execute", "dead-letters list x", "dead-letters replay x --execute"} {
			t.Run(name+" "+command, func(t *testing.T) {
				kafkatest.InVirtualTime(t, func(t *testing.T) {
					limit := 500 * time.Millisecond
					if strings.Contains(command, "--for 1s") {
						limit += time.Second
					}
					start := time.Now()
					result := runIn(t, session.Environment{Dial: dial}, append([]string{"-b", address, "-o", "json", "--timeout", "500ms"}, strings.Fields(command)...)...)
					if took := time.Since(start); took > limit {
						t.Errorf("took %v, want at most %v", took, limit)
					}
					checkUnreachable(t, result, address)
				})
			})
		}
	}
	t.Run("watch", func(t *testing.T) {
		kafkatest.InVirtualTime(t, func(t *testing.T) {
			// After polls have failed for two seconds, the error includes the cause.
			hangUp := func(context.Context, string, string) (net.Conn, error) {
				client, server := net.Pipe()
				go func() {
					_, _ = server.Read(make([]byte, 1024))
					server.Close()
				}()
				return client, nil
			}
			result := runIn(t, session.Environment{Dial: hangUp}, "-b", address, "--timeout", "6s", "watch")
			result.wantCode(exit.Failure).wantStderr("requires TLS or SASL").wantOneErrorLine()
		})
	})
	t.Run("one of two", func(t *testing.T) {
		kafkatest.InVirtualTime(t, func(t *testing.T) {
			fake := newCluster(t)
			silent := kafkatest.BadNetworks()["says nothing"]
			dial := func(ctx context.Context, network, to string) (net.Conn, error) {
				if to == address {
					return silent(ctx, network, to)
				}
				return fake.Dial(ctx, network, to)
			}
			result := runIn(t, session.Environment{Dial: dial}, "-b", address+","+fake.ListenAddrs()[0], "--timeout", "4s", "topic", "leaders", "orders")
			result.wantCode(exit.OK)
		})
	})
	t.Run("long timeout", func(t *testing.T) {
		kafkatest.InVirtualTime(t, func(t *testing.T) {
			result := runArgs(t, "-b", address, "--timeout", "1000h", "topic", "leaders")
			result.wantCode(exit.Failure).wantStderr("no broker responded at " + address)
		})
	})
}

func checkUnreachable(t *testing.T, result outcome, address string) {
	t.Helper()
	p := parse(t, result.stdout)
	result.wantCode(exit.Failure)
	if p.Data != nil || len(p.Errors) != 1 || p.Errors[0]["code"] != "BROKER_UNREACHABLE" || !strings.Contains(p.Errors[0]["message"], address) {
		t.Errorf("want null data and one BROKER_UNREACHABLE error for %s, got %v", address, result)
	}
	result.wantOneErrorLine().wantNotInStderr("goroutine")
}

// This test uses real loopback sockets.
func TestListenersThatAreNotBrokers(t *testing.T) {
	for name, address := range kafkatest.BadBrokers(t) {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			checkUnreachable(t, runIn(t, session.Environment{}, "-b", address, "-o", "json", "--timeout", "1s", "topic", "leaders"), address)
		})
	}
}

// Every command returns immediately.
func TestInterruptWhileBrokersAreUnresponsive(t *testing.T) {
	const address = "kafka:9092"
	for _, command := range []string{
		"group coordinator x", "group coordinator x --transactional-id", "group describe x", "group list", "group explain x --for 1m", "offsets dump x",
		"cluster brokers", "cluster controller", "topic leaders", "impact --brokers-down 1", "elect preferred --execute", "plan x", "watch",
	} {
		t.Run(command, func(t *testing.T) {
			kafkatest.InVirtualTime(t, func(t *testing.T) {
				const interrupted = 300 * time.Millisecond
				ctx, cancel := context.WithCancel(t.Context())
				time.AfterFunc(interrupted, cancel)
				var stdout, stderr bytes.Buffer
				start := time.Now()
				code := root.Run(ctx, append([]string{"-b", address, "--timeout", "1m"}, strings.Fields(command)...),
					session.Environment{Stdout: &stdout, Stderr: &stderr, Getenv: func(string) string { return "" }, Dial: kafkatest.BadNetworks()["says nothing"]})
				if took := time.Since(start); took != interrupted {
					t.Errorf("took %v, want %v", took, interrupted)
				}
				want, wantText := exit.Failure, "canceled before a broker responded at "+address
				if command == "watch" {
					want, wantText = exit.OK, "" // an interrupt is the normal way to stop
				}
				if code != want || !strings.Contains(stderr.String(), wantText) {
					t.Errorf("got exit code %d and stderr %q, want %d and %q", code, &stderr, want, wantText)
				}
			})
		})
	}
}
