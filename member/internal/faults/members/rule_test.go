package members

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/internal/testutil/slowtest"
	"github.com/groupkit/groupkit/member"
	"github.com/groupkit/groupkit/member/transact"
)

// A reach says which programs have a part. Each includes the previous ones.
type reach int

const (
	memberOnly reach = iota
	alsoHooks
	alsoElections
)

var (
	allModes  = []mode{byError, byPanic, byHang}
	noResult  = []mode{byPanic, byHang}
	noPanic   = []mode{byError, byHang}
	onlyError = []mode{byError}
	onlyHang  = []mode{byHang}
)

type offsets = map[string]map[int32]kgo.Offset

// parts lists the callbacks and background loops. It omits the failures that end the run or the process, which
// cannot go unnoticed: a panic in OnFailure, or in a function that was passed to kgo.
var parts = []struct {
	name  string
	reach reach
	modes []mode
	want  string // a regular expression for both Health.Err and the log
	spoil func(*scene)
}{
	{"handler", memberOnly, allModes, "broken|neither returned", func(s *scene) {
		s.handleWith(func(context.Context, []*kgo.Record) error { return s.fail() })
	}},
	{"sink", memberOnly, allModes, "broken|sink", func(s *scene) {
		s.handleWith(member.Sink(member.SinkConfig{}, func(context.Context, []*kgo.Record) error { return s.fail() }))
	}},
	{"transform", memberOnly, allModes, "broken|neither returned", func(s *scene) { s.transactWith(s.fail) }},
	{"open", memberOnly, allModes, "open function", func(s *scene) { s.failPartitionHandler("open") }},
	{"Start", memberOnly, allModes, "Start", func(s *scene) { s.failPartitionHandler("Start") }},
	{"Handle", memberOnly, allModes, "broken|neither returned", func(s *scene) { s.failPartitionHandler("Handle") }},
	{"Close", memberOnly, onlyHang, "neither returned|abandoned", func(s *scene) {
		s.failPartitionHandler("Close")
		s.cfg.Protocols = []member.Protocol{{Assignor: assign.Range()}}
		s.started = func(m *member.Member) {
			s.pass(10 * time.Second)
			m.Replan("revoke")
			s.pass(30 * time.Second)
		}
	}},
	{"OnFailure", memberOnly, onlyHang, "outage", func(s *scene) {
		s.failHandler()
		s.cfg.OnFailure = func(context.Context, member.Failure) member.Decision { _ = s.fail(); return member.Retry }
	}},
	{"Backoff", memberOnly, noResult, "Backoff", func(s *scene) {
		s.failHandler()
		s.cfg.Attempts = 2
		s.cfg.OnFailure = func(context.Context, member.Failure) member.Decision { return member.Skip }
		s.cfg.Backoff = func(int) time.Duration { _ = s.fail(); return time.Second }
	}},
	{"OrderKey", memberOnly, noResult, "OrderKey", func(s *scene) {
		s.cfg.Order = member.ByKey
		s.cfg.OrderKey = func(*kgo.Record) []byte { _ = s.fail(); return nil }
	}},
	{"Monitor", memberOnly, noResult, "Monitor", func(s *scene) {
		s.cfg.Monitors = []member.Monitor{func(ctx context.Context, _ []*kgo.Record) (context.Context, func(member.HandlerCall)) {
			_ = s.fail()
			return ctx, nil
		}}
	}},
	{"Monitor's result", memberOnly, noResult, "Monitor", func(s *scene) {
		s.cfg.Monitors = []member.Monitor{func(ctx context.Context, _ []*kgo.Record) (context.Context, func(member.HandlerCall)) {
			return ctx, func(member.HandlerCall) { _ = s.fail() }
		}}
	}},
	{"AdjustFetchOffsetsFn", memberOnly, noPanic, "broken|AdjustFetchOffsetsFn", func(s *scene) {
		s.cfg.Client = append(s.cfg.Client, kgo.AdjustFetchOffsetsFn(func(_ context.Context, at offsets) (offsets, error) { return at, s.fail() }))
	}},
	{"OnOffsetsFetched", memberOnly, noPanic, "broken|committed offset", func(s *scene) {
		s.cfg.Client = append(s.cfg.Client, kgo.OnOffsetsFetched(func(context.Context, *kgo.Client, *kmsg.OffsetFetchResponse) error { return s.fail() }))
	}},
	{"assignor", alsoHooks, allModes, "assignor", func(s *scene) {
		s.cfg.Protocols = []member.Protocol{{Assignor: assign.New("own", func(g assign.Group) (assign.Plan, error) { return assign.Keep(g), s.fail() })}}
	}},
	{"OnPlan", alsoHooks, allModes, "OnPlan", func(s *scene) {
		s.cfg.OnPlan = func(_ context.Context, r member.Rebalance) (assign.Plan, error) { return r.Proposed, s.fail() }
	}},
	{"Weights", alsoHooks, allModes, "without weights", (*scene).failWeights},
	{"ReplanOnLoad", alsoHooks, allModes, "cannot determine the load", func(s *scene) {
		s.failWeights()
		s.cfg.ReplanOnLoad.Every = 10 * time.Second
	}},
	{"JoinData", alsoHooks, noResult, "JoinData", func(s *scene) {
		s.cfg.JoinData = func() []byte { _ = s.fail(); return nil }
	}},
	{"OnEvent", alsoElections, noResult, "OnEvent", func(s *scene) {
		s.cfg.Logger = slog.Default()
		s.cfg.OnEvent = func(member.Event) { _ = s.fail() }
	}},
	{"Lead", alsoElections, []mode{byError, byPanic}, "broken", func(s *scene) {
		s.cfg.Lead = func(context.Context, member.Term) error {
			time.Sleep(5 * time.Second)
			return cmp.Or(s.fail(), member.ErrTermDone)
		}
	}},
	{"Lead after its term", alsoElections, onlyHang, "Lead has not returned", func(s *scene) {
		evict := sync.OnceFunc(func() {
			fault := s.Fake().Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.Heartbeat}, Err: kerr.UnknownMemberID, Count: -1})
			time.AfterFunc(5*time.Second, fault.Remove)
		})
		s.cfg.Lead = func(context.Context, member.Term) error {
			evict()
			return cmp.Or(s.fail(), member.ErrTermDone)
		}
	}},

	{"joins", alsoElections, onlyError, ".", func(s *scene) { s.failRequests(kmsg.JoinGroup) }},
	{"heartbeats", alsoElections, noPanic, ".", func(s *scene) { s.failRequests(kmsg.Heartbeat) }},
	{"fetches", memberOnly, noPanic, "fetch", func(s *scene) { s.failRequests(kmsg.Fetch) }},
	{"commits", memberOnly, noPanic, "commit", func(s *scene) { s.failRequests(kmsg.OffsetCommit) }},
	{"transactions", memberOnly, noPanic, "producer|neither returned", func(s *scene) {
		s.transactWith(func() error { return nil })
		s.failRequestsLater(kmsg.EndTxn)
	}},
	{"fencing token", alsoHooks, onlyError, "fencing token", func(s *scene) {
		s.cfg.Lead = func(context.Context, member.Term) error { return member.ErrTermDone }
		s.Fake().ControlKey(kmsg.OffsetFetch.Int16(), func(req kmsg.Request) (kmsg.Response, error, bool) {
			s.Fake().KeepControl()
			allTopics := req.(*kmsg.OffsetFetchRequest).Groups[0].Topics == nil
			err := s.fail()
			return nil, err, allTopics && err != nil
		})
	}},
	{"AutoBalance", memberOnly, noPanic, "cannot determine the load", func(s *scene) {
		s.cfg.AutoBalance = true
		s.failRequestsLater(kmsg.OffsetFetch)
	}},
	{"offset audit", memberOnly, onlyError, "renew the committed offsets", func(s *scene) {
		s.CreateTopic("quiet", 1)
		s.Produce("quiet", "x")
		s.cfg.Topics = []string{"quiet"}
		s.cfg.GroupProtocol = member.ConsumerProtocol
		s.started = func(*member.Member) {
			time.Sleep(time.Minute)
			s.failRequests(kmsg.OffsetCommit)
			time.Sleep(10 * time.Minute) // until the offset is due
		}
	}},
	{"session timeout", memberOnly, noPanic, "session timeout", func(s *scene) {
		s.cfg.GroupProtocol = member.ConsumerProtocol
		s.failRequests(kmsg.DescribeConfigs)
	}},
	{"retry topics", memberOnly, onlyError, "retry topic", func(s *scene) {
		s.cfg.RetryDelays = []time.Duration{time.Second}
		s.failRequests(kmsg.CreateTopics)
	}},
	{"dead-letter topic", memberOnly, onlyError, "cannot write dead-letter", func(s *scene) {
		s.cfg.DeadLetterTopic = "dead"
		s.repair = func() { s.CreateTopic("dead", 1) }
	}},
}

// The alerts of plugin/prom cover every Health.Err, and are tested there.
func TestLastingFailuresAreNeverSilent(t *testing.T) {
	slowtest.SkipIfShort(t)
	const aboutAMinute = 80 * time.Second // partitions are sampled, and a request first has to time out
	programs := []struct {
		name  string
		check func(s *scene, want string)
	}{
		memberOnly: {"Member", func(s *scene, want string) {
			m, _ := s.startMember()
			s.pass(aboutAMinute)
			s.wantLogged(want)
			for range 9 {
				s.wantHealth(m, want)
				s.pass(10 * time.Second)
			}
			s.repair()
			synctest.Wait()      // until a callback that hung has returned
			m.Replan("repaired") // some callbacks run only in a rebalance
			s.pass(2 * time.Minute)
			s.wantHealthy(m)
		}},
		alsoHooks: {"Hooks", func(s *scene, want string) {
			s.startHooks()
			time.Sleep(aboutAMinute)
			s.wantLogged(want)
		}},
		alsoElections: {"Elect", func(s *scene, want string) {
			s.startElection()
			time.Sleep(aboutAMinute)
			s.wantLogged(want)
		}},
	}
	for _, part := range parts {
		for _, how := range part.modes {
			for _, program := range programs[:part.reach+1] {
				t.Run(fmt.Sprintf("%s/%s/%s", part.name, how, program.name), func(t *testing.T) {
					inScene(t, how, func(_ *testing.T, s *scene) {
						part.spoil(s)
						program.check(s, part.want)
					})
				})
			}
		}
	}
}

func (s *scene) failWeights() {
	s.cfg.Weights = func(context.Context, []assign.Topic) (map[string][]float64, error) { return nil, s.fail() }
}

func (s *scene) transactWith(transform func() error) {
	s.CreateTopic("out", 1)
	s.cfg.Client = append(s.cfg.Client, kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	s.run = func(ctx context.Context, m *member.Member) error {
		return transact.Run(ctx, m, func(context.Context, *kgo.Record) ([]*kgo.Record, error) {
			return []*kgo.Record{{Topic: "out"}}, transform()
		})
	}
}

func (s *scene) failPartitionHandler(broken string) {
	h := partitionHandler(func(step string) error {
		if step != broken {
			return nil
		}
		return s.fail()
	})
	s.run = func(ctx context.Context, m *member.Member) error {
		return m.RunPartitions(ctx, func(context.Context, member.Partition) (member.PartitionHandler, error) { return h, h("open") })
	}
}

type partitionHandler func(step string) error

func (h partitionHandler) Start(context.Context, member.FencingToken) (int64, error) {
	return member.Committed, h("Start")
}
func (h partitionHandler) Handle(context.Context, []*kgo.Record) error { return h("Handle") }
func (h partitionHandler) Close(context.Context, error) error          { return h("Close") }
