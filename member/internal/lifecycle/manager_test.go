package lifecycle

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/internal/kgox"
	"github.com/groupkit/groupkit/internal/testutil/leaktest"
	"github.com/groupkit/groupkit/member/internal/events"
	"github.com/groupkit/groupkit/member/internal/lease"
	"github.com/groupkit/groupkit/member/internal/shutdown"
	"github.com/groupkit/groupkit/member/internal/xsync"
)

func TestMain(m *testing.M) { leaktest.VerifyTestMain(m) }

var (
	errBroken   = errors.New("broken")
	owned, warm = kgox.TP("t", 0), kgox.TP("t", 1)
)

// storedOffset is the result of Start.
const storedOffset = 7

// A script is a partition handler. Its nil functions succeed.
type script struct{ open, start, close step }

type step func(context.Context) error

func (s step) run(ctx context.Context) error {
	if s == nil {
		return nil
	}
	return s(ctx)
}

func (s script) Start(ctx context.Context, _ string, _ int64) (int64, error) {
	return storedOffset, s.start.run(ctx)
}
func (s script) Handle(context.Context, []*kgo.Record) error { return nil }
func (s script) Close(ctx context.Context, _ error) error    { return s.close.run(ctx) }

func fail(context.Context) error { return errBroken }

func hang(ctx context.Context) error {
	<-ctx.Done()
	return ctx.Err()
}

// A fixture is a manager that serves t[0]. It is its own Session and Partition.
type fixture struct {
	*Manager
	lease            *lease.Lease
	revoked, expired chan struct{}
	binding          Binding
	calls            []string
	claim            Claim
	replaceErr       error // of ReplaceGuess
	startedFrom      int64

	mu     sync.Mutex
	events []events.Event
}

func (f *fixture) record(e events.Event) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.events = append(f.events, e)
}

func (f *fixture) eventsOf(kind events.Kind) []events.Event {
	f.mu.Lock()
	defer f.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(f.events), func(e events.Event) bool { return e.Kind != kind })
}

func (f *fixture) Lease() (*lease.Lease, error)  { return f.lease, nil }
func (f *fixture) CheckLease(*lease.Lease) error { return nil }

func (f *fixture) ID() kgox.TopicPartition                   { return owned }
func (f *fixture) Revoked() <-chan struct{}                  { return f.revoked }
func (f *fixture) Expired() <-chan struct{}                  { return f.expired }
func (f *fixture) SetStarting(*Instance)                     {}
func (f *fixture) AwaitLease() *lease.Lease                  { return f.lease }
func (f *fixture) Bind(b Binding)                            { f.binding = b }
func (f *fixture) Claim(context.Context) (Claim, error)      { return f.claim, nil }
func (f *fixture) Exceed(context.Context, int64)             {}
func (f *fixture) ReplaceGuess(context.Context, int64) error { return f.replaceErr }
func (f *fixture) Unbind()                                   { f.calls = append(f.calls, "unbind") }

func (f *fixture) StartFrom(_ context.Context, offset int64) {
	f.calls = append(f.calls, "start")
	f.startedFrom = offset
}

func (f *fixture) Work() {
	select {
	case <-f.revoked:
	case <-f.binding.Context.Done():
	}
}

func (f *fixture) Rewind() bool {
	if xsync.Closed(f.revoked) {
		return false
	}
	f.calls = append(f.calls, "rewind")
	return true
}

func (f *fixture) revoke()  { close(f.revoked) }
func (f *fixture) suspend() { f.binding.Cancel(lease.ErrExpired) }

func (f *fixture) lose() {
	close(f.expired)
	close(f.revoked)
	synctest.Wait()
}

func (f *fixture) wantStarting(t *testing.T, when string, want bool, wantErr error) {
	t.Helper()
	synctest.Wait()
	if got, err := f.Starting(1); got != want || !errors.Is(err, wantErr) {
		t.Errorf("%s: got unready %t with error %v, want %t with %v", when, got, err, want, wantErr)
	}
}

// withScripts runs the handlers of t[0] and of other partitions, with a backoff of 1 s.
func withScripts(t *testing.T, first, others script, test func(*testing.T, *fixture)) {
	synctest.Test(t, func(t *testing.T) {
		f := &fixture{
			lease:   lease.New(kgox.Settings{Session: time.Hour, Rebalance: time.Hour}, time.Now()),
			revoked: make(chan struct{}), expired: make(chan struct{}),
		}
		f.Manager = New(Config{
			DrainTimeout: 4 * time.Second, Backoff: func(int) time.Duration { return time.Second },
			Session: f, Budget: shutdown.NewBudget(time.Minute), Events: events.New(events.Config{Logger: slog.New(slog.DiscardHandler), OnEvent: f.record}),
		})
		open := func(ctx context.Context, tp kgox.TopicPartition) (Handler, error) {
			s := others
			if tp == owned {
				s = first
			}
			return s, s.open.run(ctx)
		}
		r := f.NewRun(t.Context(), RunConfig{Open: open, Halted: t.Context().Done(), HaltedAt: time.Now})
		t.Cleanup(func() { <-r.Stop() })
		go r.NewDriver(f).Serve()
		synctest.Wait()
		test(t, f)
	})
}

func TestCommitIsHeldUntilTheStateIsSavedOrTheProgressIsDropped(t *testing.T) {
	for name, c := range map[string]struct {
		script script
		end    func(*fixture)
		want   []string
	}{
		"revoked":     {script{}, (*fixture).revoke, []string{"start", "unbind"}},
		"Close fails": {script{close: fail}, (*fixture).revoke, []string{"start"}},
		"Start fails": {script{start: fail}, (*fixture).revoke, nil},
		"suspended":   {script{}, (*fixture).suspend, []string{"start", "rewind", "unbind", "start"}},
	} {
		withScripts(t, c.script, script{}, func(t *testing.T, f *fixture) {
			c.end(f)
			synctest.Wait()
			if !slices.Equal(f.calls, c.want) {
				t.Errorf("%s: got %q, want %q", name, f.calls, c.want)
			}
		})
	}
}

func TestWarmUpThatKeepsFailingMakesTheMemberUnready(t *testing.T) {
	var repaired atomic.Bool
	flaky := func(context.Context) error { return map[bool]error{false: errBroken}[repaired.Load()] }
	withScripts(t, script{}, script{open: flaky}, func(t *testing.T, f *fixture) {
		f.Prepare(warm, func() {})
		f.wantStarting(t, "after one failure", false, nil)
		time.Sleep(time.Second)
		f.wantStarting(t, "after two failures", true, errBroken)
		failing := f.Failing()
		repaired.Store(true)
		time.Sleep(time.Second)
		f.wantStarting(t, "after a success", false, nil)
		if !failing[warm] || len(failing) != 1 || len(f.Failing()) > 0 {
			t.Errorf("got the failing partitions %v and then %v, want t[1] and then none", failing, f.Failing())
		}
	})
}

func TestStartingReportsTheFailureOfAPartitionThatHasLeft(t *testing.T) {
	withScripts(t, script{start: fail}, script{}, func(t *testing.T, f *fixture) {
		f.wantStarting(t, "after one failure", true, errBroken)
		if got := f.State(owned); got.Stage != Starting || !errors.Is(got.Failure.Err, errBroken) {
			t.Errorf("got the state %+v, want Starting and the error of Start", got)
		}
		f.revoke()
		synctest.Wait()
		if unready, err := f.Starting(0); !unready || !errors.Is(err, errBroken) {
			t.Errorf("without partitions: got unready %t with error %v, want true with the error of Start", unready, err)
		}
	})
}

func TestStartingWaitsForTheFirstPartitionOrWarmUp(t *testing.T) {
	withScripts(t, script{open: hang}, script{}, func(t *testing.T, f *fixture) {
		f.wantStarting(t, "while the first partition opens", true, nil)
		if unready, _ := f.Starting(0); unready {
			t.Error("got an unready member without partitions, want it ready")
		}
		f.Prepare(warm, func() {})
		if unready, _ := f.Starting(0); !unready {
			t.Error("got a ready member during its first warm-up, want it unready")
		}
	})
}

func TestRetainClosesTheHandlerOfADroppedWarmUp(t *testing.T) {
	var closes atomic.Int32
	count := func(context.Context) error {
		closes.Add(1)
		return nil
	}
	withScripts(t, script{}, script{close: count}, func(t *testing.T, f *fixture) {
		f.Prepare(warm, func() {})
		synctest.Wait()
		f.Retain(func(kgox.TopicPartition) bool { return false })
		synctest.Wait()
		if got := closes.Load(); got != 1 {
			t.Errorf("got %d calls of Close, want 1", got)
		}
	})
}

// A sibling is a second owned partition, t[1].
type sibling struct{ *fixture }

func (sibling) ID() kgox.TopicPartition { return warm }

func TestReadinessNeedsEachPartitionToHaveStartedOnce(t *testing.T) {
	var repaired atomic.Bool
	flaky := func(context.Context) error { return map[bool]error{false: errBroken}[repaired.Load()] }
	withScripts(t, script{}, script{start: flaky}, func(t *testing.T, f *fixture) {
		second := sibling{&fixture{lease: f.lease}}
		go f.run.NewDriver(second).Serve()
		f.wantStarting(t, "after one failure", false, nil)
		time.Sleep(time.Second)
		f.wantStarting(t, "after two failures", true, errBroken)
		repaired.Store(true)
		time.Sleep(time.Second)
		f.wantStarting(t, "after a success", false, nil)

		repaired.Store(false)
		second.suspend()
		time.Sleep(5 * time.Second)
		f.wantStarting(t, "while a later handler fails", false, nil)
		if !f.Failing()[warm] {
			t.Errorf("got the failing partitions %v, want t[1]", f.Failing())
		}
	})
}

func TestOpenWaitsUntilThePreviousHandlerHasClosed(t *testing.T) {
	for name, c := range map[string]struct{ load, want time.Duration }{
		"running":        {0, 3 * time.Second},
		"abandoned open": {2 * time.Second, 5 * time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			var opened atomic.Pointer[time.Time] // the latest call
			s := script{
				open:  func(context.Context) error { opened.Store(new(time.Now())); time.Sleep(c.load); return nil },
				close: func(context.Context) error { time.Sleep(3 * time.Second); return nil },
			}
			withScripts(t, s, s, func(t *testing.T, f *fixture) {
				first := *opened.Load()
				f.lose()
				f.Prepare(owned, func() {})
				synctest.Wait()
				f.Prepare(owned, func() {}) // cancels the first warm-up, which must not let this one pass
				time.Sleep(10 * time.Second)
				if got := opened.Load().Sub(first); got != c.want {
					t.Errorf("got the last open after %s, want it after %s", got, c.want)
				}
			})
		})
	}
}
