package scenarios

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/internal/testutil/slowtest"
	"github.com/groupkit/groupkit/member"
	"github.com/groupkit/groupkit/member/membertest"
)

func TestPermanentKeepsTheError(t *testing.T) {
	err := fmt.Errorf("order 7: %w", member.Permanent(errBad))
	if !errors.Is(err, member.ErrPermanent) || !errors.Is(err, errBad) || err.Error() != "order 7: bad record" {
		t.Errorf("got %v, want the original text, matching both ErrPermanent and the wrapped error", err)
	}
	if err := member.Permanent(nil); err != nil {
		t.Errorf("Permanent(nil) = %v, want nil", err)
	}
}

// tries counts the attempts for each value. "x" fails permanently, and "y" with a transient error.
type tries struct {
	mu sync.Mutex
	of map[string]int
}

func (n *tries) handle(_ context.Context, r *kgo.Record) error {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.of == nil {
		n.of = make(map[string]int)
	}
	n.of[string(r.Value)]++
	switch string(r.Value) {
	case "x":
		return member.Permanent(errBad)
	case "y":
		return errors.New("not now")
	}
	return nil
}

func (n *tries) handleAll(ctx context.Context, records []*kgo.Record) error {
	for _, r := range records {
		if err := n.handle(ctx, r); err != nil {
			return err
		}
	}
	return nil
}

func TestARecordWithAPermanentErrorIsDeadLetteredAtOnce(t *testing.T) {
	slowtest.SkipIfShort(t)
	for _, batches := range []bool{false, true} {
		for _, order := range []member.Order{member.ByPartition, member.ByKey} {
			for _, delays := range [][]time.Duration{nil, {10 * time.Second, time.Minute}} {
				t.Run(fmt.Sprintf("batches %t, order %d, delays %v", batches, order, delays), func(t *testing.T) {
					membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
						kafka.CreateTopic("t", 1)
						kafka.CreateTopic("dead", 1)
						kafka.Produce("t", "1", "x", "2", "y", "3")
						var failures []member.Failure
						cfg := poisoned(&failures)
						cfg.Order, cfg.RetryDelays = order, delays
						var n tries
						handle, x := member.Each(n.handle), 1
						if batches {
							handle = n.handleAll
							if order == member.ByPartition {
								x = 3 // in its batch, in a half of that, and alone
							}
						}
						m := kafka.Start(cfg, handle)
						for _, delay := range delays {
							time.Sleep(delay + 10*time.Second) // with the backoffs of the attempts
						}
						m.WaitCommitted()
						dead := values(kafka.Records("dead"))
						if slices.Sort(dead); !slices.Equal(dead, []string{"x", "y"}) {
							t.Errorf("dead-lettered %q, want x and y", dead)
						}
						if y := cfg.Attempts * (1 + len(delays)); n.of["x"] != x || n.of["y"] < y {
							t.Errorf("got %d attempts for the permanent error and %d for the transient one, want %d and at least %d", n.of["x"], n.of["y"], x, y)
						}
						if waited := values(kafka.Records("t-g-retry-10000")); len(waited) != min(len(delays), 1) {
							t.Errorf("the retry topic has %q, want only y, and only with RetryDelays", waited)
						}
						handled := values(m.Handled())
						for _, value := range []string{"1", "2", "3"} {
							if !slices.Contains(handled, value) {
								t.Errorf("handled %q, want %s among them", handled, value)
							}
						}
					})
				})
			}
		}
	}
}

// The error becomes permanent in a retry, as when a service recovers and then rejects the record.
func TestAPermanentErrorSkipsTheRemainingDelays(t *testing.T) {
	membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
		kafka.CreateTopic("t", 1)
		kafka.CreateTopic("dead", 1)
		kafka.CreateTopic("g.replay", 1)
		kafka.Produce("t", "1")
		var failures []member.Failure
		cfg := postponing(&failures)
		cfg.ReplayTopic = "g.replay"
		m := kafka.Start(cfg, member.Each(func(_ context.Context, r *kgo.Record) error {
			if len(kafka.Records("t-g-retry-10000")) == 0 {
				return errors.New("the service is down")
			}
			return member.Permanent(errBad)
		}))
		time.Sleep(30 * time.Second)
		if n := len(kafka.Records("dead")); n != 1 || len(failures) != 1 || !errors.Is(failures[0].Err, member.ErrPermanent) {
			t.Fatalf("after the first delay got %d dead-letter records and the failures %v, want 1 and one permanent failure", n, failures)
		}
		kafka.ProduceRecords(sentBack("g.replay", "2"))
		m.WaitCommitted()
		if n := len(kafka.Records("dead")); n != 2 || len(kafka.Records("t-g-retry-10000")) != 1 {
			t.Errorf("got %d dead-letter records after a replay, want 2 and no further retry", n)
		}
	})
}

// OnFailure decides, as it does after the last attempt.
func TestAPermanentErrorWithoutADeadLetterTopic(t *testing.T) {
	for name, c := range map[string]struct {
		choose  func(context.Context, member.Failure) member.Decision
		wantErr string // what Run returns; "" if the member continues
	}{
		"no OnFailure": {nil, "the handler failed on t[0], offset 0, after 1 attempt: bad record"},
		"skipped":      {func(context.Context, member.Failure) member.Decision { return member.Skip }, ""},
		"dead letter":  {func(context.Context, member.Failure) member.Decision { return member.DeadLetter }, "set Config.DeadLetterTopic"},
	} {
		t.Run(name, func(t *testing.T) {
			membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
				kafka.CreateTopic("t", 1)
				kafka.Produce("t", "x", "1")
				var n tries
				m := kafka.Start(member.Config{Group: "g", Topics: []string{"t"}, OnFailure: c.choose}, member.Each(n.handle))
				if c.wantErr == "" {
					m.WaitCommitted()
				} else if err := m.Wait(); !errors.Is(err, member.ErrPermanent) || !strings.Contains(err.Error(), c.wantErr) {
					t.Errorf("Run returned %v, want ErrPermanent with %q", err, c.wantErr)
				}
				if n.of["x"] != 1 {
					t.Errorf("got %d attempts, want 1", n.of["x"])
				}
			})
		})
	}
}

func TestAnOutageDuringTheRedeliveryOfABatchDiscardsNoHealthyRecords(t *testing.T) {
	slowtest.SkipIfShort(t)
	for name, test := range map[string]struct {
		decision member.Decision
		batchErr error
		handled  []string
		dead     []string
	}{
		"dead letter":             {member.DeadLetter, member.Permanent(errBad), []string{"0", "1", "2"}, []string{"x"}},
		"skip":                    {member.Skip, member.Permanent(errBad), []string{"0", "1", "2"}, nil},
		"batch was not permanent": {member.DeadLetter, errBad, []string{"0", "1", "2"}, []string{"x"}},
	} {
		t.Run(name, func(t *testing.T) {
			membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
				kafka.CreateTopic("t", 1)
				kafka.CreateTopic("dead", 1)
				var downUntil time.Time
				cfg := member.Config{Group: "g", Topics: []string{"t"}, DeadLetterTopic: "dead", BatchWait: time.Second}
				cfg.OnFailure = func(_ context.Context, f member.Failure) member.Decision {
					if len(f.Records) > 1 {
						downUntil = time.Now().Add(time.Minute)
					}
					if errors.Is(f.Err, errBad) {
						return test.decision
					}
					return member.Retry
				}
				kafka.Produce("t", "0")
				m := kafka.Start(cfg, func(_ context.Context, records []*kgo.Record) error {
					switch {
					case time.Now().Before(downUntil):
						return errors.New("the database is down")
					case slices.Contains(values(records), "x"):
						return test.batchErr
					}
					return nil
				})
				m.WaitCommitted()
				kafka.Produce("t", "1", "x", "2")
				time.Sleep(2 * time.Minute)
				m.WaitCommitted()
				if handled, dead := values(m.Handled()), values(kafka.Records("dead")); !slices.Equal(handled, test.handled) || !slices.Equal(dead, test.dead) {
					t.Errorf("got %q handled and %q dead-lettered, want %q and %q", handled, dead, test.handled, test.dead)
				}
			})
		})
	}
}
