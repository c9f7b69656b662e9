package ask

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/inspect/internal/wire"
	"github.com/groupkit/groupkit/inspect/problem"
)

const (
	// creationPoll is the time between two looks at a topic that is being created.
	creationPoll = 200 * time.Millisecond
	// Spreading is how long an election may take to reach all brokers, before a second look.
	Spreading = 200 * time.Millisecond
)

const (
	// leastCoordinatorBatch is the least number of names in one FindCoordinator request,
	// unless there are fewer.
	leastCoordinatorBatch = 1000
	// coordinatorBatchBytes bounds the names in one request. Brokers accept up to 100 MB
	// (socket.request.max.bytes).
	coordinatorBatchBytes = 8 << 20
)

// CoordinatorKind is one of the three kinds of names that Kafka places by a hash.
type CoordinatorKind struct {
	Name  string // in Coordinator.Kind
	What  string // in sentences: "group"
	The   string // in sentences: "the group"
	first string // whose request creates the topic
	Topic string
	key   int8 // in FindCoordinator
	// absent is the code of the problem that the topic does not exist.
	absent problem.Code
	ACL    func(name string) string
	// countConfig is the broker setting for the partition count with which the topic is created.
	countConfig string
	// beforeRestart is what to do before brokers restart with a resized topic.
	beforeRestart string
}

var (
	OfGroups = CoordinatorKind{
		Name: "group", What: "group", The: "the group", first: "the first consumer",
		Topic: OffsetsTopicName, key: 0, absent: problem.OffsetsTopicAbsent,
		countConfig: "offsets.topic.num.partitions", beforeRestart: "save their committed offsets",
		ACL: func(name string) string { return fmt.Sprintf("DESCRIBE on the group %q", name) },
	}
	OfTransactions = CoordinatorKind{
		Name: "transaction", What: "transactional id", The: "the transactional id", first: "the first transactional producer",
		Topic: "__transaction_state", key: 1, absent: problem.StateTopicAbsent,
		countConfig: "transaction.state.log.num.partitions", beforeRestart: "let open transactions finish",
		ACL: func(name string) string { return fmt.Sprintf("DESCRIBE on the transactional id %q", name) },
	}
	OfShares = CoordinatorKind{
		Name: "share", What: "share key", The: "the share key", first: "the first share consumer",
		Topic: "__share_group_state", key: 2, absent: problem.StateTopicAbsent,
		countConfig: "share.coordinator.state.topic.num.partitions", beforeRestart: "save the offsets of the share groups",
		ACL: func(string) string { return "CLUSTER_ACTION on the cluster" },
	}
)

// CoordinatorOrProblem is the answer to FindCoordinator for one name.
type CoordinatorOrProblem struct {
	Node    *int32
	Problem *problem.Problem
}

// FindCoordinators asks the brokers for the coordinators of groups, and does not use the
// client's cache. The result has every group.
func (cluster *Cluster) FindCoordinators(ctx context.Context, groups []string) map[string]CoordinatorOrProblem {
	return cluster.FindCoordinatorsOf(ctx, OfGroups, groups)
}

// FindCoordinatorsOf sends one batch of names for each broker, at the same time. The result
// has every name.
func (cluster *Cluster) FindCoordinatorsOf(ctx context.Context, kind CoordinatorKind, names []string) map[string]CoordinatorOrProblem {
	brokers := max(1, len(cluster.client.DiscoveredBrokers()))
	size := max(leastCoordinatorBatch, (len(names)+brokers-1)/brokers)
	found := make(map[string]CoordinatorOrProblem, len(names))
	var mu sync.Mutex
	var asking sync.WaitGroup
	slots := make(chan struct{}, BrokersAtOnce)
	for batch := range coordinatorBatches(names, size, coordinatorBatchBytes) {
		slots <- struct{}{}
		asking.Go(func() {
			defer func() { <-slots }()
			answered := cluster.findBatch(ctx, kind, batch)
			mu.Lock()
			defer mu.Unlock()
			for name, answer := range answered {
				found[name] = answer
			}
		})
	}
	asking.Wait()
	return found
}

// coordinatorBatches cuts names into batches of at most `most` names and mostBytes bytes.
func coordinatorBatches(names []string, most, mostBytes int) func(func([]string) bool) {
	return func(yield func([]string) bool) {
		start, bytes := 0, 0
		for i, name := range names {
			if i > start && (i-start == most || bytes+len(name) > mostBytes) {
				if !yield(names[start:i]) {
					return
				}
				start, bytes = i, 0
			}
			bytes += len(name)
		}
		if start < len(names) {
			yield(names[start:])
		}
	}
}

func (cluster *Cluster) findBatch(ctx context.Context, kind CoordinatorKind, batch []string) map[string]CoordinatorOrProblem {
	found := make(map[string]CoordinatorOrProblem, len(batch))
	failed := func(name string, err error) {
		if err == nil {
			err = errAnotherKind
		}
		p := problem.From(err, name, fmt.Sprintf("find the coordinator of %q", name), kind.ACL(name))
		found[name] = CoordinatorOrProblem{Problem: &p}
	}
	ctx, cancel := Step(ctx, 1)
	defer cancel()
	var shards []kgo.ResponseShard
	var err error
	// If a broker refuses connections, or its answer does not decode, the client chooses
	// another one next time.
	for range 1 + len(cluster.client.DiscoveredBrokers()) {
		shards, err = attempts(ctx, func(ctx context.Context) ([]kgo.ResponseShard, error) {
			shards := cluster.client.RequestSharded(ctx, CoordinatorsRequest(kind, slices.Clone(batch)))
			if len(shards) == 1 {
				return shards, shards[0].Err
			}
			return shards, nil
		})
		if !isOfOneBroker(err) || ctx.Err() != nil {
			break
		}
	}
	for _, shard := range shards {
		resp, ok := shard.Resp.(*kmsg.FindCoordinatorResponse)
		if shard.Err != nil || !ok {
			// The client may have split the batch into requests of one key.
			sent, _ := shard.Req.(*kmsg.FindCoordinatorRequest)
			for _, name := range keysOf(sent) {
				failed(name, shard.Err)
			}
			continue
		}
		for _, c := range resp.Coordinators {
			if err := kerr.ErrorForCode(c.ErrorCode); err != nil {
				failed(c.Key, err)
			} else if c.NodeID < 0 {
				failed(c.Key, kerr.CoordinatorNotAvailable)
			} else {
				found[c.Key] = CoordinatorOrProblem{Node: wire.Known(c.NodeID)}
			}
		}
		// A broker that refuses the whole request may return no keys.
		err = cmp.Or(err, kerr.ErrorForCode(resp.ErrorCode))
	}
	for _, name := range batch {
		if _, ok := found[name]; !ok {
			failed(name, cmp.Or(err, ErrLeftOut))
		}
	}
	return found
}

// CoordinatorsRequest asks for the coordinators of names. Brokers before v4 (Kafka 3.0) read
// its CoordinatorKey instead.
func CoordinatorsRequest(kind CoordinatorKind, names []string) *kmsg.FindCoordinatorRequest {
	req := kmsg.NewPtrFindCoordinatorRequest()
	req.CoordinatorType = kind.key
	req.CoordinatorKeys = names
	return req
}

func keysOf(req *kmsg.FindCoordinatorRequest) []string {
	switch {
	case req == nil:
		return nil
	case len(req.CoordinatorKeys) > 0:
		return req.CoordinatorKeys
	}
	return []string{req.CoordinatorKey}
}

// AwaitCoordinators waits until each name has a coordinator, or the time is up. If the topic may
// not exist, that makes the brokers create it. It does not wait for a partition without a leader.
func (cluster *Cluster) AwaitCoordinators(ctx context.Context, topic *StateTopic, names []string) (*StateTopic, map[string]CoordinatorOrProblem) {
	ctx, cancel := Step(ctx, 1)
	defer cancel()
	creating := topic.MayBeAbsent()
	passing := map[string]CoordinatorOrProblem{}
	for {
		named := cluster.FindCoordinatorsOf(ctx, topic.Kind, names)
		pending := false
		for name, c := range named {
			switch partition := topic.PartitionOf(name); {
			case c.Problem == nil:
			case CoordinatorMoved(c.Problem.Cause) && (creating || partition != nil && topic.LeaderOf(*partition) != nil):
				pending = true
				passing[name] = c
			case errors.Is(c.Problem.Cause, context.DeadlineExceeded) && passing[name].Problem != nil:
				named[name] = passing[name]
			}
		}
		if creating || pending {
			if now, _, err := cluster.StateTopic(ctx, topic.Kind); err == nil {
				now.KeepModulus(topic)
				topic = now
			}
		}
		if !pending || !Pause(ctx, creationPoll) {
			return topic, named
		}
	}
}

// CoordinatorsByDescribing finds the coordinators of groups without FindCoordinator, which
// could create __consumer_offsets. It asks every broker to describe the groups: all refuse but
// the coordinator, whether or not the group exists, and whatever its type. The second result
// says why some of the other groups were not found.
func (cluster *Cluster) CoordinatorsByDescribing(ctx context.Context, brokers []kmsg.MetadataResponseBroker, groups []string) (map[string]int32, map[string]error) {
	at, failed := map[string]int32{}, map[string]error{}
	var mu sync.Mutex
	var asking sync.WaitGroup
	slots := make(chan struct{}, BrokersAtOnce)
	for _, broker := range brokers {
		slots <- struct{}{}
		asking.Go(func() {
			defer func() { <-slots }()
			Batches(groups, groupBatch, func(batch []string) {
				resp, err := One[*kmsg.DescribeGroupsResponse](ctx, cluster, broker.NodeID, DescribeRequest(wire.TypeClassic, batch))
				mu.Lock()
				defer mu.Unlock()
				if err != nil {
					for _, group := range batch {
						failed[group] = err
					}
					return
				}
				for i := range resp.Groups {
					switch err := kerr.ErrorForCode(resp.Groups[i].ErrorCode); {
					case IsFromCoordinator(err):
						at[resp.Groups[i].Group] = broker.NodeID
					case !CoordinatorMoved(err):
						failed[resp.Groups[i].Group] = err
					}
				}
			})
		})
	}
	asking.Wait()
	return at, failed
}

// IsFromCoordinator reports whether only a group's coordinator gives this error, or none, when
// it is asked to describe the group.
func IsFromCoordinator(err error) bool {
	return err == nil || errors.Is(err, kerr.GroupIDNotFound) || errors.Is(err, kerr.CoordinatorLoadInProgress)
}

const (
	// groupBatch is how many groups go into one request.
	groupBatch = 500
	// coordinatorPause is the time until a group is asked for again that has moved or is still
	// being loaded.
	coordinatorPause = 250 * time.Millisecond
	// BrokersAtOnce is how many brokers are asked at a time.
	BrokersAtOnce = 16
)

// ErrLeftOut is the error of a row that the broker's answer should have and has not.
var ErrLeftOut = errors.New("it is missing from the broker's response")

// OfGroup is a coordinator's answer for one group.
type OfGroup[T any] struct {
	Value T
	Err   error
}

// Coordinators sends requests for groups to their coordinators. at holds the coordinators that
// are known already, and may be nil; the others are looked up. ask sends one request and
// returns the answers for some of its groups. Its error goes to the rest, or ErrLeftOut if it
// is nil. The result has every group.
//
// Groups that are moving or being loaded are asked for again until ctx ends, and then have that
// error. Brokers are asked at the same time, so one that hangs does not delay the others.
func Coordinators[T any](ctx context.Context, cluster *Cluster, groups []string, at map[string]int32, ask func(ctx context.Context, node int32, groups []string) (map[string]OfGroup[T], error)) map[string]OfGroup[T] {
	ctx, cancel := Step(ctx, 1)
	defer cancel()
	all := make(map[string]OfGroup[T], len(groups))
	passing := map[string]error{}
	for round := 0; len(groups) > 0; round++ {
		askOnce(ctx, cluster, groups, at, ask, all)
		var moved []string
		for _, group := range groups {
			switch err := all[group].Err; {
			case CoordinatorMoved(err):
				moved = append(moved, group)
				passing[group] = err
			case errors.Is(err, context.DeadlineExceeded) && passing[group] != nil:
				all[group] = OfGroup[T]{Err: passing[group]} // says more than that the time is up
			}
		}
		groups = moved
		// A coordinator that was known beforehand may be out of date: look up the new one at once.
		first := round == 0 && at != nil
		at = nil
		if len(groups) > 0 && !first && !Pause(ctx, coordinatorPause) {
			break
		}
	}
	return all
}

// CoordinatorMoved reports whether another broker may coordinate the group by now.
func CoordinatorMoved(err error) bool {
	return errors.Is(err, kerr.NotCoordinator) || errors.Is(err, kerr.CoordinatorNotAvailable) || errors.Is(err, kerr.CoordinatorLoadInProgress)
}

func askOnce[T any](ctx context.Context, cluster *Cluster, groups []string, at map[string]int32, ask func(context.Context, int32, []string) (map[string]OfGroup[T], error), all map[string]OfGroup[T]) {
	byNode := map[int32][]string{}
	var unplaced []string
	for _, group := range groups {
		if node, ok := at[group]; ok {
			byNode[node] = append(byNode[node], group)
		} else {
			unplaced = append(unplaced, group)
		}
	}
	if len(unplaced) > 0 {
		named := cluster.FindCoordinators(ctx, unplaced)
		for _, group := range unplaced {
			if c := named[group]; c.Problem != nil {
				all[group] = OfGroup[T]{Err: c.Problem.Cause}
			} else {
				byNode[*c.Node] = append(byNode[*c.Node], group)
			}
		}
	}
	var mu sync.Mutex
	var asking sync.WaitGroup
	slots := make(chan struct{}, BrokersAtOnce)
	for _, node := range wire.SortedKeys(byNode) {
		slots <- struct{}{}
		asking.Go(func() {
			defer func() { <-slots }()
			Batches(byNode[node], groupBatch, func(batch []string) {
				answered, err := ask(ctx, node, batch)
				if err == nil {
					err = ErrLeftOut
				}
				mu.Lock()
				defer mu.Unlock()
				for _, group := range batch {
					if one, ok := answered[group]; ok {
						all[group] = one
					} else {
						all[group] = OfGroup[T]{Err: err}
					}
				}
			})
		})
	}
	asking.Wait()
}
