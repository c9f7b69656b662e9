package emulator

import (
	"context"
	"fmt"
	"net"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
)

const (
	// Topic exists in every cluster.
	Topic = "orders"
	// Partitions is the partition count of [Topic] and of Config.Topics.
	Partitions = 4
	// NoLeader is the leader of an offline partition, and the controller of a cluster without one.
	NoLeader = -1

	topicReplicas     = 2
	offsetsTopic      = "__consumer_offsets"
	offsetsPartitions = 50 // offsets.topic.num.partitions
	offsetsReplicas   = 3
)

// Config describes a cluster. Brokers and OffsetsPartition are required.
type Config struct {
	// Brokers is the number of brokers, from 3 to 5. Their IDs start at 1, and each is also a voter.
	Brokers int32
	// Topics are created in addition to [Topic].
	Topics []string
	// OffsetsPartition maps a group to its partition of __consumer_offsets. Use inspect.OffsetsPartition.
	OffsetsPartition func(group string, partitions int32) int32
	// OnGeneration is called when a classic group starts a generation, before any member gets its
	// JoinGroup response, and within 200 ms after the group becomes empty. Calls do not overlap and
	// block all rebalances. It must not call [Cluster.ResetGroup].
	OnGeneration func(Generation)
}

// Metadata is the state that the brokers report to clients.
type Metadata struct {
	Controller, ControllerEpoch int32
	// Fenced lists the brokers that the controller considers down.
	Fenced []int32
	// Partitions need not be complete: any other partition keeps its initial replicas and leader.
	Partitions []Partition
}

// Partition is the replica state of one partition.
type Partition struct {
	Topic                            string
	Number, Leader, LeaderEpoch      int32
	Replicas, ISR, ELR, LastKnownELR []int32
}

// Cluster is a running cluster. Its methods are safe for concurrent use.
type Cluster struct {
	config    Config
	fake      *kfake.Cluster
	network   kfake.VirtualNetwork
	direct    *kgo.Client // bypasses the proxies
	started   time.Time
	brokers   []int32
	endpoints map[int32]endpoint // read-only once clients connect
	listeners []net.Listener
	accepting sync.WaitGroup

	watching     sync.WaitGroup
	stopWatching context.CancelFunc

	groupsMu sync.Mutex // held during OnGeneration, so it is never taken under mu
	groups   map[string]*group

	mu          sync.Mutex
	metadata    Metadata
	stopped     map[int32]time.Time // by broker
	held        map[string]call     // the latest JoinGroup or SyncGroup request in flight, by member ID
	connections map[*connection]struct{}
}

// Start starts a cluster that is reachable only through [Cluster.Dial].
func Start(config Config) (*Cluster, error) {
	if config.Brokers < 3 || config.Brokers > 5 {
		return nil, fmt.Errorf("invalid broker count %d: use 3 to 5", config.Brokers)
	}
	c := &Cluster{
		config: config, started: time.Now(), metadata: Metadata{Controller: 1, ControllerEpoch: 1},
		endpoints: map[int32]endpoint{}, groups: map[string]*group{}, stopped: map[int32]time.Time{}, connections: map[*connection]struct{}{},
		held: map[string]call{},
	}
	for id := int32(1); id <= config.Brokers; id++ {
		c.brokers = append(c.brokers, id)
		c.endpoints[id] = endpoint{fmt.Sprint("broker-", id), 9092}
	}
	for number := range int32(Partitions) {
		c.metadata.Partitions = append(c.metadata.Partitions, c.place(Topic, number, topicReplicas))
	}
	for number := range int32(offsetsPartitions) {
		c.metadata.Partitions = append(c.metadata.Partitions, c.place(offsetsTopic, number, offsetsReplicas))
	}

	var err error
	c.fake, err = kfake.NewCluster(
		kfake.Ports(9092), kfake.ListenFn(c.network.Listen), kfake.GroupMinSessionTimeout(time.Second),
		kfake.SeedTopics(Partitions, append([]string{Topic}, config.Topics...)...),
	)
	if err != nil {
		return nil, fmt.Errorf("cannot start the embedded cluster: %w", err)
	}
	err = c.fake.CreateTopic(offsetsTopic, offsetsPartitions, map[string]string{"kfake.is_internal": "true"})
	if err == nil {
		c.direct, err = kgo.NewClient(kgo.SeedBrokers(c.fake.ListenAddrs()...), kgo.Dialer(c.network.DialContext),
			kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerLinger(0), kgo.DisableIdempotentWrite(), kgo.DisableClientMetrics())
	}
	if err != nil {
		c.fake.Close()
		return nil, fmt.Errorf("cannot start the embedded cluster: %w", err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	c.stopWatching = cancel
	c.watching.Go(func() { c.watchSessions(ctx) })
	return c, nil
}

// Listen starts a cluster that other processes can reach on 127.0.0.1. Broker 1 listens on port, or on
// a free port if that is 0. The other brokers listen on free ports.
func Listen(config Config, port int) (*Cluster, error) {
	c, err := Start(config)
	if err != nil {
		return nil, err
	}
	for _, id := range c.brokers {
		listener, err := net.Listen("tcp4", fmt.Sprintf("127.0.0.1:%d", port))
		if err != nil {
			c.Close()
			return nil, err
		}
		c.endpoints[id] = endpoint{"127.0.0.1", int32(listener.Addr().(*net.TCPAddr).Port)}
		c.listeners = append(c.listeners, listener)
		port = 0 // the other brokers use free ports
	}
	for i, listener := range c.listeners { // only now are the endpoints complete
		c.accepting.Go(func() { c.accept(c.brokers[i], listener) })
	}
	return c, nil
}

// place spreads replicas as Kafka does for a new topic: each partition starts at the next broker.
func (c *Cluster) place(topic string, number, replicas int32) Partition {
	p := Partition{Topic: topic, Number: number}
	for i := range replicas {
		p.Replicas = append(p.Replicas, (number+i)%c.config.Brokers+1)
	}
	p.Leader, p.ISR = p.Replicas[0], p.Replicas
	return p
}

// Seeds returns the addresses of the running brokers.
func (c *Cluster) Seeds() []string {
	c.mu.Lock()
	defer c.mu.Unlock()
	var seeds []string
	for _, id := range c.brokers {
		if _, stopped := c.stopped[id]; !stopped {
			seeds = append(seeds, c.endpoints[id].String())
		}
	}
	return seeds
}

// Metadata returns the current metadata. The caller must not modify its slices.
func (c *Cluster) Metadata() Metadata {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.metadata
}

// SetMetadata replaces the metadata. The caller must not modify its slices afterwards.
func (c *Cluster) SetMetadata(metadata Metadata) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.metadata = metadata
}

// Stop closes a broker's connections and refuses new ones. It does not change the metadata.
func (c *Cluster) Stop(broker int32) {
	c.mu.Lock()
	c.stopped[broker] = time.Now()
	c.mu.Unlock()
	c.disconnect(func(conn *connection) bool { return conn.broker == broker })
}

// Restart makes a stopped broker accept connections again.
func (c *Cluster) Restart(broker int32) {
	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.stopped, broker)
}

// DisconnectClients closes all connections, so that clients refresh their metadata.
func (c *Cluster) DisconnectClients() { c.disconnect(func(*connection) bool { return true }) }

// Close stops all brokers. It must be called once.
func (c *Cluster) Close() {
	for _, listener := range c.listeners {
		listener.Close()
	}
	c.accepting.Wait()
	c.stopWatching()
	c.watching.Wait()
	for _, id := range c.brokers {
		c.Stop(id)
	}
	c.direct.Close()
	c.fake.Close()
}
