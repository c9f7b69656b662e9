package prom_test

import (
	"context"
	"log/slog"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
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
			series := make(recording)
			membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
				s := &electionScene{Kafka: kafka, t: t, registry: prometheus.NewPedanticRegistry()}
				test.prepare(s)
				for i := range scrapes {
					time.Sleep(scrapeInterval)
					series.scrape(t, s.registry, i)
				}
			})
			tests = append(tests, series.wantAlerts(t, "group", test.want))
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
