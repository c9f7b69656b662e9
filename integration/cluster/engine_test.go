package cluster

import (
	"context"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/moby/moby/client"
	"github.com/testcontainers/testcontainers-go"
)

func TestIsLocal(t *testing.T) {
	for address, want := range map[string]bool{
		"":                                 true,
		"unix:///var/run/docker.sock":      true,
		"npipe:////./pipe/docker_engine":   true,
		"tcp://localhost:2375":             true,
		"tcp://127.0.0.1:2375":             true,
		"tcp://[::1]:2375":                 true,
		"tcp://10.0.0.7:2375":              false,
		"tcp://localhost.example.org:2375": false,
		"ssh://build@localhost":            false,
		"tcp://%":                          false,
	} {
		if got := isLocal(address); got != want {
			t.Errorf("%q: got %v, want %v", address, got, want)
		}
	}
}

// scriptedCluster returns a cluster whose engine is handler. Node 1 is running. The other
// nodes are stopped, so that a recovery does not wait for readiness.
func scriptedCluster(t *testing.T, handler http.HandlerFunc) *Cluster {
	t.Helper()
	server := httptest.NewServer(handler)
	t.Cleanup(server.Close)
	docker, err := client.New(client.WithHost("tcp://" + server.Listener.Addr().String()))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { docker.Close() })
	return &Cluster{
		engine: &engine{DockerClient: &testcontainers.DockerClient{Client: docker}},
		nodes:  map[int32]*node{1: {id: 1, container: "c"}, 2: {id: 2, state: stopped}},
	}
}

// A killed node counts as stopped, even if the wait for its exit is canceled.
func TestKillWithoutTheWait(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	c := scriptedCluster(t, func(w http.ResponseWriter, r *http.Request) {
		switch {
		case strings.HasSuffix(r.URL.Path, "/kill"):
			w.WriteHeader(http.StatusNoContent)
		case strings.HasSuffix(r.URL.Path, "/wait"):
			cancel()
			<-r.Context().Done()
		}
	})
	if err := c.Kill(ctx, 1); err == nil {
		t.Error("Kill returned nil, want the error of the canceled wait")
	}
	if state := c.nodes[1].state; state != stopped {
		t.Errorf("got node state %v, want stopped", state)
	}
}

func TestRestartWaitsUntilZooKeeperReleasesTheID(t *testing.T) {
	const (
		header     = "ephemeral nodes dump:\nSessions with Ephemerals (1):\n0x1:\n"
		released   = header + "\t/brokers/ids/10\n"
		registered = header + "\t/controller\n\t/brokers/ids/1\n"
		inChroot   = header + "\t/kafka/brokers/ids/1\n"
	)
	for name, dumps := range map[string][]string{
		"KRaft":       nil,
		"expired":     {released},
		"killed":      {registered, registered, released},
		"chroot":      {inChroot, released},
		"not serving": {"", "This ZooKeeper instance is not currently serving requests\n", released},
	} {
		t.Run(name, func(t *testing.T) {
			unread := make(chan string, len(dumps))
			for _, dump := range dumps {
				unread <- dump
			}
			close(unread)
			c, starts := killedCluster(t, func() {
				if len(unread) > 0 {
					t.Errorf("got a start before the last %d dumps, want it after them", len(unread))
				}
			})
			if dumps != nil {
				c.zookeeper.plain = serveDumps(t, unread)
			}
			if err := c.Restart(t.Context(), 1); err != nil || starts.Load() != 1 {
				t.Errorf("got %v and %d starts, want one start", err, starts.Load())
			}
		})
	}
}

func TestRestartNeedsZooKeeperOnlyForAKilledBrokerThatUsesIt(t *testing.T) {
	for name, change := range map[string]func(*node){
		"stopped gracefully": func(n *node) { n.wasKilled = false },
		"migrated to KRaft":  func(n *node) { n.properties = map[string]string{"process.roles": "broker"} },
	} {
		t.Run(name, func(t *testing.T) {
			c, starts := killedCluster(t, func() {})
			change(c.nodes[1])
			dumps := make(chan string, 1)
			dumps <- "ephemeral nodes dump:\n"
			close(dumps)
			c.zookeeper.plain = serveDumps(t, dumps)
			if err := c.Restart(t.Context(), 1); err != nil || starts.Load() != 1 || len(dumps) == 0 {
				t.Errorf("got %v, %d starts and %d unread dumps, want one start without a dump", err, starts.Load(), len(dumps))
			}
		})
	}
}

func TestRestartWaitsForTheSessionsOfOtherKilledBrokers(t *testing.T) {
	c, starts := killedCluster(t, func() {})
	c.nodes[2].container = "d"
	dumps := make(chan string, 2)
	dumps <- "ephemeral nodes dump:\n\t/controller\n\t/brokers/ids/1\n"
	dumps <- "ephemeral nodes dump:\n"
	close(dumps)
	c.zookeeper.plain = serveDumps(t, dumps)
	if err := c.Restart(t.Context(), 2); err != nil || starts.Load() != 1 || len(dumps) > 0 {
		t.Errorf("got %v, %d starts and %d unread dumps, want one start after both dumps", err, starts.Load(), len(dumps))
	}
}

// killedCluster returns a scripted cluster whose node 1 was killed, and the number of its starts.
func killedCluster(t *testing.T, onStart func()) (*Cluster, *atomic.Int32) {
	t.Helper()
	var starts atomic.Int32
	c := scriptedCluster(t, func(w http.ResponseWriter, r *http.Request) {
		switch {
		case strings.HasSuffix(r.URL.Path, "/wait"):
			io.WriteString(w, "{}")
		case strings.HasSuffix(r.URL.Path, "/start"):
			starts.Add(1)
			onStart()
		}
	})
	if err := c.Kill(t.Context(), 1); err != nil {
		t.Fatal(err)
	}
	return c, &starts
}

// serveDumps returns the address of a ZooKeeper that responds to each command with the next dump.
func serveDumps(t *testing.T, dumps <-chan string) string {
	t.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { listener.Close() })
	go func() {
		for {
			conn, err := listener.Accept()
			if err != nil {
				return
			}
			if _, err := io.ReadFull(conn, make([]byte, len("dump"))); err == nil {
				io.WriteString(conn, <-dumps)
			}
			conn.Close()
		}
	}()
	return listener.Addr().String()
}
