package retry

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/internal/memberbytes"
)

var errBad = errors.New("bad record")

func failed(value string) *kgo.Record { return &kgo.Record{Topic: "t", Value: []byte(value)} }

// The caller commits past a record if its write returns nil.
func TestAWriteThatIsNotAcknowledgedFails(t *testing.T) {
	reject := func(err *kerr.Error) func(*fixture) { return func(f *fixture) { f.fail(kmsg.Produce, err, -1) } }
	missing := func(f *fixture) { f.delete("dead") }
	const never = time.Hour
	for name, c := range map[string]struct {
		fault   func(*fixture)
		cancel  time.Duration
		want    error
		within  time.Duration
		advice  string
		invalid bool
	}{
		"too large":      {reject(kerr.MessageTooLarge), never, kerr.MessageTooLarge, time.Second, "max.message.bytes", true},
		"invalid":        {reject(kerr.InvalidRecord), never, kerr.InvalidRecord, time.Second, "another decision", true},
		"not authorized": {reject(kerr.TopicAuthorizationFailed), never, kerr.TopicAuthorizationFailed, time.Second, "WRITE", false},
		"missing topic":  {missing, never, kerr.UnknownTopicOrPartition, 11 * time.Second, "create it", false},
		"no broker":      {func(f *fixture) { f.kafka.Refuse() }, never, context.DeadlineExceeded, time.Minute, "brokers", false},

		"canceled at once":             {func(*fixture) {}, 0, ErrInterrupted, 0, "", false},
		"canceled, topic missing":      {missing, 3 * time.Second, ErrInterrupted, 3 * time.Second, "", false},
		"canceled, too few replicas":   {reject(kerr.NotEnoughReplicas), 3 * time.Second, ErrInterrupted, 3 * time.Second, "", false},
		"canceled, record in flight":   {func(f *fixture) { f.mustWrite("dead", failed("")); f.kafka.Hang() }, 3 * time.Second, ErrInterrupted, 3 * time.Second, "", false},
		"canceled, metadata in flight": {func(f *fixture) { f.kafka.Hang() }, 3 * time.Second, ErrInterrupted, 3 * time.Second, "", false},
	} {
		runOnCluster(t, name, func(t *testing.T, f *fixture) {
			f.create(nil, 1, "dead")
			f.start(&Config{DeadLetterTopic: "dead"})
			c.fault(f)
			ctx, cancel := context.WithTimeout(t.Context(), c.cancel)
			defer cancel()
			began := time.Now()
			err := f.writeTo(ctx, "dead", errBad, failed("x"))
			if took := time.Since(began); !errors.Is(err, c.want) || took > c.within {
				t.Fatalf("got %v after %s, want %v within %s", err, took, c.want, c.within)
			}
			if !strings.Contains(Advice(err), c.advice) || IsInvalidRecord(err) != c.invalid {
				t.Errorf("got the advice %q and IsInvalidRecord %t, want %q and %t", Advice(err), IsInvalidRecord(err), c.advice, c.invalid)
			}
			f.wantWarning("without dead-letter headers", false)
		})
	}
}

func TestAWriteWaitsForAMissingTopicUnlessItsCallerStopsIt(t *testing.T) {
	onCluster(t, func(t *testing.T, f *fixture) {
		f.start(&Config{DeadLetterTopic: "dead"})
		stopped := Write{Cause: errBad, Records: func(context.Context) []*kgo.Record { return []*kgo.Record{failed("stopped")} }, Sleep: func(time.Duration) bool { return false }}
		if err := f.DeadLetter(t.Context(), stopped, 1, 1); !errors.Is(err, ErrInterrupted) {
			t.Errorf("got %v, want ErrInterrupted", err)
		}
		time.AfterFunc(8*time.Second, func() { f.create(nil, 1, "dead") })
		f.mustWrite("dead", failed("1"), failed("2"))
		f.wantValues("dead", "1", "2")
	})
}

func TestWritesIgnoreTheProducerOptionsForOutput(t *testing.T) {
	for name, opts := range map[string][]kgo.Opt{
		"default topic":   {kgo.DefaultProduceTopic("results"), kgo.DefaultProduceTopicAlways()},
		"manual flushing": {kgo.ManualFlushing()},
		"no acks":         {kgo.RequiredAcks(kgo.NoAck()), kgo.DisableIdempotentWrite(), kgo.MaxProduceRequestsInflightPerBroker(5)},
		"leader ack":      {kgo.RequiredAcks(kgo.LeaderAck()), kgo.DisableIdempotentWrite()},
		"small buffer":    {kgo.MaxBufferedBytes(10), kgo.ProducerLinger(time.Minute)},
	} {
		runOnCluster(t, name, func(t *testing.T, f *fixture) {
			f.create(nil, 1, "t", "dead", "results")
			weak := f.kafka.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.Produce}, Observe: true, When: func(req kmsg.Request) bool { return req.(*kmsg.ProduceRequest).Acks != -1 }})
			f.start(twoDelays(), opts...)
			f.mustWrite(first, failed("1"))
			f.mustWrite("dead", failed("2"), failed("3"))
			f.wantValues(first, "1")
			f.wantValues("dead", "2", "3")
			f.wantValues("results")
			if weak.Hits() > 0 {
				t.Error("got a produce request without acks=all, want none")
			}
		})
	}
}

func TestTheClientsPartitionerSeesTheOriginalPartition(t *testing.T) {
	onCluster(t, func(t *testing.T, f *fixture) {
		f.create(nil, 4, "t")
		f.create(nil, 3, "dead")
		f.start(twoDelays(), kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerBatchMaxBytes(1000))
		for p, size := range []int{1, 1, 2000, 1} { // one is too large for a batch of the client
			r := &kgo.Record{Topic: "t", Partition: int32(p), Value: bytes.Repeat(fmt.Append(nil, p), size)}
			f.mustWrite(first, r)
			r = retried(r, f.cfg.Lookup(first), 0)
			f.mustWrite(second, r)
			f.mustWrite("dead", r)
		}
		for topic, want := range map[string]string{first: "0>0 1>1 2>2 3>3", second: "0>0 1>1 2>2 3>3", "dead": "0>0 1>1 2>2 3>0"} {
			var got []string
			for _, r := range f.records(topic) {
				got = append(got, fmt.Sprintf("%.1s>%d", r.Value, r.Partition))
			}
			slices.Sort(got)
			wantStrings(t, "partitions in "+topic, got, strings.Fields(want)...)
		}
	})
}

func TestTheAttemptsHeaderCountsEarlierDeliveries(t *testing.T) {
	onCluster(t, func(t *testing.T, f *fixture) {
		f.create(nil, 1, "t", "dead")
		f.start(twoDelays())
		f.mustWrite("dead", retried(retried(original(), f.cfg.Lookup(first), 0), f.cfg.Lookup(second), 0))
		if got := headersOf(f.records("dead")[0]); !slices.Contains(got, memberbytes.LetterAttempts+"=8") {
			t.Errorf("got the headers %q, want 3 + 3 + 2 attempts", got)
		}
	})
}

// zstd is left to the integration tests: kgo's decoder crashes if it is finalized outside its synctest bubble.
func TestARecordThatItsSourceAcceptedIsWrittenWithTheHeadersThatFit(t *testing.T) {
	const limit = 20_000
	noise := make([]byte, 50_000)
	_, _ = rand.NewChaCha8([32]byte{}).Read(noise)
	text := slices.Clone(noise) // of four letters, which snappy compresses far worse than gzip does
	for i := range text {
		text[i] = 'a' + text[i]%4
	}
	cause := fmt.Errorf("%x", noise[limit:limit+500])
	for name, c := range map[string]struct {
		topic   string
		value   []byte
		headers int // in addition to the record's own
		hasText bool
	}{
		"retry, only with gzip":       {first, text, 9, true},
		"retry, no error text":        {first, noise[:limit-375], 9, false},
		"dead letter, only with gzip": {"dead", text, 7, true},
		"dead letter, no error text":  {"dead", noise[:limit-500], 7, false},
		"dead letter, no headers":     {"dead", noise[:limit-90], 0, false},
	} {
		runOnCluster(t, name, func(t *testing.T, f *fixture) {
			f.create(map[string]string{"max.message.bytes": fmt.Sprint(limit)}, 1, "t", first, "dead")
			f.start(twoDelays())
			r := original()
			r.Value = c.value
			if err := f.writeTo(t.Context(), c.topic, cause, r); err != nil {
				t.Fatalf("got %v, want nil", err)
			}
			all := f.records(c.topic)
			if len(all) != 1 || !bytes.Equal(all[0].Value, c.value) {
				t.Fatalf("got %d records, want one with the original value", len(all))
			}
			got := headersOf(all[0])
			if len(got) != 1+c.headers || got[0] != "own=1" || strings.Contains(fmt.Sprint(got), cause.Error()) != c.hasText {
				t.Errorf("got the headers %q, want its own and %d more, with the error text: %t", got, c.headers, c.hasText)
			}
			f.wantWarning("without dead-letter headers", c.headers == 0)
		})
	}
}

func TestAWriteReachesARecreatedTopic(t *testing.T) {
	for name, c := range map[string]struct {
		topic    string
		recreate bool
	}{
		"dead-letter topic":             {"dead", true},
		"retry topic":                   {first, true},
		"retry topic that is only gone": {first, false},
	} {
		runOnCluster(t, name, func(t *testing.T, f *fixture) {
			f.create(nil, 1, "t", "dead")
			f.start(twoDelays())
			f.mustWrite(c.topic, failed("before"))
			f.delete(c.topic)
			if c.recreate {
				f.create(nil, 2, c.topic)
			}
			began := time.Now()
			f.mustWrite(c.topic, failed("after"))
			if took := time.Since(began); took > 8*time.Second {
				t.Errorf("the write took %s, want at most 8s", took)
			}
			f.wantValues(c.topic, "after")
		})
	}
}

func TestWritesDoNotWaitForARetryTopicThatCannotBeCreated(t *testing.T) {
	onCluster(t, func(t *testing.T, f *fixture) {
		f.create(nil, 1, "t", "dead")
		f.start(twoDelays())
		f.mustWrite(first, failed("before"))
		f.fail(kmsg.CreateTopics, kerr.TopicAuthorizationFailed, -1)
		f.delete(first)
		began := time.Now()
		for range 20 {
			if err := f.writeTo(t.Context(), first, errBad, failed("x")); !errors.Is(err, kerr.UnknownTopicOrPartition) {
				t.Fatalf("got %v, want UNKNOWN_TOPIC_OR_PARTITION", err)
			}
		}
		if took := time.Since(began); took >= 10*time.Second {
			t.Errorf("20 writes took %s, want less than 10s", took)
		}
		f.wantReports("cannot be created")
	})
}
