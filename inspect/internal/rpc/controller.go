package rpc

import (
	"context"
	"errors"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/inspect/internal/wire"
	"github.com/groupkit/groupkit/internal/kgox"
)

// controllerSamples is how many Metadata responses must repeat a controller ID. Random choices between
// two brokers do so once in 16 million times.
const controllerSamples = 24

// Reasons why the controller ID in Metadata is not the controller.
var (
	ErrRandomController  = errors.New("they run KRaft or are migrating to it, so Metadata may name a random broker")
	ErrNoController      = errors.New("their Metadata responses name no controller at present, as during an election; try again")
	ErrUnclearController = errors.New("their Metadata responses do not agree on a controller")
)

// MetadataController verifies and returns the controller ID in metadata, for servers without
// DescribeQuorum. A service may run KRaft and block that request, so no broker may show a sign of KRaft,
// and the ID must not vary. Brokers that do not respond are ignored.
func (cluster *Cluster) MetadataController(ctx context.Context, metadata *kmsg.MetadataResponse) (int32, error) {
	ctx, cancel := Bounded(ctx)
	defer cancel()
	if metadata.ControllerID < 0 {
		return 0, ErrNoController
	}
	listed := NodesOf(metadata.Brokers)
	if !slices.Contains(listed, metadata.ControllerID) {
		return 0, ErrUnclearController
	}
	versions, errs := fanOut(ctx, listed, stragglerWait, cluster.versionsOf)
	if len(versions) == 0 {
		return 0, errs[listed[0]]
	}
	// Redpanda never runs KRaft, whichever of Kafka's features it advertises.
	for _, resp := range versions {
		if showsKRaft(resp) && !IsRedpanda(metadata) {
			return 0, ErrRandomController
		}
	}
	if len(listed) == 1 {
		return metadata.ControllerID, nil
	}

	responding := wire.SortedKeys(versions)
	perBroker := (controllerSamples + len(responding) - 1) / len(responding)
	_, errs = fanOut(ctx, responding, 0, func(ctx context.Context, node int32) (struct{}, error) {
		return struct{}{}, cluster.repeatsController(ctx, node, metadata.ControllerID, perBroker)
	})
	if len(errs) > 0 {
		return 0, errs[wire.SortedKeys(errs)[0]]
	}
	return metadata.ControllerID, nil
}

// repeatsController returns an error unless node names controller the given number of times.
func (cluster *Cluster) repeatsController(ctx context.Context, node, controller int32, times int) error {
	for range times {
		resp, err := One[*kmsg.MetadataResponse](ctx, cluster, node, MetadataRequest([]string{}))
		if err != nil {
			return err
		}
		if resp.ControllerID != controller {
			return ErrUnclearController
		}
	}
	return nil
}

// showsKRaft reports whether a broker runs KRaft, or may already have a KRaft controller.
func showsKRaft(versions *kmsg.ApiVersionsResponse) bool {
	return kgox.RunsKRaft(versions) || versions.ZkMigrationReady
}
