package rpc

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/inspect/internal/exchange"
	"github.com/groupkit/groupkit/inspect/problem"
)

const (
	MetadataLogName = "__cluster_metadata"
	// quorumFanOut is how many brokers receive DescribeQuorum.
	quorumFanOut = 5
	// featureAttempts is how many times DynamicQuorum tries ApiVersions.
	featureAttempts = 3
	// quorumSpread is how long to wait for a newer epoch once a response has named a leader.
	quorumSpread = 250 * time.Millisecond
)

// QuorumPartition is the one partition of the metadata log.
type QuorumPartition struct {
	kmsg.DescribeQuorumResponseTopicPartition
	Nodes []kmsg.DescribeQuorumResponseNode // the voters' endpoints; empty before v2
}

// DescribeQuorum queries several brokers concurrently, and returns the response with the highest
// epoch.
//
// One broker is not enough, because each forwards the request to the controller that it knows. If
// that controller has died, the broker may block until its connection attempt fails. And a
// partitioned controller briefly still considers itself active.
func (cluster *Cluster) DescribeQuorum(ctx context.Context, brokers []kmsg.MetadataResponseBroker) (*QuorumPartition, error) {
	ctx, cancel := Bounded(ctx)
	defer cancel()
	type result struct {
		quorum *QuorumPartition
		err    error
	}
	count := min(len(brokers), quorumFanOut)
	results := make(chan result, count)
	for _, broker := range brokers[:count] {
		go func() {
			quorum, err := cluster.quorumOf(ctx, broker.NodeID)
			results <- result{quorum, err}
		}()
	}
	var newest *QuorumPartition
	var errs []error
	enough := make(<-chan time.Time)
	pending := count
waiting:
	for pending > 0 {
		select {
		case r := <-results:
			pending--
			switch {
			case r.err != nil:
				errs = append(errs, r.err)
			case newest == nil || supersedes(r.quorum, newest):
				newest = r.quorum
			}
			if newest != nil && newest.LeaderID >= 0 {
				enough = time.After(quorumSpread)
			}
		case <-enough:
			break waiting
		}
	}
	cancel()
	for range pending {
		<-results
	}
	if newest != nil {
		return newest, nil
	}
	if len(errs) == 0 {
		return nil, errors.New("no broker is known")
	}
	return nil, mostInformative(errs)
}

// supersedes reports whether a has a higher epoch than b, or the same epoch while b has no leader.
func supersedes(a, b *QuorumPartition) bool {
	if a.LeaderEpoch != b.LeaderEpoch {
		return a.LeaderEpoch > b.LeaderEpoch
	}
	return b.LeaderID < 0
}

// mostInformative prefers a Kafka error over a controller timeout, and that over a connection error.
func mostInformative(errs []error) error {
	for _, err := range errs {
		if _, ok := errors.AsType[*kerr.Error](err); ok && !isTimeout(err) {
			return err
		}
	}
	if i := slices.IndexFunc(errs, isTimeout); i >= 0 {
		return errs[i]
	}
	return errs[0]
}

// isTimeout reports whether a broker was reached but the request timed out.
func isTimeout(err error) bool {
	if _, unreachable := errors.AsType[exchange.Late](err); unreachable {
		return false
	}
	return errors.Is(err, context.DeadlineExceeded) || errors.Is(err, os.ErrDeadlineExceeded) || errors.Is(err, kerr.RequestTimedOut)
}

func (cluster *Cluster) quorumOf(ctx context.Context, node int32) (*QuorumPartition, error) {
	resp, err := One[*kmsg.DescribeQuorumResponse](ctx, cluster, node, QuorumRequest())
	if err != nil {
		return nil, err
	}
	return QuorumFrom(resp)
}

// QuorumRequest builds a DescribeQuorum request for the metadata log.
func QuorumRequest() *kmsg.DescribeQuorumRequest {
	req := kmsg.NewPtrDescribeQuorumRequest()
	topic := kmsg.NewDescribeQuorumRequestTopic()
	topic.Topic = MetadataLogName
	topic.Partitions = append(topic.Partitions, kmsg.NewDescribeQuorumRequestTopicPartition())
	req.Topics = append(req.Topics, topic)
	return req
}

// SlowQuorumTimeout exceeds the time that a broker waits for a controller (request.timeout.ms, 30
// seconds by default). Brokers process a connection's requests in order, so retrying earlier would
// only queue behind the blocked request.
const SlowQuorumTimeout = 40 * time.Second

// SlowQuorumRequest is a DescribeQuorum request that kgo sends on its connection for slow requests,
// so that it does not block others.
type SlowQuorumRequest struct{ *kmsg.DescribeQuorumRequest }

// Timeout implements [kmsg.TimeoutRequest].
func (SlowQuorumRequest) Timeout() int32 { return int32(SlowQuorumTimeout / time.Millisecond) }

// NewSlowQuorumRequest is like QuorumRequest, on the connection for slow requests.
func NewSlowQuorumRequest() SlowQuorumRequest { return SlowQuorumRequest{QuorumRequest()} }

// QuorumFrom extracts the metadata partition, or the top-level or partition-level error.
func QuorumFrom(resp *kmsg.DescribeQuorumResponse) (*QuorumPartition, error) {
	if err := kerr.ErrorForCode(resp.ErrorCode); err != nil {
		return nil, err
	}
	for _, topic := range resp.Topics {
		for i, partition := range topic.Partitions {
			if topic.Topic != MetadataLogName || partition.Partition != 0 {
				continue
			}
			if err := kerr.ErrorForCode(partition.ErrorCode); err != nil {
				return nil, err
			}
			return &QuorumPartition{topic.Partitions[i], resp.Nodes}, nil
		}
	}
	return nil, errors.New("the response omits " + MetadataLogName + "-0")
}

// DynamicQuorum reports whether voters can change at runtime, or nil if the brokers do not return
// their features. Features at level 0 are not listed.
//
// It retries, because the client may pick a broker that has just died with the controller.
func (cluster *Cluster) DynamicQuorum(ctx context.Context) *bool {
	var resp *kmsg.ApiVersionsResponse
	var err error
	for range featureAttempts {
		if resp, err = Any[*kmsg.ApiVersionsResponse](ctx, cluster, cluster.versionsRequest); err == nil || ctx.Err() != nil {
			break
		}
	}
	if err != nil || resp.ErrorCode != 0 || resp.FinalizedFeaturesEpoch < 0 {
		return nil
	}
	dynamic := slices.ContainsFunc(resp.FinalizedFeatures, func(f kmsg.ApiVersionsResponseFinalizedFeature) bool {
		return f.Name == "kraft.version" && f.MaxVersionLevel >= 1
	})
	return &dynamic
}

// QuorumProblem converts a DescribeQuorum error into a problem. unknown means that the brokers do
// not support the request.
func QuorumProblem(err error, unknown bool) problem.Problem {
	if unknown {
		return problem.Problem{
			Code: problem.Unsupported, Target: problem.Cluster, Cause: err,
			Message: "cannot determine the controller: the brokers do not support DescribeQuorum, so they do not run KRaft; in ZooKeeper mode, read the /controller znode with --zookeeper or package inspect/zk",
		}
	}
	if errors.Is(err, kerr.UnknownTopicOrPartition) {
		return problem.Problem{
			Code: problem.Unsupported, Target: problem.Cluster, Cause: err,
			Message: fmt.Sprintf("cannot determine the controller: the brokers have no %s-0, so they do not run KRaft", MetadataLogName),
		}
	}
	if isTimeout(err) {
		return problem.Problem{
			Code: problem.Timeout, Target: problem.Cluster, Cause: err,
			Message: "cannot determine the controller: the brokers got no response from a controller before the timeout; either a majority of the voters is not up, or the controller has just died, which brokers can take 10 to 30 seconds to notice; try again, or increase the timeout (--timeout)",
		}
	}
	return problem.From(err, problem.Cluster, "determine the controller with DescribeQuorum", "DESCRIBE on the cluster")
}

// IgnoresUnclean reports whether the controllers ignore unclean.leader.election.enable, as KRaft
// does before Kafka 3.9 (ConfigurationControlManager.uncleanLeaderElectionEnabledForTopic). Those
// brokers support DescribeQuorum up to v1. Newer ones support v2, and ZooKeeper mode has no
// version.
func (cluster *Cluster) IgnoresUnclean(ctx context.Context) bool {
	newest := cluster.CommonVersion(ctx, (&kmsg.DescribeQuorumRequest{}).Key())
	return newest == 0 || newest == 1
}

// A QuorumReplica is the replication state of one directory of a node.
type QuorumReplica = kmsg.DescribeQuorumResponseTopicPartitionReplicaState

// Latest returns the state of a node's directory that fetched last, as a voter or an observer. Its fetch time and
// log end offset are -1 if unknown.
func (q *QuorumPartition) Latest(node int32) QuorumReplica {
	latest := QuorumReplica{ReplicaID: node, LogEndOffset: -1, LastFetchTimestamp: -1}
	for _, r := range slices.Concat(q.CurrentVoters, q.Observers) {
		if r.ReplicaID == node && r.LastFetchTimestamp > latest.LastFetchTimestamp {
			latest = r
		}
	}
	return latest
}

// Silence returns the milliseconds since a replica's last fetch, or false if the response has no
// timestamps.
func (q *QuorumPartition) Silence(replica QuorumReplica) (int64, bool) {
	now := int64(-1)
	for _, node := range slices.Concat(q.CurrentVoters, q.Observers) {
		now = max(now, node.LastFetchTimestamp) // some versions send no time for the controller
	}
	return now - replica.LastFetchTimestamp, now >= 0
}
