package members

import (
	"context"
	"errors"
	"log/slog"
	"regexp"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/internal/testutil/capture"
	"github.com/groupkit/groupkit/member"
	"github.com/groupkit/groupkit/member/internal/xsync"
	"github.com/groupkit/groupkit/member/membertest"
)

// A mode is a way to fail.
type mode string

const (
	byError mode = "error"
	byPanic mode = "panic"
	byHang  mode = "hang"
)

// A scene is a program without a logger, for group "g" and topic "t". Part of it is broken until repair is called.
type scene struct {
	*membertest.Kafka
	t        *testing.T
	log      *capture.Log
	mode     mode
	repaired chan struct{}
	repair   func()

	cfg     member.Config
	run     func(context.Context, *member.Member) error
	started func(*member.Member)
}

func inScene(t *testing.T, how mode, f func(*testing.T, *scene)) {
	log := captureDefaultLog(t)
	membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
		kafka.CreateTopic("t", 1)
		s := &scene{Kafka: kafka, t: t, log: log, mode: how, repaired: make(chan struct{}), started: func(*member.Member) {}}
		s.repair = sync.OnceFunc(func() { close(s.repaired) })
		defer s.repair()
		s.cfg = member.Config{Group: "g", Topics: []string{"t"}, Client: append(kafka.Client(), kgo.FetchMaxWait(5*time.Second))}
		s.cfg.OnFailure = func(context.Context, member.Failure) member.Decision { return member.Retry }
		s.handleWith(func(context.Context, []*kgo.Record) error { return nil })
		f(t, s)
	})
}

// fail is the body of a broken callback.
func (s *scene) fail() error {
	switch {
	case xsync.Closed(s.repaired):
	case s.mode == byError:
		return errors.New("broken")
	case s.mode == byPanic:
		panic("broken")
	default:
		<-s.repaired
	}
	return nil
}

// failRequests makes the broker close the connection on a kind of request, or never respond to it.
func (s *scene) failRequests(key kmsg.Key) {
	s.Fake().ControlKey(key.Int16(), func(kmsg.Request) (kmsg.Response, error, bool) {
		s.Fake().KeepControl()
		if s.mode == byHang {
			return nil, nil, !xsync.Closed(s.repaired)
		}
		err := s.fail()
		return nil, err, err != nil
	})
}

// failRequestsLater is failRequests once the member is consuming.
func (s *scene) failRequestsLater(key kmsg.Key) {
	s.started = func(*member.Member) {
		s.pass(10 * time.Second)
		s.failRequests(key)
	}
}

func (s *scene) handleWith(handler member.Handler) {
	s.run = func(ctx context.Context, m *member.Member) error { return m.RunUntil(ctx, handler) }
}

// failHandler makes the handler return errors until the repair, whatever the mode.
func (s *scene) failHandler() {
	s.handleWith(func(context.Context, []*kgo.Record) error {
		if xsync.Closed(s.repaired) {
			return nil
		}
		return errors.New("outage")
	})
}

// pass lets time pass with traffic.
func (s *scene) pass(d time.Duration) {
	for range d / (10 * time.Second) {
		s.Produce("t", "x")
		time.Sleep(10 * time.Second)
	}
}

func (s *scene) startMember() (_ *member.Member, stop func()) {
	m, err := member.New(s.cfg)
	if err != nil {
		s.t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() { _ = s.run(ctx, m) }) // Health shows an early return
	stop = func() {
		cancel()
		running.Wait()
	}
	s.t.Cleanup(stop)
	s.started(m)
	return m, stop
}

func (s *scene) startHooks() (stop func()) {
	cfg := s.cfg.HooksConfig
	if cfg.Protocols == nil {
		cfg.Protocols = []member.Protocol{{Assignor: assign.CooperativeSticky()}}
	}
	hooks, err := member.NewHooks(cfg)
	if err != nil {
		s.t.Fatal(err)
	}
	client, err := kgo.NewClient(slices.Concat(s.cfg.Client, hooks.Opts(), []kgo.Opt{kgo.ConsumerGroup("g"), kgo.ConsumeTopics("t")})...)
	if err != nil {
		s.t.Fatal(err)
	}
	stop = sync.OnceFunc(func() {
		hooks.Close()
		client.Close()
	})
	s.t.Cleanup(stop)
	if err := hooks.Attach(client); err != nil {
		s.t.Fatal(err)
	}
	return stop
}

func (s *scene) startElection() (stop func()) {
	e, err := member.Elect("g", member.ElectionConfig{Client: s.cfg.Client, Lead: s.cfg.Lead, OnEvent: s.cfg.OnEvent, Logger: s.cfg.Logger})
	if err != nil {
		s.t.Fatal(err)
	}
	stop = func() { _ = e.Close(context.Background()) } // fails only with its context
	s.t.Cleanup(stop)
	return stop
}

// wantLogged checks the log against a regular expression.
func (s *scene) wantLogged(want string) {
	s.t.Helper()
	if !regexp.MustCompile(want).MatchString(s.log.String()) {
		s.t.Errorf("got the log %q, want %q in it", s.log, want)
	}
}

// wantHealth checks Health.Err against a regular expression.
func (s *scene) wantHealth(m *member.Member, want string) {
	s.t.Helper()
	if h := m.Health(); h.Err == nil || !regexp.MustCompile(want).MatchString(h.Err.Error()) {
		s.t.Errorf("got Health %q at %s, want %q in its error", h, time.Now().Format(time.TimeOnly), want)
	}
}

func (s *scene) wantHealthy(m *member.Member) {
	s.t.Helper()
	if h := m.Health(); h.Err != nil || !h.Ready() {
		s.t.Errorf("got Health %q at %s, want it ready and without an error", h, time.Now().Format(time.TimeOnly))
	}
}

// captureDefaultLog collects the warnings that slog.Default receives.
func captureDefaultLog(t *testing.T) *capture.Log {
	log, previous := new(capture.Log), slog.Default()
	slog.SetDefault(slog.New(slog.NewTextHandler(log, nil)))
	t.Cleanup(func() { slog.SetDefault(previous) })
	return log
}
