package prom_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/member"
	"github.com/groupkit/groupkit/member/membertest"
	"github.com/groupkit/groupkit/plugin/prom"
)

// A scene is a member of topic "t" that is about to start. A record arrives before each scrape.
type scene struct {
	*membertest.Kafka
	t       *testing.T
	cfg     member.Config
	handle  func(context.Context, *kgo.Record) error
	started func(*membertest.Member)
}

func (s *scene) produceWith(record *kgo.Record, transactional bool, opts ...kgo.Opt) *kgo.Client {
	client, err := kgo.NewClient(append(s.Client(), opts...)...)
	if err != nil {
		s.t.Fatal(err)
	}
	s.t.Cleanup(client.Close)
	if transactional {
		err = client.BeginTransaction()
	}
	if err = errors.Join(err, client.ProduceSync(s.t.Context(), record).FirstErr()); err != nil {
		s.t.Fatal(err)
	}
	return client
}

func (s *scene) openTransaction() *kgo.Client {
	s.cfg.Client = append(s.cfg.Client, kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	// A hanging transaction outlasts the brokers' default limit of 15 minutes.
	raise := kmsg.NewPtrIncrementalAlterConfigsRequest()
	raise.Resources = []kmsg.IncrementalAlterConfigsRequestResource{{
		ResourceType: kmsg.ConfigResourceTypeBroker,
		Configs:      []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: "transaction.max.timeout.ms", Value: new("3600000")}},
	}}
	if _, err := raise.RequestWith(s.t.Context(), s.produceWith(&kgo.Record{Topic: "t"}, false)); err != nil {
		s.t.Fatal(err)
	}
	return s.produceWith(&kgo.Record{Topic: "t"}, true, kgo.TransactionalID("tx"), kgo.TransactionTimeout(time.Hour))
}

func (s *scene) fail(key kmsg.Key, err *kerr.Error) {
	s.Fake().Fault(kfake.Fault{Keys: []kmsg.Key{key}, Topic: "t", Err: err, Count: -1})
}

func (s *scene) failAndDecide(decision member.Decision) {
	s.handle = func(context.Context, *kgo.Record) error { return errors.New("down") }
	s.cfg.OnFailure = func(context.Context, member.Failure) member.Decision { return decision }
}

func (s *scene) failAssignor(lasts time.Duration) {
	s.AllowFallback()
	end := time.Now().Add(lasts)
	s.cfg.Protocols = []member.Protocol{{Assignor: assign.New("ring", func(g assign.Group) (assign.Plan, error) {
		if time.Now().Before(end) {
			return assign.Plan{}, errors.New("down")
		}
		return assign.Keep(g), nil
	})}}
}

func (s *scene) failLead(lasts time.Duration) {
	end := time.Now().Add(lasts)
	s.cfg.Lead = func(ctx context.Context, _ member.Term) error {
		if !time.Now().Before(end) {
			<-ctx.Done()
		}
		return errors.New("down")
	}
}

func (s *scene) pause(backlog int) {
	s.cfg.BufferBytes = 100
	s.started = func(m *membertest.Member) {
		for !m.Pause("t", 0) {
			time.Sleep(time.Second)
		}
		s.Produce("t", "fills the buffer")
		time.Sleep(time.Second)
		s.Produce("t", make([]string, backlog)...)
	}
}

const scrapeInterval, scrapes = 30 * time.Second, 50

// record runs a scene in virtual time, and returns the scraped series.
func record(t *testing.T, prepare func(*scene)) recording {
	series := make(recording)
	membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
		kafka.CreateTopic("t", 1)
		metrics, registry := prom.New("g"), prometheus.NewPedanticRegistry()
		registry.MustRegister(metrics)
		s := &scene{Kafka: kafka, t: t, handle: func(context.Context, *kgo.Record) error { return nil }, started: func(*membertest.Member) {}}
		s.cfg = member.Config{Group: "g", Topics: []string{"t"}, HooksConfig: member.HooksConfig{OnEvent: metrics.Observe, Logger: slog.New(slog.DiscardHandler)}}
		prepare(s)
		m := kafka.Start(s.cfg, member.Each(s.handle))
		metrics.Watch(m.Member)
		s.started(m)
		for i := range scrapes {
			kafka.Produce("t", "x")
			time.Sleep(scrapeInterval)
			series.scrape(t, registry, i)
		}
	})
	return series
}

// A recording holds the values of each series, one per scrape, in promtool's notation.
type recording map[string][]string

// scrape records the values of scrape i.
func (r recording) scrape(t *testing.T, registry prometheus.Gatherer, i int) {
	families, err := registry.Gather()
	if err != nil {
		t.Fatal(err)
	}
	for _, family := range families {
		for _, metric := range family.GetMetric() {
			var labels []string
			for _, label := range metric.GetLabel() {
				labels = append(labels, fmt.Sprintf("%s=%q", label.GetName(), label.GetValue()))
			}
			name := family.GetName() + "{" + strings.Join(labels, ",") + "}"
			if r[name] == nil {
				r[name] = slices.Repeat([]string{"_"}, scrapes)
			}
			r[name][i] = fmt.Sprintf("%f", metric.GetGauge().GetValue()+metric.GetCounter().GetValue())
		}
	}
}

// wantAlerts returns a promtool test that exactly these alerts fire at any time. Each is given by its name and one more label.
func (r recording) wantAlerts(t *testing.T, label string, want []string) map[string]any {
	var input []map[string]string
	for _, name := range slices.Sorted(maps.Keys(r)) {
		input = append(input, map[string]string{"series": name, "values": strings.Join(r[name], " ")})
	}
	fired := []map[string]any{}
	for _, labels := range want {
		fired = append(fired, map[string]any{"labels": "{" + labels + "}", "value": 1})
	}
	return map[string]any{
		"name": t.Name(), "interval": scrapeInterval.String(), "input_series": input,
		"promql_expr_test": []map[string]any{{
			"expr":      fmt.Sprintf(`max by (alertname, %s) (max_over_time(ALERTS{alertstate="firing"}[1h]))`, label),
			"eval_time": ((scrapes - 1) * scrapeInterval).String(), "exp_samples": fired,
		}},
	}
}

// TestAlertsFireForStuckMembersOnly scrapes a member for 25 minutes in each situation, and has promtool
// check which alerts fired at any time.
func TestAlertsFireForStuckMembersOnly(t *testing.T) {
	const notReady, lagHigh, notHandled = `alertname="MemberNotReady"`, `alertname="MemberLagHigh"`, `alertname="MemberRecordsNotHandled"`
	blocked := func(cause member.Blocker) string {
		return fmt.Sprintf(`alertname="MemberPartitionBlocked",cause=%q`, cause)
	}
	type offsets = map[string]map[int32]kgo.Offset
	var tests []map[string]any
	for _, test := range []struct {
		name    string
		prepare func(*scene)
		want    []string
	}{
		{"healthy", func(s *scene) { s.cfg.StallTimeout = time.Minute }, nil},
		{"paused", func(s *scene) { s.cfg.StallTimeout = time.Minute; s.pause(1) }, nil},
		{"long BatchWait", func(s *scene) { s.cfg.StallTimeout, s.cfg.BatchWait = time.Minute, time.Hour }, nil},
		{"retries are not due", func(s *scene) {
			s.failAndDecide(member.Retry)
			s.cfg.StallTimeout, s.cfg.RetryDelays = time.Minute, []time.Duration{time.Hour}
			fail := s.handle
			s.handle = func(ctx context.Context, r *kgo.Record) error {
				if r.Offset == 0 { // a member that has only failed is not ready
					return nil
				}
				return fail(ctx, r)
			}
		}, nil},
		{"every first attempt fails", func(s *scene) {
			failed := int64(-1)
			s.cfg.Backoff = func(int) time.Duration { return 29 * time.Second }
			s.handle = func(_ context.Context, r *kgo.Record) error {
				if time.Sleep(400 * time.Millisecond); failed < r.Offset {
					failed = r.Offset
					return errors.New("once")
				}
				return nil
			}
			s.Produce("t", "backlog", "backlog")
		}, nil},
		{"aborted transaction", func(s *scene) {
			if err := s.openTransaction().EndTransaction(s.t.Context(), kgo.TryAbort); err != nil {
				s.t.Fatal(err)
			}
		}, nil},
		{"transaction lasts 14 minutes", func(s *scene) {
			s.cfg.StallTimeout = time.Minute
			producer := s.openTransaction()
			time.AfterFunc(14*time.Minute, func() {
				if err := producer.EndTransaction(s.t.Context(), kgo.TryCommit); err != nil {
					s.t.Error(err)
				}
			})
		}, nil},
		{"assignor fails briefly", func(s *scene) { s.failAssignor(2 * time.Minute) }, nil},
		{"Lead keeps running", func(s *scene) { s.failLead(0) }, nil},
		{"Lead fails briefly", func(s *scene) { s.failLead(2 * time.Minute) }, nil},

		{"Lead keeps failing", func(s *scene) { s.failLead(time.Hour) }, []string{`alertname="MemberLeadFailing"`}},
		{"Lead fails too rarely for its own alert", func(s *scene) {
			s.cfg.Lead = func(ctx context.Context, _ member.Term) error {
				select {
				case <-ctx.Done():
				case <-time.After(6 * time.Minute):
				}
				return errors.New("down")
			}
		}, []string{`alertname="MemberDegraded"`}},
		{"Lead hangs, and its member is elected again", func(s *scene) {
			hang := sync.OnceFunc(func() {
				eviction := s.Fake().Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.Heartbeat}, Err: kerr.UnknownMemberID, Count: -1})
				time.AfterFunc(5*time.Second, eviction.Remove)
				time.Sleep(20 * time.Minute)
			})
			s.cfg.Lead = func(context.Context, member.Term) error {
				hang()
				return member.ErrTermDone
			}
		}, []string{`alertname="MemberDegraded"`}},
		{"dead-letter topic is missing", func(s *scene) { s.cfg.DeadLetterTopic = "missing" }, []string{`alertname="MemberDegraded"`}},
		{"OrderKey keeps panicking", func(s *scene) {
			s.cfg.Order = member.ByKey
			s.cfg.OrderKey = func(*kgo.Record) []byte { panic("down") }
		}, []string{`alertname="MemberDegraded"`}},
		{"assignor keeps failing", func(s *scene) { s.failAssignor(time.Hour) }, []string{`alertname="MemberAssignorFailing"`}},
		{"Weights keeps failing with ReplanOnLoad", func(s *scene) {
			s.AllowFallback()
			s.cfg.ReplanOnLoad.Every = time.Minute
			s.cfg.Weights = func(context.Context, []assign.Topic) (map[string][]float64, error) { return nil, errors.New("down") }
		}, []string{`alertname="MemberLoadUnknown"`}},
		{"paused with a backlog", func(s *scene) { s.pause(10_000) }, []string{lagHigh}},
		{"outage", func(s *scene) { s.failAndDecide(member.Retry) }, []string{blocked(member.BlockedByFailure)}},
		{"outage with StallTimeout", func(s *scene) {
			s.failAndDecide(member.Retry)
			s.cfg.StallTimeout = 5 * time.Minute
		}, []string{blocked(member.BlockedByFailure)}},
		{"dead letter is rejected", func(s *scene) {
			s.CreateTopic("dead", 1)
			s.Fake().Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.Produce}, Topic: "dead", Err: kerr.InvalidRecord, Count: -1})
			s.cfg.DeadLetterTopic = "dead"
			s.handle = func(context.Context, *kgo.Record) error { return member.Permanent(errors.New("invalid")) }
		}, []string{blocked(member.BlockedByWrite)}},
		{"handler hangs", func(s *scene) {
			s.handle = func(ctx context.Context, _ *kgo.Record) error { <-ctx.Done(); return ctx.Err() }
		}, []string{blocked(member.BlockedByStall)}},
		{"handler hangs with StallTimeout", func(s *scene) {
			s.cfg.StallTimeout = time.Minute
			s.handle = func(ctx context.Context, _ *kgo.Record) error { <-ctx.Done(); return ctx.Err() }
		}, []string{blocked(member.BlockedByStall)}},
		{"Run has returned", func(s *scene) {
			s.failAndDecide(member.StopMember)
			s.started = func(m *membertest.Member) {
				s.Produce("t", "fails")
				if err := m.Wait(); err == nil {
					s.t.Error("got no error from Run, want the failure")
				}
			}
		}, []string{notReady}},
		{"a new member skips all records", func(s *scene) { s.failAndDecide(member.Skip) }, []string{notHandled, notReady}},
		{"fetches time out", func(s *scene) {
			s.Fake().ControlKey(int16(kmsg.Fetch), func(kmsg.Request) (kmsg.Response, error, bool) {
				s.Fake().KeepControl()
				return nil, nil, true
			})
		}, []string{blocked(member.BlockedByFetch)}},
		{"kgo stops fetching", func(s *scene) {
			s.cfg.Client = []kgo.Opt{kgo.MaxDecompressBatchBytes(2 << 20)}
			s.produceWith(&kgo.Record{Topic: "t", Value: make([]byte, 3<<20)}, false, kgo.ProducerBatchMaxBytes(8<<20), kgo.ProducerBatchCompression(kgo.GzipCompression()))
		}, []string{blocked(member.BlockedByFetch)}},
		{"transaction hangs", func(s *scene) { s.openTransaction() }, []string{blocked(member.BlockedByTransaction)}},
		{"commits fail", func(s *scene) { s.fail(kmsg.OffsetCommit, kerr.OffsetMetadataTooLarge) }, []string{blocked(member.BlockedByCommit)}},
		{"AdjustFetchOffsetsFn hangs", func(s *scene) {
			s.cfg.Client = []kgo.Opt{kgo.AdjustFetchOffsetsFn(func(ctx context.Context, at offsets) (offsets, error) { <-ctx.Done(); return at, ctx.Err() })}
		}, []string{blocked(member.BlockedByStart)}},
		{"no topic matches", func(s *scene) { s.cfg.Topics, s.cfg.Client = []string{"^none"}, []kgo.Opt{kgo.ConsumeRegex()} }, []string{notReady}},
	} {
		t.Run(test.name, func(t *testing.T) {
			tests = append(tests, record(t, test.prepare).wantAlerts(t, "cause", test.want))
		})
	}
	runPromtool(t, tests)
}

// runPromtool runs tests of alerts.yaml, which is loaded after the operator's own rule files.
func runPromtool(t *testing.T, tests []map[string]any, ownRules ...string) {
	rules, err := filepath.Abs("alerts.yaml")
	if err != nil {
		t.Fatal(err)
	}
	text, err := json.Marshal(map[string]any{"rule_files": append(ownRules, rules), "evaluation_interval": scrapeInterval.String(), "tests": tests})
	if err != nil {
		t.Fatal(err)
	}
	path := filepath.Join(t.TempDir(), "alerts_test.yaml") // JSON is YAML
	if err := os.WriteFile(path, text, 0o600); err != nil {
		t.Fatal(err)
	}
	if runtime.GOOS == "windows" {
		t.Skip("needs a POSIX shell")
	}
	out, err := exec.CommandContext(t.Context(), "../../scripts/promtool.sh", "test", "rules", path).CombinedOutput()
	if exit, ok := errors.AsType[*exec.ExitError](err); ok && exit.ExitCode() == 3 {
		t.Skipf("%s", out) // a machine without apt-get
	}
	if err != nil {
		t.Errorf("promtool: %v\n%s", err, out)
	}
}
