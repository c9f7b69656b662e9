package simulate

import (
	"context"
	"fmt"
	"math/rand/v2"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/groupkit/groupkit/member"
)

// A topicLedger records what was handled of each topic ID. A record's key is the ID of its topic.
type topicLedger struct {
	mu      sync.Mutex
	handled map[topicPlace]map[int64]bool
	next    map[topicPlace]int64 // the stored offsets of stateful members
	topics  map[string][16]byte  // by host, the topic ID of its last Start or record
}

type topicPlace struct {
	id        [16]byte
	partition int32
}

func (l *topicLedger) note(h *Host, id [16]byte) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.topics[h.Name] = id
}

// overlap allows two hosts to hold partitions of the same name in different topics, for two heartbeats.
// A KIP-848 coordinator assigns the new topic without waiting for the deleted one to be revoked.
func (l *topicLedger) overlap(_, who, successor string) time.Duration {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.topics[who] == l.topics[successor] {
		return 0
	}
	return 10 * time.Second
}

// count returns the number of distinct records that were handled of a topic.
func (l *topicLedger) count(id [16]byte) (n int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for at, offsets := range l.handled {
		if at.id == id {
			n += len(offsets)
		}
	}
	return n
}

// join starts a member with small queues, so that it often misses a deletion.
func (l *topicLedger) join(t *T, h *Host, stateful bool, protocol member.GroupProtocol) *Member {
	cfg := member.Config{GroupProtocol: protocol, BufferBytes: 1 << 20, MaxBatch: 1, Client: []kgo.Opt{kgo.MaxVersions(kversion.V4_0_0())}}
	started := map[int32][16]byte{}
	handle := func(ctx context.Context, records []*kgo.Record) error {
		l.note(h, [16]byte(records[0].Key))
		if err := Work(time.Second)(ctx, records); err != nil {
			return err
		}
		l.mu.Lock()
		defer l.mu.Unlock()
		r := records[0]
		at := topicPlace{[16]byte(r.Key), r.Partition}
		if stateful && started[r.Partition] != at.id {
			t.Errorf("%s got a record of topic %x for partition %d, want topic %x, which Start got", h.Name, at.id, r.Partition, started[r.Partition])
		}
		if l.handled[at] == nil {
			l.handled[at] = map[int64]bool{}
		}
		if r.Offset > 0 && !l.handled[at][r.Offset-1] {
			t.Errorf("%s handled offset %d of partition %d of topic %x, want offset %d first", h.Name, r.Offset, r.Partition, at.id, r.Offset-1)
		}
		l.handled[at][r.Offset], l.next[at] = true, r.Offset+1
		return nil
	}
	if !stateful {
		return h.Join(cfg, handle)
	}
	return h.JoinPartitions(cfg, Stateful{Handle: handle, Start: func(ctx context.Context, p member.Partition) (int64, error) {
		l.note(h, member.TopicID(ctx))
		l.mu.Lock()
		defer l.mu.Unlock()
		started[p.Number] = member.TopicID(ctx)
		if next, stored := l.next[topicPlace{member.TopicID(ctx), p.Number}]; stored {
			return next, nil
		}
		return member.Committed, nil
	}})
}

// The topic is recreated at random times, while members start, stop and crash.
func TestNoRecordOfARecreatedTopicIsSkipped(t *testing.T) {
	const partitions, records = 2, 40
	for seed := range sized[uint64](2, 24) {
		stateful, protocol := seed%2 == 1, []member.GroupProtocol{member.ClassicProtocol, member.ConsumerProtocol}[seed/2%2]
		t.Run(fmt.Sprintf("seed %d, stateful %t, %s", seed, stateful, protocol), func(t *testing.T) {
			simulate(t, Setup{Seed: seed, Topics: map[string]int32{"t": partitions}}, func(t *T, c *Cluster) {
				random := rand.New(rand.NewPCG(seed, 0))
				l := &topicLedger{handled: map[topicPlace]map[int64]bool{}, next: map[topicPlace]int64{}, topics: map[string][16]byte{}}
				if protocol == member.ConsumerProtocol {
					c.handling.allowed = l.overlap
				}
				fill := func() {
					id, batch := c.TopicInfo("t").TopicID, make([]*kgo.Record, partitions*records)
					for i := range batch {
						batch[i] = &kgo.Record{Topic: "t", Partition: int32(i % partitions), Key: id[:], Value: make([]byte, 32<<10)}
					}
					producer := c.Host("producer").Client(kgo.RecordPartitioner(kgo.ManualPartitioner()))
					defer producer.Close()
					if err := producer.ProduceSync(context.Background(), batch...).FirstErr(); err != nil {
						t.Fatalf("cannot produce: %v", err)
					}
				}
				fill()
				members := []*Member{l.join(t, c.Host("first"), stateful, protocol)}
				for step := range 12 {
					time.Sleep(time.Duration(random.Int64N(int64(15 * time.Second))))
					switch roll := random.IntN(4); {
					case step%4 == 1:
						c.Recreate("t")
						fill()
					case len(members) == 0 || roll < 2 && len(members) < 3:
						members = append(members, l.join(t, c.Host(fmt.Sprint("m", step)), stateful, protocol))
					case roll == 2:
						members[0].host.Kill()
						members = members[1:]
					default:
						_ = members[0].Close(context.Background()) // its last commit may fail
						members = members[1:]
					}
				}
				l.join(t, c.Host("last"), stateful, protocol)
				id := c.TopicInfo("t").TopicID
				for end := time.Now().Add(5 * time.Minute); l.count(id) < partitions*records; time.Sleep(time.Second) {
					if time.Now().After(end) {
						t.Fatalf("got %d records of the last topic, want %d", l.count(id), partitions*records)
					}
				}
			})
		})
	}
}
