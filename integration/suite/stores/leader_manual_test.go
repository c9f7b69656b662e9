package stores

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"text/template"

	"github.com/groupkit/groupkit/integration/cluster"
	"github.com/groupkit/groupkit/integration/internal/harness"
)

// A release selects the samples that testdata/report.go.tmpl runs.
type release string

const (
	withClaim    release = "claim" // under Lead
	inBetween    release = "between"
	withElect    release = "elect"
	withStepDown release = "step-down"
	withSchedule release = "schedule"
	withSkipping release = "skipping" // a schedule that skips missed ticks
	withTasks    release = "tasks"
)

// TestLeaderManual runs the samples of the pages on Lead and Elect, and follows their steps.
func TestLeaderManual(t *testing.T) {
	program := writeProgram(t, "report.go") // before the skip, so that CI notices a missing sample
	cluster.Full(t)
	t.Parallel()
	l := newLab(t, ".", program)
	for name, test := range map[string]func(*service){
		"from Lead to Elect and back":       moveToElectAndBack,
		"from Lead to Elect directly":       moveToElectDirectly,
		"a blocked run fails":               blockReport,
		"a failing candidate steps down":    stepDown,
		"priorities after database outages": restorePriority,
		"an operator evicts a bad leader":   evictLeader,
		"a static leader must be evicted":   evictStaticLeader,
		"a schedule runs each tick once":    keepSchedule,
		"a schedule skips missed ticks":     skipMissedTicks,
		"tasks move without an overlap":     moveTasks,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			test(&service{
				t: t, lab: l, db: l.newSchema(t, manualSample(t, "CREATE TABLE fences")+recordWrites),
				group: harness.UniqueName(t, "group"), topic: harness.NewTopic(t, l.kafka, 1),
			})
		})
	}
}

func moveToElectAndBack(s *service) {
	running := []*child{s.start(withClaim), s.start(withClaim), s.start(withClaim)}
	for _, next := range []release{inBetween, withElect, inBetween, withClaim} {
		for i := range running {
			running[i] = s.deploy(next, running[i])[0]
			s.awaitReport(running...)
		}
	}
	s.wantOverlap(false)
}

func moveToElectDirectly(s *service) {
	old := s.start(withClaim)
	s.awaitReport(old)
	canary := s.start(withElect)
	s.awaitReport(canary)
	s.awaitReport(old)
	s.wantOverlap(true)
	terminate(s.t, canary)
	s.awaitReport(old)
}

func blockReport(s *service) {
	leader := s.start(withClaim)
	s.db.whileLocked("reports", func() { leader.awaitOutput(s.t, "lock timeout") })
	s.awaitReport(leader)
}

func stepDown(s *service) {
	failing := s.startFailing(withStepDown)
	healthy := s.start(withStepDown)
	s.awaitReport(healthy)
	calls := strings.Count(failing.output(s.t), " began")
	terminate(s.t, healthy)
	await(s.t, "the first process leads again", func() bool { return strings.Count(failing.output(s.t), " began") > calls })
}

// restorePriority stops a database of its own, first as for a restart, and then until the leader steps down.
func restorePriority(s *service) {
	database := startPostgres(s.t)
	s.lab = &lab{kafka: s.lab.kafka, postgres: database, binary: s.lab.binary}
	s.db = s.lab.newSchema(s.t, manualSample(s.t, "CREATE TABLE fences")+recordWrites)
	preferred := s.start(withStepDown, "-priority", "100")
	other := s.start(withStepDown, "-priority", "1")
	s.awaitReport(preferred)
	hasSteppedDown := func() bool { return strings.Contains(preferred.output(s.t), "steps down") }
	stopUntil := func(what string, condition func() bool) {
		database.stop(s.t)
		await(s.t, what, condition)
		database.start(s.t)
		s.db.pool.Reset()
	}

	stopUntil("the fourth failure, after 7 s", func() bool {
		if hasSteppedDown() {
			s.t.Fatal("the leader stepped down, want it to outlast a restart of the database")
		}
		return strings.Count(preferred.output(s.t), " ended\n") >= 4 // the log omits repeated failures
	})
	s.awaitReport(preferred)

	stopUntil("the leader steps down", hasSteppedDown)
	s.awaitReport(other)
	for _, p := range s.processes {
		p.signal(s.t, syscall.SIGUSR1) // starts the manual's timer
	}
	s.awaitReport(preferred)
	s.wantOverlap(false)
}

func evictLeader(s *service) {
	groupctl := harness.BuildGroupctl(s.t, s.lab.kafka)
	failing := s.startFailing(withClaim)
	healthy := s.start(withClaim)
	groupctl.Run(s.t, 0, nil, "group", "remove-member", s.group, "--member", s.assigned(failing, "member"), "--execute")
	s.awaitReport(healthy)
	failing.mustRun(s.t)
}

func evictStaticLeader(s *service) {
	groupctl := harness.BuildGroupctl(s.t, s.lab.kafka)
	failing := s.startFailing(withClaim, "-instance", "a")
	healthy := s.start(withClaim, "-instance", "b")
	terminate(s.t, failing)
	failing = s.startFailing(withClaim, "-instance", "a") // leads again
	groupctl.Run(s.t, 0, nil, "group", "remove-member", s.group, "--instance", "a", "--execute")
	s.awaitReport(healthy)
	failing.mustRun(s.t)
}

var codeBlock = regexp.MustCompile("(?ms)^ *```\\w+\n(.*?)^ *```$")

// manualSample returns the code block that contains a text, with the test's addresses and interval.
func manualSample(t *testing.T, text string) string {
	settings := strings.NewReplacer(`"localhost:9092"`, "*broker", `"billing-reports"`, `*group+"-election"`, "time.Minute", "time.Second/4",
		"NewTicker(time.Second)", "NewTicker(time.Second/10)", "hour'", "second'", "…", "",
		`ConsumerGroup("billing")`, "ConsumerGroup(*group)", `ConsumeTopics("orders")`, "ConsumeTopics(*topic)")
	for _, name := range []string{"leader-hook.md", "leader-election.md", "stateful.md", "own-client.md", "../concepts/guarantees.md"} {
		page, err := os.ReadFile("../../../docs/library/" + name)
		if err != nil {
			t.Fatal(err)
		}
		for _, block := range codeBlock.FindAllStringSubmatch(string(page), -1) {
			if strings.Contains(block[1], text) {
				return settings.Replace(block[1])
			}
		}
	}
	t.Fatalf("got no sample with %q in the manual, want one", text)
	return ""
}

// writeProgram fills a template in testdata with samples of the manual.
func writeProgram(t *testing.T, name string) (path string) {
	functions := template.FuncMap{
		"sample": func(text string) string { return manualSample(t, text) },
		"replace": func(pattern, with, code string) string {
			found := regexp.MustCompile(pattern)
			if !found.MatchString(code) {
				t.Fatalf("got no %q in the sample\n%s\nwant one to replace", pattern, code)
			}
			return found.ReplaceAllString(code, with)
		},
		"withUpdate": func(statement, code string) string {
			return regexp.MustCompile("UPDATE schedules[^`]*").ReplaceAllLiteralString(code, statement)
		},
	}
	program := template.Must(template.New(name + ".tmpl").Funcs(functions).ParseFiles("testdata/" + name + ".tmpl"))
	var source bytes.Buffer
	if err := program.Execute(&source, nil); err != nil {
		t.Fatal(err)
	}
	path = filepath.Join(t.TempDir(), name)
	if err := os.WriteFile(path, source.Bytes(), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

// recordWrites completes the manual's tables, and records which process wrote each report, and under which number.
const recordWrites = `CREATE TABLE orders ();
	CREATE TABLE writes (id serial, process int, token bigint);
	CREATE FUNCTION record_write() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
		INSERT INTO writes (process, token) SELECT current_setting('application_name')::int, token FROM fences;
		RETURN NULL;
	END $$;
	CREATE TRIGGER record_write AFTER INSERT ON reports EXECUTE FUNCTION record_write()`

// A service is one deployment of the manual's job.
type service struct {
	t            *testing.T
	lab          *lab
	db           *schema
	group, topic string
	processes    []*child // including those that have exited
}

// start starts a process, and waits until it has joined.
func (s *service) start(r release, flags ...string) *child {
	database := fmt.Sprint(&s.db.url, "&application_name=", len(s.processes))
	args := []string{"-broker", s.lab.kafka.Seeds()[0], "-database", database, "-group", s.group, "-topic", s.topic, "-release", string(r)}
	p := startChild(s.t, exec.Command(s.lab.binary, append(args, flags...)...))
	s.processes = append(s.processes, p)
	p.awaitOutput(s.t, joinedLine)
	return p
}

// startFailing starts a leader that cannot find its tables.
func (s *service) startFailing(r release, flags ...string) *child {
	p := s.start(r, append(flags, "-database", s.lab.postgres.url)...)
	p.awaitOutput(s.t, "lead-failed")
	return p
}

// deploy replaces processes in order. Each stops once its replacement has joined.
func (s *service) deploy(r release, old ...*child) (replacements []*child) {
	for _, p := range old {
		replacements = append(replacements, s.start(r))
		terminate(s.t, p)
	}
	return replacements
}

// assigned returns an attribute of the latest rebalance in the log of a process.
func (s *service) assigned(p *child, attribute string) string {
	lines := regexp.MustCompile(joinedLine+`.*? `+attribute+`=(\S+)`).FindAllStringSubmatch(p.output(s.t), -1)
	return lines[len(lines)-1][1]
}

// awaitReport waits for a new report by one of the processes, and returns the number under which it was written.
func (s *service) awaitReport(processes ...*child) (number int64) {
	s.t.Helper()
	var writers []int
	for _, p := range processes {
		writers = append(writers, slices.Index(s.processes, p))
	}
	last := s.db.number(`SELECT max(id) FROM writes`)
	await(s.t, fmt.Sprintf("one of %s writes a report", processes), func() bool {
		number = s.db.number(`SELECT max(token) FROM writes WHERE id > $1 AND process = ANY($2)`, last, writers)
		return number > 0
	})
	return number
}

var jobLine = regexp.MustCompile(`job \d+ (began|ended)`)

// wantOverlap checks whether the job has ever run in two processes at once.
func (s *service) wantOverlap(want bool) {
	s.t.Helper()
	var lines []string
	for _, p := range s.processes {
		lines = append(lines, jobLine.FindAllString(p.output(s.t), -1)...)
	}
	slices.Sort(lines)
	var running, overlapped bool
	for _, line := range lines {
		begins := strings.HasSuffix(line, "began")
		if running && begins {
			overlapped = true
		}
		running = begins
	}
	if overlapped != want {
		s.t.Errorf("got an overlap %t in %q, want %t", overlapped, lines, want)
	}
}
