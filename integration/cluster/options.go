package cluster

import (
	"errors"
	"fmt"
	"maps"

	"github.com/groupkit/groupkit/integration/image"
)

// An Option configures the cluster of [New] or [Start].
type Option func(*config)

type config struct {
	nodes          int
	dedicated      int // controller-only nodes
	version        string
	firstPort      int
	zookeeper      bool
	zookeeperTLS   *ZooKeeperTLS
	dynamicQuorum  bool
	listeners      []Listener
	controllers    bool // publish the controller listener
	properties     map[string]string
	nodeProperties map[int32]map[string]string
	optimizing     bool
}

// WithNodes sets the number of nodes, each a broker and controller. The default is 3. Node IDs
// start at 1.
func WithNodes(n int) Option {
	return func(c *config) { c.nodes = n }
}

// WithDedicatedControllers adds n nodes that are only controllers, and makes the others only brokers.
// Their IDs follow those of the brokers. [Cluster.NodeIDs] omits them, but faults accept them.
func WithDedicatedControllers(n int) Option {
	return func(c *config) { c.dedicated = n }
}

// WithVersion sets the version of Kafka, such as "3.9.2"; the default is
// [image.DefaultVersion].
func WithVersion(version string) Option {
	return func(c *config) { c.version = version }
}

// WithFirstPort publishes node 1 on this port instead of a free one.
func WithFirstPort(port int) Option {
	return func(c *config) { c.firstPort = port }
}

// WithZooKeeper runs the cluster with one ZooKeeper server instead of KRaft. The version is
// [ZooKeeperVersion], unless [WithVersion] follows. Nodes are then only brokers, with a session of
// 6 s.
func WithZooKeeper() Option {
	return func(c *config) { c.zookeeper, c.version = true, ZooKeeperVersion }
}

// WithDynamicQuorum allows voters to be added and removed at runtime (KIP-853, Kafka 3.9 or later).
// The voters are then stored in the data directories, not the configuration.
func WithDynamicQuorum() Option {
	return func(c *config) { c.dynamicQuorum = true }
}

// WithProperty sets a broker property on all nodes, overriding the defaults in the package comment.
// An empty value restores Kafka's default.
func WithProperty(key, value string) Option {
	return func(c *config) { c.properties[key] = value }
}

// WithPatience raises the timeouts between nodes, so that a busy machine does not look like a
// failure. Use it for clusters without faults.
func WithPatience() Option {
	return func(c *config) {
		maps.Copy(c.properties, map[string]string{
			"broker.session.timeout.ms":          "60000",
			"controller.quorum.fetch.timeout.ms": "20000",
			"replica.lag.time.max.ms":            "60000",
			// A killed node cannot register until its old session has expired, and exits after this timeout.
			"initial.broker.registration.timeout.ms": "300000",
		})
	}
}

// WithOptimizingJVM gives each node a 1 GiB heap and Java's optimizing compiler, for benchmarks. By default, a node
// has 256 MiB and only the quick compiler, so that it starts sooner.
func WithOptimizingJVM() Option {
	return func(c *config) { c.optimizing = true }
}

// WithNodeProperty sets a broker property on one node, overriding [WithProperty].
func WithNodeProperty(id int32, key, value string) Option {
	return func(c *config) {
		if c.nodeProperties[id] == nil {
			c.nodeProperties[id] = map[string]string{}
		}
		c.nodeProperties[id][key] = value
	}
}

// newConfig applies the options and reports all their errors.
func newConfig(options []Option) (*config, error) {
	c := &config{
		nodes:          3,
		version:        image.DefaultVersion,
		properties:     map[string]string{},
		nodeProperties: map[int32]map[string]string{},
	}
	for _, option := range options {
		option(c)
	}
	var errs []error
	if c.nodes < 1 || c.nodes > maxNodes {
		errs = append(errs, fmt.Errorf("WithNodes(%d): want 1 to %d", c.nodes, maxNodes))
	}
	if c.dedicated < 0 || c.dedicated > max(0, maxNodes-c.nodes) || (c.dedicated > 0 && c.zookeeper) {
		errs = append(errs, fmt.Errorf("WithDedicatedControllers(%d): want KRaft, and at most %d nodes in all", c.dedicated, maxNodes))
	}
	errs = append(errs, checkListeners(c.listeners)...)
	if c.version == "" {
		errs = append(errs, errors.New(`WithVersion(""): want a version such as `+image.DefaultVersion))
	}
	for id := range maps.Keys(c.nodeProperties) {
		if id < 1 || int(id) > c.nodes+c.dedicated {
			errs = append(errs, fmt.Errorf("WithNodeProperty(%d, …): node ids are 1 to %d", id, c.nodes+c.dedicated))
		}
	}
	return c, errors.Join(errs...)
}

// voters returns the IDs of the controllers.
func (c *config) voters() []int32 {
	if c.dedicated > 0 {
		return c.ids()[c.nodes:]
	}
	return c.ids()
}

func (c *config) isControllerOnly(id int32) bool { return c.dedicated > 0 && int(id) > c.nodes }

func (c *config) ids() []int32 {
	ids := make([]int32, c.nodes+c.dedicated)
	for i := range ids {
		ids[i] = int32(i + 1)
	}
	return ids
}
