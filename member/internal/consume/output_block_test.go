package consume_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/internal/sideclient"
	"github.com/groupkit/groupkit/member"
)

// blockInputs fill a few blocks, which start small.
const blockInputs = 200

// stall creates a topic whose writes stay in flight until the returned function is called.
func (w *world) stall(topic string) (resume func()) {
	w.CreateTopic(topic, 1)
	return w.Fake().Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.Produce}, Topic: topic, Err: kerr.NotEnoughReplicas, Count: -1}).Remove
}

// deny creates a topic whose writes fail.
func (w *world) deny(topic string) {
	w.CreateTopic(topic, 1)
	w.failWrites(topic, kerr.TopicAuthorizationFailed, -1)
}

// outputTo returns a record whose value is its input's offset.
func outputTo(topic string, input *kgo.Record) *kgo.Record {
	return &kgo.Record{Topic: topic, Value: fmt.Append(nil, input.Offset)}
}

// routing returns an Each that writes to the topic of an offset, or else to "out".
func (w *world) routing(topics map[int64]string) func(*member.Member) member.Handler {
	return func(m *member.Member) member.Handler {
		return member.Each(func(ctx context.Context, r *kgo.Record) error {
			w.note(r)
			topic, isSpecial := topics[r.Offset]
			if !isSpecial {
				topic = "out"
			}
			return m.Produce(ctx, outputTo(topic, r))
		})
	}
}

func (w *world) wantCommitAfterRetries(want int64) {
	w.t.Helper()
	time.Sleep(20 * time.Second)
	if got := w.Committed("g", "in")[0]; got != want {
		w.t.Fatalf("got the commit %d, want %d", got, want)
	}
}

// wantOnceBefore checks that no record before an offset was delivered again.
func (w *world) wantOnceBefore(end int64) {
	w.t.Helper()
	w.mu.Lock()
	defer w.mu.Unlock()
	earlier := slices.DeleteFunc(slices.Clone(w.delivered), func(offset int64) bool { return offset >= end })
	if len(earlier) != int(end) {
		w.t.Errorf("got %d deliveries before offset %d, want one of each record", len(earlier), end)
	}
}

func TestOutputBlockCommitsUpToTheOutputInFlight(t *testing.T) {
	inWorld(t, blockInputs, func(t *testing.T, w *world) {
		resumeFirst, resumeSecond := w.stall("first"), w.stall("second")
		m := w.run(member.Config{}, w.routing(map[int64]string{100: "first", 103: "second"}))
		w.wantCommitAfterRetries(100)
		resumeFirst()
		w.wantCommitAfterRetries(103)
		time.Sleep(time.Minute)
		wantMention(t, m.Partitions()[0].Err, `topic "second"`)
		resumeSecond()
		w.wantCommitAfterRetries(blockInputs)
		w.wantOnceBefore(blockInputs)
	})
}

func TestOutputBlockFailsOnlyTheInputOfTheFailedOutput(t *testing.T) {
	inWorld(t, blockInputs, func(t *testing.T, w *world) {
		resumeEarlier, resumeLater := w.stall("earlier"), w.stall("later")
		w.deny("denied")
		m := w.run(skipping(member.Config{Attempts: 1}), w.routing(map[int64]string{98: "earlier", 100: "denied", 102: "later"}))
		w.wantCommitAfterRetries(98)
		resumeEarlier()
		w.wantCommitAfterRetries(102)
		resumeLater()
		w.wantCommitAfterRetries(blockInputs)
		w.wantOnceBefore(100)
		for _, e := range slices.Concat(eventsOf(m, member.EventHandlerFailed), eventsOf(m, member.EventSkipped)) {
			if e.Offset != 100 || e.Records != 1 {
				t.Errorf("got %s for %d records at offset %d, want only the record at offset 100", e.Kind, e.Records, e.Offset)
			}
		}
	})
}

func TestOutputBlockIgnoresTheOutputOfAFailedHandler(t *testing.T) {
	for name, prepare := range map[string]func(*world){
		"in flight": func(w *world) { w.stall("other") },
		"failed":    func(w *world) { w.deny("other") },
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, blockInputs, func(t *testing.T, w *world) {
				prepare(w)
				hasFailed := false
				m := w.run(member.Config{}, func(m *member.Member) member.Handler {
					return member.Each(func(ctx context.Context, r *kgo.Record) error {
						w.note(r)
						if r.Offset != 100 || hasFailed {
							return m.Produce(ctx, outputTo("out", r))
						}
						hasFailed = true
						_ = m.Produce(ctx, outputTo("other", r))
						return errDown
					})
				})
				w.wantCommitAfterRetries(blockInputs)
				w.wantOnceBefore(100)
				if got := eventsOf(m, member.EventHandlerFailed); len(got) != 1 {
					t.Errorf("got the failures %v, want only the handler's", got)
				}
			})
		})
	}
}

type writtenRecords struct{ atomic.Int64 }

func (n *writtenRecords) OnProduceBatchWritten(_ kgo.BrokerMetadata, _ string, _ int32, m kgo.ProduceBatchMetrics) {
	n.Add(int64(m.NumRecords))
}

// Some output is always in flight, so no block ends before it is full.
func TestOutputBlockLetsALongCallCommit(t *testing.T) {
	inWorld(t, blockInputs, func(t *testing.T, w *world) {
		w.Fake().ControlKey(int16(kmsg.Produce), func(kmsg.Request) (kmsg.Response, error, bool) {
			w.Fake().KeepControl()
			w.Fake().SleepControl(func() { time.Sleep(1500 * time.Millisecond) })
			return nil, nil, false
		})
		written := new(writtenRecords)
		w.run(member.Config{Client: []kgo.Opt{kgo.WithHooks(written)}}, func(m *member.Member) member.Handler {
			return member.Each(func(ctx context.Context, r *kgo.Record) error {
				time.Sleep(time.Second)
				return m.Produce(ctx, outputTo("out", r))
			})
		})
		for range 15 {
			time.Sleep(10 * time.Second)
			want := written.Load()
			time.Sleep(2 * time.Second)
			if got := w.Committed("g", "in")[0]; got < want || want == 0 {
				t.Fatalf("got the commit %d two seconds after %d outputs were written, want it to cover them", got, want)
			}
		}
	})
}

func TestOutputBlockLosesNothingInRandomPrograms(t *testing.T) {
	for seed := range uint64(12) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			inWorld(t, blockInputs, func(t *testing.T, w *world) { w.runRandomOutput(rand.New(rand.NewPCG(seed, 0))) })
		})
	}
}

// runRandomOutput runs a program in which each input has up to three outputs, some of which are slow or denied.
func (w *world) runRandomOutput(random *rand.Rand) {
	resume := w.stall("slow")
	w.deny("denied")
	topics := make([][]string, blockInputs)
	defers := make([]bool, blockInputs)
	for offset := range topics {
		topics[offset] = slices.Repeat([]string{"out"}, random.IntN(3))
		defers[offset] = random.IntN(40) == 0
	}
	slow, denied := 60+random.Int64N(100), 60+random.Int64N(100)
	topics[slow] = append(topics[slow], "slow")
	topics[denied] = append(topics[denied], "denied")
	isWrapped, isAtOnce := random.IntN(2) == 0, random.IntN(2) == 0

	m := w.run(skipping(member.Config{Attempts: 2}), func(m *member.Member) member.Handler {
		each := member.Each(func(ctx context.Context, r *kgo.Record) error {
			var output []*kgo.Record
			for _, topic := range topics[r.Offset] {
				output = append(output, outputTo(topic, r))
			}
			size := 1
			if isAtOnce {
				size = 4
			}
			for records := range slices.Chunk(output, size) {
				if err := m.Produce(ctx, records...); err != nil {
					return err
				}
			}
			if defers[r.Offset] {
				ack := member.Defer(ctx)
				time.AfterFunc(5*time.Millisecond, func() { ack.Done(nil) })
			}
			return nil
		})
		if isWrapped {
			return wrap(each)
		}
		return each
	})
	if slow != denied {
		w.wantCommitAfterRetries(slow)
	}
	resume()
	m.WaitCommitted()

	skipped := eventsOf(m, member.EventSkipped)
	if len(skipped) == 0 || slices.ContainsFunc(skipped, func(e member.Event) bool { return e.Offset != denied }) {
		w.t.Errorf("got the skips %v, want that of offset %d", skipped, denied)
	}
	written := make([]int, blockInputs)
	for _, r := range slices.Concat(w.Records("out"), w.Records("slow")) {
		offset, _ := strconv.Atoi(string(r.Value))
		written[offset]++
	}
	for offset := range int64(blockInputs) {
		got, want := written[offset], len(topics[offset])
		isLost := got < want && offset != denied
		isRepeated := got > want && offset < denied
		if isLost || isRepeated {
			w.t.Errorf("got %d outputs of offset %d, want %d; offset %d is denied", got, offset, want, denied)
		}
	}
}

func wantMention(t *testing.T, err error, want string) {
	t.Helper()
	if got := fmt.Sprint(err); !strings.Contains(got, want) {
		t.Errorf("got the error %q, want it to mention %s", got, want)
	}
}

func TestOutputBlockIsReusedDespiteTheMembersOwnHooks(t *testing.T) {
	inWorld(t, 1, func(t *testing.T, w *world) {
		m := w.run(member.Config{Client: []kgo.Opt{kgo.WithHooks(new(writtenRecords))}}, w.routing(nil))
		if sideclient.ShowsOutput(m.Client()) {
			t.Error("got a client that shows its output to user code, want none with only a hook for batches")
		}
	})
}
