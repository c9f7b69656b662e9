package features

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/inspect"
	"github.com/groupkit/groupkit/integration/cluster"
	"github.com/groupkit/groupkit/integration/internal/harness"
	"github.com/groupkit/groupkit/member"
)

// A team is the candidates of an election, or the members of a group.
type team struct {
	t          *testing.T
	name       string // of the election or group
	ledger     *harness.Ledger
	candidates []*elector
	members    []*hooked
}

// teamSize is also the number of partitions of a group.
const teamSize = 3

// lead returns a Lead function that writes to the ledger until its term ends.
func (m *team) lead(process int) func(context.Context, member.Term) error {
	return func(ctx context.Context, term member.Term) error {
		for {
			e := harness.Entry{Kind: harness.Acted, Process: process, At: harness.Clock(), Member: term.Member, Fence: term.FencingToken().Number}
			if ctx.Err() != nil {
				e.Kind = harness.TermEnded
				m.ledger.Add(&e)
				return nil
			}
			m.ledger.Add(&e)
			select {
			case <-time.After(5 * time.Millisecond):
			case <-ctx.Done():
			}
		}
	}
}

func startElection(t *testing.T, c *cluster.Cluster, name string, session time.Duration) *team {
	m := &team{t: t, name: name, ledger: harness.NewLedger(t)}
	for i := range teamSize {
		m.candidates = append(m.candidates, elect(t, c, name, fmt.Sprintf("candidate-%d", i), func(cfg *member.ElectionConfig) {
			cfg.SessionTimeout, cfg.HeartbeatInterval, cfg.Lead = session, 200*time.Millisecond, m.lead(i)
		}))
	}
	return m
}

func startGroup(t *testing.T, c *cluster.Cluster, name string, session time.Duration) *team {
	m := &team{t: t, name: name, ledger: harness.NewLedger(t)}
	topic := harness.NewTopic(t, c, teamSize)
	for i := range teamSize {
		m.members = append(m.members, startHooked(t, c, name, []string{topic}, member.HooksConfig{Lead: m.lead(i)}, kgo.SessionTimeout(session)))
	}
	awaitShare(t, topic, teamSize, m.members...)
	return m
}

// leading waits until a leader acts after since, and all members agree on it.
func (m *team) leading(since int64) (first harness.Entry) {
	m.t.Helper()
	harness.Eventually(m.t, "a leader acts in "+m.name, func() (bool, string) {
		for _, e := range m.ledger.Entries() {
			if e.Kind == harness.Acted && e.At > since {
				first = e
				return true, ""
			}
		}
		return false, ""
	})
	if len(m.candidates) > 0 {
		awaitAgreement(m.t, m.candidates...)
		return first
	}
	harness.Eventually(m.t, "all members have joined "+m.name, func() (bool, string) {
		var states []member.State
		leaders := 0
		for _, k := range m.members {
			states = append(states, k.hooks.State())
			if k.hooks.Leading() {
				leaders++
			}
		}
		return leaders == 1 && !slices.ContainsFunc(states, func(s member.State) bool { return s != member.StateLeading && s != member.StateFollowing }), fmt.Sprint(states)
	})
	return first
}

// terms returns the number of terms so far.
func (m *team) terms() int { return len(harness.Terms(m.ledger.Entries())) }

// termsOutliveTheirCoordinator kills the coordinator of two elections and two groups, restarts it,
// and makes it their coordinator again. An election term with a long session survives both moves. A
// term whose session is shorter than the failover ends, and a new term follows. Terms never
// overlap.
//
// The number of terms of the group with the long session is not checked, because kgo drops its
// membership if the coordinator refuses connections for about two seconds.
func termsOutliveTheirCoordinator(t *testing.T, c *cluster.Cluster) {
	cluster.Full(t)
	client := harness.NewClient(t, c)
	admin, in := kadm.NewClient(client), inspect.New(client)
	preferred := func(partitions ...int32) {
		t.Helper()
		ctx, cancel := context.WithTimeout(t.Context(), harness.Patience)
		defer cancel()
		if _, err := admin.ElectLeaders(ctx, kadm.ElectPreferredReplica, kadm.TopicsSet{"__consumer_offsets": partitionSet(partitions)}); err != nil {
			t.Fatal(err)
		}
	}
	rows := harness.LeadersOf(t, in, "__consumer_offsets", func(rows []inspect.Partition) bool {
		return !slices.ContainsFunc(rows, func(p inspect.Partition) bool { return len(p.ISR) < 3 })
	})
	// Choose names whose offsets partitions have the same preferred leader.
	killed := rows[0].Replicas[0]
	var names []string
	var partitions []int32
	for len(names) < 4 {
		name := harness.UniqueName(t, "team")
		if p := rows[*coordinatorOf(t, in, name).Partition]; p.Replicas[0] == killed {
			names, partitions = append(names, name), append(partitions, p.Partition)
		}
	}
	coordinates := func(is bool) {
		t.Helper()
		for _, name := range names {
			harness.Eventually(t, fmt.Sprintf("broker %d coordinates %s: %t", killed, name, is), func() (bool, string) {
				row := coordinatorOf(t, in, name)
				return (*row.Coordinator == killed) == is, fmt.Sprint(*row.Coordinator)
			})
		}
	}
	preferred(partitions...)
	coordinates(true)

	const long, short = 2 * time.Minute, 2 * time.Second
	lasting := []*team{startElection(t, c, names[0], long), startGroup(t, c, names[1], long)}
	brief := []*team{startElection(t, c, names[2], short), startGroup(t, c, names[3], short)}
	all := slices.Concat(lasting, brief)
	kind := []string{"election, long session", "group, long session", "election, short session", "group, short session"}
	for _, m := range all {
		m.leading(0)
	}
	since := func(what string, from int64) {
		t.Helper()
		for i, m := range all {
			m.leading(harness.Clock())
			longest := int64(0)
			last := from
			for _, e := range m.ledger.Entries() {
				if e.Kind == harness.Acted && e.At > from {
					longest, last = max(longest, e.At-last), e.At
				}
			}
			t.Logf("%s: %s: %d terms, no leader for up to %s", what, kind[i], m.terms(), time.Duration(longest).Round(time.Millisecond))
		}
		if n := lasting[0].terms(); n != 1 {
			t.Errorf("%s: %s: got %d terms, want 1", what, kind[0], n)
		}
	}

	at := harness.Clock()
	restart := harness.Kill(t, c, killed)
	coordinates(false)
	since("coordinator killed", at)
	for i, m := range brief {
		if n := m.terms(); n < 2 {
			t.Errorf("%s: got %d terms, want at least 2", kind[2+i], n)
		}
	}
	restart()
	for _, partition := range partitions {
		harness.Eventually(t, "the restarted broker is in sync", func() (bool, string) {
			p := partitionOf(t, in, "__consumer_offsets", partition)
			return slices.Contains(p.ISR, killed), fmt.Sprint(p.ISR)
		})
	}
	at = harness.Clock()
	preferred(partitions...)
	coordinates(true)
	since("coordinator re-elected", at)
	for _, m := range all {
		m.ledger.Check(t)
	}
}

func partitionSet(partitions []int32) map[int32]struct{} {
	set := make(map[int32]struct{}, len(partitions))
	for _, p := range partitions {
		set[p] = struct{}{}
	}
	return set
}
