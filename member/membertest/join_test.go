package membertest_test

import (
	"context"
	"fmt"
	"maps"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/member"
	"github.com/groupkit/groupkit/member/membertest"
)

// joinState has the keys that were seen in each topic, as "TOPIC/KEY".
type joinState map[string]bool

// A joinStore replaces a partition's whole state with each write, so an outdated copy would lose keys.
type joinStore struct {
	mu     sync.Mutex
	states map[int32]joinState
}

func (s *joinStore) load(_ context.Context, number int32) (joinState, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	state := joinState{}
	maps.Copy(state, s.states[number])
	return state, nil
}

func (s *joinStore) apply(_ context.Context, state joinState, records []*kgo.Record) error {
	for _, r := range records {
		state[r.Topic+"/"+string(r.Key)] = true
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.states[records[0].Partition] = maps.Clone(state)
	return nil
}

type join struct {
	store *joinStore
	mu    sync.Mutex
	state joinState // nil until it is loaded
}

func (j *join) Start(context.Context, member.FencingToken) (int64, error) {
	j.forget() // another member may have changed it
	return member.Committed, nil
}

func (j *join) Handle(ctx context.Context, records []*kgo.Record) (err error) {
	j.mu.Lock()
	defer j.mu.Unlock()
	if j.state == nil {
		j.state, err = j.store.load(ctx, records[0].Partition)
	}
	if err == nil {
		err = j.store.apply(ctx, j.state, records)
	}
	if err != nil {
		j.state = nil // it may differ from the store
	}
	return err
}

func (j *join) Close(context.Context, error) error {
	j.forget()
	return nil
}

func (j *join) forget() {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.state = nil
}

func startJoin(kafka *membertest.Kafka, store *joinStore) *membertest.Member {
	config := member.Config{Group: "matching", Topics: []string{"orders", "payments"}}
	config.Protocols = []member.Protocol{{Assignor: assign.Balanced{CoPartition: [][]string{config.Topics}}}}
	var joins sync.Map // by partition number
	open := func(_ context.Context, p member.Partition) (member.PartitionHandler, error) {
		shared, _ := joins.LoadOrStore(p.Number, &join{store: store})
		return shared.(*join), nil
	}
	return kafka.StartPartitions(config, open)
}

// This is the recipe "Join two topics" in docs/library/stateful.md. Partitions leave the first member, and return.
func TestJoinRecipeKeepsBothSidesOfEachKey(t *testing.T) {
	membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
		kafka.CreateTopic("orders", 4)
		kafka.CreateTopic("payments", 4)
		store := &joinStore{states: map[int32]joinState{}}
		keys := 0
		traffic := func() {
			for range 20 {
				for _, topic := range []string{"orders", "payments"} {
					kafka.ProduceRecords(&kgo.Record{Topic: topic, Partition: int32(keys % 4), Key: fmt.Append(nil, keys)})
				}
				keys++
				time.Sleep(time.Second)
			}
		}
		first := startJoin(kafka, store)
		traffic()
		second := startJoin(kafka, store)
		traffic()
		if err := second.Stop(); err != nil {
			t.Fatal(err)
		}
		traffic()
		third := startJoin(kafka, store)
		traffic()
		third.Crash()
		traffic()
		first.WaitCommitted()

		joined := 0
		for number := range int32(4) {
			state, _ := store.load(t.Context(), number)
			for key := range keys {
				if state[fmt.Sprint("orders/", key)] && state[fmt.Sprint("payments/", key)] {
					joined++
				}
			}
		}
		if joined != keys {
			t.Errorf("got both sides of %d keys, want %d", joined, keys)
		}
	})
}
