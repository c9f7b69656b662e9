package stores

import (
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/groupkit/groupkit/integration/cluster"
	"github.com/groupkit/groupkit/integration/internal/harness"
)

// The releases of testdata/own_client.go.tmpl.
const (
	plainKgo     release = "plain"
	withBalancer release = "balancer"
	withHooks    release = "hooks"
)

// TestOwnClientManual rolls each sample of own-client.md into a group of plain kgo consumers, and back. The backlog of
// one partition fits into a fetch, and takes longer than the rebalance timeout.
func TestOwnClientManual(t *testing.T) {
	cluster.Full(t)
	t.Parallel()
	const backlog = 100_000
	binary := buildProgram(t, ".", writeProgram(t, "own_client.go"))
	kafka := startBroker(t)
	for _, sample := range []release{withBalancer, withHooks} {
		t.Run(string(sample), func(t *testing.T) {
			t.Parallel()
			r := &rollout{
				t: t, kafka: kafka, admin: kadm.NewClient(harness.NewClient(t, kafka)), binary: binary,
				group: harness.UniqueName(t, "group"), topic: harness.NewTopic(t, kafka, 6),
			}
			harness.Produce(t, kafka, r.topic, backlog)
			r.start(plainKgo)
			r.start(plainKgo)

			r.deploy(sample, "balanced")
			if sample == withHooks {
				await(t, "Lead runs in one process", func() bool { return r.leaders() == 1 })
			}
			r.deploy(plainKgo, "cooperative-sticky")

			during, _ := r.handled()
			for _, p := range r.running {
				p.signal(t, syscall.SIGUSR1)
			}
			await(t, "all records are handled", func() bool {
				distinct, _ := r.handled()
				return distinct == backlog
			})
			r.check()
			_, repeats := r.handled()
			t.Logf("%d of %d records during the deploys, %d repeats", during, backlog, repeats)
		})
	}
}

// A rollout is a consumer group whose processes are replaced one by one.
type rollout struct {
	t                    *testing.T
	kafka                *cluster.Cluster
	admin                *kadm.Client
	binary, group, topic string

	processes []*child // including those that have exited
	running   []groupProcess
}

type groupProcess struct {
	*child
	memberID string
}

// start starts a process, and waits until it handles records.
func (r *rollout) start(next release) {
	p := startChild(r.t, exec.Command(r.binary, "-broker", r.kafka.Seeds()[0], "-group", r.group, "-topic", r.topic, "-release", string(next)))
	r.processes = append(r.processes, p)
	await(r.t, "the new process handles a record", func() bool {
		p.mustRun(r.t)
		r.check()
		return handledLine.MatchString(p.output(r.t))
	})
	for _, m := range r.check().Members {
		isKnown := slices.ContainsFunc(r.running, func(p groupProcess) bool { return p.memberID == m.MemberID })
		if !isKnown {
			r.running = append(r.running, groupProcess{p, m.MemberID})
		}
	}
}

// deploy replaces all processes, and waits until the group uses a protocol.
func (r *rollout) deploy(next release, protocol string) {
	for _, old := range slices.Clone(r.running) {
		r.start(next)
		r.running = r.running[1:]
		terminate(r.t, old.child)
	}
	await(r.t, "the group uses "+protocol, func() bool {
		group := r.check()
		return group.State == "Stable" && group.Protocol == protocol
	})
}

var (
	handledLine = regexp.MustCompile(`handled \d+\n`)
	failureLine = regexp.MustCompile(`fetch failed.*`)
)

// check describes the group, and ends the test if a member was rejected or evicted.
func (r *rollout) check() kadm.DescribedGroup {
	for _, p := range r.processes {
		if line := failureLine.FindString(p.output(r.t)); line != "" {
			r.t.Fatalf("%s logged %q, want no error", p, line)
		}
	}
	groups, err := r.admin.DescribeGroups(r.t.Context(), r.group)
	if err != nil {
		r.t.Fatal(err)
	}
	group := groups[r.group]
	for _, p := range r.running {
		isMember := slices.ContainsFunc(group.Members, func(m kadm.DescribedGroupMember) bool { return m.MemberID == p.memberID })
		if !isMember {
			r.t.Fatalf("%s was evicted, want it to stay in the group", p)
		}
	}
	return group
}

func (r *rollout) leaders() (n int) {
	for _, p := range r.running {
		lines := jobLine.FindAllString(p.output(r.t), -1)
		if len(lines) > 0 && strings.HasSuffix(lines[len(lines)-1], "began") {
			n++
		}
	}
	return n
}

func (r *rollout) handled() (distinct, repeats int) {
	var lines []string
	for _, p := range r.processes {
		lines = append(lines, handledLine.FindAllString(p.output(r.t), -1)...)
	}
	slices.Sort(lines)
	distinct = len(slices.Compact(lines))
	return distinct, len(lines) - distinct
}
