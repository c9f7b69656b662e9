package channel

import (
	"context"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/internal/kgox"
)

// maxCandidates is how many known brokers, and how many seeds, the requests for any broker use.
const maxCandidates = 3

// Request sends req to any broker, and implements kmsg.Requestor. It tries the brokers in rotation, and then
// the seeds. While one is slow it also tries the next, so req must be safe to repeat.
func (c *Channel) Request(ctx context.Context, req kmsg.Request) (kmsg.Response, error) {
	return c.first(ctx, c.candidates(""), req)
}

// first returns the first response of any of the brokers, or else the last error.
func (c *Channel) first(ctx context.Context, brokers []Broker, req kmsg.Request) (_ kmsg.Response, err error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	type result struct {
		resp Response
		err  error
	}
	results := make(chan result, len(brokers))
	c.mu.Lock()
	hedgeDelay := min(max(c.period/4, 2*c.latency), c.settings.Session/3) // the whole network may be slow
	c.mu.Unlock()
	for pending := 0; len(brokers) > 0 || pending > 0; {
		var next <-chan time.Time
		if len(brokers) > 0 {
			b := brokers[0]
			req := copyRequest(req) // the caller may reuse req while this attempt is running
			started := c.spawn(func() {
				resp, err := c.Send(ctx, Normal, b, req)
				if metadata, ok := resp.Response.(*kmsg.MetadataResponse); ok && err == nil && metadata.ClusterID != nil {
					err = kgox.CheckCluster(*metadata.ClusterID, kgox.ClusterID(c.client)) // a seed may lead elsewhere by now
				}
				results <- result{resp, err}
			})
			if !started {
				return nil, kgo.ErrClientClosed
			}
			brokers = brokers[1:]
			pending++
			next = time.After(hedgeDelay)
		}
		select {
		case r := <-results:
			pending--
			err = r.err
			if err == nil {
				c.mu.Lock()
				defer c.mu.Unlock()
				c.latency = time.Since(r.resp.Sent)
				return r.resp.Response, nil
			}
		case <-next:
		}
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if ctx.Err() == nil {
		c.offset += maxCandidates
	}
	return nil, err
}

// candidates returns the brokers to try. The one with the address last comes after all others.
func (c *Channel) candidates(last string) []Broker {
	known := c.known()
	var seeds []Broker
	for i, address := range kgox.Seeds(c.client) {
		if !slices.ContainsFunc(known, func(b Broker) bool { return b.Address == address }) {
			seeds = append(seeds, Broker{kgox.SeedNode(i), address})
		}
	}
	c.mu.Lock()
	c.rotation++
	rotation := c.rotation
	offset := c.offset
	c.mu.Unlock()

	var list, tail []Broker
	for _, from := range [][]Broker{known, seeds} {
		n := min(len(from), maxCandidates)
		for i := range n {
			if b := from[(offset+(rotation+i)%n)%len(from)]; b.Address == last {
				tail = append(tail, b)
			} else {
				list = append(list, b)
			}
		}
	}
	return append(list, tail...)
}

// known returns the brokers in kgo's metadata.
func (c *Channel) known() []Broker {
	if metadata := kgox.CachedMetadata(c.client); metadata != nil {
		return brokersIn(metadata)
	}
	return nil
}

func brokersIn(metadata *kmsg.MetadataResponse) (brokers []Broker) {
	for _, b := range metadata.Brokers {
		brokers = append(brokers, brokerAt(b.NodeID, b.Host, b.Port))
	}
	return brokers
}

// LeadersIn returns the leader of each partition in a Metadata response, and omits those without one.
func LeadersIn(metadata *kmsg.MetadataResponse) map[kgox.TopicPartition]Broker {
	brokers := make(map[int32]Broker)
	for _, b := range brokersIn(metadata) {
		brokers[b.ID] = b
	}
	leaders := make(map[kgox.TopicPartition]Broker)
	for _, t := range metadata.Topics {
		for _, p := range t.Partitions {
			if leader, ok := brokers[p.Leader]; ok && t.Topic != nil {
				leaders[kgox.TP(*t.Topic, p.Partition)] = leader
			}
		}
	}
	return leaders
}

// Leaders groups partitions by their leader, and omits those without one. It uses kgo's metadata, unless
// refresh is true, that lacks a partition, or a leader has failed to respond. It never goes back to an earlier epoch than kgo's.
func (c *Channel) Leaders(ctx context.Context, parts []kgox.TopicPartition, refresh bool) map[Broker][]kgox.TopicPartition {
	brokers := c.known()
	ids := make(map[kgox.TopicPartition]int32, len(parts))
	group := func() (leaders map[Broker][]kgox.TopicPartition, complete bool) {
		byID := make(map[int32]Broker, len(brokers))
		for _, b := range brokers {
			byID[b.ID] = b
		}
		leaders = make(map[Broker][]kgox.TopicPartition)
		complete = true
		for _, tp := range parts {
			if b, ok := byID[ids[tp]]; ok {
				leaders[b] = append(leaders[b], tp)
			} else {
				complete = false
			}
		}
		return leaders, complete
	}

	topics := make([]string, len(parts))
	for i, tp := range parts {
		topics[i] = tp.Topic
		ids[tp], _, _ = c.client.PartitionLeader(tp.Topic, tp.Partition) // -1 if unknown
	}
	leaders, complete := group()
	for b := range leaders {
		complete = complete && !c.pool(b).failing.Load()
	}
	if complete && !refresh {
		return leaders
	}

	metadata, err := kgox.MetadataRequest(topics...).RequestWith(ctx, c)
	if err != nil {
		return leaders
	}
	brokers = brokersIn(metadata)
	for _, t := range metadata.Topics {
		if t.Topic == nil {
			continue
		}
		isSameTopic := t.TopicID == c.CachedTopicID(*t.Topic)
		for _, p := range t.Partitions {
			_, epoch, _ := c.client.PartitionLeader(*t.Topic, p.Partition)
			isOutdated := isSameTopic && 0 <= p.LeaderEpoch && p.LeaderEpoch < epoch
			if !isOutdated {
				ids[kgox.TP(*t.Topic, p.Partition)] = p.Leader
			}
		}
	}
	leaders, _ = group()
	return leaders
}

// PrepareFetches opens kgo's connections to the leaders of new partitions, unless stop is called soon. kgo
// would otherwise begin its handshakes only after the member's requests to the same slow brokers.
func (c *Channel) PrepareFetches(partitions map[string]map[int32]kgo.Offset) (stop func()) {
	leaders := make(map[int32]bool)
	for topic, numbers := range partitions {
		for number := range numbers {
			if id, _, _ := c.client.PartitionLeader(topic, number); id >= 0 {
				leaders[id] = true
			}
		}
	}
	timer := time.AfterFunc(c.period/8, func() {
		for id := range leaders {
			c.spawn(func() { // kgo reports a failure when it needs the connection
				_ = kgox.Connect(c.client.Context(), c.client.Broker(int(id)), kmsg.OffsetForLeaderEpoch)
				_ = kgox.Connect(c.client.Context(), c.client.Broker(int(id)), kmsg.Fetch)
			})
		}
	})
	return func() { timer.Stop() }
}

// TopicID returns the latest ID that kgo has seen for a topic, or zero. It sends no request.
func (c *Channel) TopicID(topic string) [16]byte { return c.topics.read(c.client, topic) }

// CachedTopicID is TopicID for frequent calls. It copies kgo's metadata only after that was refreshed.
func (c *Channel) CachedTopicID(topic string) [16]byte {
	if id, current := c.topics.cached(topic); current {
		return id
	}
	return c.TopicID(topic)
}
