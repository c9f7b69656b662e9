package members

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/internal/kgox"
	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
	"github.com/groupkit/groupkit/internal/testutil/randomtest"
	"github.com/groupkit/groupkit/member"
)

// An ending makes a call fail that waits for paused partitions.
type ending struct {
	name      string
	adapt     func(*job)
	configure func(*member.Config)
	// cause ends the wait. cancel cancels the call's context.
	cause  func(p *process, cancel context.CancelFunc)
	is     error
	text   string        // a regular expression
	within time.Duration // of cause
}

var errSignal = errors.New("a signal")

const atOnce = 500 * time.Millisecond

func fail(p *process, _ context.CancelFunc) {
	p.w.failing = true
	p.ResumeAll()
}

func failingHandlers(j *job) {
	j.PerRecord = 0
	if j.Handler != batch && j.Handler != byKey && j.Handler != stateful {
		j.Handler = each
	}
}

// withLatency lets virtual time pass although kfake responds at once to each fetch of a deleted topic.
func withLatency(j *job) { j.Latency = 20 * time.Millisecond }

func deleteTopic(p *process, _ context.CancelFunc) {
	p.w.must(p.w.cluster.DeleteTopic(topic))
	if p.w.r.IntN(2) == 0 {
		p.ResumeAll()
	}
}

// withFullQueues keeps the member from noticing a deletion in a fetch.
func withFullQueues(cfg *member.Config) { cfg.BufferBytes = 1 << 10 }

var endings = []ending{
	{
		name: "the context is canceled", is: context.Canceled, within: atOnce,
		text:  `orders\[0\]: this member is at offset 0 of \d+ \(it is paused\)`,
		cause: func(_ *process, cancel context.CancelFunc) { cancel() },
	},
	{
		name: "Close begins", is: member.ErrClosed, within: atOnce,
		cause: func(p *process, _ context.CancelFunc) {
			p.link.Stall(time.Minute) // so that it cannot finish
			p.running.Go(func() { _ = p.Close(context.Background()) })
		},
	},
	{
		name: "the client is closed", is: kgo.ErrClientClosed, within: 2 * time.Second,
		cause: func(p *process, _ context.CancelFunc) { p.running.Go(p.Client().Close) },
	},
	{
		name: "Run rejects its handler", text: "Run has returned: .*nil", within: atOnce,
		cause: func(p *process, _ context.CancelFunc) { _ = p.Run(context.Background(), nil) },
	},
	{
		name: "Run is canceled", is: errSignal, within: atOnce,
		cause: func(p *process, _ context.CancelFunc) { p.stopRun(errSignal) },
	},
	{
		name: "the handler stops the member", is: errBadRecord, within: time.Second, adapt: failingHandlers, cause: fail,
		configure: func(cfg *member.Config) { cfg.OnFailure = decide(member.StopMember) },
	},
	{
		name: "the handler stops a partition", is: errBadRecord, text: `has stopped orders\[\d\]`, within: atOnce, adapt: failingHandlers, cause: fail,
		configure: func(cfg *member.Config) { cfg.OnFailure = decide(member.StopPartition) },
	},
	{name: "the topic is deleted", text: `"orders" was deleted`, within: 2 * time.Minute, adapt: withLatency, cause: deleteTopic},
	{name: "the topic of full queues is deleted", text: `"orders" was deleted`, within: 2 * time.Minute, adapt: withLatency, configure: withFullQueues, cause: deleteTopic},
	{
		name: "the topic is recreated", text: `"orders" was deleted`, within: 2 * time.Minute, adapt: withLatency,
		cause: func(p *process, _ context.CancelFunc) {
			w := p.w
			deleteTopic(p, nil)
			w.must(w.cluster.CreateTopic(topic, int32(w.job.Partitions), nil))
			client, size := w.newClient(), pick(w.r, 0, 10, 250)
			for number := range int32(w.job.Partitions) {
				w.write(client, kgox.TP(topic, number), "again", size)
			}
		},
	},
	{
		name: "the log is truncated", text: `orders\[0\]: the log was truncated`, within: 2 * time.Minute,
		cause: func(p *process, _ context.CancelFunc) {
			p.w.moveLeaders(7) // and the log has grown again
			p.ResumeAll()
		},
	},
}

// Each seed has one job for each ending.
func TestCaughtUpFailsInRandomJobs(t *testing.T) {
	for r := range randomtest.Cases(t, randomtest.Size(2, 10)) {
		for _, e := range endings {
			j := drawJob(r, event{name: e.name, adapt: func(j *job) {
				plainly(j)
				j.Copies = 1
				if e.adapt != nil {
					e.adapt(j)
				}
			}})
			kafkatest.InVirtualTime(t, func(t *testing.T) {
				defer logIfFailed(t, j)
				failJob(newWorld(t, r, j), e)
			})
		}
	}
}

func failJob(w *world, e ending) {
	w.fill()
	p := w.newProcess(e.configure)
	p.PauseAll()
	p.run()
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Minute)
	defer cancel()
	results := make(chan error, w.job.Calls)
	for range w.job.Calls {
		go func() { results <- p.WaitCaughtUp(ctx) }()
	}
	time.Sleep(15 * time.Second)
	if len(results) > 0 {
		w.t.Fatalf("got %v while the partitions are paused, want the call to wait", <-results)
	}

	began := time.Now()
	e.cause(p, cancel)
	for range w.job.Calls {
		err := <-results
		hasCause := err != nil && (e.is == nil || errors.Is(err, e.is))
		if !hasCause || !regexp.MustCompile(e.text).MatchString(err.Error()) {
			w.t.Errorf("got %v, want an error that wraps %v and matches %q", err, e.is, e.text)
		}
		if took := time.Since(began); took > e.within {
			w.t.Errorf("got the result after %s, want it within %s", took, e.within)
		}
	}
}

// inPlainJob runs a test with a job that has nothing unusual but its handler.
func inPlainJob(t *testing.T, handler handlerKind, test func(*testing.T, *world)) {
	for r := range randomtest.Cases(t, 1) {
		kafkatest.InVirtualTime(t, func(t *testing.T) {
			w := newWorld(t, r, job{Partitions: 2, Copies: 1, Log: plainLog, Handler: handler, ReadCommitted: true})
			w.fill()
			test(t, w)
		})
	}
}

func TestCaughtUpRejectsTheContextOfItsOwnHandler(t *testing.T) {
	for _, handler := range handlerKinds {
		t.Run(string(handler), func(t *testing.T) {
			inPlainJob(t, handler, func(t *testing.T, w *world) {
				other := w.newProcess(func(cfg *member.Config) { cfg.Group = "other" })
				other.run()
				p := w.newProcess(nil)
				own, foreign := make(chan error, 1), make(chan error, 1)
				p.onHandle.Store(new(func(ctx context.Context) {
					if p.onHandle.Swap(nil) != nil {
						own <- p.WaitCaughtUp(context.WithoutCancel(ctx))
						foreign <- other.WaitCaughtUp(ctx)
					}
				}))
				p.run()
				wantError(t, <-own, "a handler's context")
				if err := <-foreign; err != nil {
					t.Errorf("got %v from another member, want nil", err)
				}
			})
		})
	}
}

func wantError(t *testing.T, err error, pattern string) {
	t.Helper()
	if err == nil || !regexp.MustCompile(pattern).MatchString(err.Error()) {
		t.Errorf("got %v, want an error that matches %q", err, pattern)
	}
}

func waitFor(p *process, timeout time.Duration) error {
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	return p.WaitCaughtUp(ctx)
}

func TestCaughtUpNamesWhatItCouldNotSee(t *testing.T) {
	inPlainJob(t, each, func(t *testing.T, w *world) {
		w.topics = append(w.topics, otherTopic)
		w.cluster.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.ListOffsets}, Topic: topic, Partitions: []int32{1}, Err: kerr.LeaderNotAvailable, Count: -1})
		err := waitFor(w.newProcess(nil), time.Minute)
		if !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("got %v, want the context's error", err)
		}
		wantError(t, err, `topic "orders.other": UNKNOWN_TOPIC_OR_PARTITION`)
		wantError(t, err, `orders\[0\]: this member has no position yet \(Run is not running\)`)
		wantError(t, err, `orders\[1\]: cannot list its offsets: broker \d: LEADER_NOT_AVAILABLE`)
	})
}

func TestCaughtUpWaitsForTheTransactionsThatWereOpenAtTheCall(t *testing.T) {
	inPlainJob(t, each, func(t *testing.T, w *world) {
		tp := kgox.TP(topic, 0)
		openAt := w.ends()[tp]
		producer := w.begin(tp, false)
		w.owe(w.write(w.client, tp, "held back", 3))
		copies := []*process{w.newProcess(nil), w.newProcess(nil)} // only one owns the partition
		for _, p := range copies {
			p.run()
		}
		time.Sleep(time.Minute)
		for _, p := range copies {
			wantError(t, waitFor(p, 3*time.Second), fmt.Sprintf(`orders\[0\]: .*transaction .*open .*offset %d`, openAt))
		}

		result := make(chan error, 1)
		go func() { result <- waitFor(copies[0], time.Minute) }()
		time.Sleep(5 * time.Second)
		w.write(w.client, tp, "later", 1)
		later := w.newClient(kgo.TransactionalID("later"), kgo.TransactionTimeout(10*time.Minute))
		w.must(later.BeginTransaction())
		w.write(later, tp, "still open", 1)
		w.must(producer.EndTransaction(t.Context(), kgo.TryAbort))
		w.must(<-result)
		w.must(w.waiting())
	})
}

func TestCaughtUpMayBeCalledAgainUntilTheMemberCloses(t *testing.T) {
	inPlainJob(t, each, func(t *testing.T, w *world) {
		p := w.newProcess(nil)
		for _, name := range []string{"first", "second"} {
			w.owe(w.write(w.client, kgox.TP(topic, 1), name, 3))
			p.run()
			w.must(waitFor(p, time.Minute))
			w.must(w.waiting())
			p.stopRun(nil)
			p.running.Wait()
			w.must(waitFor(p, time.Minute))
		}
		p.exit()
		if err := waitFor(p, time.Minute); !errors.Is(err, member.ErrClosed) {
			t.Errorf("got %v after Close, want ErrClosed", err)
		}
	})
}

func TestCaughtUpSendsNothingWithoutACall(t *testing.T) {
	inPlainJob(t, each, func(t *testing.T, w *world) {
		p := w.newProcess(nil)
		p.run()
		time.Sleep(5 * time.Second)
		wantSnapshots := func(want int) {
			t.Helper()
			time.Sleep(time.Minute)
			p.mu.Lock()
			defer p.mu.Unlock()
			if got := len(p.snapshots) - p.retryTopicSearches(); got != want {
				t.Errorf("got %d rounds of requests, want %d", got, want)
			}
		}
		wantSnapshots(0)
		w.must(waitFor(p, time.Minute))
		wantSnapshots(1)
	})
}
