package inspect

import (
	"fmt"
	"slices"

	"github.com/groupkit/groupkit/inspect/internal/rpc"
	"github.com/groupkit/groupkit/inspect/internal/wire"
	"github.com/groupkit/groupkit/inspect/problem"
)

// electionErrors describes the parts of the cluster that predictions omit.
func electionErrors(f *electionFacts, omitted electionOmissions) []Problem {
	all := slices.Clone(f.table.errors)
	if f.quorumProblem != nil {
		p := *f.quorumProblem
		if p.Code == CodeUnsupported {
			p.Message += "; predictions cover partitions and coordinators, but not the controller"
		} else {
			p.Message += "; predictions assume that the controller quorum keeps its majority"
		}
		all = append(all, p)
	}
	for _, id := range wire.SortedKeys(f.followers) {
		if f.followers[id] == voterUnconfirmed && !isBrokerDown(f.brokers, id) {
			all = append(all, Problem{
				Code: CodeTimeout, Target: fmt.Sprintf("node %d", id),
				Message: fmt.Sprintf("cannot confirm in time that the quorum's voter %d is up; predictions assume that it is", id),
			})
		}
	}
	for _, p := range f.groups.Problems {
		if p.Code == CodeUnreachable || p.Code == CodeTimeout {
			p.Message += "; predictions assume that it is up, as the controller still does"
		}
		all = append(all, p)
	}
	for _, id := range omitted.partitions {
		target := fmt.Sprintf("%s-%d", id.Topic, id.Partition)
		all = append(all, Problem{
			Code: CodeRequestFailed, Target: target,
			Message: fmt.Sprintf("the broker reports more than %d replicas for %s, so predictions omit it", maxReplicas, target),
		})
	}
	if len(omitted.groups) > 0 && !f.offsets.OtherHash {
		all = append(all, unplacedProblem(omitted.groups, f.offsets))
	}
	return all
}

// electionWarnings describes the assumptions that predictions make.
func electionWarnings(f *electionFacts, omitted electionOmissions) []Problem {
	all := slices.Clone(f.table.warnings)
	if f.fencedErr != nil {
		all = append(all, problem.From(f.fencedErr, problem.Cluster, "list the fenced brokers with DescribeCluster", "DESCRIBE on the cluster"))
	}
	if f.elrErr != nil {
		all = append(all, problem.From(f.elrErr, problem.Cluster, "determine whether eligible leader replicas (KIP-966) are enabled (predictions assume so if any partition has one)", "none"))
	}
	switch {
	case f.movingErr != nil:
		all = append(all, problem.From(f.movingErr, problem.Cluster, "list partition reassignments", "DESCRIBE on the cluster"))
	case len(f.moving) > 0:
		all = append(all, reassigningProblem(f.moving))
	}
	if f.ignoresUnclean {
		all = append(all, Problem{
			Code: CodeUnsupported, Target: problem.Cluster,
			Message: "KRaft before Kafka 3.9 ignores unclean.leader.election.enable: a partition without in-sync replicas stays offline until one returns, or until an unclean election is requested",
		})
	}
	all = append(all, f.groupWarnings...)
	if len(omitted.groups) > 0 && f.offsets.OtherHash { // no permission or retry would help
		all = append(all, unplacedProblem(omitted.groups, f.offsets))
	}
	if f.groups.Responded > 0 {
		all = append(all, rpc.OfflineProblems(f.offsets, "predictions omit groups without a coordinator")...)
	}
	return all
}

func reassigningProblem(moving map[rpc.PartitionID][]int32) Problem {
	var names []string
	for p := range moving {
		names = append(names, fmt.Sprintf("%s-%d", p.Topic, p.Partition))
	}
	slices.Sort(names)
	return Problem{
		Code: CodeReassigning, Target: problem.Cluster,
		Message: fmt.Sprintf("partitions are being reassigned: %s; predictions use their current replicas", problem.FewOf(names)),
	}
}

// unplacedProblem says why the partitions of __consumer_offsets that hold the groups are unknown.
func unplacedProblem(groups []string, topic *rpc.OffsetsTopic) Problem {
	if topic.Modulus == nil {
		return Problem{
			Code: topic.Problem.Code, Target: rpc.OffsetsTopicName, Cause: topic.Problem.Cause,
			Message: fmt.Sprintf("cannot predict the coordinators of %d groups: %s", len(groups), topic.Problem.Message),
		}
	}
	return Problem{
		Code: CodeRequestFailed, Target: rpc.OffsetsTopicName,
		Message: fmt.Sprintf("cannot predict the coordinators of %d groups, %s: their partitions of %s were not read", len(groups), problem.FewOf(groups), rpc.OffsetsTopicName),
	}
}
