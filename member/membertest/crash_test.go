package membertest_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/internal/testutil/capture"
	"github.com/groupkit/groupkit/internal/testutil/randomtest"
	"github.com/groupkit/groupkit/member"
	"github.com/groupkit/groupkit/member/membertest"
	"github.com/groupkit/groupkit/member/transact"
)

func hangAtOffset2(ctx context.Context, r *kgo.Record) error {
	if r.Offset == 2 {
		<-ctx.Done()
	}
	return ctx.Err()
}

func TestCrashMovesPartitionsAndLeadAfterTheSessionTimeout(t *testing.T) {
	leading := member.HooksConfig{Lead: func(ctx context.Context, _ member.Term) error {
		<-ctx.Done()
		return nil
	}}
	for name, cfg := range map[string]member.Config{
		"classic":        {HooksConfig: leading},
		"static":         {HooksConfig: leading, HandOver: true, Client: []kgo.Opt{kgo.InstanceID("a")}},
		"KIP-848":        {GroupProtocol: member.ConsumerProtocol},
		"during a drain": {HooksConfig: member.HooksConfig{Protocols: []member.Protocol{{Assignor: assign.Range()}}}},
	} {
		t.Run(name, func(t *testing.T) {
			membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
				kafka.CreateTopic("t", 1)
				cfg.Group, cfg.Topics = "g", []string{"t"}
				cfg.CommitInterval = time.Hour
				first := kafka.Start(cfg, member.Each(hangAtOffset2))
				time.Sleep(5 * time.Second)
				kafka.Produce("t", "0", "1", "2")
				cfg.Client = nil
				second := kafka.Start(cfg, func(context.Context, []*kgo.Record) error { return nil })
				time.Sleep(8 * time.Second)

				began := time.Now()
				first.Crash()
				if took := time.Since(began); took > time.Second || first.Leading() || len(first.Handled()) != 2 {
					t.Errorf("got %s for Crash, Leading %t and %d handled records; want no wait, false and 2", took, first.Leading(), len(first.Handled()))
				}
				time.Sleep(35 * time.Second)
				if got := second.Partitions(); len(got) > 0 || second.Leading() {
					t.Errorf("got the partitions %v and Leading %t within the session, want none and false", got, second.Leading())
				}
				time.Sleep(25 * time.Second)
				if got := len(second.Handled()); got != 3 {
					t.Errorf("got %d redelivered records, want 3", got)
				}
				if cfg.Lead != nil && !second.Leading() {
					t.Error("the second member does not lead, want it to take over")
				}
			})
		})
	}
}

// A closeRecorder is a member.PartitionHandler that keeps the cause of its Close.
type closeRecorder struct{ cause error }

func (*closeRecorder) Start(context.Context, member.FencingToken) (int64, error) {
	return member.Committed, nil
}

func (*closeRecorder) Handle(context.Context, []*kgo.Record) error { return nil }

func (c *closeRecorder) Close(_ context.Context, cause error) error {
	c.cause = cause
	return nil
}

func TestCrashOfStatefulMembersSendsNoRequest(t *testing.T) {
	membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
		kafka.CreateTopic("t", 1)
		kafka.Produce("t", "0", "1", "2")
		cfg := member.Config{Group: "stateful", Topics: []string{"t"}, Client: []kgo.Opt{kgo.FetchIsolationLevel(kgo.ReadCommitted())}}
		handler := new(closeRecorder)
		stateful := kafka.StartPartitions(cfg, func(context.Context, member.Partition) (member.PartitionHandler, error) { return handler, nil })
		cfg.Group = "transact"
		transacting := kafka.StartFunc(cfg, func(ctx context.Context, m *member.Member) error {
			return transact.Run(ctx, m, func(ctx context.Context, r *kgo.Record) ([]*kgo.Record, error) { return nil, hangAtOffset2(ctx, r) })
		})
		time.Sleep(5123 * time.Millisecond)

		var requests atomic.Int32
		kafka.Fake().Control(func(r kmsg.Request) (kmsg.Response, error, bool) {
			if r.Key() != kmsg.Fetch.Int16() { // kfake passes an earlier fetch again when its wait ends
				requests.Add(1)
			}
			return nil, nil, false
		})
		stateful.Crash()
		transacting.Crash()
		time.Sleep(time.Minute)
		if got := requests.Load(); got > 0 || !errors.Is(handler.cause, member.ErrLost) {
			t.Errorf("got %d requests and the cause %v in Close, want none and ErrLost", got, handler.cause)
		}
	})
}

func TestCrashLogsNothing(t *testing.T) {
	membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
		kafka.CreateTopic("t", 1)
		kafka.Produce("t", "0", "1", "2")
		var log capture.Log
		cfg := member.Config{Group: "g", Topics: []string{"t"}}
		cfg.Logger = slog.New(slog.NewTextHandler(&log, nil))
		m := kafka.Start(cfg, member.Each(hangAtOffset2))
		time.Sleep(5 * time.Second)
		cfg.Logger.Info("the crash")
		m.Crash()
		synctest.Wait()
		before, after, _ := strings.Cut(log.String(), `"the crash"`+"\n")
		if !strings.Contains(before, "group=g") || after != "" {
			t.Errorf("got the log %q before the crash and %q after it, want the member to log only before", before, after)
		}
	})
}

// kfake picks at random whether a closed connection gets its response, so each case has several crashes.
func TestCrashDuringARebalanceEndsTheSession(t *testing.T) {
	for _, static := range []bool{false, true} {
		membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
			kafka.CreateTopic("t", 4)
			started := 0
			start := func() *membertest.Member {
				cfg := member.Config{Group: "g", Topics: []string{"t"}, Logger: slog.New(slog.DiscardHandler)}
				cfg.Client = []kgo.Opt{kgo.SessionTimeout(10 * time.Second), kgo.HeartbeatInterval(time.Second)}
				started++
				if static {
					cfg.Client = append(cfg.Client, kgo.InstanceID(fmt.Sprint("instance-", started)))
				}
				return kafka.Start(cfg, func(context.Context, []*kgo.Record) error { return nil })
			}
			first, survivor := start(), start()
			time.Sleep(5 * time.Second)
			first.Crash()
			var joining []*membertest.Member // they wait for the first member's session
			for range 8 {
				joining = append(joining, start())
			}
			time.Sleep(2 * time.Second)
			if got := kafka.Fake().GroupInfo("g"); got.State != "PreparingRebalance" || len(got.Members) != 10 {
				t.Fatalf("static %t: got %d members in the state %s, want 10 in a rebalance", static, len(got.Members), got.State)
			}
			for _, m := range joining {
				m.Crash()
			}

			time.Sleep(30 * time.Second)
			members := len(kafka.Fake().GroupInfo("g").Members)
			if owned := len(survivor.Partitions()); members != 1 || owned != 4 {
				t.Errorf("static %t: got %d members, and %d partitions for the survivor; want 1 and 4", static, members, owned)
			}
		})
	}
}

// kfake elects a leader at random. In about one run of ten, it is the member that crashed while it waited to join.
func TestCrashOfTheNextLeaderDoesNotBlockTheGroup(t *testing.T) {
	for run := range randomtest.Size(10, 100) {
		membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
			kafka.CreateTopic("t", 1)
			startAfter := func(delay time.Duration) *membertest.Member {
				time.Sleep(delay)
				cfg := member.Config{Group: "g", Topics: []string{"t"}, Logger: slog.New(slog.DiscardHandler)}
				return kafka.Start(cfg, func(context.Context, []*kgo.Record) error { return nil })
			}
			first := startAfter(0)
			time.Sleep(3 * time.Second)
			first.Crash()
			stopped := startAfter(0)
			startAfter(6 * time.Second)
			startAfter(7 * time.Second)
			time.Sleep(time.Second)
			_ = stopped.Stop() // it cannot leave in time, because the group waits for the first member
			crashed := startAfter(0)
			time.Sleep(3 * time.Second)
			crashed.Crash()
			startAfter(time.Second)

			kafka.Produce("t", "0")
			for began := time.Now(); kafka.Committed("g", "t")[0] != 1; time.Sleep(5 * time.Second) {
				if time.Since(began) > 5*time.Minute {
					t.Fatalf("run %d: got the state %s and no commit after five minutes, want the record committed", run, kafka.Fake().GroupInfo("g").State)
				}
			}
		})
	}
}
