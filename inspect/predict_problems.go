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
	all = append(all, followerErrors(f)...)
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

// followerErrors names the nodes that count as up without evidence. A slow cluster can leave all brokers
// unconfirmed, so they share one error.
func followerErrors(f *electionFacts) []Problem {
	var all []Problem
	var brokers []string
	live := rpc.NodesOf(f.live)
	for _, id := range wire.SortedKeys(f.followers) {
		target := fmt.Sprintf("node %d", id)
		isVoter := slices.ContainsFunc(f.quorum.CurrentVoters, func(v rpc.QuorumReplica) bool { return v.ReplicaID == id })
		switch state := f.followers[id]; {
		case state == followerDown && slices.Contains(live, id):
			all = append(all, Problem{
				Code: CodeUnconfirmed, Target: target,
				Message: target + " is listed as a live broker, but does not fetch the metadata log; predictions assume that its broker is up; try again once it has recovered or been fenced",
			})
		case state != followerUnconfirmed, isBrokerDown(f.brokers, id):
		case isVoter:
			all = append(all, Problem{
				Code: CodeTimeout, Target: target,
				Message: fmt.Sprintf("cannot confirm in time that the quorum's voter %d is up and has caught up; predictions assume so", id),
			})
		default:
			brokers = append(brokers, fmt.Sprint(id))
		}
	}
	if len(brokers) > 0 {
		all = append(all, Problem{
			Code: CodeTimeout, Target: problem.Cluster,
			Message: fmt.Sprintf("cannot confirm in time that the brokers %s are up and have the latest metadata; predictions assume so", problem.FewOf(brokers)),
		})
	}
	return all
}

// verdictErrors describes what else a verdict lacks. Callers that only need new leaders can do without it.
func (in *Inspector) verdictErrors(f *electionFacts) []Problem {
	all := in.configProblems(f, "it is unknown which of their partitions fall below min.insync.replicas")
	switch {
	case len(f.hidden) > 0:
		all = append(all, Problem{
			Code: CodeNotAuthorized, Target: problem.Cluster,
			Message: fmt.Sprintf("predictions omit the topics %s: not authorized; requires the ACL DESCRIBE on all topics", problem.FewOf(f.hidden)),
		})
	case f.hiddenErr != nil:
		all = append(all, problem.From(f.hiddenErr, problem.Cluster, "determine whether ACLs hide topics", "DESCRIBE on all topics"))
	}
	if f.movingErr != nil && f.quorum != nil {
		all = append(all, Problem{Code: CodeUnconfirmed, Target: problem.Cluster, Cause: f.movingErr, Message: "it is unknown whether partitions are being reassigned; try again"})
	}
	return all
}

// electionWarnings describes the assumptions that predictions make.
func electionWarnings(f *electionFacts, omitted electionOmissions) []Problem {
	all := slices.Clone(f.table.warnings)
	if f.fencedErr != nil {
		all = append(all, problem.From(f.fencedErr, problem.Cluster, "list the fenced brokers with DescribeCluster", "DESCRIBE on the cluster"))
	}
	if f.quorum != nil {
		all = append(all, replacedVoters(f.quorum)...)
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
