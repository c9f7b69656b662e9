package members

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"github.com/groupkit/groupkit/internal/kgox"
	"github.com/groupkit/groupkit/internal/testutil/slowtest"
	"github.com/groupkit/groupkit/member"
)

func TestLeadFailureLastsUntilACallHasRunLongEnough(t *testing.T) {
	for failsAfter, clearsAfter := range map[time.Duration]time.Duration{time.Second: time.Minute, 2 * time.Minute: 4 * time.Minute} {
		inScene(t, byError, func(t *testing.T, s *scene) {
			s.cfg.Lead = func(ctx context.Context, _ member.Term) error {
				time.Sleep(failsAfter)
				if err := s.fail(); err != nil {
					s.repair()
					return err
				}
				<-ctx.Done()
				return nil
			}
			m, _ := s.startMember()
			<-s.repaired
			time.Sleep(clearsAfter) // Lead restarts after a second
			s.wantHealth(m, "Lead.*broken")
			if h := m.Health(); !h.Ready() {
				t.Errorf("got Health %q, want it ready", h)
			}
			time.Sleep(2 * time.Second)
			s.wantHealthy(m)
		})
	}
}

func TestDefaultLogIsEmptyDuringADeploy(t *testing.T) {
	startMember := func(s *scene) func() {
		_, stop := s.startMember()
		return stop
	}
	for name, start := range map[string]func(*scene) (stop func()){
		"Member": startMember, "Hooks": (*scene).startHooks, "Elect": (*scene).startElection,
		"KIP-848": func(s *scene) func() {
			s.cfg.GroupProtocol = member.ConsumerProtocol
			return startMember(s)
		},
		"ByKey is ahead of a hot key": func(s *scene) func() {
			s.cfg.Order = member.ByKey
			s.cfg.OrderKey = func(r *kgo.Record) []byte { return r.Value }
			s.Produce("t", slices.Repeat([]string{"hot"}, 200)...)
			s.handleWith(func(context.Context, []*kgo.Record) error {
				time.Sleep(time.Second)
				return nil
			})
			return startMember(s)
		},
		"Run is canceled during a call": func(s *scene) func() {
			s.run = func(ctx context.Context, m *member.Member) error {
				err := m.Run(ctx, func(ctx context.Context, _ []*kgo.Record) error {
					for !member.Interrupted(ctx) {
						time.Sleep(100 * time.Millisecond)
					}
					return member.ErrInterrupted
				})
				return errors.Join(err, m.Close(context.Background()))
			}
			return startMember(s)
		},
	} {
		t.Run(name, func(t *testing.T) {
			inScene(t, byError, func(t *testing.T, s *scene) {
				stopOld := start(s)
				s.pass(10 * time.Second)
				stopNew := start(s)
				s.pass(10 * time.Second)
				stopOld()
				s.pass(10 * time.Second)
				stopNew()
				time.Sleep(2 * time.Minute)
				if got := s.log.String(); got != "" {
					t.Errorf("got the log %q, want none", got)
				}
			})
		})
	}
}

func TestLogLimitsRepeatedFailures(t *testing.T) {
	slowtest.SkipIfShort(t)
	for name, test := range map[string]struct {
		configure func(*member.Config)
		cause     func(offset int64) string
		want      int // of 18 failures in three minutes
	}{
		"same cause":       {func(*member.Config) {}, func(offset int64) string { return fmt.Sprint("order ", offset) }, 3},
		"different causes": {func(*member.Config) {}, func(offset int64) string { return string(rune('a' + offset)) }, 15},
		"own logger":       {func(cfg *member.Config) { cfg.Logger = slog.Default() }, func(int64) string { return "x" }, 3},
		"discarded":        {func(cfg *member.Config) { cfg.Logger = slog.New(slog.DiscardHandler) }, func(int64) string { return "x" }, 0},
		"OnEvent":          {func(cfg *member.Config) { cfg.OnEvent = func(member.Event) {} }, func(int64) string { return "x" }, 3},
	} {
		inScene(t, byError, func(t *testing.T, s *scene) {
			test.configure(&s.cfg)
			s.cfg.OnFailure = func(context.Context, member.Failure) member.Decision { return member.Skip }
			s.handleWith(member.Each(func(_ context.Context, r *kgo.Record) error {
				return member.Permanent(errors.New(test.cause(r.Offset)))
			}))
			s.startMember()
			time.Sleep(10 * time.Second)
			s.pass(3 * time.Minute)
			if got := strings.Count(s.log.String(), "member handler-failed"); got != test.want {
				t.Errorf("%s: got %d log records, want %d", name, got, test.want)
			}
		})
	}
}

func TestMissingTopicAmongOthersIsNamed(t *testing.T) {
	for _, protocol := range []member.GroupProtocol{member.ClassicProtocol, member.ConsumerProtocol} {
		inScene(t, byError, func(t *testing.T, s *scene) {
			s.cfg.GroupProtocol = protocol
			s.cfg.Topics = []string{"t", "late"}
			s.cfg.ReplayTopic = "never-replayed"
			s.cfg.Client = append(s.cfg.Client, kgo.MetadataMaxAge(30*time.Second))
			m, _ := s.startMember()
			time.Sleep(15 * time.Second)
			s.wantHealth(m, `"late" does not exist`)
			s.wantLogged("late.*does not exist")
			if h := m.Health(); !h.Ready() {
				t.Errorf("got Health %q, want it ready", h)
			}
			s.CreateTopic("late", 1)
			s.pass(time.Minute)
			s.wantHealthy(m)

			m.Client().AddConsumeTopics("typo")
			s.pass(20 * time.Second)
			s.wantHealth(m, `"typo" does not exist`)
			m.Client().PurgeTopicsFromConsuming("typo")
			s.pass(10 * time.Second)
			s.wantHealthy(m)
		})
	}
}

func TestUnsubscribedTopicShowsInHealth(t *testing.T) {
	inScene(t, byError, func(t *testing.T, s *scene) {
		s.CreateTopic("other", 1)
		s.Fake().ControlKey(kmsg.SyncGroup.Int16(), func(req kmsg.Request) (kmsg.Response, error, bool) {
			wrong := kmsg.ConsumerMemberAssignment{Topics: []kmsg.ConsumerMemberAssignmentTopic{{Topic: "other", Partitions: []int32{0}}}}
			if shares := req.(*kmsg.SyncGroupRequest).GroupAssignment; len(shares) == 2 && s.fail() != nil {
				i := slices.IndexFunc(shares, func(a kmsg.SyncGroupRequestGroupAssignment) bool {
					return a.MemberID != req.(*kmsg.SyncGroupRequest).MemberID
				})
				shares[i].MemberAssignment = wrong.AppendTo(nil)
			}
			return nil, nil, false
		})
		leader, _ := s.startMember()
		s.pass(10 * time.Second)
		m, _ := s.startMember()
		for range 9 {
			s.pass(10 * time.Second)
			s.wantHealth(m, `other\[0\], but does not subscribe`)
		}
		s.wantLogged("does not subscribe")
		s.repair()
		leader.Replan("repaired")
		s.pass(20 * time.Second)
		s.wantHealthy(m)
	})
}

func TestUnsubscribedTopicIsNotReportedForValidSubscriptions(t *testing.T) {
	for name, prepare := range map[string]func(*scene){
		"retry and replay topics": func(s *scene) { s.cfg.RetryDelays, s.cfg.ReplayTopic = []time.Duration{time.Second}, "other" },
		"pattern": func(s *scene) {
			s.cfg.Topics, s.cfg.Client = []string{"^oth.*"}, append(s.cfg.Client, kgo.ConsumeRegex())
		},
		"added and purged": func(s *scene) {
			s.started = func(m *member.Member) {
				s.pass(10 * time.Second)
				m.Client().AddConsumeTopics("other")
				s.pass(10 * time.Second)
				m.Client().PurgeTopicsFromConsuming("t")
			}
		},
		"static restart with other topics": func(s *scene) {
			s.startMember()
			s.pass(10 * time.Second)
			s.cfg.Topics, s.cfg.Client = []string{"other"}, append(s.cfg.Client, kgo.InstanceID("a"))
			_, stop := s.startMember()
			s.pass(10 * time.Second)
			stop()
			s.cfg.Topics = []string{"t"}
		},
	} {
		t.Run(name, func(t *testing.T) {
			inScene(t, byError, func(t *testing.T, s *scene) {
				s.CreateTopic("other", 1)
				prepare(s)
				m, _ := s.startMember()
				s.pass(30 * time.Second)
				s.wantHealthy(m)
				if got := s.log.String(); got != "" {
					t.Errorf("got the log %q, want none", got)
				}
			})
		})
	}
}

func TestJoinFailureLeadsWithTheLikeliestCause(t *testing.T) {
	for want, spoil := range map[string]func(*scene){
		`is TLS missing\? .*connection limit`: func(s *scene) { s.failRequests(kmsg.ApiVersions) },
		"KRaft controller's listener": func(s *scene) {
			s.failRequests(kmsg.Metadata)
			respondWith(s, func(resp *kmsg.ApiVersionsResponse) {
				resp.ApiKeys = []kmsg.ApiVersionsResponseApiKey{{ApiKey: kmsg.ApiVersions.Int16(), MaxVersion: 4}, {ApiKey: kmsg.Vote.Int16()}}
			})
		},
		"advertised.listeners.*no such host": func(s *scene) {
			reachable, err := kgo.NewClient(s.Client()...)
			if err != nil {
				s.t.Fatal(err)
			}
			s.t.Cleanup(reachable.Close)
			s.cfg.Client = []kgo.Opt{kgo.SeedBrokers("seed:9092"), kgo.Dialer(func(ctx context.Context, network, address string) (net.Conn, error) {
				if address != "seed:9092" {
					return nil, &net.OpError{Op: "dial", Net: network, Err: errors.New("no such host")}
				}
				return kgox.DialerOf(reachable)(ctx, network, s.Fake().ListenAddrs()[0])
			})}
		},
		"does not expect SASL": func(s *scene) {
			s.cfg.Client = append(s.cfg.Client, kgo.SASL(plain.Auth{User: "user", Pass: "secret"}.AsMechanism()))
			respondWith(s, func(resp *kmsg.SASLHandshakeResponse) { resp.ErrorCode = kerr.IllegalSaslState.Code })
		},
		"kgo.SessionTimeout of 45s": func(s *scene) {
			respondWith(s, func(resp *kmsg.JoinGroupResponse) { resp.ErrorCode = kerr.InvalidSessionTimeout.Code })
		},
		"belongs to a share group": func(s *scene) {
			respondWith(s, func(resp *kmsg.JoinGroupResponse) { resp.ErrorCode = kerr.InconsistentGroupProtocol.Code })
			respondWith(s, func(resp *kmsg.ListGroupsResponse) {
				resp.Groups = []kmsg.ListGroupsResponseGroup{{Group: "g", GroupType: "share"}}
			})
		},
		"belongs to a streams group": func(s *scene) {
			s.cfg.GroupProtocol = member.ConsumerProtocol
			respondWith(s, func(resp *kmsg.ConsumerGroupHeartbeatResponse) { resp.ErrorCode = kerr.GroupIDNotFound.Code })
			respondWith(s, func(resp *kmsg.ListGroupsResponse) {
				resp.Groups = []kmsg.ListGroupsResponseGroup{{Group: "g", GroupType: "Streams"}}
			})
		},
	} {
		inScene(t, byError, func(_ *testing.T, s *scene) {
			spoil(s)
			m, _ := s.startMember()
			time.Sleep(15 * time.Second)
			s.wantHealth(m, want)
			s.wantLogged(want)
		})
	}
}

func respondWith[R kmsg.Response](s *scene, fill func(R)) {
	var kind R
	s.Fake().ControlKey(kind.Key(), func(req kmsg.Request) (kmsg.Response, error, bool) {
		s.Fake().KeepControl()
		resp := req.ResponseKind().(R)
		fill(resp)
		return resp, nil, true
	})
}
