package rpc

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/inspect/internal/wire"
	"github.com/groupkit/groupkit/inspect/offsetslog"
	"github.com/groupkit/groupkit/inspect/problem"
)

// A broker reads the partition count of a state topic once, at startup, or takes it from its
// configuration if the topic does not exist yet. After partitions were added, it keeps hashing
// names modulo the former count until it restarts. No request returns that modulus, so this file
// infers it.

const (
	// probeCount is the number of synthetic names looked up on each broker. With two brokers, a
	// wrong modulus matches all of them by chance once in four billion times.
	probeCount = 32
	// placementTTL is how long a check that found no resize is cached.
	placementTTL = 5 * time.Minute
	// resizedTTL is how long a check that found a resize is cached.
	resizedTTL = 30 * time.Second
	// unknownModulus marks a modulus that differs from the partition count but is ambiguous.
	unknownModulus = 0
)

// placement is the result of checking one state topic.
type placement struct {
	id      [16]byte
	count   int32
	at      time.Time
	modulus int32
	resized *problem.Problem // nil if all brokers use count
}

// placementCache has the last placement of each state topic.
type placementCache struct {
	mu      sync.Mutex
	byTopic map[string]placement
}

// get returns the cached placement of t if it is fresh. A resized topic's placement changes when a
// broker restarts, so it is reused only if requests are rate-limited.
func (c *placementCache) get(t *StateTopic, limited bool) (placement, bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	p, ok := c.byTopic[t.Kind.Topic]
	age := time.Since(p.at)
	mayReuseResized := limited && age < resizedTTL
	recent := age < placementTTL && (p.resized == nil || mayReuseResized)
	return p, ok && recent && p.id == t.ID && p.count == *t.Count
}

func (c *placementCache) put(topic string, p placement) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.byTopic[topic] = p
}

// InferPlacement infers the modulus with which the brokers hash names into t, and updates
// t.Modulus. It returns a warning if any broker does not use the partition count. If no broker
// responds, t is unchanged, and if ACLs are missing, the partition count is assumed. Neither causes
// a warning.
//
// The synthetic names start with names[0], so that a prefixed ACL covers them.
func (cluster *Cluster) InferPlacement(ctx context.Context, t *StateTopic, names ...string) []problem.Problem {
	if t.Count == nil || t.OtherHash {
		return nil // there is no modulus to infer
	}
	p, ok := cluster.placements.get(t, cluster.Limiter != nil)
	if !ok {
		if p, ok = cluster.checkPlacement(ctx, t, probeNames(t.Kind, names)); !ok {
			return nil
		}
		cluster.placements.put(t.Kind.Topic, p)
	}
	t.Modulus, t.Problem = &p.modulus, nil
	if p.resized == nil {
		return nil
	}
	if p.modulus == unknownModulus {
		t.Modulus, t.Problem = nil, p.resized
	}
	return []problem.Problem{*p.resized}
}

// checkPlacement infers the modulus of each broker. It returns false if none responds.
func (cluster *Cluster) checkPlacement(ctx context.Context, t *StateTopic, probes []string) (placement, bool) {
	ctx, cancel := Step(ctx, Third)
	defer cancel()
	moduli, _ := fanOut(ctx, t.Brokers, stragglerWait, func(ctx context.Context, node int32) (int32, error) {
		return cluster.modulusOf(ctx, node, t, probes)
	})
	if len(moduli) == 0 {
		return placement{}, false
	}
	users := map[int32][]int32{}
	for _, node := range wire.SortedKeys(moduli) {
		users[moduli[node]] = append(users[moduli[node]], node)
	}
	p := placement{id: t.ID, count: *t.Count, at: time.Now()}
	// On a tie the smallest modulus wins: it is the older one, so it has the records.
	p.modulus = slices.MaxFunc(wire.SortedKeys(users), func(a, b int32) int { return len(users[a]) - len(users[b]) })
	if len(users[p.count]) < len(moduli) {
		p.resized = new(resizedProblem(t, users))
	}
	return p, true
}

func resizedProblem(t *StateTopic, users map[int32][]int32) problem.Problem {
	var uses []string
	for _, modulus := range wire.SortedKeys(users) {
		number := strconv.Itoa(int(modulus))
		if modulus == unknownModulus {
			number = "a former count that cannot be determined"
		}
		uses = append(uses, number+" on "+BrokerList(users[modulus]))
	}
	message := fmt.Sprintf("%s has %d partitions, but %ss are hashed modulo %s: brokers keep the partition count that they had at startup, so the topic was resized while they ran; ",
		t.Kind.Topic, *t.Count, t.Kind.What, strings.Join(uses, ", and modulo "))
	if len(users) > 1 {
		message += fmt.Sprintf("the brokers disagree, so a %s can have two coordinators or none, until all have restarted", t.Kind.What)
	} else {
		message += fmt.Sprintf("a restart moves most %ss to partitions that do not have their state, so %s first", t.Kind.What, t.Kind.beforeRestart)
	}
	return problem.Problem{Code: problem.StateTopicResized, Target: t.Kind.Topic, Message: message}
}

// BrokerList returns "broker 1" or "brokers 1, 2".
func BrokerList(nodes []int32) string {
	ids := make([]string, len(nodes))
	for i, node := range nodes {
		ids[i] = strconv.Itoa(int(node))
	}
	if len(ids) == 1 {
		return "broker " + ids[0]
	}
	return "brokers " + strings.Join(ids, ", ")
}

// probeNames returns names with scattered hashes. They have the form of a share key, which is
// also a valid group ID and transactional ID.
func probeNames(kind CoordinatorKind, like []string) []string {
	prefix := "groupkit"
	if len(like) > 0 && len(like[0]) < 256 && kind.key != ShareKind.key {
		prefix = like[0]
	}
	names := make([]string, probeCount)
	for i := range names {
		names[i] = probeName(prefix, i)
	}
	return names
}

func probeName(prefix string, i int) string {
	return fmt.Sprintf("%s-probe-%x:AAAAAAAAAAAAAAAAAAAAAg:0", prefix, uint32(i+1)*2654435761)
}

// modulusOf infers the modulus of one broker.
func (cluster *Cluster) modulusOf(ctx context.Context, node int32, t *StateTopic, probes []string) (int32, error) {
	named, err := cluster.coordinatorsFrom(ctx, node, t.Kind, probes)
	if err != nil {
		return 0, err
	}
	count := *t.Count
	// Leaders may have changed, so compare with this broker's own metadata. They can change during that
	// comparison too, and then no modulus matches.
	const comparisons = 2
	explained := t.explains(count, named)
	for i := 0; i < comparisons && !explained; i++ {
		resp, err := One[*kmsg.MetadataResponse](ctx, cluster, node, MetadataRequest([]string{t.Kind.Topic}))
		if err != nil {
			return 0, err
		}
		latest := stateTopicFrom(resp, t.Kind)
		if latest.Count == nil {
			return 0, *latest.Problem
		}
		if i > 0 && latest.hasLeadersOf(t) {
			break // the servers do not place names as Kafka does
		}
		t = latest
		if named, err = cluster.coordinatorsFrom(ctx, node, t.Kind, probes); err != nil {
			return 0, err
		}
		explained = len(t.matchingModuli(count, named)) > 0
	}
	return t.inferModulus(count, named, func() brokerConfig { return cluster.brokerConfig(ctx, node, t.Kind) }), nil
}

// inferModulus returns the modulus that explains a broker's coordinator results, or count if there
// is no evidence for another. It calls configured only if the results are inconclusive.
func (t *StateTopic) inferModulus(count int32, named map[string]int32, configured func() brokerConfig) int32 {
	matching := t.matchingModuli(count, named)
	if slices.Equal(matching, []int32{count}) {
		return count
	}
	config := configured()
	original := config.count
	originalMatches := original > 0 && t.explains(original, named)
	if t.explains(count, named) {
		// One broker leads all partitions, the leaders repeat, or an ACL is missing. A partition
		// in its first leader epoch was created after its leader started, except in ZooKeeper mode,
		// where a single broker restarts together with the controller and keeps its epochs.
		firstNew := t.firstInInitialEpoch(count)
		switch {
		case firstNew == count, original == 0, config.zooKeeper:
			return count
		case firstNew > 0 && len(t.Brokers) == 1: // the earlier partitions existed at its last restart
			return firstNew
		case originalMatches:
			return original
		}
		return count
	}
	coordinators := slices.Compact(slices.Sorted(maps.Values(named)))
	switch {
	case originalMatches:
		return original
	case len(matching) == 0, len(coordinators) < 2:
		return count // the servers do not place names as Kafka does
	case len(matching) == 1:
		return matching[0]
	}
	return unknownModulus
}

// firstInInitialEpoch returns the partition from which on all are in leader epoch 0, or count if the last is not.
func (t *StateTopic) firstInInitialEpoch(count int32) int32 {
	for first := count; first > 0; first-- {
		if p, ok := t.Partitions[first-1]; !ok || p.LeaderEpoch != 0 {
			return first
		}
	}
	return 0
}

// matchingModuli returns the moduli up to count that explain the results, if there are any.
func (t *StateTopic) matchingModuli(count int32, named map[string]int32) (matching []int32) {
	for modulus := int32(1); modulus <= count && len(named) > 0; modulus++ {
		if t.explains(modulus, named) {
			matching = append(matching, modulus)
		}
	}
	return matching
}

// explains reports whether, with this modulus, every name maps to a partition that its coordinator
// leads.
func (t *StateTopic) explains(modulus int32, named map[string]int32) bool {
	for name, coordinator := range named {
		leader := int32(noCoordinator)
		if id := t.LeaderOf(offsetslog.Partition(name, modulus)); id != nil {
			leader = *id
		}
		if leader != coordinator {
			return false
		}
	}
	return true
}

// noCoordinator stands for COORDINATOR_NOT_AVAILABLE.
const noCoordinator = -1

// coordinatorsFrom looks up coordinators on one broker. It sends the first name alone, and the rest
// only if that was authorized, because brokers log every denial.
func (cluster *Cluster) coordinatorsFrom(ctx context.Context, node int32, kind CoordinatorKind, names []string) (map[string]int32, error) {
	named := map[string]int32{}
	for size := 1; len(names) > 0; size = len(names) {
		results, err := cluster.findAt(ctx, node, kind, names[:size])
		if err != nil {
			return nil, err
		}
		if len(results) == 0 {
			return nil, nil
		}
		maps.Copy(named, results)
		names = names[min(size, len(results)):] // brokers before Kafka 3.0 take one name at a time
	}
	return named, nil
}

// findAt sends one FindCoordinator request to a broker. The result omits rejected names.
func (cluster *Cluster) findAt(ctx context.Context, node int32, kind CoordinatorKind, names []string) (map[string]int32, error) {
	req := CoordinatorsRequest(kind, slices.Clone(names))
	req.CoordinatorKey = names[0]
	resp, err := One[*kmsg.FindCoordinatorResponse](ctx, cluster, node, req)
	if err != nil {
		return nil, err
	}
	named := make(map[string]int32, len(names))
	for _, c := range CoordinatorsIn(resp, names[0]) {
		switch c.ErrorCode {
		case 0:
			named[c.Key] = max(c.NodeID, noCoordinator)
		case kerr.CoordinatorNotAvailable.Code:
			named[c.Key] = noCoordinator
		}
	}
	return named, nil
}

// CoordinatorsIn returns the coordinators of a response of any version. Before v4 it has one, for
// the CoordinatorKey of the request.
func CoordinatorsIn(resp *kmsg.FindCoordinatorResponse, key string) []kmsg.FindCoordinatorResponseCoordinator {
	if resp.Version >= 4 {
		return resp.Coordinators
	}
	one := kmsg.NewFindCoordinatorResponseCoordinator()
	one.Key = key
	one.NodeID = resp.NodeID
	one.ErrorCode = resp.ErrorCode
	return []kmsg.FindCoordinatorResponseCoordinator{one}
}

// Disagreements looks up the first thousand names on every broker. For each name with conflicting
// results, it maps each coordinator to the brokers that returned it.
func (cluster *Cluster) Disagreements(ctx context.Context, t *StateTopic, names []string) map[string]map[int32][]int32 {
	if t.Count == nil || len(t.Brokers) < 2 || len(names) == 0 {
		return nil
	}
	ctx, cancel := Optional(ctx)
	defer cancel()
	for batch := range coordinatorBatches(names, minCoordinatorBatch, coordinatorBatchBytes) {
		names = batch
		break
	}
	views, _ := fanOut(ctx, t.Brokers, stragglerWait, func(ctx context.Context, node int32) (map[string]int32, error) {
		return cluster.findAt(ctx, node, t.Kind, names)
	})
	nodes := wire.SortedKeys(views)
	disputed := map[string]map[int32][]int32{}
	for _, name := range names {
		reporters := map[int32][]int32{}
		for _, node := range nodes {
			if coordinator, ok := views[node][name]; ok && coordinator != noCoordinator {
				reporters[coordinator] = append(reporters[coordinator], node)
			}
		}
		if len(reporters) > 1 {
			disputed[name] = reporters
		}
	}
	return disputed
}

// brokerConfig has the settings of a broker that concern a state topic.
type brokerConfig struct {
	count     int32 // configured partition count of the topic, 0 if unknown
	replicas  int   // configured replication factor of the topic, 0 if unknown
	zooKeeper bool
}

// brokerConfig returns the zero value on any error. It needs DESCRIBE_CONFIGS on the cluster.
func (cluster *Cluster) brokerConfig(ctx context.Context, node int32, kind CoordinatorKind) brokerConfig {
	const zooKeeperConnect = "zookeeper.connect"
	resource := kmsg.NewDescribeConfigsRequestResource()
	resource.ResourceType, resource.ResourceName = kmsg.ConfigResourceTypeBroker, strconv.Itoa(int(node))
	resource.ConfigNames = []string{kind.countConfig, kind.replicasConfig, zooKeeperConnect}
	req := kmsg.NewPtrDescribeConfigsRequest()
	req.Resources = append(req.Resources, resource)
	resp, err := One[*kmsg.DescribeConfigsResponse](ctx, cluster, node, req)
	if err != nil || len(resp.Resources) == 0 {
		return brokerConfig{}
	}
	values, _ := TopicConfigs{names: resource.ConfigNames}.from(&resp.Resources[0])
	count, err := strconv.ParseInt(values[kind.countConfig], 10, 32)
	if err != nil {
		return brokerConfig{}
	}
	replicas, _ := strconv.Atoi(values[kind.replicasConfig])
	return brokerConfig{count: int32(count), replicas: replicas, zooKeeper: values[zooKeeperConnect] != ""}
}
