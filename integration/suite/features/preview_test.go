package features

import (
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/inspect"
	"github.com/groupkit/groupkit/inspect/live"
	"github.com/groupkit/groupkit/integration/cluster"
	"github.com/groupkit/groupkit/integration/internal/harness"
	"github.com/groupkit/groupkit/member"
)

// readSettled waits until a group with that many members uses the assignor, and has no moves left to make.
func readSettled(t *testing.T, in *inspect.Inspector, group string, members int, a assign.Assignor) (g assign.Group) {
	t.Helper()
	harness.Eventually(t, fmt.Sprintf("%d members have settled with %s", members, a.Name()), func() (bool, string) {
		ctx, cancel := context.WithTimeout(t.Context(), harness.Patience)
		defer cancel()
		answer, err := live.Read(ctx, in, group, live.Options{})
		if err != nil {
			return false, err.Error()
		}
		g = answer.Data.Problem
		plan, err := a.Assign(g)
		isUsed := *answer.Data.Seen.Assignor == a.Name() && len(g.Members) == members
		return err == nil && isUsed && plan.Assignment.Equal(g.Ownership()), fmt.Sprintf("%+v", g)
	})
	return g
}

func TestPreviewEqualsTheLeadersNextPlan(t *testing.T) {
	cluster.Full(t)
	t.Parallel()
	c := cluster.Shared(t)
	in := inspect.New(harness.NewClient(t, c))
	group := harness.UniqueName(t, "group")
	topics := []string{harness.NewTopic(t, c, 13), harness.NewTopic(t, c, 7)}
	rule := assign.Require("preview", func(c assign.Candidate) bool {
		needs := []bool{!c.Member.Leader, c.Member.Labels["size"] == "large", string(c.Member.Data) == "warm", true}
		return needs[c.Partition%4]
	})

	random := rand.New(rand.NewPCG(1, 2))
	running := make(map[string]*harness.Consumer) // by client ID, which begins the member ID and so breaks ties
	nameOf := func(id string) string { return strings.Split(id, "-")[0] }
	join := func() assign.Member {
		m := assign.Member{
			ID: fmt.Sprintf("m%016x", random.Uint64()), Topics: topics[:1+random.IntN(2)], Capacity: float64(1 + random.IntN(2)),
			Labels: map[string]string{"size": []string{"small", "large"}[random.IntN(2)]}, Data: []byte([]string{"cold", "warm"}[random.IntN(2)]),
		}
		running[m.ID] = harness.StartConsumer(t, c, group, topics[0], func(cfg *member.Config) {
			cfg.Topics = m.Topics
			cfg.Protocols = []member.Protocol{{Assignor: rule}}
			cfg.Traits = member.Traits{Capacity: m.Capacity, Labels: m.Labels}
			cfg.JoinData = func() []byte { return m.Data }
			cfg.Client = append(cfg.Client, kgo.ClientID(m.ID))
		})
		return m
	}
	byName := func(a assign.Assignment) assign.Assignment {
		named := make(assign.Assignment)
		for id, list := range a {
			named[nameOf(id)] = list
		}
		return named
	}

	join()
	current := readSettled(t, in, group, 1, rule)
	for change := range 50 {
		next := current.Clone()
		if len(running) < 2 || len(running) < 6 && random.IntN(2) == 0 {
			m := join()
			next.Members = append(next.Members, m)
			if len(m.Topics) > len(next.Topics) { // the group has not had this topic
				next.Topics = append(next.Topics, assign.Topic{Name: topics[1], Partitions: 7})
			}
		} else {
			name := slices.Sorted(maps.Keys(running))[random.IntN(len(running))]
			running[name].Leave(t)
			delete(running, name)
			next.Members = slices.DeleteFunc(next.Members, func(m assign.Member) bool { return nameOf(m.ID) == name })
		}
		current = readSettled(t, in, group, len(running), rule)

		isLeader := func(m assign.Member) bool { return m.Leader }
		if !slices.ContainsFunc(next.Members, isLeader) { // only the coordinator knows the successor
			successor := current.Members[slices.IndexFunc(current.Members, isLeader)]
			at := slices.IndexFunc(next.Members, func(m assign.Member) bool { return m.ID == successor.ID })
			next.Members[at].Leader = true
		}
		preview, err := rule.Assign(next)
		if got, want := byName(current.Ownership()), byName(preview.Assignment); err != nil || !got.Equal(want) {
			t.Errorf("change %d: got the assignment %v, want the preview %v (error %v)", change, got, want, err)
		}
	}
}
