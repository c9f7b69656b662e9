package soak

import (
	"context"
	"encoding/json"
	"math/rand/v2"
	"net"
	"os"
	"runtime"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/integration/internal/harness"
	"github.com/groupkit/groupkit/member"
)

// A longReport is one message from a process of the long soak.
type longReport struct {
	Process int

	// A handler call that returned nil. Its context was not canceled at To.
	Partition   int32
	From, To    int64 // from harness.Clock
	First, Next int64 // offsets

	Assigned int32  // a generation in which the process received an assignment
	Stale    string // the response to a commit after a pause longer than the session

	// Resource usage after a garbage collection.
	At         int64 // from harness.Clock
	Goroutines int
	Heap       uint64 // bytes
}

// runLong is the main function of a process of the long soak. It handles records until its standard
// input closes.
func (s *child) runLong() {
	conn, err := net.Dial("tcp", s.cfg.Tally)
	if err != nil {
		panic(err)
	}
	var mu sync.Mutex
	out := json.NewEncoder(conn)
	tell := func(r longReport) {
		mu.Lock()
		defer mu.Unlock()
		r.Process = s.cfg.Process
		if out.Encode(r) != nil {
			os.Exit(1) // the test exited
		}
	}
	cfg := member.Config{
		Group: s.cfg.Group, Topics: []string{s.cfg.Topic},
		// Small fetches, so that the heap does not depend on the backlog.
		Client: append(s.consumerOpts(), kgo.FetchMaxBytes(256<<10), kgo.FetchMaxPartitionBytes(32<<10)),
	}
	if s.cfg.KIP848 {
		cfg.GroupProtocol = member.ConsumerProtocol
	}
	cfg.Logger = silent
	cfg.OnEvent = func(e member.Event) {
		if e.Kind == member.EventAssigned {
			tell(longReport{Assigned: e.Generation})
		}
	}
	m, err := member.New(cfg)
	if err != nil {
		panic(err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	go func() {
		defer cancel()
		commands := json.NewDecoder(os.Stdin)
		for {
			var c command
			if commands.Decode(&c) != nil {
				return
			}
			m.Client().ForceRebalance()
		}
	}()
	go func() {
		for range time.Tick(5 * time.Second) {
			runtime.GC()
			var memory runtime.MemStats
			runtime.ReadMemStats(&memory)
			tell(longReport{At: harness.Clock(), Goroutines: runtime.NumGoroutine(), Heap: memory.HeapAlloc})
		}
	}()
	go func() {
		for {
			id, generation := m.Client().GroupMetadata()
			before := harness.Clock()
			time.Sleep(100 * time.Millisecond)
			// The process was paused long enough to be evicted. While it joins, it has an ID but generation -1,
			// and an empty group accepts such a commit as an admin client's. A Member never sends one.
			if id != "" && generation >= 0 && time.Duration(harness.Clock()-before) > 2*sessionTimeout {
				tell(longReport{Stale: s.commit(id, generation)})
			}
		}
	}()
	err = m.Run(ctx, func(ctx context.Context, records []*kgo.Record) error {
		from := harness.Clock()
		if ctx.Err() != nil {
			return ctx.Err()
		}
		time.Sleep(rand.N(20 * time.Millisecond))
		to := harness.Clock()
		if ctx.Err() != nil {
			return ctx.Err()
		}
		// The report arrives even if the process is killed right after the write.
		tell(longReport{Partition: records[0].Partition, From: from, To: to, First: records[0].Offset, Next: records[len(records)-1].Offset + 1})
		return nil
	})
	if err != nil {
		panic(err)
	}
	_ = m.Close(context.Background())
}
