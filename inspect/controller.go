package inspect

import (
	"cmp"
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/inspect/internal/rpc"
	"github.com/groupkit/groupkit/inspect/internal/wire"
	"github.com/groupkit/groupkit/inspect/problem"
	"github.com/groupkit/groupkit/internal/xtime"
)

// Values of [Controller].Mode.
const (
	ModeKRaft     = "kraft"
	ModeZooKeeper = "zookeeper"
)

// Controller describes the active controller and the replication state of the metadata quorum.
type Controller struct {
	// Mode is "kraft" or "zookeeper", or nil if unknown. During a migration it is the mode of the
	// active controller.
	Mode *string `json:"mode"`
	// Node is the active controller, nil if there is none or it is not known.
	Node *int32 `json:"node"`
	// Epoch is the controller epoch, which increases with each election. Nil if unknown.
	Epoch *int32 `json:"epoch"`
	// Source is where Node was read from: the "DescribeQuorum" or "Metadata" API, or the
	// "/controller" znode. Nil if none was available.
	Source *string `json:"source"`
	// Dynamic reports whether voters can be added and removed at runtime (KIP-853, kraft.version 1)
	// rather than being configured statically on every node. Nil if unknown, and in ZooKeeper mode.
	Dynamic *bool `json:"dynamic"`
	// HighWatermark is the high watermark of the metadata log. Nil if unknown, and in ZooKeeper
	// mode.
	HighWatermark *int64 `json:"highWatermark"`
	// Voters are the controllers in the quorum, sorted by node ID. Nil if unknown, and in ZooKeeper
	// mode.
	Voters []QuorumNode `json:"voters"`
	// Observers are the nodes that replicate the metadata log but do not vote: brokers, and
	// controllers that are not yet voters. Sorted by node ID. Nil if unknown, and in ZooKeeper
	// mode.
	Observers []QuorumNode `json:"observers"`
	// ZooKeeper is the state read from ZooKeeper. Nil if ZooKeeper was not queried.
	ZooKeeper *ZooKeeper `json:"zookeeper"`
}

// QuorumNode is one node's progress in replicating the metadata log.
type QuorumNode struct {
	Node int32 `json:"node"`
	// Directory is the ID of the node's log directory (KIP-853), in Kafka's format. Replacing a
	// node's disk changes this ID, and Kafka then treats the node as a different voter. Nil if
	// unknown, as in a statically configured quorum.
	Directory *string `json:"directory"`
	// LogEndOffset is the node's log end offset as known to the active controller. Nil if the node
	// has not fetched since that controller became active.
	LogEndOffset *int64 `json:"logEndOffset"`
	// Lag is the number of records by which the node trails the active controller, and 0 for the
	// controller itself. Nil if either log end offset is unknown.
	Lag *int64 `json:"lag"`
	// LastFetch is when the node last fetched, and LastCaughtUp is when it was last caught up, by
	// the active controller's clock. Nil if unknown: brokers before 3.3 do not send them, and some
	// versions omit them for the controller itself.
	LastFetch    *time.Time `json:"lastFetch"`
	LastCaughtUp *time.Time `json:"lastCaughtUp"`
	// Endpoints are the voter's addresses for other nodes (KIP-853). Nil if not known, and for
	// observers.
	Endpoints []Endpoint `json:"endpoints"`
}

// Endpoint is an address at which a node listens.
type Endpoint struct {
	Listener string `json:"listener"`
	Host     string `json:"host"`
	Port     int32  `json:"port"`
}

// ZooKeeper is the state in ZooKeeper of a cluster that runs or once ran in ZooKeeper mode. Package
// inspect/zk reads it.
type ZooKeeper struct {
	// Since is when the controller was elected, by ZooKeeper's clock. Nil without a
	// controller.
	Since *time.Time `json:"since"`
	// KRaftEpoch is the epoch of the KRaft controller that claimed /controller during a migration.
	// Nil if the controller is a broker.
	KRaftEpoch *int32 `json:"kraftEpoch"`
	// Brokers are the brokers with a ZooKeeper session, sorted by ID. Any of them can become the
	// next controller, unless a KRaft controller has claimed the role.
	Brokers []int32 `json:"brokers"`
	// Migration is the state of the KRaft migration, from the /migration znode. Nil if there is
	// none.
	Migration *Migration `json:"migration"`
}

// Stages of a KRaft migration, as inferred from ZooKeeper.
const (
	// MigrationBegun: the KRaft controllers are waiting for all brokers to register. The active
	// controller is still a broker, elected through ZooKeeper.
	MigrationBegun = "begun"
	// MigrationCopies: a KRaft controller has become the active controller, by claiming the
	// /controller znode, and is copying the metadata from ZooKeeper.
	MigrationCopies = "copies"
	// MigrationWritesBoth: the dual-write phase. Brokers may run in either mode, and the KRaft
	// controller also writes metadata changes to ZooKeeper.
	MigrationWritesBoth = "writes-both"
	// MigrationSilent: the KRaft controller has stopped writing to ZooKeeper. Either the migration
	// was finalized, which ZooKeeper does not record, or the controller is down.
	MigrationSilent = "silent"
	// MigrationUndone: the migration was rolled back, and a broker is the active controller again.
	MigrationUndone = "undone"
)

// Migration is the migration state that a KRaft controller stores in ZooKeeper (KIP-866).
type Migration struct {
	// Stage is one of the Migration constants, such as [MigrationBegun].
	Stage string `json:"stage"`
	// Controller and ControllerEpoch identify the KRaft controller that last wrote the state.
	Controller      *int32 `json:"controller"`
	ControllerEpoch *int32 `json:"controllerEpoch"`
	// MetadataOffset and MetadataEpoch are the position in the metadata log up to which changes
	// were written back to ZooKeeper. Nil until the metadata has been copied.
	MetadataOffset *int64 `json:"metadataOffset"`
	MetadataEpoch  *int32 `json:"metadataEpoch"`
	// Written is when the znode was last modified, by ZooKeeper's clock. In the dual-write phase
	// that happens about twice a second, because the metadata log gets a record at least that often
	// (metadata.max.idle.interval.ms).
	Written *time.Time `json:"written"`
}

// Controller returns the active controller of a KRaft cluster, using DescribeQuorum (KIP-595,
// KIP-836) on __cluster_metadata-0. It ignores the controller ID in Metadata responses, which KRaft
// brokers set to a random live broker to spread admin requests (getRandomAliveBrokerId in
// KafkaApis).
//
// The request goes to up to five brokers concurrently. Each broker forwards it to the node that it
// believes to be the controller, and Controller uses the response with the highest epoch. During an
// election, it checks once more after a short pause. If the quorum still has no leader,
// [Controller.Node] is nil and the answer reports [CodeNoLeader].
// [QuorumNode.Directory] and [QuorumNode.Endpoints] require DescribeQuorum v2 (Kafka 3.9).
// [Controller.Dynamic] comes from the finalized features in ApiVersions (KIP-584). A voter whose
// disk was replaced causes the warning [CodeVoterReplaced].
//
// Just after the controller's host has died, brokers keep trying to reach it, even if a new
// controller is already active. The call then takes about 10 seconds
// (socket.connection.setup.timeout.ms), and can take up to 30. If the context's deadline passes
// first, Node is nil and the answer reports [CodeTimeout].
//
// Redpanda and Kafka in ZooKeeper mode have no DescribeQuorum, but name their real controller in
// Metadata. The answer then has only Node, and the Source "Metadata". That ID is used only if no
// broker shows a sign of KRaft, and all responding brokers repeatedly name the same node. Otherwise
// the answer has only the cluster ID and [CodeUnsupported].
//
// DescribeQuorum requires DESCRIBE on the cluster. Without it, the answer has only the cluster ID and
// [CodeNotAuthorized].
func (in *Inspector) Controller(ctx context.Context) (Answer[Controller], error) {
	answer := newAnswer[Controller]()
	second := answer
	mayBeMoving, err := in.addController(ctx, &answer)
	if err != nil {
		return answer.fail(problem.UnreachableCluster(in.client, err))
	}
	if !mayBeMoving || !xtime.Sleep(ctx, rpc.PropagationDelay) {
		return answer, nil
	}
	ctx, cancel := rpc.Optional(ctx)
	defer cancel()
	if _, err := in.addController(ctx, &second); err == nil && second.Data.Node != nil {
		return second, nil
	}
	return answer, nil
}

// addController fills in the answer, and reports whether an election could explain that it has no controller.
// It fails only if no broker responds.
func (in *Inspector) addController(ctx context.Context, answer *Answer[Controller]) (mayBeMoving bool, err error) {
	brokers, err := in.cluster.Metadata(ctx, []string{})
	if err != nil {
		return false, err
	}
	answer.ClusterID = brokers.ClusterID

	quorum, err := in.cluster.DescribeQuorum(ctx, brokers.Brokers)
	if err != nil {
		p := in.quorumProblem(ctx, err)
		if p.Code == CodeUnsupported {
			return in.addMetadataController(ctx, brokers, p, answer), nil
		}
		answer.missing(p)
		return errors.Is(err, kerr.NotLeaderForPartition) || errors.Is(err, kerr.NotController), nil
	}
	answer.Data = controllerFrom(quorum)
	answer.warn(replacedVoters(quorum)...)
	answer.Data.Dynamic = in.cluster.DynamicQuorum(ctx)
	if answer.Data.Node == nil {
		answer.missing(Problem{
			Code: CodeNoLeader, Target: problem.Cluster,
			Message: "the controller quorum has no leader: an election is in progress, or a majority of the voters is not up",
		})
	}
	return answer.Data.Node == nil, nil
}

// addMetadataController is addController for brokers without DescribeQuorum.
func (in *Inspector) addMetadataController(ctx context.Context, metadata *kmsg.MetadataResponse, unsupported Problem, answer *Answer[Controller]) (mayBeMoving bool) {
	node, err := in.cluster.MetadataController(ctx, metadata)
	switch {
	case err == nil:
		answer.Data = Controller{Node: &node, Source: new("Metadata")}
	case errors.Is(err, rpc.ErrNoController):
		unsupported.Message = fmt.Sprintf("cannot determine the controller: the brokers do not support DescribeQuorum, and %v", err)
		answer.missing(unsupported)
	case errors.Is(err, rpc.ErrRandomController), errors.Is(err, rpc.ErrUnclearController):
		unsupported.Message = fmt.Sprintf("cannot determine the controller: the brokers do not support DescribeQuorum, and %v; if the cluster uses ZooKeeper, read the /controller znode with --zookeeper or package inspect/zk", err)
		answer.missing(unsupported)
	default:
		answer.missing(problem.From(err, problem.Cluster, "determine the controller with Metadata", "DESCRIBE on the cluster"))
	}
	return err != nil && !errors.Is(err, rpc.ErrRandomController)
}

func controllerFrom(quorum *rpc.QuorumPartition) Controller {
	mode, source := ModeKRaft, "DescribeQuorum"
	var end *int64
	for _, voter := range quorum.CurrentVoters {
		if voter.ReplicaID == quorum.LeaderID {
			end = wire.Known(voter.LogEndOffset)
		}
	}
	return Controller{
		Mode:          &mode,
		Node:          wire.Known(quorum.LeaderID),
		Epoch:         wire.Known(quorum.LeaderEpoch),
		Source:        &source,
		HighWatermark: wire.Known(quorum.HighWatermark),
		Voters:        quorumNodes(quorum.CurrentVoters, end, endpointsOf(quorum.Nodes)),
		Observers:     quorumNodes(quorum.Observers, end, nil),
	}
}

func endpointsOf(nodes []kmsg.DescribeQuorumResponseNode) map[int32][]Endpoint {
	if len(nodes) == 0 {
		return nil
	}
	endpoints := make(map[int32][]Endpoint, len(nodes))
	for _, node := range nodes {
		of := []Endpoint{}
		for _, l := range node.Listeners {
			of = append(of, Endpoint{Listener: l.Name, Host: l.Host, Port: int32(l.Port)})
		}
		endpoints[node.NodeID] = of
	}
	return endpoints
}

func quorumNodes(states []kmsg.DescribeQuorumResponseTopicPartitionReplicaState, end *int64, endpoints map[int32][]Endpoint) []QuorumNode {
	nodes := make([]QuorumNode, 0, len(states))
	for _, state := range states {
		node := QuorumNode{
			Node:         state.ReplicaID,
			Directory:    directoryID(state.ReplicaDirectoryID),
			LogEndOffset: wire.Known(state.LogEndOffset),
			LastFetch:    wire.TimeOf(state.LastFetchTimestamp),
			LastCaughtUp: wire.TimeOf(state.LastCaughtUpTimestamp),
			Endpoints:    endpoints[state.ReplicaID],
		}
		if node.LogEndOffset != nil && end != nil {
			// The leader's own offset is sampled earlier, so a follower can appear to be ahead.
			lag := max(0, *end-*node.LogEndOffset)
			node.Lag = &lag
		}
		nodes = append(nodes, node)
	}
	slices.SortStableFunc(nodes, func(a, b QuorumNode) int { return cmp.Compare(a.Node, b.Node) })
	return nodes
}

// directoryID formats a UUID as Kafka does, or returns nil for the zero UUID.
func directoryID(id [16]byte) *string {
	if id == ([16]byte{}) {
		return nil
	}
	text := base64.RawURLEncoding.EncodeToString(id[:])
	return &text
}

// quorumProblem distinguishes an unsupported DescribeQuorum request from a failed one.
func (in *Inspector) quorumProblem(ctx context.Context, err error) Problem {
	return rpc.QuorumProblem(err, in.cluster.IsUnsupported(ctx, (&kmsg.DescribeQuorumRequest{}).Key(), err))
}
