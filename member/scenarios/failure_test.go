package scenarios

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
	"github.com/groupkit/groupkit/member"
)

var errBad = errors.New("bad record")

// failsOn returns a handler that fails on one offset of partition 0, and a function that counts its calls by
// offset.
func failsOn(offset int64) (handle member.Handler, calls func(offset int64) int) {
	var mu sync.Mutex
	seen := make(map[int64]int)
	return member.Each(func(_ context.Context, record *kgo.Record) error {
			if record.Partition != 0 {
				return nil
			}
			mu.Lock()
			defer mu.Unlock()
			seen[record.Offset]++
			if record.Offset == offset {
				return errBad
			}
			return nil
		}), func(offset int64) int {
			mu.Lock()
			defer mu.Unlock()
			return seen[offset]
		}
}

func committedAt(t *testing.T, r *running, offset int64) {
	t.Helper()
	eventually(t, fmt.Sprintf("partition 0 is committed to %d", offset), func() bool {
		parts := r.Partitions()
		return len(parts) > 0 && parts[0].Committed == offset
	})
}

// Records that were reported through Progress stay handled, however the call ends.
func TestACallThatFailsAfterFullProgressIsNotRetried(t *testing.T) {
	for name, end := range map[string]func() error{
		"error": func() error { return errBad },
		"panic": func() error { panic(errBad) },
	} {
		t.Run(name, func(t *testing.T) {
			kafkatest.InVirtualTime(t, func(t *testing.T) {
				cluster := fakeCluster(t, 1)
				produce(t, cluster, 1, 3)
				var book ledger
				r := startRun(t, cluster, func(cfg *member.Config) { cfg.MaxBatch = 2 }, func(ctx context.Context, records []*kgo.Record) error {
					book.add(records)
					member.Progress(ctx, len(records))
					return end()
				})
				committedAt(t, r, 3)
				if book.Distinct() != 3 {
					t.Errorf("%d records were handled, want 3", book.Distinct())
				}
				if failed := r.all(member.EventHandlerFailed); len(failed) < 2 || failed[0].Records != 0 || !strings.Contains(failed[0].Err.Error(), errBad.Error()) {
					t.Errorf("got %+v, want at least 2 failures with the handler's error and no records", failed)
				}
			})
		})
	}
	t.Run("halted", func(t *testing.T) {
		kafkatest.InVirtualTime(t, func(t *testing.T) {
			cluster := fakeCluster(t, 1)
			produce(t, cluster, 1, 3)
			handles := make(chan struct{})
			r := startRun(t, cluster, nil, func(ctx context.Context, records []*kgo.Record) error {
				member.Progress(ctx, len(records))
				close(handles)
				for !member.Interrupted(ctx) {
					time.Sleep(time.Millisecond)
				}
				return member.ErrInterrupted
			})
			<-handles
			r.stop()
			if err := r.wait(t); err != nil {
				t.Errorf("Run returned %v, want nil", err)
			}
			if failed := r.all(member.EventHandlerFailed); len(failed) > 0 {
				t.Errorf("got %+v, want no failures", failed)
			}
		})
	})
}

func TestFailureDecisions(t *testing.T) {
	const bad, all = 3, 6
	setup := func(t *testing.T, configure func(*member.Config)) (*running, func(int64) int) {
		cluster := fakeCluster(t, 1)
		produce(t, cluster, 1, all)
		handle, calls := failsOn(bad)
		r := startRun(t, cluster, func(cfg *member.Config) {
			cfg.Attempts = 3
			configure(cfg)
		}, handle)
		return r, calls
	}
	decide := func(decision member.Decision) func(*member.Config) {
		return func(cfg *member.Config) {
			cfg.OnFailure = func(_ context.Context, f member.Failure) member.Decision {
				if len(f.Records) != 1 || f.Records[0].Offset != bad || f.Attempts != 3 || !errors.Is(f.Err, errBad) {
					panic(fmt.Sprint("OnFailure got unexpected arguments: ", f.Records, f.Attempts, f.Err))
				}
				return decision
			}
		}
	}
	t.Run("stop the member", func(t *testing.T) {
		kafkatest.InVirtualTime(t, func(t *testing.T) {
			r, calls := setup(t, func(*member.Config) {})
			err := r.wait(t)
			var failure *member.Failure
			if !errors.As(err, &failure) || !errors.Is(err, errBad) || !strings.Contains(err.Error(), "t[0], offset 3, after 3 attempts") {
				t.Errorf("Run returned %v, want a Failure for offset 3 after 3 attempts", err)
			}
			if calls(bad) != 3 || calls(bad-1) != 1 || calls(bad+1) != 0 {
				t.Errorf("got %d, %d and %d calls for offsets 2 to 4, want 1, 3 and 0", calls(bad-1), calls(bad), calls(bad+1))
			}
			committedAt(t, r, bad)
		})
	})
	t.Run("skip", func(t *testing.T) {
		kafkatest.InVirtualTime(t, func(t *testing.T) {
			r, calls := setup(t, decide(member.Skip))
			committedAt(t, r, all)
			if e := r.await(t, member.EventSkipped); e.Offset != bad || e.Records != 1 {
				t.Errorf("got %+v, want one skipped record at offset 3", e)
			}
			if calls(bad) != 3 {
				t.Errorf("got %d calls, want 3", calls(bad))
			}
		})
	})
	t.Run("retry", func(t *testing.T) {
		kafkatest.InVirtualTime(t, func(t *testing.T) {
			var decisions atomic.Int32
			var paused []int // needs no lock: one partition has one goroutine
			r, calls := setup(t, func(cfg *member.Config) {
				cfg.Backoff = func(attempt int) time.Duration {
					paused = append(paused, attempt)
					return 0
				}
				cfg.OnFailure = func(context.Context, member.Failure) member.Decision {
					if decisions.Add(1) < 3 {
						return member.Retry
					}
					return member.Skip
				}
			})
			committedAt(t, r, all)
			if calls(bad) != 9 {
				t.Errorf("%d calls, want 9", calls(bad))
			}
			if want := []int{1, 2, 3, 1, 2, 3, 1, 2}; !slices.Equal(paused, want) {
				t.Errorf("got a backoff after attempts %v, want %v", paused, want)
			}
		})
	})
	t.Run("stop the partition", func(t *testing.T) {
		kafkatest.InVirtualTime(t, func(t *testing.T) {
			r, calls := setup(t, decide(member.StopPartition))
			e := r.await(t, member.EventPartitionStopped)
			if !errors.Is(e.Err, errBad) || e.Offset != bad || e.Records != 1 {
				t.Errorf("got %+v, want the handler's error for one record at offset 3", e)
			}
			committedAt(t, r, bad)
			if h := r.Health(); h.State != member.HealthStalled || h.Ready() || len(h.Stalled) != 1 || !errors.Is(h.Err, errBad) {
				t.Errorf("health is %+v, want unready, with one partition stalled by the handler's error", h)
			}
			if r.Resume("t", 7) || !r.Resume("t", 0) {
				t.Error("Resume returned the wrong result, want false for partition 7 and true for the stopped partition")
			}
			eventually(t, "the record is retried", func() bool { return calls(bad) == 6 })
		})
	})
	t.Run("a panic in OnFailure stops the member", func(t *testing.T) {
		kafkatest.InVirtualTime(t, func(t *testing.T) {
			r, _ := setup(t, func(cfg *member.Config) {
				cfg.OnFailure = func(context.Context, member.Failure) member.Decision { panic("boom") }
			})
			var panicked *member.PanicError
			if err := r.wait(t); !errors.As(err, &panicked) || !errors.Is(err, errBad) {
				t.Errorf("Run returned %v, want both the panic and the handler's error", err)
			}
		})
	})
	t.Run("DeadLetter without a topic", func(t *testing.T) {
		kafkatest.InVirtualTime(t, func(t *testing.T) {
			r, _ := setup(t, decide(member.DeadLetter))
			if err := r.wait(t); err == nil || !strings.Contains(err.Error(), "set Config.DeadLetterTopic") {
				t.Errorf("Run returned %v, want an error about Config.DeadLetterTopic", err)
			}
		})
	})
}

func TestADeadLetterIsAcknowledgedBeforeTheCommit(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		cluster := kafkatest.NewCluster(t, kfake.NumBrokers(1), kfake.SeedTopics(1, "t", "dead"))
		produce(t, cluster, 1, 4)
		refused := cluster.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.Produce}, Err: kerr.TopicAuthorizationFailed, Count: -1})
		handle, _ := failsOn(1)
		r := startRun(t, cluster, func(cfg *member.Config) {
			cfg.Attempts, cfg.DeadLetterTopic = 1, "dead"
			cfg.OnFailure = func(context.Context, member.Failure) member.Decision { return member.DeadLetter }
		}, handle)
		eventually(t, "dead-letter writes are rejected", func() bool {
			for _, e := range r.all(member.EventHandlerFailed) {
				if strings.Contains(e.Err.Error(), `not acknowledged by topic "dead"`) && e.Attempt > 1 {
					return true
				}
			}
			return false
		})
		if at := r.Partitions()[0].Committed; at > 1 {
			t.Errorf("committed %d before the dead-letter record was written, want at most 1", at)
		}
		refused.Remove()
		committedAt(t, r, 4)
		r.await(t, member.EventDeadLettered)

		reader, err := kgo.NewClient(kgo.SeedBrokers(cluster.ListenAddrs()...), kgo.Dialer(cluster.Dial), kgo.ConsumeTopics("dead"))
		if err != nil {
			t.Fatal(err)
		}
		defer reader.Close()
		written := reader.PollFetches(t.Context()).Records()
		if len(written) != 1 || string(written[0].Value) != "0/1" {
			t.Fatalf("got %v, want one dead-letter record with the value 0/1", written)
		}
		headers := make(map[string]string)
		for _, h := range written[0].Headers {
			headers[h.Key] = string(h.Value)
		}
		for key, want := range map[string]string{
			member.DeadLetterTopicHeader: "t", member.DeadLetterPartitionHeader: "0",
			member.DeadLetterOffsetHeader: "1", member.DeadLetterErrorHeader: errBad.Error(),
		} {
			if headers[key] != want {
				t.Errorf("header %s is %q, want %q", key, headers[key], want)
			}
		}
	})
}

// OnFailure is not a handler, so calling Progress there marks nothing as handled.
func TestProgressHasNoEffectInOnFailure(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		const bad, all = 3, 6
		cluster := fakeCluster(t, 1)
		produce(t, cluster, 1, all)
		handle, calls := failsOn(bad)
		called, decided := make(chan struct{}), make(chan struct{})
		r := startRun(t, cluster, func(cfg *member.Config) {
			cfg.Attempts = 1
			cfg.OnFailure = func(ctx context.Context, f member.Failure) member.Decision {
				if calls(bad) > 1 {
					return member.Skip
				}
				member.Progress(ctx, len(f.Records))
				close(called)
				<-decided
				return member.Retry
			}
		}, handle)
		<-called
		committedAt(t, r, bad)
		if at := r.Partitions()[0].Position; at != bad {
			t.Errorf("the position is %d, want %d", at, bad)
		}
		close(decided)
		committedAt(t, r, all)
		if calls(bad) != 2 {
			t.Errorf("the record was delivered %d times, want 2", calls(bad))
		}
	})
}

func deadLetterCluster(t *testing.T, partitions int32) *kafkatest.Cluster {
	t.Helper()
	cluster := kafkatest.NewCluster(t, kfake.NumBrokers(1), kfake.SeedTopics(partitions, "t"), kfake.SeedTopics(1, "dead"))
	return cluster
}

// The backoff after a failed dead-letter write blocks no other handler.
func TestADeadLetterBackoffHoldsNoSlot(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		const all = 4
		cluster := deadLetterCluster(t, 2)
		produce(t, cluster, 1, all)
		down := cluster.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.Produce}, Err: kerr.TopicAuthorizationFailed, Count: -1})
		refused := make(chan struct{})
		var others atomic.Int32
		startRun(t, cluster, func(cfg *member.Config) {
			cfg.Concurrency, cfg.Attempts, cfg.DeadLetterTopic = 1, 1, "dead"
			cfg.OnFailure = func(context.Context, member.Failure) member.Decision { return member.DeadLetter }
			cfg.Backoff = func(int) time.Duration { close(refused); return time.Hour }
		}, member.Each(func(_ context.Context, record *kgo.Record) error {
			if record.Partition == 0 {
				return errBad
			}
			others.Add(1)
			return nil
		}))
		<-refused
		down.Remove()
		produce(t, cluster, 2, all)
		eventually(t, "the other partition is handled", func() bool { return others.Load() == all })
	})
}

// Failing dead-letter writes are reported as a stall, but do not trigger OnStall.
func TestFailingDeadLetterWritesAreOnlyReported(t *testing.T) {
	for name, rejection := range map[string]*kerr.Error{
		"kgo keeps retrying":   kerr.NotLeaderForPartition,
		"rejected immediately": kerr.MessageTooLarge,
	} {
		t.Run(name, func(t *testing.T) {
			kafkatest.InVirtualTime(t, func(t *testing.T) {
				cluster := deadLetterCluster(t, 1)
				produce(t, cluster, 1, 4)
				down := cluster.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.Produce}, Err: rejection, Count: -1})
				handle, _ := failsOn(1)
				r := startRun(t, cluster, func(cfg *member.Config) {
					cfg.Attempts, cfg.DeadLetterTopic, cfg.StallTimeout, cfg.OnStall = 1, "dead", stall, member.StallLeave
					cfg.OnFailure = func(context.Context, member.Failure) member.Decision { return member.DeadLetter }
					// Each attempt compresses the record again, which is slow with the race detector.
					cfg.Backoff = func(int) time.Duration { return stall / 3 }
				}, handle)
				const want = "acknowledge a write to the dead-letter topic"
				if e := r.await(t, member.EventStalled); errors.Is(e.Err, member.ErrStalled) || !strings.Contains(e.Err.Error(), want) || e.Offset != 1 {
					t.Errorf("got %+v, want a stall at offset 1 that says %q and is not ErrStalled", e, want)
				}
				if h := r.Health(); h.State != member.HealthStalled || h.Ready() || !strings.Contains(h.String(), want) {
					t.Errorf("health is %+v, want stalled and unready, with %q", h, want)
				}
				down.Remove()
				r.await(t, member.EventDeadLettered)
				committedAt(t, r, 4)
				r.await(t, member.EventRecovered)
				eventually(t, "the member is ready again", func() bool { return r.Health().Ready() })
			})
		})
	}
}

func TestARetryGetsOnlyTheRecordsAfterTheReportedProgress(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		cluster := fakeCluster(t, 1)
		produce(t, cluster, 1, 5)
		var mu sync.Mutex
		var firsts []int64
		r := startRun(t, cluster, nil, func(ctx context.Context, records []*kgo.Record) error {
			mu.Lock()
			defer mu.Unlock()
			firsts = append(firsts, records[0].Offset)
			if records[0].Offset < 4 {
				member.Progress(ctx, 1)
				member.Progress(ctx, 0) // progress never decreases
				return errBad
			}
			return nil
		})
		committedAt(t, r, 5)
		mu.Lock()
		defer mu.Unlock()
		for i, first := range firsts {
			if first != int64(i) {
				t.Fatalf("the calls started at offsets %v, want 0, 1, 2 and so on", firsts)
			}
		}
	})
}

func TestFailedCommitsAreReportedAndRetried(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		cluster := fakeCluster(t, 1)
		produce(t, cluster, 1, 3)
		refused := cluster.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.OffsetCommit}, Err: kerr.GroupAuthorizationFailed, Count: -1})
		r := startRun(t, cluster, nil, ignore)
		eventually(t, "commits fail repeatedly", func() bool { return len(r.all(member.EventCommitFailed)) > 2 })
		if e := r.all(member.EventCommitFailed)[1]; e.Attempt != 2 || !errors.Is(e.Err, kerr.GroupAuthorizationFailed) {
			t.Errorf("got %+v, want attempt 2 with GROUP_AUTHORIZATION_FAILED", e)
		}
		refused.Remove()
		committedAt(t, r, 3) // without any new record
	})
}

func TestFetchErrorsAreReported(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		cluster := fakeCluster(t, 1)
		produce(t, cluster, 1, 1)
		refused := cluster.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.Fetch}, Err: kerr.TopicAuthorizationFailed, Count: -1})
		var handled atomic.Int32
		r := startRun(t, cluster, nil, func(context.Context, []*kgo.Record) error { handled.Add(1); return nil })
		if e := r.await(t, member.EventFetchFailed); e.Topic != "t" || e.Partition != 0 || !errors.Is(e.Err, kerr.TopicAuthorizationFailed) {
			t.Errorf("got %+v, want TOPIC_AUTHORIZATION_FAILED for t[0]", e)
		}
		refused.Remove()
		eventually(t, "the record is handled", func() bool { return handled.Load() > 0 })
	})
}

// A panic in Backoff neither crashes the process nor stops the retries.
func TestBackoffMayPanic(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		cluster := fakeCluster(t, 1)
		produce(t, cluster, 1, 1)
		handle, calls := failsOn(0)
		r := startRun(t, cluster, func(cfg *member.Config) {
			cfg.Attempts = 2
			cfg.Backoff = func(int) time.Duration { panic("no pause") }
		}, handle)
		var failure *member.Failure
		if err := r.wait(t); !errors.As(err, &failure) || failure.Attempts != 2 {
			t.Errorf("Run returned %v, want a Failure after 2 attempts", err)
		}
		if n := calls(0); n != 2 {
			t.Errorf("got %d attempts, want 2", n)
		}
	})
}
