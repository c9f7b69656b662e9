package random

import (
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/member"
	"github.com/groupkit/groupkit/member/membertest"
)

var (
	seedFlag   = flag.Uint64("seed", 1, "the seed of TestProgram")
	repeatFlag = flag.Uint64("repeat", 0, "varies which writes of a flaky destination fail")
	logFlag    = flag.Bool("log", false, "print its writes and the members' log")
)

const (
	rows          = 4000
	rowsPerSecond = 50
	keys          = 240 // a multiple of each partition count, so that a key stays in its partition
	horizon       = 6 * time.Minute
)

// TestProgram prints the line that tools/programs reads.
func TestProgram(t *testing.T) {
	p := programOf(*seedFlag)
	luck := rand.New(rand.NewPCG(*seedFlag, *repeatFlag+1))
	line, err := json.Marshal(execute(t, p, luck, nil))
	if err != nil {
		t.Fatal(err)
	}
	fmt.Printf("RESULT %s\n", line)
}

// A run is one execution of a program.
type run struct {
	program
	t        *testing.T
	kafka    *membertest.Kafka
	store    *store
	consumer *consumer

	started  []*membertest.Member
	members  []*membertest.Member // that are not being stopped, oldest first
	stopping sync.WaitGroup
	ended    atomic.Int64 // members whose Run returned by itself
	failed   atomic.Int64 // members whose Run returned an error
	unready  time.Duration

	producedAt  []time.Time
	committedAt [rows]time.Time // when the commit was first seen
}

// execute runs a program until it has finished all rows, at most until the horizon. markBusy may be nil.
func execute(t *testing.T, p program, random *rand.Rand, markBusy func(error) error) (measured result) {
	t.Log(p.traits())
	membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
		kafka.CreateTopic("in", p.partitions)
		kafka.CreateTopic("out", 1)
		kafka.CreateTopic("dead", 1)
		s := &store{program: p, began: time.Now(), random: random, markBusy: markBusy}
		r := &run{program: p, t: t, kafka: kafka, store: s, consumer: &consumer{program: p, store: s}}
		r.consume()
		measured = r.audit()
	})
	return measured
}

func (r *run) consume() {
	if !r.live {
		r.produce(rows)
	}
	if r.has(deniedOutput) {
		r.denyOutput()
	}
	r.startMember()
	for elapsed := time.Duration(0); elapsed < horizon && !r.isFinished(); elapsed += time.Second {
		r.produce(rowsPerSecond)
		r.changeGroup(elapsed - r.changeAt)
		time.Sleep(time.Second)
		r.noteCommits()
		r.noteReadiness()
	}
	for len(r.members) > 0 {
		r.stopMember()
	}
	r.stopping.Wait()
	r.noteCommits()
	r.consumer.background.Wait()
}

func (r *run) denyOutput() {
	denial := r.kafka.Fake().Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.Produce}, Topic: "out", Err: kerr.TopicAuthorizationFailed, Count: -1})
	time.AfterFunc(r.outageTime, denial.Remove)
}

// produce adds up to n rows.
func (r *run) produce(n int) {
	var records []*kgo.Record
	for range min(n, rows-len(r.producedAt)) {
		id := len(r.producedAt)
		r.producedAt = append(r.producedAt, time.Now())
		records = append(records, &kgo.Record{Topic: "in", Partition: int32(id % r.partitions), Key: fmt.Append(nil, id%keys), Value: fmt.Append(nil, id)})
	}
	r.kafka.ProduceRecords(records...)
}

// changeGroup takes the step of the change that is due, if any.
func (r *run) changeGroup(sinceChange time.Duration) {
	steps := map[change][]func(){
		join:    {r.startMember},
		deploy:  {r.startMember, r.stopMember},
		restart: {r.stopMember, r.startMember},
		pause:   {r.started[0].PauseAll, r.started[0].ResumeAll},
	}
	for i, step := range steps[r.change] {
		if sinceChange == time.Duration(i)*10*time.Second {
			step()
		}
	}
}

func (r *run) startMember() {
	cfg := r.consumer.config()
	cfg.Logger = slog.New(slog.NewTextHandler(logCheck{r.program, r.t}, nil))
	started := r.kafka.StartFunc(cfg, func(ctx context.Context, m *member.Member) error {
		err := r.consumer.run(ctx, m)
		if ctx.Err() == nil {
			r.ended.Add(1)
		}
		if err != nil {
			r.failed.Add(1)
		}
		return err
	})
	r.started = append(r.started, started)
	r.members = append(r.members, started)
}

// stopMember begins the shutdown of the oldest member.
func (r *run) stopMember() {
	oldest := r.members[0]
	r.members = r.members[1:]
	r.stopping.Go(func() { r.t.Logf("Run returned %v", oldest.Stop()) })
}

func (r *run) noteCommits() {
	for partition, offset := range r.kafka.Committed("g", "in") {
		newest := int(offset-1)*r.partitions + int(partition)
		for id := newest; id >= 0 && r.committedAt[id].IsZero(); id -= r.partitions {
			r.committedAt[id] = time.Now()
		}
	}
}

func (r *run) noteReadiness() {
	for _, m := range r.members {
		if !m.Health().Ready() {
			r.unready += time.Second
			return
		}
	}
}

func (r *run) isFinished() bool {
	return len(r.producedAt) == rows && !r.hasLag("in") && !r.hasLag(retryTopic)
}

func (r *run) hasLag(topic string) bool {
	committed := r.kafka.Committed("g", topic)
	for _, p := range r.kafka.Fake().PartitionInfos(topic) {
		if committed[p.Partition] < p.HighWatermark {
			return true
		}
	}
	return false
}
