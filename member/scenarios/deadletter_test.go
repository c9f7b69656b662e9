package scenarios

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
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

// poisoned configures a member that dead-letters bad records, and skips those that cannot be written. It
// appends each failure that OnFailure gets to failures.
func poisoned(failures *[]member.Failure) member.Config {
	return member.Config{
		Group: "g", Topics: []string{"t"}, Attempts: 3, DeadLetterTopic: "dead",
		OnFailure: func(_ context.Context, f member.Failure) member.Decision {
			*failures = append(*failures, f)
			if errors.Is(f.Err, member.ErrDeadLetter) {
				return member.Skip
			}
			return member.DeadLetter
		},
	}
}

var rejectX = member.Each(func(_ context.Context, r *kgo.Record) error {
	if bytes.HasPrefix(r.Value, []byte("x")) {
		return errBad
	}
	return nil
})

// If a dead-letter record cannot be written, OnFailure decides again and the partition continues.
func TestOnFailureIsCalledAgainIfADeadLetterWriteIsRejected(t *testing.T) {
	for name, c := range map[string]struct {
		begin  func(*membertest.Kafka)
		err    *kerr.Error
		writes int
	}{
		"because it is too large": {func(kafka *membertest.Kafka) {
			kafka.CreateTopic("dead", 1)
			kafka.Fake().Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.Produce}, Topic: "dead", Err: kerr.MessageTooLarge, Count: -1})
		}, kerr.MessageTooLarge, 1},
		"because the write is not authorized": {func(kafka *membertest.Kafka) {
			kafka.CreateTopic("dead", 1)
			kafka.Fake().Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.Produce}, Topic: "dead", Err: kerr.TopicAuthorizationFailed, Count: -1})
		}, kerr.TopicAuthorizationFailed, 3},
		"because the topic is missing": {func(*membertest.Kafka) {}, kerr.UnknownTopicOrPartition, 3},
	} {
		t.Run(name, func(t *testing.T) {
			membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
				kafka.CreateTopic("t", 1)
				c.begin(kafka)
				kafka.Produce("t", "1", "x", "3")
				var failures []member.Failure
				m := kafka.Start(poisoned(&failures), rejectX)
				began := time.Now()
				m.WaitCommitted()
				t.Logf("the partition was blocked for %s", time.Since(began))
				if len(m.Handled()) != 2 {
					t.Errorf("%d records were handled, want 2", len(m.Handled()))
				}
				if len(failures) != 2 {
					t.Fatalf("OnFailure was called %d times, want twice", len(failures))
				}
				if f := failures[1]; !errors.Is(f.Err, c.err) || !errors.Is(f.Err, errBad) || f.Attempts != c.writes {
					t.Errorf("OnFailure got %v after %d attempts, want %v and the handler's error after %d", f.Err, f.Attempts, c.err, c.writes)
				}
			})
		})
	}
}

// A missing dead-letter topic is reported before any record fails. The member becomes unready only once it
// blocks a partition.
func TestAMissingDeadLetterTopicIsReportedAtTheStart(t *testing.T) {
	membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
		kafka.CreateTopic("t", 1)
		var failures []member.Failure
		cfg := poisoned(&failures)
		cfg.OnFailure = func(context.Context, member.Failure) member.Decision { return member.DeadLetter }
		m := kafka.Start(cfg, rejectX)
		time.Sleep(150 * time.Second)
		events := m.Events()
		if n := count(events, member.EventDeadLetterTopic); n != 1 {
			t.Fatalf("the missing topic was reported %d times, want once", n)
		}
		e := events[slices.IndexFunc(events, func(e member.Event) bool { return e.Kind == member.EventDeadLetterTopic })]
		if e.Topic != "dead" || !errors.Is(e.Err, kerr.UnknownTopicOrPartition) {
			t.Errorf("got %+v, want UNKNOWN_TOPIC_OR_PARTITION for topic dead", e)
		}
		if health := m.Health(); !health.Ready() {
			t.Errorf("health before any failure is %s, want ready", health)
		}
		kafka.Produce("t", "x", "good")
		time.Sleep(time.Minute)
		if health := m.Health(); health.Ready() || !errors.Is(health.Err, kerr.UnknownTopicOrPartition) {
			t.Errorf("health while a write is blocked is %s, want unready with UNKNOWN_TOPIC_OR_PARTITION", health)
		}
		kafka.CreateTopic("dead", 1)
		m.WaitCommitted()
		if health := m.Health(); !health.Ready() || len(kafka.Records("dead")) != 1 {
			t.Errorf("health is %s with %d dead-letter records, want ready with 1", health, len(kafka.Records("dead")))
		}
	})
}

// A batch handler fails on a few records. OnFailure decides once for the rest of the batch; the good records
// are still handled, in order.
func TestOnlyTheBadRecordsOfABatchAreSkippedOrDeadLettered(t *testing.T) {
	slowtest.SkipIfShort(t)
	bad := []string{"100", "101", "999"}
	handlers := map[string]func(*[]string) member.Handler{
		"with Progress": func(stored *[]string) member.Handler {
			return func(ctx context.Context, records []*kgo.Record) error {
				for i, r := range records {
					if slices.Contains(bad, string(r.Value)) {
						return errBad
					}
					*stored = append(*stored, string(r.Value))
					member.Progress(ctx, i+1)
				}
				return nil
			}
		},
		"all or nothing": func(stored *[]string) member.Handler {
			return func(_ context.Context, records []*kgo.Record) error {
				for _, r := range records {
					if slices.Contains(bad, string(r.Value)) {
						return errBad
					}
				}
				*stored = append(*stored, values(records)...)
				return nil
			}
		},
	}
	for name, handler := range handlers {
		for decision, want := range map[member.Decision]member.EventKind{member.Skip: member.EventSkipped, member.DeadLetter: member.EventDeadLettered} {
			t.Run(fmt.Sprintf("%s, %s", name, want), func(t *testing.T) {
				membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
					kafka.CreateTopic("t", 1)
					kafka.CreateTopic("dead", 1)
					numbered(kafka, 0, 1000)
					var stored []string
					calls := 0
					m := kafka.Start(member.Config{
						Group: "g", Topics: []string{"t"}, Attempts: 2, DeadLetterTopic: "dead",
						Backoff: func(int) time.Duration { return time.Minute },
						OnFailure: func(context.Context, member.Failure) member.Decision {
							calls++
							return decision
						},
					}, handler(&stored))
					m.WaitCommitted()

					if len(stored) != 997 || !slices.IsSortedFunc(stored, func(a, b string) int { return len(a) - len(b) }) {
						t.Errorf("%d records were handled, want 997 in order", len(stored))
					}
					if calls != 1 {
						t.Errorf("OnFailure was called %d times, want once", calls)
					}
					var offsets []string
					for _, e := range m.Events() {
						if e.Kind == want {
							offsets = append(offsets, fmt.Sprint(e.Offset))
							if e.Records != 1 || !errors.Is(e.Err, errBad) {
								t.Errorf("the event has %d records and the error %v, want 1 and the handler's error", e.Records, e.Err)
							}
						}
					}
					if !slices.Equal(offsets, bad) {
						t.Errorf("got %s events for offsets %v, want %v", want, offsets, bad)
					}
					if decision == member.DeadLetter {
						expectValues(t, "dead-letter records", kafka.Records("dead"), bad...)
					}
				})
			})
		}
	}
}

func TestDeadLetterHeadersNameTheOriginGroupAttemptsAndTime(t *testing.T) {
	membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
		kafka.CreateTopic("t", 1)
		kafka.CreateTopic("dead", 1)
		written := time.Now().Add(-time.Hour).Truncate(time.Millisecond)
		kafka.ProduceRecords(&kgo.Record{Topic: "t", Value: []byte("x"), Timestamp: written, Headers: []kgo.RecordHeader{{Key: "own", Value: []byte("1")}}})
		var failures []member.Failure
		kafka.Start(poisoned(&failures), rejectX).WaitCommitted()
		var headers []string
		for _, h := range kafka.Records("dead")[0].Headers {
			headers = append(headers, h.Key+"="+string(h.Value))
		}
		if want := []string{
			"own=1", "groupkit.dead-letter.topic=t", "groupkit.dead-letter.partition=0", "groupkit.dead-letter.offset=0",
			"groupkit.dead-letter.error=" + errBad.Error(), "groupkit.dead-letter.group=g", "groupkit.dead-letter.attempts=3",
			fmt.Sprintf("groupkit.dead-letter.time=%d", written.UnixMilli()),
		}; !slices.Equal(headers, want) {
			t.Errorf("got the headers %q, want %q", headers, want)
		}
	})
}
