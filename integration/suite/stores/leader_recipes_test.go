package stores

import (
	"fmt"
	"regexp"
	"slices"
	"syscall"

	"github.com/groupkit/groupkit/integration/internal/harness"
)

// createSchedule adds the manual's table, and one with a row for each tick that ran. It has no unique key, which
// would hide a doubled tick.
func (s *service) createSchedule() {
	s.db.exec(manualSample(s.t, "INSERT INTO schedules") + `CREATE TABLE first_tick AS SELECT due FROM schedules;
		CREATE TABLE ticks (due timestamptz, ran timestamptz DEFAULT now(), process int DEFAULT current_setting('application_name')::int)`)
}

// awaitTick waits until the process has run another tick.
func (s *service) awaitTick(p *child) {
	count := func() int64 {
		return s.db.number(`SELECT count(*) FROM ticks WHERE process = $1`, slices.Index(s.processes, p))
	}
	before := count()
	await(s.t, fmt.Sprintf("%s runs a tick", p), func() bool { return count() > before })
}

// duringTick calls f while the leader has advanced the due time, and has not committed.
func (s *service) duringTick(f func()) {
	s.db.whileLocked("ticks", func() {
		await(s.t, "a tick is in flight", func() bool {
			return s.db.number(`SELECT count(*) FROM pg_locks WHERE relation = 'ticks'::regclass AND NOT granted`) > 0
		})
		f()
	})
}

func keepSchedule(s *service) {
	s.createSchedule()
	deploy := func(p *child) { terminate(s.t, p) }
	kill := func(p *child) { p.Kill() }
	freeze := func(p *child) { p.signal(s.t, syscall.SIGSTOP) }
	inTick := func(fault func(*child)) func(*child) {
		return func(p *child) { s.duringTick(func() { fault(p) }) }
	}
	leader := s.start(withSchedule)
	s.awaitTick(leader)
	var former *child
	for _, fault := range []func(*child){deploy, kill, inTick(deploy), inTick(kill), deploy, inTick(freeze)} {
		former = leader
		leader = s.start(withSchedule)
		fault(former)
		s.awaitTick(leader)
	}
	former.signal(s.t, syscall.SIGCONT)
	former.awaitOutput(s.t, "lead-returned")
	await(s.t, "the schedule has caught up", func() bool { return s.db.number(`SELECT count(*) FROM schedules WHERE due > now()`) > 0 })

	wrong := s.db.number(`SELECT count(*) FROM (
			SELECT generate_series(first_tick.due, schedules.due - interval '1 second', '1 second') AS due FROM first_tick, schedules
		) wanted FULL JOIN (SELECT due, count(*) AS runs, min(ran) AS ran FROM ticks GROUP BY due) got USING (due)
		WHERE wanted.due IS NULL OR runs IS DISTINCT FROM 1 OR ran < due`)
	if wrong > 0 {
		s.t.Errorf("%d ticks were skipped, doubled or early, want none", wrong)
	}
	s.t.Logf("%d ticks", s.db.number(`SELECT count(*) FROM ticks`))
}

func skipMissedTicks(s *service) {
	s.createSchedule()
	s.db.exec(`UPDATE schedules SET due = due - interval '1 day'`)
	leader := s.start(withSkipping)
	s.awaitTick(leader)
	s.awaitTick(leader)
	if got := s.db.number(`SELECT count(*) FROM ticks WHERE due < (SELECT due FROM first_tick)`); got != 1 {
		s.t.Errorf("the job ran %d times for a day of missed ticks, want once", got)
	}
}

var taskLine = regexp.MustCompile(`task (\d+) \d+ (began|ended)`)

// runningTasks returns how many tasks the processes run, and fails the test if a task has ever run twice at once.
func (s *service) runningTasks(processes ...*child) int {
	var lines [][]string
	for _, p := range processes {
		lines = append(lines, taskLine.FindAllStringSubmatch(p.output(s.t), -1)...)
	}
	slices.SortFunc(lines, slices.Compare)
	running := make(map[string]bool)
	for _, line := range lines {
		switch task := line[1]; {
		case line[2] == "ended":
			delete(running, task)
		case running[task]:
			s.t.Fatalf("got %q while that task was running, want no overlap", line[0])
		default:
			running[task] = true
		}
	}
	return len(running)
}

func moveTasks(s *service) {
	const tasks = 12
	s.topic = harness.NewTopic(s.t, s.lab.kafka, tasks)
	awaitShare := func(p *child, share int) {
		await(s.t, fmt.Sprintf("%s runs %d tasks", p, share), func() bool { return s.runningTasks(p) == share })
	}
	old := s.start(withTasks)
	awaitShare(old, tasks)
	for range 2 {
		next := s.start(withTasks)
		awaitShare(next, tasks/2)
		terminate(s.t, old)
		awaitShare(next, tasks)
		old = next
	}
	if got := s.runningTasks(s.processes...); got != tasks {
		s.t.Errorf("%d tasks run, want %d", got, tasks)
	}
}
