package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/netip"
	"net/url"
	"os"
	"strings"
	"time"

	"github.com/moby/moby/client"
	"github.com/testcontainers/testcontainers-go"
	containerlog "github.com/testcontainers/testcontainers-go/log"
)

// ErrNoEngine is returned if no Docker engine responds.
var ErrNoEngine = errors.New("no Docker engine responds: start Docker or set DOCKER_HOST, " +
	"or, as root on Debian, use groupkit's `integration/engine.sh run -- go test ./...`, " +
	"which installs and starts an engine")

// localhost is the address that the clusters of a local engine listen on.
const localhost = "127.0.0.1"

// engine is the Docker engine that clusters run on.
type engine struct {
	*testcontainers.DockerClient
	host string // the host of published ports
}

// connect finds the engine as testcontainers does, and pings it.
func connect(ctx context.Context) (*engine, error) {
	// testcontainers reads this once, on first use. This package has its own reaper, because
	// Ryuk's image cannot be pulled everywhere.
	disabled := cmp.Or(os.Getenv("TESTCONTAINERS_RYUK_DISABLED"), "true")
	if err := os.Setenv("TESTCONTAINERS_RYUK_DISABLED", disabled); err != nil {
		return nil, fmt.Errorf("set TESTCONTAINERS_RYUK_DISABLED: %w", err)
	}
	// Its log lines for every container would bury the test output.
	containerlog.SetDefault(containerlog.NewNoopLogger())

	ctx, cancel := context.WithTimeout(ctx, 30*time.Second)
	defer cancel()
	provider, err := testcontainers.NewDockerProvider()
	if err != nil {
		return nil, fmt.Errorf("%w (%v)", ErrNoEngine, firstLine(err))
	}
	defer provider.Close()
	docker, err := testcontainers.NewDockerClientWithOpts(ctx)
	if err != nil {
		return nil, fmt.Errorf("%w (%v)", ErrNoEngine, firstLine(err))
	}
	if _, err := docker.Ping(ctx, client.PingOptions{}); err != nil {
		return nil, errors.Join(fmt.Errorf("%w (%v)", ErrNoEngine, firstLine(err)), docker.Close())
	}
	host, err := publishedHost(ctx, provider, docker.DaemonHost())
	if err != nil {
		return nil, errors.Join(fmt.Errorf("find the address of the Docker engine: %w", err), docker.Close())
	}
	return &engine{DockerClient: docker, host: host}, nil
}

// publishedHost returns the host at which this process reaches the ports of the engine at address.
func publishedHost(ctx context.Context, provider *testcontainers.DockerProvider, address string) (string, error) {
	override := os.Getenv("TESTCONTAINERS_HOST_OVERRIDE")
	overridden := override != "" && override != "localhost"
	if isLocal(address) && !overridden {
		// Inside a container, testcontainers would mistake a local engine for a remote one.
		return localhost, nil
	}
	return provider.DaemonHost(ctx)
}

// isLocal reports whether the engine at that address publishes ports on this machine.
func isLocal(address string) bool {
	if address == "" {
		return true
	}
	parsed, err := url.Parse(address)
	if err != nil {
		return false
	}
	switch parsed.Scheme {
	case "unix", "npipe":
		return true
	case "tcp", "http", "https":
		ip, err := netip.ParseAddr(parsed.Hostname())
		isLoopback := err == nil && ip.IsLoopback()
		return parsed.Hostname() == "localhost" || isLoopback
	default:
		return false
	}
}

func firstLine(err error) string {
	line, _, _ := strings.Cut(err.Error(), "\n")
	return line
}
