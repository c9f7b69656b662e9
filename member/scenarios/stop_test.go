package scenarios

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/internal/kgox"
	"github.com/groupkit/groupkit/internal/testutil/capture"
	"github.com/groupkit/groupkit/internal/testutil/greynet"
	"github.com/groupkit/groupkit/internal/testutil/slowtest"
	"github.com/groupkit/groupkit/member"
	"github.com/groupkit/groupkit/member/membertest"
)

// work returns a handler that takes the given time per record, unless its context is canceled.
func work(took time.Duration) member.Handler {
	return member.Each(func(ctx context.Context, _ *kgo.Record) error {
		select {
		case <-time.After(took):
			return nil
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	})
}

// A shutdown takes at most 25 s, whatever the brokers do.
func TestAMemberHasStoppedAfter25SecondsWhateverBrokersDo(t *testing.T) {
	slowtest.SkipIfShort(t)
	protocols := map[string]func(*member.Config){
		"classic":    func(*member.Config) {},
		"static":     func(cfg *member.Config) { cfg.Client = []kgo.Opt{kgo.InstanceID("pod-0")} },
		"hands over": func(cfg *member.Config) { cfg.HandOver = true },
		"KIP-848":    func(cfg *member.Config) { cfg.GroupProtocol = member.ConsumerProtocol },
	}
	faults := map[string]func(*membertest.Kafka){
		"answer":  func(*membertest.Kafka) {},
		"hang":    (*membertest.Kafka).Hang,
		"refuse":  (*membertest.Kafka).Refuse,
		"recover": func(k *membertest.Kafka) { k.Hang(); time.AfterFunc(12*time.Second, k.Recover) },
	}
	for protocol, configure := range protocols {
		for fault, begin := range faults {
			t.Run(protocol+", brokers "+fault, func(t *testing.T) {
				membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
					kafka.CreateTopic("t", 2)
					for range 300 {
						kafka.Produce("t", "x")
					}
					cfg := member.Config{Group: "g", Topics: []string{"t"}}
					configure(&cfg)
					m := kafka.Start(cfg, work(100*time.Millisecond))
					time.Sleep(10 * time.Second)
					begin(kafka)
					time.Sleep(2 * time.Second)
					began := time.Now()
					want := map[string]error{"hang": member.ErrUncommitted, "refuse": member.ErrUncommitted}[fault]
					if err := m.Stop(); !errors.Is(err, want) {
						t.Errorf("RunUntil returned %v, want %v", err, want)
					}
					took := time.Since(began)
					t.Logf("from the signal to the end of the shutdown: %s", took)
					if took > 25*time.Second {
						t.Errorf("the shutdown took %s, want at most 25s", took)
					}
					if at := kafka.Committed("g", "t")[0]; (fault == "answer" || fault == "recover") && int(at) != len(m.Handled()) {
						t.Errorf("committed %d, want %d", at, len(m.Handled()))
					}
				})
			})
		}
	}
}

func TestAShutdownThatOutlastsTheSessionReportsItsUncommittedRecords(t *testing.T) {
	membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
		kafka.CreateTopic("t", 1)
		m := kafka.Start(member.Config{Group: "g", Topics: []string{"t"}, Client: []kgo.Opt{kgo.SessionTimeout(10 * time.Second)}}, work(time.Second))
		time.Sleep(5 * time.Second)
		kafka.Produce("t", "x")
		time.Sleep(time.Second / 2)
		kafka.Refuse()
		if err := m.Stop(); !errors.Is(err, member.ErrUncommitted) {
			t.Errorf("RunUntil returned %v, want ErrUncommitted", err)
		}
	})
}

// One member has crashed and another joins, so the rebalance waits for a session of 45 s.
func TestAShutdownCommitsAndLeavesWhileARebalanceWaits(t *testing.T) {
	for stays, opts := range [][]kgo.Opt{nil, {kgo.InstanceID("static")}} {
		membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
			kafka.CreateTopic("t", 2)
			cfg := member.Config{Group: "g", Topics: []string{"t"}, CommitInterval: time.Minute, Client: opts}
			m := kafka.Start(cfg, ignore)
			link := greynet.Over(kgox.ValueOf[kgox.DialFunc](kgox.Find(kafka.Client(), "Dialer"), kgo.Dialer))
			cfg.Client = append(kafka.Client(), kgo.Dialer(link.Dial))
			crashing, err := member.New(cfg)
			if err != nil {
				t.Fatal(err)
			}
			defer crashing.Close(t.Context())
			time.Sleep(10 * time.Second)
			link.Close()
			cfg.Client = nil
			kafka.Start(cfg, ignore)
			for range 10 {
				kafka.ProduceRecords(&kgo.Record{Topic: "t"}, &kgo.Record{Topic: "t", Partition: 1})
				time.Sleep(time.Second)
			}
			began, owned, state := time.Now(), m.Partitions(), kafka.Fake().GroupInfo("g").State
			if err := m.Stop(); err != nil || time.Since(began) > 2*time.Second || state != "PreparingRebalance" {
				t.Errorf("in state %s, RunUntil returned %v after %s; want PreparingRebalance, and nil within 2s", state, err, time.Since(began))
			}
			if got := kafka.Committed("g", "t")[owned[0].Partition]; got != 10 || owned[0].Committed == 10 {
				t.Errorf("committed %d, and %d before the shutdown; want 10, and less", got, owned[0].Committed)
			}
			lost := slices.ContainsFunc(m.Events(), func(e member.Event) bool { return e.Kind == member.EventLost })
			if members := len(kafka.Fake().GroupInfo("g").Members); members != 2+stays || lost {
				t.Errorf("got %d members, and a Lost event: %t; want %d and false", members, lost, 2+stays)
			}
		})
	}
}

// A handler that ignores its context does not prolong the shutdown either.
func TestAMemberHasStoppedAfterStopTimeoutWhateverHandlersDo(t *testing.T) {
	for want, cfg := range map[time.Duration]member.Config{
		25 * time.Second: {},
		10 * time.Second: {StopTimeout: 10 * time.Second},
	} {
		membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
			kafka.CreateTopic("t", 1)
			kafka.Produce("t", "x")
			cfg.Group, cfg.Topics = "g", []string{"t"}
			m := kafka.Start(cfg, func(context.Context, []*kgo.Record) error { time.Sleep(time.Minute); return nil })
			time.Sleep(5 * time.Second)
			kafka.Hang()
			began := time.Now()
			if err := m.Stop(); !errors.Is(err, member.ErrAbandoned) {
				t.Errorf("RunUntil returned %v, want ErrAbandoned", err)
			}
			if took := time.Since(began); took > want {
				t.Errorf("the shutdown took %s, want at most %s", took, want)
			}
		})
	}
}

// If Lead hangs, RunUntil returns an error that names it, so that the program can exit.
func TestRunUntilSaysThatLeadHasNotReturned(t *testing.T) {
	membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
		kafka.CreateTopic("t", 1)
		m := kafka.Start(member.Config{Group: "g", Topics: []string{"t"}, HooksConfig: member.HooksConfig{
			Lead: func(context.Context, member.Term) error { time.Sleep(2 * time.Minute); return nil },
		}}, ignore)
		time.Sleep(10 * time.Second)
		began := time.Now()
		if err := m.Stop(); err == nil || !strings.Contains(err.Error(), "Lead has not returned") {
			t.Errorf("RunUntil returned %v, want an error about Lead", err)
		}
		if took := time.Since(began); took != 25*time.Second {
			t.Errorf("RunUntil returned after %s, want 25s", took)
		}
		if err := m.Close(context.Background()); err != nil {
			t.Error(err)
		}
	})
}

func TestRunAndRunUntilLetHandlersFinish(t *testing.T) {
	for _, name := range []string{"RunUntil", "Run"} {
		t.Run(name, func(t *testing.T) {
			membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
				kafka.CreateTopic("t", 1)
				kafka.Produce("t", "1", "2", "3")
				var log capture.Log
				m, err := member.New(member.Config{
					Group: "g", Topics: []string{"t"}, Client: kafka.Client(),
					HooksConfig: member.HooksConfig{Logger: slog.New(slog.NewTextHandler(&log, &slog.HandlerOptions{Level: slog.LevelWarn}))},
				})
				if err != nil {
					t.Fatal(err)
				}
				run := m.RunUntil
				if name == "Run" {
					run = m.Run
				}
				ctx, signal := context.WithCancel(t.Context())
				time.AfterFunc(15*time.Second, signal)
				if err := run(ctx, work(10*time.Second)); err != nil {
					t.Errorf("%s returned %v, want nil", name, err)
				}
				if err := m.Close(context.Background()); err != nil {
					t.Error(err)
				}
				if at := kafka.Committed("g", "t")[0]; at != 2 {
					t.Errorf("committed %d, want 2", at)
				}
				if got := log.String(); got != "" {
					t.Errorf("got the log %q, want none", got)
				}
			})
		})
	}
}

// RunUntil closes the member even if its context is already canceled.
func TestRunUntilReturnsNilWhenThereIsNothingToDo(t *testing.T) {
	membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
		kafka.CreateTopic("t", 1)
		m, err := member.New(member.Config{Group: "g", Topics: []string{"t"}, Client: kafka.Client()})
		if err != nil {
			t.Fatal(err)
		}
		ctx, signal := context.WithCancel(t.Context())
		signal()
		if err := m.RunUntil(ctx, ignore); err != nil {
			t.Errorf("RunUntil returned %v, want nil", err)
		}
		if err := m.RunUntil(ctx, ignore); !errors.Is(err, member.ErrClosed) {
			t.Errorf("the second RunUntil returned %v, want ErrClosed", err)
		}
	})
}

// Unacknowledged output does not prolong the shutdown either.
func TestAMemberHasStoppedAfter25SecondsWhateverItProduced(t *testing.T) {
	for name, opts := range map[string][]kgo.Opt{"": nil, "with a context for the client": {kgo.WithContext(context.Background())}} {
		t.Run(name, func(t *testing.T) {
			membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
				kafka.CreateTopic("t", 1)
				kafka.CreateTopic("results", 1)
				started := make(chan *kgo.Client, 1)
				var client *kgo.Client
				m := kafka.Start(member.Config{Group: "g", Topics: []string{"t"}, Client: opts}, member.Each(func(ctx context.Context, r *kgo.Record) error {
					if client == nil {
						client = <-started
					}
					client.Produce(ctx, &kgo.Record{Topic: "results", Value: r.Value}, nil)
					return nil
				}))
				started <- m.Client()
				kafka.Produce("t", "1")
				m.WaitCommitted()
				kafka.Produce("t", "2")
				time.Sleep(100 * time.Millisecond) // its output is written, but it is not committed yet
				for range 100 {
					kafka.Produce("t", "x")
				}
				kafka.Hang()
				time.Sleep(2 * time.Second)
				began := time.Now()
				err := m.Stop()
				if took := time.Since(began); took > 25*time.Second || !errors.Is(err, member.ErrUncommitted) {
					t.Errorf("the shutdown took %s and RunUntil returned %v, want at most 25s and ErrUncommitted", took, err)
				}
			})
		})
	}
}

// An OnFailure that ignores cancellation returns during the next Run, which its decision must not affect.
func TestAnOnFailureOfAnEarlierRunDoesNotStopTheNext(t *testing.T) {
	membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
		kafka.CreateTopic("t", 2)
		kafka.Produce("t", "bad")
		m, err := member.New(member.Config{
			Group: "g", Topics: []string{"t"}, Client: kafka.Client(), Attempts: 1,
			OnFailure: func(context.Context, member.Failure) member.Decision {
				time.Sleep(time.Minute)
				return member.StopMember
			},
		})
		if err != nil {
			t.Fatal(err)
		}
		run := func(d time.Duration, handle member.Handler) error {
			ctx, cancel := context.WithTimeout(t.Context(), d)
			defer cancel()
			return m.Run(ctx, handle)
		}
		if err := run(10*time.Second, func(context.Context, []*kgo.Record) error { return errors.New("bad") }); !errors.Is(err, member.ErrAbandoned) {
			t.Errorf("the first Run returned %v, want ErrAbandoned", err)
		}
		time.AfterFunc(3*time.Minute, func() {
			kafka.ProduceRecords(&kgo.Record{Topic: "t", Partition: 1, Value: []byte("x")})
		})
		time.AfterFunc(4*time.Minute, func() {
			if at := kafka.Committed("g", "t"); at[1] != 1 {
				t.Errorf("committed %v during the second Run, want 1 for partition 1", at)
			}
		})
		if err := run(5*time.Minute, handleAll); err != nil {
			t.Errorf("the second Run returned %v, want nil", err)
		}
		if err := m.Close(context.Background()); err != nil {
			t.Error(err)
		}
	})
}

// If the coordinator has recovered, Close commits the offsets that Run could not commit in time.
func TestCloseCommitsWhatRunCouldNot(t *testing.T) {
	membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
		kafka.CreateTopic("t", 1)
		kafka.Produce("t", "1", "2", "3")
		m, err := member.New(member.Config{Group: "g", Topics: []string{"t"}, Client: kafka.Client()})
		if err != nil {
			t.Fatal(err)
		}
		fault := kafka.Fake().Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.OffsetCommit}, Err: kerr.CoordinatorNotAvailable, Count: -1})
		ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
		defer cancel()
		if err := m.Run(ctx, handleAll); err != nil {
			t.Error(err)
		}
		fault.Remove()
		if err := m.Close(context.Background()); err != nil {
			t.Error(err)
		}
		if at := kafka.Committed("g", "t"); at[0] != 3 {
			t.Errorf("committed %v, want 3", at)
		}
	})
}
