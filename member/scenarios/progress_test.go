package scenarios

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/internal/testutil/slowtest"
	"github.com/groupkit/groupkit/member"
	"github.com/groupkit/groupkit/member/membertest"
)

// A blockage sets up a cause that keeps a member from making progress on topic "t". It returns a
// function that removes the cause.
type blockage func(t *testing.T, kafka *membertest.Kafka, cfg *member.Config, handle *member.Handler) (fix func(*membertest.Member))

func failingHandler(order member.Order) blockage {
	return func(_ *testing.T, _ *membertest.Kafka, cfg *member.Config, handle *member.Handler) func(*membertest.Member) {
		var up atomic.Bool
		cfg.Order, cfg.BufferBytes = order, 100 // fetching stops after the first record
		cfg.OnFailure = func(context.Context, member.Failure) member.Decision { return member.Retry }
		*handle = func(context.Context, []*kgo.Record) error {
			if !up.Load() {
				return errors.New("the database is down")
			}
			return nil
		}
		return func(*membertest.Member) { up.Store(true) }
	}
}

func failingRequests(err *kerr.Error, when func(kmsg.Request) bool, keys ...kmsg.Key) blockage {
	return func(_ *testing.T, kafka *membertest.Kafka, _ *member.Config, _ *member.Handler) func(*membertest.Member) {
		fault := kafka.Fake().Fault(kfake.Fault{Keys: keys, Topic: "t", Err: err, Count: -1, When: when})
		return func(*membertest.Member) { fault.Remove() }
	}
}

func timedOutFetches(_ *testing.T, kafka *membertest.Kafka, _ *member.Config, _ *member.Handler) func(*membertest.Member) {
	var up atomic.Bool
	kafka.Fake().ControlKey(int16(kmsg.Fetch), func(kmsg.Request) (kmsg.Response, error, bool) {
		kafka.Fake().KeepControl()
		return nil, nil, !up.Load()
	})
	return func(*membertest.Member) { up.Store(true) }
}

func producerFor(t *testing.T, kafka *membertest.Kafka, opts ...kgo.Opt) *kgo.Client {
	t.Helper()
	client, err := kgo.NewClient(append(kafka.Client(), opts...)...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(client.Close)
	return client
}

func hangingTransaction(t *testing.T, kafka *membertest.Kafka, cfg *member.Config, _ *member.Handler) func(*membertest.Member) {
	cfg.Client = append(cfg.Client, kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	client := producerFor(t, kafka, kgo.TransactionalID("tx"), kgo.TransactionTimeout(10*time.Minute))
	if err := errors.Join(client.BeginTransaction(), client.ProduceSync(t.Context(), &kgo.Record{Topic: "t"}).FirstErr()); err != nil {
		t.Fatal(err)
	}
	return func(*membertest.Member) {
		if err := client.EndTransaction(t.Context(), kgo.TryAbort); err != nil {
			t.Fatal(err)
		}
	}
}

func oversizedBatch(t *testing.T, kafka *membertest.Kafka, cfg *member.Config, _ *member.Handler) func(*membertest.Member) {
	cfg.Client = append(cfg.Client, kgo.MaxDecompressBatchBytes(2<<20))
	client := producerFor(t, kafka, kgo.ProducerBatchMaxBytes(8<<20), kgo.ProducerBatchCompression(kgo.GzipCompression()))
	if err := client.ProduceSync(t.Context(), &kgo.Record{Topic: "t", Value: make([]byte, 3<<20)}).FirstErr(); err != nil {
		t.Fatal(err)
	}
	return func(m *membertest.Member) {
		if err := m.Seek("t", 0, 1); err != nil {
			t.Fatal(err)
		}
	}
}

func hangingAdjust(_ *testing.T, _ *membertest.Kafka, cfg *member.Config, _ *member.Handler) func(*membertest.Member) {
	up := make(chan struct{})
	cfg.Client = append(cfg.Client, kgo.AdjustFetchOffsetsFn(func(ctx context.Context, offsets map[string]map[int32]kgo.Offset) (map[string]map[int32]kgo.Offset, error) {
		select {
		case <-up:
		case <-ctx.Done():
		}
		return offsets, ctx.Err()
	}))
	return func(*membertest.Member) { close(up) }
}

func requiresStableOffsets(req kmsg.Request) bool {
	return req.(*kmsg.OffsetFetchRequest).RequireStable
}

// A blocked partition shows its cause and its true lag, makes the member unready only after
// StallTimeout, does not trigger OnStall, and recovers.
func TestABlockedPartitionIsReported(t *testing.T) {
	slowtest.SkipIfShort(t)
	for name, test := range map[string]struct {
		block blockage
		want  member.Blocker
		says  string
		lag   int64
	}{
		"handler fails":        {failingHandler(member.ByPartition), member.BlockedByFailure, "the database is down", 4},
		"handler fails by key": {failingHandler(member.ByKey), member.BlockedByFailure, "the database is down", 4},
		"fetches time out":     {timedOutFetches, member.BlockedByFetch, "get no response", 4},
		"fetch errors hidden":  {failingRequests(kerr.KafkaStorageError, nil, kmsg.Fetch), member.BlockedByFetch, "return no records", 4},
		"leader unavailable":   {failingRequests(kerr.LeaderNotAvailable, nil, kmsg.Fetch, kmsg.ListOffsets), member.BlockedByFetch, "lag is unknown", -1},
		"hanging transaction":  {hangingTransaction, member.BlockedByTransaction, "open since offset 0", 5},
		"oversized batch":      {oversizedBatch, member.BlockedByFetch, "MaxDecompressBatchBytes", 5},
		"commits fail":         {failingRequests(kerr.OffsetMetadataTooLarge, nil, kmsg.OffsetCommit), member.BlockedByCommit, "OFFSET_METADATA_TOO_LARGE", 0},
		"offsets pending":      {failingRequests(kerr.UnstableOffsetCommit, requiresStableOffsets, kmsg.OffsetFetch), member.BlockedByStart, "open transaction", 4},
		"adjusting hangs":      {hangingAdjust, member.BlockedByStart, "AdjustFetchOffsetsFn", 4},
	} {
		t.Run(name, func(t *testing.T) {
			membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
				kafka.CreateTopic("t", 1)
				cfg := member.Config{Group: "g", Topics: []string{"t"}, StallTimeout: 2 * time.Minute, OnStall: member.StallLeave}
				var handle member.Handler = ignore
				fix := test.block(t, kafka, &cfg, &handle)
				kafka.Produce("t", "1")
				m := kafka.Start(cfg, handle)
				check := func(state member.HealthState, lag int64) {
					t.Helper()
					h, p := m.Health(), m.Partitions()[0]
					if h.State != state || h.Err == nil || !strings.Contains(h.Err.Error(), test.says) || errors.Is(h.Err, member.ErrStalled) {
						t.Errorf("got health %q, want %s with %q", h, state, test.says)
					}
					if p.Blocked != test.want || p.Lag != lag || p.Stalled != (state == member.HealthStalled) {
						t.Errorf("while %s: got blocker %q, lag %d, stalled %t; want %q and lag %d", state, p.Blocked, p.Lag, p.Stalled, test.want, lag)
					}
				}
				time.Sleep(time.Minute)
				early := member.HealthWorking
				if test.want == member.BlockedByFailure { // the handler has not finished any record
					early = member.HealthStarting
				}
				check(early, max(min(test.lag, 0), test.lag-3))
				kafka.Produce("t", "2", "3", "4")
				time.Sleep(2 * time.Minute)
				late := member.HealthStalled
				if test.want == member.BlockedByTransaction { // another producer is at fault
					late = member.HealthWorking
				}
				check(late, test.lag)

				fix(m)
				time.Sleep(time.Minute)
				if h, p := m.Health(), m.Partitions()[0]; !h.Ready() || h.Err != nil || p.Lag != 0 || len(m.Handled()) != 4 {
					t.Errorf("after the fix: got health %q, lag %d, %d records handled; want ready, 0 and 4", h, p.Lag, len(m.Handled()))
				}
				got := []int{count(m.Events(), member.EventBlocked), count(m.Events(), member.EventRecovered), count(m.Events(), member.EventStalled)}
				if want := []int{1, 1, 0}; !slices.Equal(got, want) {
					t.Errorf("got %v blocked, recovered and stalled events, want %v", got, want)
				}
			})
		})
	}
}

func TestAPausedPartitionIsReadyAndItsLagGrows(t *testing.T) {
	membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
		kafka.CreateTopic("t", 1)
		m := kafka.Start(member.Config{Group: "g", Topics: []string{"t"}, BufferBytes: 100, StallTimeout: 5 * time.Second}, ignore)
		eventually(t, "the partition is paused", func() bool { return m.Pause("t", 0) })
		for lag := int64(1); lag <= 4; lag++ {
			kafka.Produce("t", "x")
			time.Sleep(16 * time.Second)
			if h, p := m.Health(), m.Partitions()[0]; !h.Ready() || h.Err != nil || p.Lag != lag {
				t.Errorf("got health %q and lag %d, want ready and %d", h, p.Lag, lag)
			}
		}
	})
}

func TestAMemberThatWritesToRetryTopicsIsHealthy(t *testing.T) {
	membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
		kafka.CreateTopic("t", 1)
		kafka.Produce("t", strings.Split("0abcdefghijklmnopqrst", "")...)
		m := kafka.Start(member.Config{
			Group: "g", Topics: []string{"t"}, RetryDelays: []time.Duration{time.Hour}, Attempts: 1, StallTimeout: 5 * time.Second,
			Client: []kgo.Opt{kgo.ProducerLinger(time.Second)},
		}, member.Each(func(_ context.Context, r *kgo.Record) error {
			if r.Offset == 0 { // a member that has only failed is not ready
				return nil
			}
			return errBad
		}))
		kafka.Fake().ControlKey(int16(kmsg.Produce), func(kmsg.Request) (kmsg.Response, error, bool) {
			kafka.Fake().SleepControl(func() { time.Sleep(time.Second) })
			return nil, nil, false
		})
		eventually(t, "the member is ready", func() bool { return m.Health().Ready() })
		for range 400 {
			if h := m.Health(); h.Err != nil || h.State == member.HealthStalled {
				t.Fatalf("got health %q, want no error", h)
			}
			time.Sleep(300 * time.Millisecond)
		}
		if n := count(m.Events(), member.EventRetryLater); n != 20 {
			t.Errorf("%d records were written to the retry topic, want 20", n)
		}
	})
}

func TestEndOffsetsAreRequestedOnlyForQuietPartitions(t *testing.T) {
	membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
		kafka.CreateTopic("busy", 1)
		kafka.CreateTopic("quiet", 50)
		m := kafka.Start(member.Config{Group: "g", Topics: []string{"busy", "quiet"}}, ignore)
		eventually(t, "the partitions are assigned", func() bool { return m.Health().Owned == 51 })
		time.Sleep(time.Second)
		observe := func(topic string) func() int {
			return kafka.Fake().Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.ListOffsets}, Topic: topic, Observe: true, Count: -1}).Hits
		}
		busy, quiet := observe("busy"), observe("quiet")
		for range 60 {
			kafka.Produce("busy", "x")
			time.Sleep(time.Second)
		}
		if most := 6 * len(kafka.Fake().ListenAddrs()); busy() != 0 || quiet() == 0 || quiet() > most {
			t.Errorf("got %d requests for the busy topic and %d for the quiet one in a minute, want 0 and 1 to %d", busy(), quiet(), most)
		}
	})
}

func TestAPatternThatMatchesNoTopicIsReported(t *testing.T) {
	for _, protocol := range []member.GroupProtocol{member.ClassicProtocol, member.ConsumerProtocol} {
		t.Run(protocol.String(), func(t *testing.T) {
			membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
				kafka.CreateTopic("other", 1)
				m := kafka.Start(member.Config{
					Group: "g", Topics: []string{"^orders-.*"}, GroupProtocol: protocol, Client: []kgo.Opt{kgo.ConsumeRegex(), kgo.MetadataMaxAge(10 * time.Second)},
				}, ignore)
				time.Sleep(30 * time.Second)
				if h := m.Health(); h.Err == nil || !strings.Contains(h.Err.Error(), "^orders-.*") || count(m.Events(), member.EventWaiting) != 1 {
					t.Errorf("got health %q and %d waiting events, want the pattern and 1", h, count(m.Events(), member.EventWaiting))
				}
				kafka.CreateTopic("orders-1", 1)
				time.Sleep(30 * time.Second)
				if h := m.Health(); !h.Ready() || h.Err != nil || h.Owned != 1 {
					t.Errorf("with a matching topic: got health %q, want ready with 1 partition", h)
				}
			})
		})
	}
}

func TestAMissingCommittedOffsetCausesNoRebalances(t *testing.T) {
	membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
		kafka.CreateTopic("t", 1)
		m := kafka.Start(member.Config{Group: "g", Topics: []string{"t"}, Client: []kgo.Opt{kgo.ConsumeStartOffset(kgo.NewOffset().AtCommitted())}}, ignore)
		time.Sleep(3 * time.Minute)
		if h, n := m.Health(), count(m.Events(), member.EventRevoked); h.Ready() || !strings.Contains(h.String(), "committed offset") || n != 0 {
			t.Errorf("got health %q after %d revocations, want the missing offset and none", h, n)
		}
	})
}

func TestARetryThatCallsProgressIsBlockedOnlyIfItKeepsFailing(t *testing.T) {
	slowtest.SkipIfShort(t)
	for name, test := range map[string]struct {
		retryTakes int // seconds
		retryErr   error
		want       member.Blocker
	}{
		"long retry":    {600, nil, ""},
		"keeps failing": {30, errBad, member.BlockedByFailure},
	} {
		for orderName, order := range map[string]member.Order{"by partition": member.ByPartition, "by key": member.ByKey} {
			t.Run(name+" "+orderName, func(t *testing.T) {
				membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
					kafka.CreateTopic("t", 1)
					kafka.Produce("t", "1", "2")
					var calls atomic.Int32
					m := kafka.Start(member.Config{
						Group: "g", Topics: []string{"t"}, Order: order, StallTimeout: 2 * time.Minute, MaxBatch: 1,
						OnFailure: func(context.Context, member.Failure) member.Decision { return member.Retry },
					}, func(ctx context.Context, _ []*kgo.Record) error {
						switch calls.Add(1) {
						case 1: // a member that has only failed is not ready
							return nil
						case 2:
							return errBad
						}
						for range test.retryTakes {
							if member.Progress(ctx, 0); member.Interrupted(ctx) {
								return member.ErrInterrupted
							}
							time.Sleep(time.Second)
						}
						return test.retryErr
					})
					time.Sleep(3 * time.Minute)
					for range 60 {
						if h, p := m.Health(), m.Partitions()[0]; p.Blocked != test.want || h.Ready() != (test.want == "") {
							t.Fatalf("got health %q and blocker %q, want blocker %q and readiness only without one", h, p.Blocked, test.want)
						}
						time.Sleep(5 * time.Second)
					}
				})
			})
		}
	}
}
