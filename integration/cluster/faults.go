package cluster

import (
	"context"
	"fmt"
	"time"

	"github.com/moby/moby/client"
)

// stopTimeout limits a broker's graceful shutdown.
const stopTimeout = 60 * time.Second

// Kill sends SIGKILL to the node and waits for it to exit. Its data and port are kept for
// [Cluster.Restart]. If ctx is canceled during the wait, the node still counts as stopped.
func (c *Cluster) Kill(ctx context.Context, id int32) error {
	var target node
	err := c.change(id, "kill", stopped, func(n node) error {
		target = n
		_, err := c.engine.ContainerKill(ctx, n.container, client.ContainerKillOptions{Signal: "KILL"})
		return err
	})
	if err != nil {
		return err
	}
	c.setKilled(id, true)
	wait := c.engine.ContainerWait(ctx, target.container, client.ContainerWaitOptions{})
	select {
	case <-wait.Result:
		return nil
	case err := <-wait.Error:
		return fmt.Errorf("wait for the killed node %d to exit: %w", id, err)
	}
}

// Stop shuts the node down gracefully with SIGTERM, and waits for it to exit. After a minute it
// sends SIGKILL.
func (c *Cluster) Stop(ctx context.Context, id int32) error {
	return c.change(id, "stop", stopped, func(n node) error {
		seconds := int(stopTimeout.Seconds())
		_, err := c.engine.ContainerStop(ctx, n.container, client.ContainerStopOptions{Timeout: &seconds})
		return err
	})
}

// Restart starts a killed or stopped node with its data and address, and waits like
// [Cluster.WaitReady]. Without a quorum it returns as soon as the process runs. With ZooKeeper, it
// first waits until the sessions of all killed nodes have expired.
func (c *Cluster) Restart(ctx context.Context, id int32) error {
	err := c.change(id, "restart", running, func(n node) error {
		if err := c.waitKilledUnregistered(ctx); err != nil {
			return err
		}
		c.setKilled(id, false)
		_, err := c.engine.ContainerStart(ctx, n.container, client.ContainerStartOptions{})
		return err
	})
	return c.waitRecovered(ctx, "restart", id, err)
}

// Pause freezes the node's processes. Its connections stay open, but get no responses.
func (c *Cluster) Pause(ctx context.Context, id int32) error {
	return c.change(id, "pause", paused, func(n node) error {
		_, err := c.engine.ContainerPause(ctx, n.container, client.ContainerPauseOptions{})
		return err
	})
}

// Unpause resumes the node, and waits like [Cluster.Restart].
func (c *Cluster) Unpause(ctx context.Context, id int32) error {
	err := c.change(id, "unpause", running, func(n node) error {
		_, err := c.engine.ContainerUnpause(ctx, n.container, client.ContainerUnpauseOptions{})
		return err
	})
	return c.waitRecovered(ctx, "unpause", id, err)
}

// Disconnect removes the running node from the network. Other nodes get no responses from it.
// Clients on this machine see their connections closed and new connections refused.
func (c *Cluster) Disconnect(ctx context.Context, id int32) error {
	return c.change(id, "disconnect", disconnected, func(n node) error {
		_, err := c.engine.NetworkDisconnect(ctx, c.name, client.NetworkDisconnectOptions{Container: n.container})
		return err
	})
}

// Reconnect returns the node to the network with its former addresses, and waits like
// [Cluster.Restart].
func (c *Cluster) Reconnect(ctx context.Context, id int32) error {
	err := c.change(id, "reconnect", running, func(n node) error {
		_, err := c.engine.NetworkConnect(ctx, c.name, client.NetworkConnectOptions{
			Container: n.container, EndpointConfig: n.endpoint(),
		})
		return err
	})
	return c.waitRecovered(ctx, "reconnect", id, err)
}

// allowed lists the valid state transitions.
var allowed = map[nodeState]map[nodeState]bool{
	running:      {stopped: true, paused: true, disconnected: true},
	paused:       {running: true, stopped: true},
	disconnected: {running: true},
	stopped:      {running: true},
}

// change applies a state transition. For a fault it sets the state first, so that concurrent waits
// stop expecting the node.
func (c *Cluster) change(id int32, verb string, to nodeState, do func(node) error) error {
	n, err := c.node(id)
	if err != nil {
		return fmt.Errorf("%s: %w", verb, err)
	}
	if !allowed[n.state][to] {
		return fmt.Errorf("%s node %d: it is %v", verb, id, n.state)
	}
	if to != running {
		c.setState(id, to)
	}
	if err := do(n); err != nil {
		c.setState(id, n.state)
		return fmt.Errorf("%s node %d: %w", verb, id, err)
	}
	c.setState(id, to)
	return nil
}

func (c *Cluster) setKilled(id int32, wasKilled bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.nodes[id].wasKilled = wasKilled
}

// waitRecovered waits until the cluster is ready after a recovery, if it has a quorum.
func (c *Cluster) waitRecovered(ctx context.Context, verb string, id int32, err error) error {
	if err != nil {
		return err
	}
	if up, _ := c.runningNodes(); len(up) <= len(c.NodeIDs())/2 {
		return nil
	}
	if err := c.WaitReady(ctx); err != nil {
		return fmt.Errorf("%s node %d: %w", verb, id, err)
	}
	return nil
}
