package harness

import (
	"context"
	"fmt"
	"regexp"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/inspect"
	"github.com/groupkit/groupkit/integration/cluster"
)

// ControllerOf polls until there is a controller that satisfies wanted.
func ControllerOf(t *testing.T, in *inspect.Inspector, wanted func(inspect.Controller) bool, within time.Duration) inspect.Controller {
	t.Helper()
	deadline := time.Now().Add(within)
	for {
		ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
		answer, err := in.Controller(ctx)
		cancel()
		if err == nil && answer.Data.Node != nil && wanted(answer.Data) {
			return answer.Data
		}
		if time.Now().After(deadline) {
			t.Fatalf("no matching controller within %v; last state: %v %s %v", within, err, Show(answer.Data.Node), answer.Errors)
		}
	}
}

// AwaitNextController polls until another node is the controller, and returns when that response arrived.
// Like a run of groupctl, each attempt has its own client. Attempts overlap, because a broker may
// hold a request while it tries to reach the dead controller.
//
// Send no request while the controller is dying. A broker that has one to forward fails to connect
// repeatedly, and backs off for up to 30 s (socket.connection.setup.timeout.max.ms).
func AwaitNextController(t *testing.T, c *cluster.Cluster, dead int32) (inspect.Controller, time.Time) {
	t.Helper()
	type sighting struct {
		controller inspect.Controller
		at         time.Time
	}
	const every, attempt = 500 * time.Millisecond, 15 * time.Second
	ctx, cancel := context.WithTimeout(t.Context(), Patience)
	first := make(chan sighting, 1)
	var polling sync.WaitGroup
	defer polling.Wait()
	defer cancel()
	query := func() {
		client, err := kgo.NewClient(kgo.SeedBrokers(c.Seeds()...), kgo.DialTimeout(2*time.Second))
		if err != nil {
			t.Error(err)
			return
		}
		defer client.Close()
		ctx, cancel := context.WithTimeout(ctx, attempt)
		defer cancel()
		answer, err := inspect.New(client).Controller(ctx)
		if err == nil && answer.Data.Node != nil && *answer.Data.Node != dead {
			select {
			case first <- sighting{answer.Data, time.Now()}:
			default: // another attempt was first
			}
		}
	}
	ticks := time.NewTicker(every)
	defer ticks.Stop()
	for {
		polling.Go(query)
		select {
		case seen := <-first:
			return seen.controller, seen.at
		case <-ticks.C:
		case <-ctx.Done():
			t.Fatalf("no controller other than %d was shown within %v", dead, Patience)
		}
	}
}

var toolsLeader = regexp.MustCompile(`LeaderId:\s+(\d+)\s+LeaderEpoch:\s+(\d+)`)

// SameAsTool compares the controller with the output of Kafka's tool, and returns the result on
// which both agree. It retries, because the controller can change on a busy machine.
func SameAsTool(t *testing.T, c *cluster.Cluster, in *inspect.Inspector, controller inspect.Controller) inspect.Controller {
	t.Helper()
	Eventually(t, "Kafka's tool reports the same controller", func() (bool, string) {
		ctx, cancel := context.WithTimeout(t.Context(), Patience)
		defer cancel()
		out, err := c.Tool(ctx, *controller.Node, "MetadataQuorumCommand",
			"--bootstrap-server", c.InternalSeeds()[SlotOf(c, *controller.Node)], "describe", "--status")
		match := toolsLeader.FindStringSubmatch(out)
		same := err == nil && match != nil && match[1] == fmt.Sprint(*controller.Node) && match[2] == strconv.Itoa(int(*controller.Epoch))
		seen := fmt.Sprintf("controller %d of epoch %d; %v, Kafka's tool printed %q", *controller.Node, *controller.Epoch, err, out)
		if !same {
			controller = ControllerOf(t, in, func(inspect.Controller) bool { return true }, Patience)
		}
		return same, seen
	})
	return controller
}

// SlotOf returns the index of a node in the cluster's lists of IDs and seeds.
func SlotOf(c *cluster.Cluster, node int32) int {
	for i, id := range c.NodeIDs() {
		if id == node {
			return i
		}
	}
	return 0
}
