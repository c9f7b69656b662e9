package inspect

import (
	"context"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/inspect/internal/rpc"
	"github.com/groupkit/groupkit/inspect/internal/wire"
	"github.com/groupkit/groupkit/inspect/problem"
)

// CheckLiveness makes an [Inspector] verify the metadata that it returns. Use it for monitoring:
// brokers serve metadata from a cache, which shows a failed broker as healthy until the controller
// fences it, and indefinitely if there is no controller.
//
// With this option, [Inspector.Partitions] contacts each leader, and [Inspector.Brokers] contacts
// each broker that is listed as up. [Inspector.Coordinators] and the other coordinator lookups
// contact each coordinator. A broker that does not respond is reported in Errors with
// [CodeNotResponding]. Partitions and Brokers also report a missing controller, with
// [CodeNoController]. Without DESCRIBE on the cluster, they report [CodeNotAuthorized] instead.
// Partitions warns with [CodeNoLeader] if __consumer_offsets has offline partitions, whichever
// topics are named.
//
// In an unhealthy cluster the checks can use most of the time until the context's deadline.
func CheckLiveness() Option {
	return func(in *Inspector) { in.checkLiveness = true }
}

// unresponsive returns a problem for each node that does not respond, and the errors by node.
// role completes "broker 1 is listed as".
func (in *Inspector) unresponsive(ctx context.Context, nodes []int32, role string) (problems []Problem, failed map[int32]error) {
	if !in.checkLiveness {
		return nil, nil
	}
	ctx, cancel := rpc.Step(ctx, rpc.Half)
	defer cancel()
	failed = in.cluster.Unresponsive(ctx, slices.Compact(slices.Sorted(slices.Values(nodes))))
	for _, node := range wire.SortedKeys(failed) {
		target := fmt.Sprintf("broker %d", node)
		p := problem.From(failed[node], target, "confirm that it is alive", "none")
		if p.Code != CodeCanceled {
			p.Code = CodeNotResponding
		}
		p.Message = fmt.Sprintf("%s is listed as %s, but the client %s", target, role, p.Message)
		problems = append(problems, p)
	}
	return problems, failed
}

// staleMetadata returns the reasons to distrust metadata that lists the nodes in this role.
func (in *Inspector) staleMetadata(ctx context.Context, metadata *kmsg.MetadataResponse, nodes []int32, role string) []Problem {
	if !in.checkLiveness {
		return nil
	}
	// The controller comes second: a broker holds DescribeQuorum while it has no controller, and
	// later requests on that connection wait behind it.
	problems, failed := in.unresponsive(ctx, nodes, role)
	responsive := *metadata
	responsive.Brokers = slices.DeleteFunc(slices.Clone(metadata.Brokers), func(b kmsg.MetadataResponseBroker) bool { return failed[b.NodeID] != nil })
	ctx, cancel := rpc.Step(ctx, rpc.Most)
	defer cancel()
	if p := in.cluster.MissingController(ctx, &responsive); p != nil {
		problems = append(problems, *p)
	}
	return problems
}
