package simulate

import (
	"maps"
	"math"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// A frozenBroker is a broker whose process is stopped, as by SIGSTOP.
type frozenBroker struct {
	thawed chan struct{}
	fenced bool // the controller has noticed, and has moved the broker's roles
}

// Coordinator returns the broker that FindCoordinator names for all groups.
func (c *Cluster) Coordinator() int32 {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.coordinator
}

// Freeze stops a broker, usually [Cluster.Coordinator], until thaw is called or the scenario ends. Its
// connections stay open and it accepts new ones, but it responds to nothing.
//
// The failover argument is how long the controller takes to fence the frozen broker (8 to 12 s on a real
// cluster). The broker then disappears from the metadata, and the next broker that is not frozen takes over
// its partitions and groups. The loading argument is how long that successor takes to load the groups, as
// in [Cluster.Move].
//
// A thawed broker returns to the metadata and handles the requests that it received meanwhile. It does
// not get its roles back. A coordinator that thaws before it is fenced reloads its groups.
func (c *Cluster) Freeze(broker int32, failover, loading time.Duration) (thaw func()) {
	frozen := &frozenBroker{thawed: make(chan struct{})}
	c.mu.Lock()
	possible := c.frozen[broker] == nil && len(c.frozen)+1 < len(c.addrs)
	if possible {
		c.frozen[broker] = frozen
	}
	c.mu.Unlock()
	if !possible {
		c.t.Fatalf("broker %d cannot freeze: it is frozen already, or no other broker could take over; raise Setup.Brokers", broker)
	}
	c.t.Logf("broker %d freezes", broker)
	if c.Coordinator() == broker {
		// The JVM has one clock for all brokers. A coordinator that is loading expires no sessions.
		c.load(broker, math.MaxInt32*time.Millisecond)
	}
	done := make(chan struct{})
	stop := make(chan struct{})
	go func() {
		defer close(done)
		select {
		case <-time.After(failover):
			c.fence(broker, loading)
		case <-stop:
		}
	}()
	thaw = sync.OnceFunc(func() {
		close(stop)
		<-done
		c.t.Logf("broker %d thaws", broker)
		if c.Coordinator() == broker {
			c.load(broker, 0)
		}
		c.mu.Lock()
		delete(c.frozen, broker)
		c.mu.Unlock()
		close(frozen.thawed)
	})
	c.t.Cleanup(thaw)
	return thaw
}

// fence moves the roles of a frozen broker to another broker.
func (c *Cluster) fence(broker int32, loading time.Duration) {
	c.t.Logf("broker %d is fenced", broker)
	c.mu.Lock()
	c.frozen[broker].fenced = true
	c.mu.Unlock()
	c.electLeaders()
	if c.Coordinator() == broker {
		c.Move(c.running(broker), loading)
	}
}

// electLeaders gives each partition whose leader is fenced another leader.
func (c *Cluster) electLeaders() {
	fenced := c.fenced()
	if len(fenced) == 0 {
		return
	}
	c.mu.Lock()
	topics := slices.Sorted(maps.Values(c.topics))
	c.mu.Unlock()
	for _, topic := range topics {
		for _, p := range c.PartitionInfos(topic) {
			if !slices.Contains(fenced, p.Leader) {
				continue
			}
			if err := c.MoveTopicPartition(topic, p.Partition, c.running(p.Leader)); err != nil {
				c.t.T.Errorf("cannot elect another leader for %s-%d: %v", topic, p.Partition, err)
			}
		}
	}
}

// running returns broker or, if it is frozen, the next broker that is not.
func (c *Cluster) running(broker int32) int32 {
	c.mu.Lock()
	defer c.mu.Unlock()
	for c.frozen[broker] != nil {
		broker = (broker + 1) % int32(len(c.addrs))
	}
	return broker
}

func (c *Cluster) fenced() (brokers []int32) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for broker := range int32(len(c.addrs)) {
		if frozen := c.frozen[broker]; frozen != nil && frozen.fenced {
			brokers = append(brokers, broker)
		}
	}
	return brokers
}

// awaitRunning waits while a broker is frozen. It returns false if gone is closed first.
func (c *Cluster) awaitRunning(broker int32, gone <-chan struct{}) bool {
	c.mu.Lock()
	frozen := c.frozen[broker]
	c.mu.Unlock()
	if frozen == nil {
		return true
	}
	select {
	case <-frozen.thawed:
		return true
	case <-gone:
		return false
	}
}

// hideFenced removes fenced brokers from kfake's response to a Metadata request.
func (c *Cluster) hideFenced(request, response []byte, version int16) []byte {
	fenced := c.fenced()
	if len(fenced) == 0 {
		return response
	}
	metadata := kmsg.NewPtrMetadataResponse()
	metadata.Version = version
	if err := readResponse(response, metadata); err != nil {
		c.t.T.Error(err)
		return nil
	}
	isFenced := func(broker int32) bool { return slices.Contains(fenced, broker) }
	metadata.Brokers = slices.DeleteFunc(metadata.Brokers, func(b kmsg.MetadataResponseBroker) bool { return isFenced(b.NodeID) })
	metadata.ControllerID = c.running(metadata.ControllerID)
	for _, topic := range metadata.Topics {
		for i := range topic.Partitions {
			p := &topic.Partitions[i]
			p.ISR = slices.DeleteFunc(p.ISR, isFenced)
		}
	}
	return appendResponse(request, metadata)
}
