package cluster

import (
	"context"
	"fmt"
	"net/netip"
	"strings"

	"github.com/containerd/errdefs"
	dockernetwork "github.com/moby/moby/api/types/network"
	"github.com/moby/moby/client"
	"github.com/testcontainers/testcontainers-go/network"
)

// attempts limits the retries after losing a race for a free port or subnet.
const attempts = 5

// createNetwork creates a network with an explicit subnet, because only then can a container have a
// fixed address across restarts and reconnections. Brokers resolve each other's addresses only
// once.
//
// To find a free subnet, it first lets the engine choose one for a temporary network.
func (e *engine) createNetwork(ctx context.Context, name string, labels map[string]string) (subnet netip.Prefix, err error) {
	for range attempts {
		if subnet, err = e.freeSubnet(ctx, labels); err != nil {
			return netip.Prefix{}, err
		}
		_, err = e.NetworkCreate(ctx, name, client.NetworkCreateOptions{
			Driver: "bridge",
			Labels: labels,
			IPAM: &dockernetwork.IPAM{Config: []dockernetwork.IPAMConfig{
				{Subnet: subnet, Gateway: address(subnet, 1)},
			}},
		})
		if err == nil {
			return subnet, nil
		}
		if !errdefs.IsPermissionDenied(err) && !strings.Contains(err.Error(), "overlaps") {
			break
		}
	}
	return netip.Prefix{}, fmt.Errorf("create network %s: %w", name, err)
}

func (e *engine) freeSubnet(ctx context.Context, labels map[string]string) (netip.Prefix, error) {
	probe, err := network.New(ctx, network.WithLabels(labels))
	if err != nil {
		return netip.Prefix{}, fmt.Errorf("find a free subnet: %w", err)
	}
	inspected, err := e.NetworkInspect(ctx, probe.ID, client.NetworkInspectOptions{})
	if removeErr := e.removeNetwork(ctx, probe.ID); err == nil {
		err = removeErr
	}
	if err != nil {
		return netip.Prefix{}, fmt.Errorf("find a free subnet: %w", err)
	}
	for _, config := range inspected.Network.IPAM.Config {
		if config.Subnet.Addr().Is4() {
			return config.Subnet.Masked(), nil
		}
	}
	return netip.Prefix{}, fmt.Errorf("find a free subnet: the engine's network has no IPv4 subnet")
}

// firstNode is the offset of node 0 in the subnet, after the gateways.
const firstNode = 10

// maxNodes keeps all nodes in a subnet of 64 addresses.
const maxNodes = 32

// address returns the address at an offset in the subnet.
func address(subnet netip.Prefix, offset int) netip.Addr {
	addr := subnet.Masked().Addr()
	for range offset {
		addr = addr.Next()
	}
	return addr
}
