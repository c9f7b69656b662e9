package scenarios

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/internal/testutil/greynet"
	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
	"github.com/groupkit/groupkit/internal/testutil/randomtest"
	"github.com/groupkit/groupkit/internal/testutil/slowtest"
	"github.com/groupkit/groupkit/member"
)

// A simulation applies random operations and faults to an election, in virtual time.
type simulation struct {
	t       *testing.T
	random  *rand.Rand // for the test's goroutine
	others  *rand.Rand // for all other goroutines
	clean   bool       // no faults, so every term ends voluntarily
	cluster *kafkatest.Cluster

	candidates []*simulatedCandidate
	started    int
	faults     []*kfake.FaultHandle
	calls      sync.WaitGroup // Close, Resign and WaitLeader in flight

	mu     sync.Mutex
	newest int64  // the newest term that has acted
	by     string // its leader
	busy   int    // the number of running Lead calls
	terms  int
}

// A simulatedCandidate is a candidate in a simulation.
type simulatedCandidate struct {
	*testCandidate
	link      *greynet.Link
	priority  int32
	takesOver bool
}

// upTo returns a duration below the given one.
func upTo(random *rand.Rand, below time.Duration) time.Duration {
	return time.Duration(random.Int64N(int64(below)))
}

// lead is the Lead of all candidates. It checks its context and acts atomically, and fails the test if a
// later term has already acted.
func (w *simulation) lead(ctx context.Context, term member.Term) error {
	w.mu.Lock()
	w.terms++
	if w.busy++; w.clean && w.busy > 1 {
		w.t.Errorf("%d Lead calls run concurrently, want 1", w.busy)
	}
	w.mu.Unlock()
	defer func() {
		w.mu.Lock()
		defer w.mu.Unlock()
		w.busy--
	}()
	number := term.FencingToken().Number
	for range 1 + w.others.IntN(1000) {
		w.mu.Lock()
		if ctx.Err() != nil {
			w.mu.Unlock()
			if why := context.Cause(ctx); errors.Is(why, member.ErrResigned) || errors.Is(why, member.ErrSuperseded) || errors.Is(why, member.ErrClosed) {
				time.Sleep(max(0, upTo(w.others, 2*timedSession)-timedSession))
			}
			return nil
		}
		if number < w.newest || number == w.newest && term.Member != w.by {
			w.t.Errorf("term %d of %s acted after term %d of %s, want terms in order", number, term.Member, w.newest, w.by)
		}
		w.newest, w.by = number, term.Member
		w.mu.Unlock()
		pause := time.NewTimer(upTo(w.others, timedInterval))
		select {
		case <-pause.C:
		case <-ctx.Done():
			pause.Stop()
		}
		if w.others.IntN(50) == 0 {
			call, cancel := context.WithTimeout(ctx, upTo(w.others, timedInterval))
			_ = term.Check(call)
			cancel()
		}
	}
	switch w.others.IntN(4) {
	case 0:
		return errors.New("injected error")
	case 1:
		panic("injected panic")
	case 2:
		return member.ErrTermDone
	}
	return nil
}

func (w *simulation) start() {
	w.started++
	c := &simulatedCandidate{priority: int32(w.random.IntN(3)), takesOver: w.random.IntN(4) > 0}
	c.link = w.cluster.NewLink(w.t)
	c.link.SetLatency(upTo(w.others, 10*time.Millisecond), 30*time.Millisecond)
	c.testCandidate = stand(w.t, w.cluster, member.ElectionConfig{
		Client: []kgo.Opt{kgo.Dialer(c.link.Dial)},
		Lead:   w.lead, Priority: c.priority, NoTakeover: !c.takesOver, Observer: w.random.IntN(4) == 0,
		Payload:        fmt.Append(nil, w.started),
		SessionTimeout: timedSession, HeartbeatInterval: timedInterval,
	})
	w.candidates = append(w.candidates, c)
}

// shortly returns a context with a random timeout, which may be zero.
func (w *simulation) shortly() (context.Context, context.CancelFunc) {
	return context.WithTimeout(context.Background(), []time.Duration{0, time.Millisecond, timedInterval, timedSession, time.Hour}[w.random.IntN(5)])
}

// step applies one random operation.
func (w *simulation) step() {
	if len(w.candidates) == 0 || w.random.IntN(6) == 0 && len(w.candidates) < 6 {
		w.start()
		return
	}
	at := w.random.IntN(len(w.candidates))
	c := w.candidates[at]
	switch w.random.IntN(14) {
	case 0:
		for range 1 + w.random.IntN(2) {
			ctx, cancel := w.shortly()
			w.calls.Go(func() {
				defer cancel()
				if err := c.Close(ctx); err != nil && !errors.Is(err, context.DeadlineExceeded) {
					w.t.Error(err)
				}
			})
		}
		w.candidates = slices.Delete(w.candidates, at, at+1)
	case 1, 2:
		ctx, cancel := w.shortly()
		w.calls.Go(func() {
			defer cancel()
			if err := c.Resign(ctx); err != nil && !errors.Is(err, context.DeadlineExceeded) {
				w.t.Error(err)
			}
		})
	case 3, 4:
		c.Campaign()
	case 5, 6:
		c.priority = int32(w.random.IntN(3))
		c.SetPriority(c.priority)
	case 7:
		if err := c.SetPayload(make([]byte, w.random.IntN(100))); err != nil {
			w.t.Error(err)
		}
	case 8:
		ctx, cancel := w.shortly()
		w.calls.Go(func() {
			defer cancel()
			_, _ = c.WaitLeader(ctx)
		})
	case 9:
		w.cluster.RehashCoordinators()
	case 10, 11:
		if !w.clean {
			w.fail(c)
		}
	default:
		for _, c := range w.candidates {
			c.Campaign()
		}
	}
}

// fail injects a random fault.
func (w *simulation) fail(c *simulatedCandidate) {
	if w.random.IntN(2) == 0 {
		c.link.LoseRequests(!c.link.LosesRequests())
		return
	}
	keys := []kmsg.Key{kmsg.JoinGroup, kmsg.SyncGroup, kmsg.Heartbeat, kmsg.LeaveGroup, kmsg.FindCoordinator}
	errs := []*kerr.Error{
		kerr.UnknownMemberID, kerr.RebalanceInProgress, kerr.IllegalGeneration, kerr.NotCoordinator,
		kerr.CoordinatorLoadInProgress, kerr.UnknownServerError, kerr.GroupAuthorizationFailed,
	}
	w.faults = append(w.faults, w.cluster.Fault(kfake.Fault{
		Keys: keys[w.random.IntN(len(keys)):][:1], Err: errs[w.random.IntN(len(errs))], Count: 1 + w.random.IntN(4),
	}))
}

// settle removes all faults, and checks that a candidate with the highest priority leads.
func (w *simulation) settle() {
	for len(w.candidates) < 2 {
		w.start()
	}
	synctest.Wait() // until every Resign has started
	for _, f := range w.faults {
		f.Remove()
	}
	highest := int32(-1)
	for _, c := range w.candidates {
		c.Campaign()
		if c.takesOver {
			highest = max(highest, c.priority)
		}
	}
	w.calls.Wait()
	// Make the brokers evict all members. kfake miscounts members that are removed while they wait for
	// SyncGroup, and then completes a rebalance only when nobody has joined for a rebalance timeout.
	w.mu.Lock()
	w.clean = false
	w.mu.Unlock()
	for _, c := range w.candidates {
		c.link.LoseRequests(true)
	}
	time.Sleep(4 * timedRebalance)
	for _, c := range w.candidates {
		c.link.LoseRequests(false)
	}
	time.Sleep(4 * timedRebalance)
	synctest.Wait()
	var leaders []*simulatedCandidate
	for _, c := range w.candidates {
		if c.Leading() {
			leaders = append(leaders, c)
		}
	}
	if len(leaders) != 1 || leaders[0].priority < highest {
		w.t.Fatalf("got %d leaders, want one with a priority of at least %d", len(leaders), highest)
	}
	leader, _ := leaders[0].Leader()
	for _, c := range w.candidates {
		if l, ok := c.Leader(); !ok || l.Fence != leader.Fence {
			w.t.Errorf("a candidate reports the leader %v, %t; want %v", l.Fence, ok, leader.Fence)
		}
	}
}

// Under any order of operations, no term acts after a later one has. Without faults, Lead calls never
// overlap. A candidate with the highest priority leads in the end, all state changes are allowed, and no
// goroutine leaks.
func TestElectionUnderRandomOperationsAndFaults(t *testing.T) {
	slowtest.SkipIfShort(t)
	for r := range randomtest.Cases(t, 1) {
		for _, clean := range []bool{true, false} {
			kafkatest.InVirtualTime(t, func(t *testing.T) {
				w := &simulation{t: t, cluster: kafkatest.NewCluster(t), clean: clean, random: r, others: randomtest.Shared(r)}
				pauses := []time.Duration{0, 0, time.Millisecond, timedInterval / 2, timedInterval, 3 * timedInterval, timedSession}
				for range 80 {
					w.step()
					time.Sleep(pauses[w.random.IntN(len(pauses))])
				}
				w.settle()
				for _, c := range w.candidates {
					c.close(t)
					c.checkStates(t)
				}
				t.Logf("without faults: %t; %d candidates, %d Lead calls", clean, w.started, w.terms)
			})
		}
	}
}
