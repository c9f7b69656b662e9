package aged

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/inspect/act"
	"github.com/groupkit/groupkit/inspect/deadletters"
	"github.com/groupkit/groupkit/inspect/predict"
	"github.com/groupkit/groupkit/integration/internal/harness"
	"github.com/groupkit/groupkit/internal/testutil/capture"
	"github.com/groupkit/groupkit/member"
)

func (a *aged) checkDeadLetters(t *testing.T) {
	for _, topic := range []string{prices, changelog} {
		log := a.logs[topic]
		for _, since := range a.times {
			flags := []string{topic, "--since", since.Format(time.RFC3339Nano)}
			want := log.committed(log.firstSince(since))
			var counts deadletters.Counts
			a.ctl.Run(t, 0, &counts, append([]string{"dead-letters", "list"}, flags...)...)
			if counts.Letters != int64(len(want)) {
				t.Errorf("%v: got %d dead letters, want %d", flags, counts.Letters, len(want))
			}
		}
		var shown struct{ Letters []struct{ Offset int64 } }
		a.ctl.Run(t, 0, &shown, "dead-letters", "show", topic, "--since", "1h", "--limit", "1")
		if want := log.records[0].Offset; len(shown.Letters) != 1 || shown.Letters[0].Offset != want {
			t.Errorf("%s: got %+v, want the record at offset %d", topic, shown, want)
		}
	}
}

// reset previews a reset of the stopped group.
func (a *aged) reset(t *testing.T, topic string, flags ...string) int64 {
	t.Helper()
	var plan act.Reset
	a.ctl.Run(t, 0, &plan, append([]string{"group", "reset", a.groups["stopped"].name, "--topic", topic}, flags...)...)
	return plan.Partitions[0].To.Offset
}

func (a *aged) checkResets(t *testing.T) {
	starts, ends := a.offsetsInKafkasTool(t, "earliest"), a.offsetsInKafkasTool(t, "latest")
	for topic, log := range a.logs {
		for _, at := range a.times {
			if got, want := a.reset(t, topic, "--to", at.Format(time.RFC3339Nano)), log.firstSince(at); got != want {
				t.Errorf("%s at %v: got the offset %d, want %d", topic, at, got, want)
			}
		}
		if got := a.reset(t, topic, "--to", "start"); got != log.start || !strings.Contains(starts, fmt.Sprintf("%s:0:%d\n", topic, got)) {
			t.Errorf("%s: got the start %d, want %d as in Kafka's tool:\n%s", topic, got, log.start, starts)
		}
		var plan act.Reset
		answer := a.ctl.Run(t, 0, &plan, "group", "reset", a.groups["stopped"].name, "--topic", topic, "--to", "end")
		row := plan.Partitions[0]
		if row.End != log.end || !strings.Contains(ends, fmt.Sprintf("%s:0:%d\n", topic, row.End)) {
			t.Errorf("%s: got the end %d, want %d as in Kafka's tool:\n%s", topic, row.End, log.end, ends)
		}
		advises := strings.Contains(fmt.Sprint(answer.Warnings), fmt.Sprintf("--to %d --topic %s:0", log.end, topic))
		if row.To.Offset != log.stable || advises != (log.stable < log.end) {
			t.Errorf("%s: got %v with %v, want the last stable offset %d, and advice only if it is not the end", topic, row.To, answer.Warnings, log.stable)
		}
	}
	if got, want := a.reset(t, prices, "--by", "10"), a.groups["stopped"].commits[prices]+10; got != want {
		t.Errorf("got a shift to %d, want %d", got, want)
	}
	if got, want := a.reset(t, events, "--from-group", a.groups["java"].name), a.groups["java"].commits[events]; got != want {
		t.Errorf("got a copy of the offset %d, want %d", got, want)
	}
}

func (a *aged) offsetsInKafkasTool(t *testing.T, which string) string {
	out, err := a.cluster.Tool(t.Context(), 1, "GetOffsetShell", "--bootstrap-server", a.cluster.InternalSeeds()[0], "--time", which)
	must(t, err)
	return out
}

// startTraffic keeps several requests in flight, so that the newest record of prices is rarely replicated.
func (a *aged) startTraffic(t *testing.T) {
	for range 3 {
		producer := harness.NewClient(t, a.cluster, kgo.ProducerLinger(0))
		repeat(t, 0, func(ctx context.Context) {
			producer.ProduceSync(ctx, &kgo.Record{Topic: prices, Key: []byte("live"), Value: []byte("live")})
		})
	}
}

func (a *aged) checkResetsUnderTraffic(t *testing.T) {
	a.startTraffic(t)
	log := a.logs[prices]
	reset := func(at time.Time) int64 {
		plan, err := act.New(a.client).PlanReset(t.Context(), a.groups["stopped"].name, act.ToTime(at), predict.TopicPartition{Topic: prices})
		if err != nil || plan.Err() != nil {
			t.Fatal(err, plan.Errors)
		}
		return plan.Data.Partitions[0].To.Offset
	}
	for range 50 {
		if got, want := reset(a.times[0]), log.records[0].Offset; got != want {
			t.Fatalf("got the offset %d for a time before all records, want %d", got, want)
		}
		if got := reset(time.Now()); got < log.end {
			t.Fatalf("got the offset %d for the present, want a live record from %d on", got, log.end)
		}
	}
}

// checkTimedStarts runs members with Lead and a custom assignor, under traffic and an open transaction.
func (a *aged) checkTimedStarts(t *testing.T) {
	a.startTraffic(t)
	for name, c := range map[string]struct {
		start   kgo.Offset
		getsAll bool
	}{
		"before":   {kgo.NewOffset().AfterMilli(a.times[0].UnixMilli()), true},
		"lookback": {kgo.LookbackOffset(time.Hour), true},
		"after":    {kgo.NewOffset().AfterMilli(a.times[len(a.times)-1].UnixMilli()), false},
	} {
		t.Run(name, func(t *testing.T) {
			group := groupIn(otherLog, harness.UniqueName(t, "timed"))
			handled := a.runLeader(t, group, c.start)
			for topic, log := range a.logs {
				var want []int64
				if c.getsAll {
					for _, r := range log.committed(0) {
						want = append(want, r.Offset)
					}
				}
				got := slices.DeleteFunc(handled[topic], func(offset int64) bool { return offset >= log.end }) // live records
				if !slices.Equal(got, want) {
					t.Errorf("%s: got %d of the old records, want %d", topic, len(got), len(want))
				}
			}
		})
	}
}

// runLeader runs a member until it has committed the old records, and returns the handled offsets by topic.
func (a *aged) runLeader(t *testing.T, group string, start kgo.Offset) map[string][]int64 {
	var token atomic.Int64
	var records capture.Events[*kgo.Record]
	oneOwner := assign.Prefer("one-owner", func(c assign.Candidate) bool { return c.Member.Leader })
	m, err := member.New(member.Config{
		Group: group, Topics: slices.Sorted(maps.Keys(a.logs)),
		Client:    []kgo.Opt{kgo.SeedBrokers(a.cluster.Seeds()...), kgo.ConsumeStartOffset(start)},
		Protocols: []member.Protocol{{Assignor: oneOwner}},
		Logger:    slog.New(slog.DiscardHandler),
		Lead: func(ctx context.Context, term member.Term) error {
			token.Store(term.FencingToken().Number)
			<-ctx.Done()
			return nil
		},
	})
	must(t, err)
	stop := run(t, func(ctx context.Context) error {
		return m.RunUntil(ctx, member.Each(func(_ context.Context, r *kgo.Record) error {
			records.Add(r)
			time.Sleep(100 * time.Microsecond)
			return nil
		}))
	})
	for topic, log := range a.logs {
		harness.Eventually(t, "the member leads, and has committed "+topic, func() (bool, string) {
			commit := commitsOf(t, a.admin, group, topic)[0].At
			return token.Load() > 0 && commit >= log.stable, fmt.Sprint(commit, m.Health())
		})
	}
	if got := a.describe(t, group); got.Leader == nil || *got.Leader != got.Members[0].ID || *got.Assignor != "one-owner" {
		t.Errorf("got %+v, want the member as the leader, with its assignor", got)
	}
	stop()
	handled := map[string][]int64{}
	for _, r := range records.All() {
		handled[r.Topic] = append(handled[r.Topic], r.Offset)
	}
	return handled
}
