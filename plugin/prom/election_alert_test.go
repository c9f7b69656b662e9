package prom_test

import (
	"context"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"strconv"
	"sync/atomic"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/member"
	"github.com/groupkit/groupkit/member/membertest"
	"github.com/groupkit/groupkit/plugin/prom"
)

// namedElection is the election in the manual's recording rule.
const namedElection = "billing-reports"

// An electionScene is a cluster whose candidates are scraped.
type electionScene struct {
	*membertest.Kafka
	t          *testing.T
	registry   *prometheus.Registry
	candidates int
}

func (s *electionScene) stand(name string, cfg member.ElectionConfig) *member.Election {
	s.candidates++
	metrics := prom.New(name)
	prometheus.WrapRegistererWith(prometheus.Labels{"instance": strconv.Itoa(s.candidates)}, s.registry).MustRegister(metrics)
	cfg.Client = s.Client()
	cfg.OnEvent = metrics.Observe
	cfg.Logger = slog.New(slog.DiscardHandler)
	election, err := member.Elect(name, cfg)
	if err != nil {
		s.t.Fatal(err)
	}
	s.t.Cleanup(func() { _ = election.Close(context.Background()) })
	time.Sleep(5 * time.Second)
	return election
}

// failOver closes the leader after a minute. Nobody leads during the gap, in which its Lead still runs.
func (s *electionScene) failOver(gap time.Duration) {
	leader := s.stand(namedElection, member.ElectionConfig{Lead: func(ctx context.Context, _ member.Term) error {
		<-ctx.Done()
		time.Sleep(gap)
		return nil
	}})
	s.stand(namedElection, member.ElectionConfig{})
	time.AfterFunc(time.Minute, func() { _ = leader.Close(context.Background()) })
}

// failEverywhere starts candidates whose Lead always fails after some time, and which step down.
func (s *electionScene) failEverywhere(candidates int, stepDownAfter int64, takes time.Duration) {
	var token, terms atomic.Int64
	cfg := member.ElectionConfig{Lead: func(_ context.Context, term member.Term) error {
		current := term.FencingToken().Number
		if token.Swap(current) != current {
			terms.Add(1)
		}
		time.Sleep(takes)
		return errors.New("no database")
	}}
	stepDownField(&cfg).SetInt(stepDownAfter)
	for range candidates {
		s.stand(namedElection, cfg)
	}
	s.t.Cleanup(func() {
		if got := terms.Load(); got < 45 || got > 55 {
			s.t.Errorf("got %d terms in %s, want about one in 30 s", got, scrapes*scrapeInterval)
		}
	})
}

// stepDownField uses reflection because these tests also run with the library version in go.mod, which may lack the field.
func stepDownField(cfg *member.ElectionConfig) reflect.Value {
	return reflect.ValueOf(cfg).Elem().FieldByName("StepDownAfter")
}

// recordElection runs a scene in virtual time, and returns the scraped series.
func recordElection(t *testing.T, prepare func(*electionScene)) recording {
	series := make(recording)
	membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
		s := &electionScene{Kafka: kafka, t: t, registry: prometheus.NewPedanticRegistry()}
		prepare(s)
		for i := range scrapes {
			time.Sleep(scrapeInterval)
			series.scrape(t, s.registry, i)
		}
	})
	return series
}

func TestAlertsReportOnlyTheFailingLeadWhileCandidatesStepDown(t *testing.T) {
	if !stepDownField(new(member.ElectionConfig)).IsValid() {
		t.Skip("this version of the library has no ElectionConfig.StepDownAfter")
	}
	leadFailing := []string{`alertname="MemberLeadFailing",group="` + namedElection + `"`}
	var tests []map[string]any
	for name, prepare := range map[string]func(*electionScene){
		"a lone candidate":           func(s *electionScene) { s.failEverywhere(1, 3, 0) },
		"three candidates":           func(s *electionScene) { s.failEverywhere(3, 3, 0) },
		"a term per scrape interval": func(s *electionScene) { s.failEverywhere(3, 1, scrapeInterval) },
	} {
		t.Run(name, func(t *testing.T) {
			tests = append(tests, recordElection(t, prepare).wantAlerts(t, "group", leadFailing))
		})
	}
	runPromtool(t, tests, writeManualsRule(t))
}

func TestAlertsFireForNamedElectionsWithoutALeader(t *testing.T) {
	noLeader := []string{`alertname="ElectionHasNoLeader",group="` + namedElection + `"`}
	var tests []map[string]any
	for _, test := range []struct {
		name    string
		prepare func(*electionScene)
		want    []string
	}{
		{"slow failover", func(s *electionScene) { s.failOver(2 * time.Minute) }, nil},
		{"the coordinator fails repeatedly", func(s *electionScene) {
			s.stand(namedElection, member.ElectionConfig{})
			for at := time.Minute; at < 20*time.Minute; at += 3 * time.Minute {
				time.AfterFunc(at, s.Refuse)
				time.AfterFunc(at+time.Minute, s.Recover)
			}
		}, nil},
		{"another group has no leader", func(s *electionScene) {
			s.stand(namedElection, member.ElectionConfig{})
			s.stand("other", member.ElectionConfig{Observer: true})
		}, nil},

		{"Lead hangs after its term", func(s *electionScene) { s.failOver(10 * time.Minute) }, noLeader},
		{"the brokers reject the candidate", func(s *electionScene) {
			s.Fake().Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.JoinGroup}, Err: kerr.GroupAuthorizationFailed, Count: -1})
			s.stand(namedElection, member.ElectionConfig{})
		}, noLeader},
		{"only another group is running", func(s *electionScene) { s.stand("other", member.ElectionConfig{}) }, noLeader},
	} {
		t.Run(test.name, func(t *testing.T) {
			tests = append(tests, recordElection(t, test.prepare).wantAlerts(t, "group", test.want))
		})
	}
	runPromtool(t, tests, writeManualsRule(t))
}

// writeManualsRule copies the manual's recording rule into a file.
func writeManualsRule(t *testing.T) (path string) {
	page, err := os.ReadFile("../../docs/library/leader-election.md")
	if err != nil {
		t.Fatal(err)
	}
	block := regexp.MustCompile("(?s)```yaml(.*?)```").FindSubmatch(page)
	if block == nil {
		t.Fatal("got no YAML in the page on elections, want its recording rule")
	}
	path = filepath.Join(t.TempDir(), "elections.yaml")
	if err := os.WriteFile(path, block[1], 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}
