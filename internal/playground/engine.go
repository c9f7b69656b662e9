package playground

import (
	"context"
	"errors"
	"fmt"
	"net"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/inspect/predict"
)

const (
	// Topic is the topic that the groups consume. On a real cluster it has a unique name instead.
	Topic = "orders"

	partitions        = 4
	topicReplicas     = 2
	offsetsPartitions = 50 // offsets.topic.num.partitions

	// brokerSession is how long it takes until the controller notices that a broker is gone. It is
	// shorter than memberSession, so that members outlive their coordinator, as in Kafka.
	brokerSession = time.Second
	memberSession = 4 * time.Second

	trafficPause = 200 * time.Millisecond
)

// ErrClosed is returned after [Engine.Close].
var ErrClosed = errors.New("the playground is closed")

// Engine is the cluster with its groups. Its methods may be called from any goroutine.
type Engine struct {
	fake       *kfake.Cluster
	network    kfake.VirtualNetwork
	offsetsLog *kgo.Client        // writes to __consumer_offsets
	endpoints  map[int32]endpoint // read-only once clients connect
	real       *real              // instead of these, or nil
	topic      string
	// session is the members' session timeout. patience bounds the wait for an action's effect.
	session, patience time.Duration

	began   time.Time
	acting  chan struct{} // holds one token while Do is at work
	closed  chan struct{}
	running sync.WaitGroup

	mu              sync.Mutex
	cluster         predict.Cluster // as the controller knows it
	conditions      map[int32]Condition
	controllerEpoch int32
	unclean         bool
	guide           guide
	companies       []*company
	coordinated     map[string]*group // by name, also those of other clients
	written         [partitions]int64
	leaderEpochs    map[predict.TopicPartition]int32
	stopped         map[int32]outage // by broker
	connections     map[*connection]struct{}
	events          []Event
	version         int64
	changed         chan struct{}
	ended           bool
}

// An outage records when a broker stopped, and how many records were written by then.
type outage struct {
	at      time.Time
	written [partitions]int64
}

// Start starts a cluster of three to five brokers, with [Topic] and no group yet.
func Start(brokers int) (*Engine, error) {
	if brokers < 3 || brokers > 5 {
		return nil, fmt.Errorf("invalid broker count %d: use 3 to 5", brokers)
	}
	e := newEngine(Topic, memberSession, 15*time.Second)
	e.cluster, e.controllerEpoch = newCluster(int32(brokers)), 1
	for _, b := range e.cluster.Brokers {
		e.conditions[b.ID], e.endpoints[b.ID] = Up, endpoint{fmt.Sprint("broker-", b.ID), 9092}
	}
	var err error
	e.fake, err = kfake.NewCluster(
		kfake.Ports(9092), kfake.ListenFn(e.network.Listen), kfake.GroupMinSessionTimeout(time.Second),
		kfake.SeedTopics(partitions, Topic),
	)
	if err != nil {
		return nil, fmt.Errorf("cannot start the embedded cluster: %w", err)
	}
	err = e.fake.CreateTopic(predict.OffsetsTopic, offsetsPartitions, map[string]string{"kfake.is_internal": "true"})
	if err == nil {
		e.offsetsLog, err = kgo.NewClient(kgo.SeedBrokers(e.fake.ListenAddrs()...), kgo.Dialer(e.network.DialContext),
			kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerLinger(0), kgo.DisableIdempotentWrite(), kgo.DisableClientMetrics())
	}
	if err != nil {
		e.fake.Close()
		return nil, fmt.Errorf("cannot start the embedded cluster: %w", err)
	}
	return e, nil
}

func newEngine(topic string, session, patience time.Duration) *Engine {
	return &Engine{
		topic: topic, session: session, patience: patience, version: 1,
		began: time.Now(), acting: make(chan struct{}, 1), closed: make(chan struct{}), changed: make(chan struct{}),
		conditions: map[int32]Condition{}, stopped: map[int32]outage{}, endpoints: map[int32]endpoint{},
		leaderEpochs: map[predict.TopicPartition]int32{}, connections: map[*connection]struct{}{}, coordinated: map[string]*group{},
	}
}

// Open starts five brokers and calls [Engine.Begin].
func Open(ctx context.Context) (*Engine, error) {
	e, err := Start(5)
	if err != nil {
		return nil, err
	}
	if err := e.Begin(ctx); err != nil {
		return nil, errors.Join(err, e.Close())
	}
	return e, nil
}

// Begin starts a producer and three members of the group billing, and returns once the group has
// settled. The tour starts from this state.
func (e *Engine) Begin(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, e.patience)
	defer cancel()
	if e.real != nil {
		if err := e.meet(ctx); err != nil {
			return err
		}
	}
	if err := e.Produce(); err != nil {
		return err
	}
	group := e.nameOf("billing")
	if err := e.Do(ctx, Action{Do: AddGroup, Group: group}); err != nil {
		return err
	}
	for added := 0; ; added++ {
		if _, err := e.Await(ctx, State.Settled); err != nil {
			return fmt.Errorf("group %s did not finish rebalancing: %w", group, err)
		}
		if added == 2 {
			return nil
		}
		if err := e.Do(ctx, Action{Do: AddMember, Group: group}); err != nil {
			return err
		}
	}
}

// nameOf returns the name of a group, which is unique on a real cluster.
func (e *Engine) nameOf(group string) string {
	if e.real == nil {
		return group
	}
	return e.topic + "-" + group
}

// Produce writes a record to each partition of the topic every 200 ms from now on. It is called once.
func (e *Engine) Produce() error {
	producer, err := kgo.NewClient(append(e.client(&host{}, "producer"), kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.DisableIdempotentWrite(), kgo.RecordDeliveryTimeout(2*time.Second), kgo.MaxBufferedRecords(100))...)
	if err != nil {
		return fmt.Errorf("cannot start the producer: %w", err)
	}
	e.running.Go(func() { e.write(producer) })
	return nil
}

func newCluster(brokers int32) predict.Cluster {
	first := int32(1)
	c := predict.Cluster{ELR: true, Controller: &first}
	for id := first; id <= brokers; id++ {
		c.Brokers = append(c.Brokers, predict.Broker{ID: id})
		c.Voters = append(c.Voters, predict.Voter{ID: id})
	}
	add := func(topic string, partitions, replicas int32) {
		for number := range partitions {
			c.Partitions = append(c.Partitions, place(topic, number, replicas, brokers))
		}
	}
	add(Topic, partitions, topicReplicas)
	add(predict.OffsetsTopic, offsetsPartitions, 3)
	return c
}

// place spreads replicas as Kafka does for a new topic: each partition starts at the next broker.
func place(topic string, number, replicas, brokers int32) predict.Partition {
	p := predict.Partition{Topic: topic, Partition: number, MinISR: 1}
	for i := range replicas {
		p.Replicas = append(p.Replicas, (number+i)%brokers+1)
	}
	p.Leader, p.ISR = p.Replicas[0], p.Replicas
	return p
}

// Seeds returns the addresses of the running brokers, for [Engine.Dial].
func (e *Engine) Seeds() []string {
	return e.addresses(func(broker int32) bool { return e.conditions[broker] == Up })
}

func (e *Engine) addresses(include func(broker int32) bool) []string {
	if e.real != nil {
		return e.real.seeds
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	var all []string
	for _, b := range e.cluster.Brokers {
		if include(b.ID) {
			all = append(all, e.endpoints[b.ID].String())
		}
	}
	return all
}

func (e *Engine) client(h *host, name string) []kgo.Opt {
	return []kgo.Opt{
		kgo.SeedBrokers(e.addresses(func(int32) bool { return true })...), kgo.ClientID(name), kgo.DisableClientMetrics(),
		kgo.Dialer(func(ctx context.Context, _, address string) (net.Conn, error) { return e.dial(ctx, h, address) }),
		kgo.MetadataMinAge(100 * time.Millisecond), kgo.MetadataMaxAge(time.Second),
		kgo.RetryBackoffFn(func(int) time.Duration { return 100 * time.Millisecond }),
		kgo.FetchMaxWait(250 * time.Millisecond),
	}
}

// write writes a record to each partition until the engine is closed.
func (e *Engine) write(producer *kgo.Client) {
	defer producer.Close()
	ticker := time.NewTicker(trafficPause)
	defer ticker.Stop()
	for {
		select {
		case <-e.closed:
			return
		case <-ticker.C:
		}
		for p := range int32(partitions) {
			producer.TryProduce(context.Background(), &kgo.Record{Topic: e.topic, Partition: p, Value: []byte("an order")}, func(r *kgo.Record, err error) {
				if err == nil {
					e.mu.Lock()
					e.written[r.Partition]++
					e.touchLocked()
					e.mu.Unlock()
				}
			})
		}
	}
}

// Close stops all members and brokers, and waits for them. On a real cluster it deletes the topic and
// the groups; the error names any that remain. It may be called more than once.
func (e *Engine) Close() error {
	e.acting <- struct{}{}
	defer func() { <-e.acting }()
	e.mu.Lock()
	if e.ended {
		e.mu.Unlock()
		return nil
	}
	e.ended = true
	companies := e.companies
	e.mu.Unlock()
	for _, g := range companies {
		e.stopMembers(g)
	}
	close(e.closed)
	e.disconnect(func(*connection) bool { return true })
	e.running.Wait()
	if e.real != nil {
		return e.clear()
	}
	e.offsetsLog.Close()
	e.fake.Close()
	return nil
}
