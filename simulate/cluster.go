package simulate

import (
	"cmp"
	"encoding/binary"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// A Cluster is a kfake cluster whose groups are coordinated by Kafka's own code in a JVM. It exists in the
// synctest bubble of one scenario.
type Cluster struct {
	*kfake.Cluster
	t       *T
	jvm     *jvm
	network kfake.VirtualNetwork
	addrs   []string
	closed  chan struct{}

	mu           sync.Mutex
	timer        *time.Timer // fires when a coordinator's next timer is due
	waiting      map[int32]chan []byte
	token        int32
	coordinator  int32
	frozen       map[int32]*frozenBroker
	hosts        []*Host
	config       map[string]string // broker config
	groupConfigs map[string]map[string]string
	topics       map[[16]byte]string
	versions     map[int16][]byte // kfake's ApiVersions responses, by request version

	// staysClassic keeps the announcements that members imply. All of them have Lead, for the checks of terms, so
	// otherwise they announce only with HooksConfig.Announce, and a KIP-848 member can convert their group.
	staysClassic bool

	scrambles bool                 // see Scramble
	converted []time.Time          // see conversions
	joined    map[string]time.Time // by host, when its last JoinGroup arrived

	produced atomic.Int64 // number of records written by Produce

	terms    exclusive     // checks that terms do not overlap
	tokens   *termTokens   // checks that their fencing tokens increase
	handling exclusive     // checks that handlers of a partition do not overlap
	calls    *callLedger   // checks the handler calls that members report
	owners   *ownerLedger  // checks the handlers of RunPartitions
	ledger   *commitLedger // nil unless commits are checked
	keys     *keyLedger    // nil unless per-key order is checked

	// Optional callbacks, to be set before any client starts.
	onResponse func(exchange)
	onStored   func(*kgo.Record)
}

const firstPort = 9092 // of broker 0; the other brokers use the following ports

// An exchange is a request to a coordinator, and its response.
type exchange struct {
	host               string
	broker             int32
	arrived, responded time.Time
	request, response  []byte
}

func (e exchange) key() kmsg.Key { return keyOf(e.request) }

func keyOf(request []byte) kmsg.Key { return kmsg.Key(binary.BigEndian.Uint16(request)) }

func newCluster(t *T, jvm *jvm, setup Setup) *Cluster {
	c := &Cluster{
		t: t, jvm: jvm, config: setup.Config, groupConfigs: map[string]map[string]string{}, closed: make(chan struct{}), waiting: map[int32]chan []byte{}, topics: map[[16]byte]string{}, versions: map[int16][]byte{},
		frozen: map[int32]*frozenBroker{}, joined: map[string]time.Time{},
		terms: exclusive{t: t, what: "leading"}, handling: exclusive{t: t, what: "handling"}, calls: newCallLedger(t), owners: newOwnerLedger(t),
		tokens: newTermTokens(t),
	}
	ports := make([]int, setup.Brokers)
	for i := range ports {
		ports[i] = firstPort + i
	}
	var err error
	c.Cluster, err = kfake.NewCluster(kfake.NumBrokers(setup.Brokers), kfake.Ports(ports...), kfake.ListenFn(c.network.Listen))
	if err != nil {
		t.Fatalf("cannot start kfake: %v", err)
	}
	c.addrs = c.ListenAddrs()
	c.ControlKey(int16(kmsg.DescribeConfigs), c.describeGroupConfigs)
	c.timer = time.AfterFunc(time.Hour, func() { c.send(messageTick, 0, nil) })
	start := binary.BigEndian.AppendUint32(binary.BigEndian.AppendUint64(nil, setup.Seed), uint32(setup.Brokers))
	c.send(messageStart, 0, appendConfig(start, setup.Config))
	for _, topic := range slices.Sorted(maps.Keys(setup.Topics)) {
		c.SetPartitions(topic, setup.Topics[topic])
	}
	return c
}

func (c *Cluster) close() {
	close(c.closed)
	c.mu.Lock()
	c.timer.Stop()
	c.mu.Unlock()
	for _, h := range c.hosts {
		h.Close()
	}
	c.Cluster.Close()
}

// send sends a message to the JVM, and schedules a tick for its next timer. It reports whether the message wrote
// to __consumer_offsets.
func (c *Cluster) send(kind byte, token int32, body []byte) (wrote bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	result, err := c.jvm.send(kind, token, body, func(token int32, response []byte) {
		c.waiting[token] <- response
		delete(c.waiting, token)
	})
	select {
	case <-c.closed:
		return result.wrote
	default:
	}
	if result.converted {
		c.converted = append(c.converted, time.Now())
		c.t.Logf("the group is converted to KIP-848")
	}
	switch {
	case err != nil:
		c.t.T.Error(err)
		for token, done := range c.waiting {
			done <- nil // closes the connection
			delete(c.waiting, token)
		}
	case result.next >= 0:
		c.timer.Reset(time.UnixMilli(result.next).Sub(trueNow()))
	}
	return result.wrote
}

// coordinate passes a host's request to a broker's coordinator. It returns the response, or nil if the cluster
// closes first.
func (c *Cluster) coordinate(host string, broker int32, frame []byte) []byte {
	done := make(chan []byte, 1)
	c.mu.Lock()
	c.token++
	token := c.token
	c.waiting[token] = done
	arrived := time.Now()
	if keyOf(frame) == kmsg.JoinGroup {
		c.joined[host] = arrived
	}
	c.mu.Unlock()
	if c.send(messageRequest, token, append(binary.BigEndian.AppendUint32(make([]byte, 0, 4+len(frame)), uint32(broker)), frame...)) {
		c.ledger.written(c, host, frame)
	}
	select {
	case response := <-done:
		if response != nil && c.onResponse != nil {
			c.onResponse(exchange{host: host, broker: broker, arrived: arrived, responded: time.Now(), request: frame, response: response})
		}
		return response
	case <-c.closed:
		return nil
	}
}

// conversions returns how often a non-empty classic group was converted to KIP-848, and the time of the last
// conversion.
func (c *Cluster) conversions() (count int, last time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if count = len(c.converted); count > 0 {
		last = c.converted[count-1]
	}
	return count, last
}

// lastJoin returns when a coordinator last received a JoinGroup from a host.
func (c *Cluster) lastJoin(host string) time.Time {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.joined[host]
}

// heal ends all network delays.
func (c *Cluster) heal() {
	for _, h := range c.allHosts() {
		h.Heal()
	}
}

func (c *Cluster) allHosts() []*Host {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Clone(c.hosts)
}

// isCoordinated reports whether a request is for the coordinators in the JVM.
func isCoordinated(frame []byte) bool {
	switch keyOf(frame) {
	case kmsg.JoinGroup, kmsg.SyncGroup, kmsg.Heartbeat, kmsg.LeaveGroup, kmsg.ConsumerGroupHeartbeat,
		kmsg.OffsetCommit, kmsg.OffsetFetch, kmsg.OffsetDelete,
		kmsg.ListGroups, kmsg.DescribeGroups, kmsg.ConsumerGroupDescribe, kmsg.DeleteGroups:
		return true
	}
	return false
}

// findCoordinator responds to FindCoordinator for groups. It returns nil for transactions, which kfake
// coordinates.
func (c *Cluster) findCoordinator(frame []byte) []byte {
	request := kmsg.NewPtrFindCoordinatorRequest()
	if err := readRequest(frame, request); err != nil {
		c.t.Fatalf("%v", err)
	}
	if request.CoordinatorType != 0 {
		return nil
	}
	c.mu.Lock()
	broker := c.coordinator
	c.mu.Unlock()
	response := request.ResponseKind().(*kmsg.FindCoordinatorResponse)
	response.NodeID = broker
	response.Host = "localhost"
	response.Port = firstPort + broker
	for _, group := range request.CoordinatorKeys {
		found := kmsg.NewFindCoordinatorResponseCoordinator()
		found.Key = group
		found.NodeID = broker
		found.Host = response.Host
		found.Port = response.Port
		response.Coordinators = append(response.Coordinators, found)
	}
	return appendResponse(frame, response)
}

// describeGroupConfigs responds to DescribeConfigs for groups. Like Kafka, and unlike kfake, it includes the
// defaults.
func (c *Cluster) describeGroupConfigs(request kmsg.Request) (kmsg.Response, error, bool) {
	c.KeepControl()
	r := request.(*kmsg.DescribeConfigsRequest)
	response := r.ResponseKind().(*kmsg.DescribeConfigsResponse)
	for _, requested := range r.Resources {
		if requested.ResourceType != kmsg.ConfigResourceTypeGroupConfig {
			return nil, nil, false
		}
		resource := kmsg.NewDescribeConfigsResponseResource()
		resource.ResourceType, resource.ResourceName = requested.ResourceType, requested.ResourceName
		for _, known := range []struct{ name, value string }{
			{"consumer.session.timeout.ms", "45000"}, {"consumer.heartbeat.interval.ms", "5000"},
		} {
			if requested.ConfigNames != nil && !slices.Contains(requested.ConfigNames, known.name) {
				continue
			}
			c.mu.Lock()
			value := cmp.Or(c.groupConfigs[requested.ResourceName][known.name], c.config["group."+known.name], known.value)
			c.mu.Unlock()
			config := kmsg.NewDescribeConfigsResponseResourceConfig()
			config.Name, config.Value = known.name, &value
			resource.Configs = append(resource.Configs, config)
		}
		response.Resources = append(response.Resources, resource)
	}
	return response, nil, true
}

// SetPartitions creates a topic, or adds partitions to it. Clients notice with their next metadata refresh.
func (c *Cluster) SetPartitions(topic string, partitions int32) {
	info := c.TopicInfo(topic)
	if info == nil {
		if err := c.CreateTopic(topic, partitions, nil); err != nil {
			c.t.Fatalf("cannot create topic %s: %v", topic, err)
		}
		info = c.TopicInfo(topic)
	} else {
		c.grow(topic, partitions)
	}
	c.mu.Lock()
	c.topics[info.TopicID] = topic
	c.mu.Unlock()
	c.electLeaders()
	body := append(appendText(nil, topic), info.TopicID[:]...)
	c.send(messageTopic, 0, binary.BigEndian.AppendUint32(body, uint32(partitions)))
}

// Recreate deletes a topic with its offsets, and creates it again. Members must commit by topic name, because
// the simulated brokers do not reject a deleted topic's ID. The checks of commits and key order do not expect it.
func (c *Cluster) Recreate(topic string) {
	partitions := len(c.PartitionInfos(topic))
	if err := c.DeleteTopic(topic); err != nil {
		c.t.Fatalf("cannot delete topic %s: %v", topic, err)
	}
	c.t.Logf("topic %s is recreated", topic)
	c.SetPartitions(topic, int32(partitions))
}

func (c *Cluster) topicName(id [16]byte) string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.topics[id]
}

func (c *Cluster) grow(topic string, partitions int32) {
	// Bypass the simulated network, because the controller may be a frozen broker.
	client, err := kgo.NewClient(kgo.SeedBrokers(c.addrs...), kgo.Dialer(c.network.DialContext))
	if err != nil {
		c.t.Fatalf("cannot create a client: %v", err)
	}
	defer client.Close()
	request := kmsg.NewPtrCreatePartitionsRequest()
	one := kmsg.NewCreatePartitionsRequestTopic()
	one.Topic, one.Count = topic, partitions
	request.Topics = append(request.Topics, one)
	request.TimeoutMillis = 1000
	response, err := request.RequestWith(c.t.Context(), client)
	if err != nil || response.Topics[0].ErrorCode != 0 {
		c.t.Fatalf("cannot grow topic %s to %d partitions: %v %+v", topic, partitions, err, response)
	}
}

// Move makes a broker the coordinator of all groups; it may be the current coordinator. The loading argument is
// how long the broker takes to load the groups. During that time it accepts every heartbeat, as Kafka does, and
// fails most other requests with COORDINATOR_LOAD_IN_PROGRESS.
func (c *Cluster) Move(broker int32, loading time.Duration) {
	c.mu.Lock()
	c.coordinator = broker
	c.mu.Unlock()
	c.t.Logf("broker %d becomes the coordinator and loads for %s", broker, loading)
	c.load(broker, loading)
}

// load makes the current coordinator resign, and a broker load the groups.
func (c *Cluster) load(broker int32, loading time.Duration) {
	body := binary.BigEndian.AppendUint32(nil, uint32(broker))
	c.send(messageMove, 0, binary.BigEndian.AppendUint32(body, uint32(loading.Milliseconds())))
}

// SlowReplication sets the replication delay of the coordinator's writes. The default is 0.
func (c *Cluster) SlowReplication(delay time.Duration) {
	c.send(messageReplication, 0, binary.BigEndian.AppendUint32(nil, uint32(delay.Milliseconds())))
}

// SetGroupConfig replaces the dynamic config of a group, such as consumer.session.timeout.ms.
func (c *Cluster) SetGroupConfig(group string, config map[string]string) {
	c.mu.Lock()
	c.groupConfigs[group] = config
	c.mu.Unlock()
	c.send(messageGroupConfig, 0, appendConfig(appendText(nil, group), config))
}

func appendText(b []byte, text string) []byte {
	return append(binary.BigEndian.AppendUint16(b, uint16(len(text))), text...)
}

func appendConfig(b []byte, config map[string]string) []byte {
	for _, name := range slices.Sorted(maps.Keys(config)) {
		b = appendText(appendText(b, name), config[name])
	}
	return b
}
