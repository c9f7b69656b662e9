package retry

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/internal/kgox"
	"github.com/groupkit/groupkit/internal/testutil/capture"
	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
	"github.com/groupkit/groupkit/internal/xtime"
	"github.com/groupkit/groupkit/member/internal/channel"
	"github.com/groupkit/groupkit/member/internal/events"
)

// A fixture is a cluster in virtual time with a Writer.
type fixture struct {
	*Writer  // set by start
	t        *testing.T
	kafka    *kafkatest.Cluster
	reported capture.Events[events.Event]
	log      capture.Log
}

// onCluster runs a test on a cluster that has one broker, unless opts say otherwise.
func onCluster(t *testing.T, test func(*testing.T, *fixture), opts ...kfake.Opt) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		test(t, &fixture{t: t, kafka: kafkatest.NewCluster(t, append([]kfake.Opt{kfake.NumBrokers(1)}, opts...)...)})
	})
}

// runOnCluster is onCluster for a subtest.
func runOnCluster(t *testing.T, name string, test func(*testing.T, *fixture), opts ...kfake.Opt) {
	t.Run(name, func(t *testing.T) { onCluster(t, test, opts...) })
}

// start runs a Writer until the test ends, and lets it check its topics.
func (f *fixture) start(cfg *Config, opts ...kgo.Opt) {
	emitter := events.New(events.Config{Logger: slog.New(slog.DiscardHandler), OnEvent: f.reported.Add})
	client := f.kafka.NewClient(f.t, opts...)
	settings := kgox.SettingsOf(client)
	settings.Group = "g"
	cfg.Adopted = new(Adopted)
	f.Writer = NewWriter(*cfg, channel.For(client, settings), emitter, slog.New(slog.NewTextHandler(&f.log, nil)))
	var running sync.WaitGroup
	running.Go(func() { f.Run(f.t.Context()) })
	ownsAll := Consumer{Consumes: func(kgox.TopicPartition) bool { return true }, IsStateful: func() bool { return false }}
	running.Go(func() { f.AdoptOrphans(f.t.Context(), ownsAll) })
	f.t.Cleanup(running.Wait)
	time.Sleep(2 * time.Second)
}

func (f *fixture) wantWarning(text string, want bool) {
	f.t.Helper()
	if strings.Contains(f.log.String(), text) != want {
		f.t.Errorf("got the log %q, want %q in it: %t", &f.log, text, want)
	}
}

// wantReports checks that the events so far match, in order, one for each of the texts.
func (f *fixture) wantReports(want ...string) {
	f.t.Helper()
	var got []string
	for _, e := range f.reported.All() {
		got = append(got, fmt.Sprintf("%s: %v", e.Topic, e.Err))
	}
	if !slices.EqualFunc(got, want, strings.Contains) {
		f.t.Errorf("got the events %q, want %q", got, want)
	}
}

func (f *fixture) create(configs map[string]string, partitions int32, topics ...string) {
	f.t.Helper()
	for _, topic := range topics {
		if err := f.kafka.CreateTopic(topic, partitions, configs); err != nil {
			f.t.Fatal(err)
		}
	}
}

func (f *fixture) delete(topic string) {
	f.t.Helper()
	if err := f.kafka.DeleteTopic(topic); err != nil {
		f.t.Fatal(err)
	}
}

// fail makes requests fail the given number of times, or always for -1.
func (f *fixture) fail(key kmsg.Key, err *kerr.Error, times int) *kfake.FaultHandle {
	return f.kafka.Fault(kfake.Fault{Keys: []kmsg.Key{key}, Err: err, Count: times})
}

// records returns the records of a topic.
func (f *fixture) records(topic string) (all []*kgo.Record) {
	n := 0
	for _, p := range f.kafka.PartitionInfos(topic) {
		n += int(p.HighWatermark)
	}
	client := f.kafka.NewClient(f.t, kgo.ConsumeTopics(topic))
	defer client.Close()
	ctx, cancel := context.WithTimeout(f.t.Context(), time.Minute)
	defer cancel()
	for len(all) < n && ctx.Err() == nil {
		all = append(all, client.PollFetches(ctx).Records()...)
	}
	return all
}

func (f *fixture) wantValues(topic string, want ...string) {
	f.t.Helper()
	var got []string
	for _, r := range f.records(topic) {
		got = append(got, string(r.Value))
	}
	wantStrings(f.t, "records of "+topic, got, want...)
}

// writeTo writes failed records to the dead-letter topic or a retry topic.
func (f *fixture) writeTo(ctx context.Context, topic string, cause error, records ...*kgo.Record) error {
	write := Write{
		Cause:   cause,
		Records: func(context.Context) []*kgo.Record { return records },
		Sleep:   func(d time.Duration) bool { return xtime.Sleep(ctx, d) },
	}
	if topic == f.cfg.DeadLetterTopic {
		return f.DeadLetter(ctx, write, 2, 3)
	}
	return f.Retry(ctx, write, *f.cfg.Lookup(topic))
}

func (f *fixture) mustWrite(topic string, records ...*kgo.Record) {
	f.t.Helper()
	if err := f.writeTo(f.t.Context(), topic, errBad, records...); err != nil {
		f.t.Fatalf("write to %s: got %v, want nil", topic, err)
	}
}
