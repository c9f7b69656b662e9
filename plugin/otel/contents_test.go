package otel_test

import (
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"go.opentelemetry.io/otel/sdk/metric/metricdata"

	"github.com/groupkit/groupkit/member"
	"github.com/groupkit/groupkit/member/membertest"
	"github.com/groupkit/groupkit/plugin/otel"
)

const marker = "s3cr3t"

func markedRecord(topic string) *kgo.Record {
	return &kgo.Record{Topic: topic, Key: []byte(marker), Value: []byte(marker), Headers: []kgo.RecordHeader{
		{Key: marker, Value: []byte(marker)},
		{Key: "baggage", Value: []byte("user=" + marker)},
		{Key: "traceparent", Value: []byte(marker)},
	}}
}

// failSome ends the records at some offsets in each way that a member reports.
func failSome(ctx context.Context, r *kgo.Record) error {
	switch r.Offset {
	case 1:
		return errBad
	case 2:
		return member.Permanent(errBad)
	case 3:
		panic("bad order")
	case 4:
		time.Sleep(15 * time.Second) // a stall
	}
	return ctx.Err()
}

// A transcript collects text from several goroutines.
type transcript struct {
	mu   sync.Mutex
	text strings.Builder
}

func (t *transcript) Write(p []byte) (int, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.text.Write(p)
}

// This is the promise of SECURITY.md. TestMetricsHaveNoRecordContents checks plugin/prom.
func TestNoOutputHasRecordContents(t *testing.T) {
	decide := func(d member.Decision) func(context.Context, member.Failure) member.Decision {
		return func(context.Context, member.Failure) member.Decision { return d }
	}
	configs := map[string]member.Config{
		"blocked":        {},
		"skip":           {OnFailure: decide(member.Skip)},
		"dead letters":   {OnFailure: decide(member.DeadLetter), DeadLetterTopic: "dead"},
		"retry topics":   {OnFailure: decide(member.DeadLetter), DeadLetterTopic: "dead", RetryDelays: []time.Duration{time.Second}},
		"by key":         {OnFailure: decide(member.DeadLetter), DeadLetterTopic: "dead", Order: member.ByKey},
		"stop partition": {OnFailure: decide(member.StopPartition)},
		"stop member":    {OnFailure: decide(member.StopMember)},
	}
	for name, config := range configs {
		for _, style := range []string{"each", "batch"} {
			t.Run(name+", "+style, func(t *testing.T) {
				test(t, nil, func(t *testing.T, l *lab) {
					for kind, text := range l.outputs(config, style) {
						if !strings.Contains(text, "orders") {
							t.Errorf("the %s do not name the topic, want some output: %s", kind, text)
						}
						if at := strings.Index(text, marker); at >= 0 {
							t.Errorf("the %s contain a part of a record, want none: …%s", kind, text[max(0, at-200):at+len(marker)])
						}
					}
				})
			})
		}
	}
}

// outputs runs a member on marked records for a minute, and returns all that it has reported, by kind.
func (l *lab) outputs(config member.Config, style string) map[string]string {
	for range 8 {
		l.ProduceRecords(markedRecord("orders"))
	}
	var logs, reports transcript
	config.Attempts, config.StallTimeout = 2, 10*time.Second
	config.Logger = slog.New(slog.NewTextHandler(&logs, &slog.HandlerOptions{Level: slog.LevelDebug}))
	config.OnEvent = func(e member.Event) { fmt.Fprintf(&reports, "%v %#v %v\n", e, e, e.Err) }

	var m *membertest.Member
	started := make(chan struct{})
	handle := func(ctx context.Context, r *kgo.Record) error {
		<-started
		if err := failSome(ctx, r); err != nil {
			return err
		}
		return m.Produce(ctx, markedRecord("invoices"))
	}
	handler := member.Each(handle)
	if style == "batch" {
		handler = func(ctx context.Context, records []*kgo.Record) error {
			for _, r := range records {
				if err := handle(ctx, r); err != nil {
					return err
				}
			}
			return nil
		}
	}
	m = l.handle(config, handler)
	close(started)
	if _, err := otel.Watch(m.Member, l.options()...); err != nil {
		l.t.Fatal(err)
	}
	for range 12 {
		time.Sleep(5 * time.Second)
		fmt.Fprintf(&reports, "%+v %+v\n", m.Health(), m.Partitions())
	}
	var metrics metricdata.ResourceMetrics
	if err := l.reader.Collect(l.t.Context(), &metrics); err != nil {
		l.t.Fatal(err)
	}
	fmt.Fprintln(&reports, m.Stop())
	return map[string]string{
		"logs":                        logs.text.String(),
		"events, statuses and errors": reports.text.String(),
		"spans":                       l.encode(l.exporter.GetSpans()),
		"metrics":                     l.encode(metrics),
	}
}

func (l *lab) encode(value any) string {
	text, err := json.Marshal(value)
	if err != nil {
		l.t.Fatal(err)
	}
	return string(text)
}
