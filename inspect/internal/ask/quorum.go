package ask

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
	// quorumAsked is how many brokers are asked for the quorum.
	quorumAsked = 5
	// featureAttempts is how many brokers are asked for their features.
	featureAttempts = 3
	// quorumSpread is how long the first good answer waits for one of a newer epoch.
	quorumSpread = 250 * time.Millisecond
)

// QuorumPartition is the one partition of the metadata log.
type QuorumPartition struct {
	kmsg.DescribeQuorumResponseTopicPartition
	Nodes []kmsg.DescribeQuorumResponseNode // the voters' endpoints; empty before v2
}

// DescribeQuorum asks several brokers at once, and returns the answer of the newest epoch.
//
// Each broker forwards the question to the controller that it knows. When that controller
// dies, a broker may hold the question back until its own attempt to connect has failed. And
// for a moment, a controller that is cut off still believes to be the active one.
func (cluster *Cluster) DescribeQuorum(ctx context.Context, brokers []kmsg.MetadataResponseBroker) (*QuorumPartition, error) {
	ctx, cancel := Step(ctx, 1)
	defer cancel()
	type result struct {
		quorum *QuorumPartition
		err    error
	}
	asked := min(len(brokers), quorumAsked)
	results := make(chan result, asked)
	for _, broker := range brokers[:asked] {
		go func() {
			quorum, err := cluster.quorumOf(ctx, broker.NodeID)
			results <- result{quorum, err}
		}()
	}
	var newest *QuorumPartition
	var errs []error
	enough := make(<-chan time.Time)
	pending := asked
waiting:
	for pending > 0 {
		select {
		case r := <-results:
			pending--
			switch {
			case r.err != nil:
				errs = append(errs, r.err)
			case newest == nil || r.quorum.LeaderEpoch > newest.LeaderEpoch || r.quorum.LeaderEpoch == newest.LeaderEpoch && newest.LeaderID < 0:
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
	return nil, mostTelling(errs)
}

// mostTelling prefers a broker's own error over a missing answer from the controller, and that
// over a lost connection.
func mostTelling(errs []error) error {
	for _, err := range errs {
		if _, ok := errors.AsType[*kerr.Error](err); ok && !noAnswer(err) {
			return err
		}
	}
	if i := slices.IndexFunc(errs, noAnswer); i >= 0 {
		return errs[i]
	}
	return errs[0]
}

// noAnswer reports whether a broker took the question and got no answer to it in time.
func noAnswer(err error) bool {
	if _, unreached := errors.AsType[exchange.Late](err); unreached {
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

// QuorumRequest asks for the quorum of the controllers.
func QuorumRequest() *kmsg.DescribeQuorumRequest {
	req := kmsg.NewPtrDescribeQuorumRequest()
	topic := kmsg.NewDescribeQuorumRequestTopic()
	topic.Topic = MetadataLogName
	topic.Partitions = append(topic.Partitions, kmsg.NewDescribeQuorumRequestTopicPartition())
	req.Topics = append(req.Topics, topic)
	return req
}

// HeldTimeout is how long a broker may hold the question back: longer than brokers wait for a
// controller (request.timeout.ms, 30 seconds by default). A broker answers in turn, so asking
// again on the same connection would take longer than waiting.
const HeldTimeout = 40 * time.Second

// HeldQuestion makes kgo send the request on its connection for slow requests, so that other
// requests do not wait behind it.
type HeldQuestion struct{ *kmsg.DescribeQuorumRequest }

// Timeout implements [kmsg.TimeoutRequest].
func (HeldQuestion) Timeout() int32 { return int32(HeldTimeout / time.Millisecond) }

// HeldQuorumRequest is QuorumRequest on that connection.
func HeldQuorumRequest() HeldQuestion { return HeldQuestion{QuorumRequest()} }

// QuorumFrom returns the one partition that was asked for. An answer has errors at three
// levels.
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

// DynamicQuorum reports whether voters can change while the cluster runs, nil if the brokers
// do not return their features. A feature at level 0 is not in the list.
//
// It is called when a controller may just have died with its broker. The client may still
// choose that broker, so another one is asked then.
func (cluster *Cluster) DynamicQuorum(ctx context.Context) *bool {
	var resp *kmsg.ApiVersionsResponse
	var err error
	for range featureAttempts {
		if resp, err = Any[*kmsg.ApiVersionsResponse](ctx, cluster, versionsRequest); err == nil || ctx.Err() != nil {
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

// QuorumProblem says why the quorum is not known. unknown is whether the brokers do not know
// the request.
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
	if noAnswer(err) {
		return problem.Problem{
			Code: problem.Timeout, Target: problem.Cluster, Cause: err,
			Message: "cannot determine the controller: the brokers got no response from a controller before the timeout; either a majority of the voters is not up, or the controller has just died, which brokers can take 10 to 30 seconds to notice; try again, or increase the timeout",
		}
	}
	return problem.From(err, problem.Cluster, "determine the controller with DescribeQuorum", "DESCRIBE on the cluster")
}

// IgnoresUnclean reports whether the controllers ignore unclean.leader.election.enable, as KRaft
// does before Kafka 3.9 (ConfigurationControlManager.uncleanLeaderElectionEnabledForTopic). Such
// brokers know DescribeQuorum up to v1, newer ones v2, and those with ZooKeeper do not know it.
func (cluster *Cluster) IgnoresUnclean(ctx context.Context) bool {
	newest := cluster.Newest(ctx, (&kmsg.DescribeQuorumRequest{}).Key())
	return newest == 0 || newest == 1
}

// Fetched returns when a voter fetched last, -1 if the answer has no such time.
func (q *QuorumPartition) Fetched(voter int32) int64 {
	for _, v := range q.CurrentVoters {
		if v.ReplicaID == voter {
			return v.LastFetchTimestamp
		}
	}
	return -1
}

// Silence returns for how many milliseconds a voter has not fetched, and false if the answer
// has no times.
func (q *QuorumPartition) Silence(voter int32) (int64, bool) {
	now := int64(-1)
	for _, node := range slices.Concat(q.CurrentVoters, q.Observers) {
		now = max(now, node.LastFetchTimestamp) // some versions send no time for the controller
	}
	return now - q.Fetched(voter), now >= 0
}
