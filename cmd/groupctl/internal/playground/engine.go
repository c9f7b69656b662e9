package playground

import (
	"context"
	"errors"
	"fmt"
	"net"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/inspect"
	"github.com/groupkit/groupkit/inspect/predict"
	"github.com/groupkit/groupkit/internal/emulator"
)

const (
	partitions = emulator.Partitions
	// firstMembers is the size of the group when the tour starts.
	firstMembers = 3

	// brokerSession is broker.session.timeout.ms. It is shorter than memberSession, so that members
	// survive a coordinator failover, as in Kafka.
	brokerSession = time.Second
	memberSession = 4 * time.Second

	produceInterval = 200 * time.Millisecond
)

// ErrClosed is returned after [Engine.Close].
var ErrClosed = errors.New("the playground is closed")

// Engine runs a cluster and the demo's groups. Its methods are safe for concurrent use.
type Engine struct {
	// Exactly one of emulated and real is set.
	emulated *emulator.Cluster
	real     *realCluster
	seeds    []string // all brokers, including stopped ones
	dial     Dialer
	topic    string
	// session is the members' session timeout. actionTimeout bounds the wait for an action's effect.
	session, actionTimeout time.Duration

	began   time.Time
	acting  chan struct{} // a semaphore that serializes Do and Close
	closed  chan struct{}
	running sync.WaitGroup

	mu                sync.Mutex
	cluster           predict.Cluster // as the controller knows it
	conditions        map[int32]Condition
	controllerEpoch   int32
	controllerElected int64 // the version at the controller's election
	applying          bool  // an action is partly applied, so the tour waits
	unclean           bool
	guide             guide
	groups            []*consumerGroup
	written           [partitions]int64
	leaderEpochs      map[predict.TopicPartition]int32
	elections         map[predict.TopicPartition]election // the last successful ones
	histories         [partitions]history
	events            []Event
	version           int64
	changed           chan struct{}
	ended             bool
}

// Start starts an emulated cluster of three to five brokers, with one topic and no group yet.
func Start(brokers int) (*Engine, error) {
	e := newEngine(emulator.Topic, memberSession, 15*time.Second)
	emulated, err := emulator.Start(emulator.Config{Brokers: int32(brokers), OffsetsPartition: inspect.OffsetsPartition, OnGeneration: e.onGeneration})
	if err != nil {
		return nil, err
	}
	e.emulated = emulated
	e.seeds = emulated.Seeds()
	e.dial = emulated.Dial
	metadata := emulated.Metadata()
	e.cluster, e.controllerEpoch = predict.Cluster{ELR: true, Controller: &metadata.Controller}, metadata.ControllerEpoch
	for id := int32(1); id <= int32(brokers); id++ {
		e.cluster.Brokers = append(e.cluster.Brokers, predict.Broker{ID: id})
		e.cluster.Voters = append(e.cluster.Voters, predict.Voter{ID: id})
		e.conditions[id] = Up
	}
	for _, p := range metadata.Partitions {
		e.cluster.Partitions = append(e.cluster.Partitions, predict.Partition{Topic: p.Topic, Partition: p.Number, Leader: p.Leader, Replicas: p.Replicas, ISR: p.ISR, MinISR: 1})
		if p.Topic == e.topic {
			e.histories[p.Number] = history{leader: p.Leader, replicated: map[int32]int64{}}
		}
	}
	return e, nil
}

func newEngine(topic string, session, actionTimeout time.Duration) *Engine {
	return &Engine{
		topic: topic, session: session, actionTimeout: actionTimeout, version: 1,
		began: time.Now(), acting: make(chan struct{}, 1), closed: make(chan struct{}), changed: make(chan struct{}),
		conditions: map[int32]Condition{}, leaderEpochs: map[predict.TopicPartition]int32{}, elections: map[predict.TopicPartition]election{},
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
	ctx, cancel := context.WithTimeout(ctx, e.actionTimeout)
	defer cancel()
	if e.real != nil {
		if err := e.awaitLeaders(ctx); err != nil {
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
		if added == firstMembers-1 {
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
	producer, err := kgo.NewClient(append(e.client(e.dial, "producer"), kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.DisableIdempotentWrite(), kgo.RecordDeliveryTimeout(2*time.Second), kgo.MaxBufferedRecords(100))...)
	if err != nil {
		return fmt.Errorf("cannot start the producer: %w", err)
	}
	e.running.Go(func() { e.write(producer) })
	return nil
}

// Seeds returns the addresses of the running brokers, for [Engine.Dial].
func (e *Engine) Seeds() []string {
	if e.real != nil {
		return e.seeds
	}
	return e.emulated.Seeds()
}

// Dial connects to one of [Engine.Seeds], or to an address that the cluster advertises.
func (e *Engine) Dial(ctx context.Context, network, address string) (net.Conn, error) {
	return e.dial(ctx, network, address)
}

func (e *Engine) client(dial Dialer, name string) []kgo.Opt {
	return []kgo.Opt{
		kgo.SeedBrokers(e.seeds...), kgo.ClientID(name), kgo.DisableClientMetrics(),
		kgo.Dialer(dial),
		kgo.MetadataMinAge(100 * time.Millisecond), kgo.MetadataMaxAge(time.Second),
		kgo.RetryBackoffFn(func(int) time.Duration { return 100 * time.Millisecond }),
		kgo.FetchMaxWait(250 * time.Millisecond),
	}
}

// write produces a record to each available partition at every tick, until the engine is closed.
func (e *Engine) write(producer *kgo.Client) {
	defer producer.Close()
	ticker := time.NewTicker(produceInterval)
	defer ticker.Stop()
	for {
		select {
		case <-e.closed:
			return
		case <-ticker.C:
		}
		for p := range int32(partitions) {
			if !e.acceptsWrites(p) {
				continue
			}
			producer.TryProduce(context.Background(), &kgo.Record{Topic: e.topic, Partition: p, Value: []byte("an order")}, func(r *kgo.Record, err error) {
				if err == nil {
					e.mu.Lock()
					e.written[r.Partition]++
					e.notifyLocked()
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
	groups := e.groups
	e.mu.Unlock()
	for _, g := range groups {
		e.stopMembers(g)
	}
	close(e.closed)
	if e.emulated != nil {
		e.emulated.DisconnectClients()
	}
	e.running.Wait()
	if e.real != nil {
		return e.cleanUp()
	}
	e.emulated.Close()
	return nil
}
