package features

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/groupkit/groupkit/inspect"
	"github.com/groupkit/groupkit/inspect/act"
	"github.com/groupkit/groupkit/inspect/predict"
	"github.com/groupkit/groupkit/inspect/watch"
	"github.com/groupkit/groupkit/integration/cluster"
	"github.com/groupkit/groupkit/integration/internal/harness"
)

// The facts that a watch reports, in order: the snapshot, the changes, and the stall. The fact for
// a group in the snapshot is its name.
const (
	factController = "controller"
	factPartitions = "partitions"
	factElection   = "election"
	factRebalance  = "rebalance"
	factGeneration = "generation and leader, from the log"
	factStall      = "stall"
)

var (
	groupFacts    = append(slices.Clone(securedGroups), factRebalance, factGeneration, factStall)
	snapshotFacts = append(slices.Clone(securedGroups), factController, factPartitions)
	changeFacts   = []string{factElection, factRebalance, factGeneration}
	allFacts      = slices.Concat(snapshotFacts, changeFacts, []string{factStall})
)

// hiddenFrom lists, for a user who lacks a right, the facts that the watch omits and the parts that it
// cannot observe, each with the ACL that it must name.
var hiddenFrom = map[string]struct {
	reported []string
	denied   map[string]string
}{
	"clusterDescribe":      {[]string{factController}, map[string]string{"controller": "DESCRIBE on the cluster"}},
	"topic":                {[]string{factPartitions, factElection, factStall, "workers-848", "sharers", "streamers"}, topicHidden()},
	"topic" + ofGroupsOnly: {[]string{factController, factPartitions, factElection, factStall, "workers-848", "sharers", "streamers"}, topicHidden()},
	"offsetsTopic":         {[]string{factGeneration}, map[string]string{"log": "READ on the topic __consumer_offsets"}},
	"offsetsRead":          {[]string{factGeneration}, map[string]string{"log": "READ on the topic __consumer_offsets"}},
	"group":                {groupFacts, groupsHidden()},
	noRights: {
		append([]string{factController, factPartitions, factElection}, groupFacts...),
		with(groupsHidden(), "controller", "DESCRIBE on the cluster", "topic orders", `DESCRIBE on the topic "orders"`),
	},
}

// ofGroupsOnly is the name suffix of a watch without elections.
const ofGroupsOnly = ", of groups only"

// watchers returns one watch name per user, and one for a watch that sees a topic only through its
// groups.
func watchers() []string { return append(users(), "topic"+ofGroupsOnly) }

func topicHidden() map[string]string {
	return map[string]string{
		"topic orders":      `DESCRIBE on the topic "orders"`,
		"group workers-848": `DESCRIBE on all topics of the group "workers-848"`,
		"group sharers":     `DESCRIBE on all topics of the group "sharers"`,
		"group streamers":   `DESCRIBE on all topics of the group "streamers"`,
	}
}

func groupsHidden() map[string]string {
	hidden := map[string]string{}
	for _, group := range securedGroups {
		hidden["group "+group] = fmt.Sprintf("DESCRIBE on the group %q", group)
	}
	return hidden
}

func with(all map[string]string, pairs ...string) map[string]string {
	for pair := range slices.Chunk(pairs, 2) {
		all[pair[0]] = pair[1]
	}
	return all
}

// watches holds the concurrent watches by name.
type watches map[string]*securedWatch

// A securedWatch collects what the watch of one user has reported.
type securedWatch struct {
	mu       sync.Mutex
	reported map[string]bool
	denied   map[string]string // the authorization error of each unobservable part
}

// startWatches starts all watches and waits for their snapshots.
func startWatches(t *testing.T, c *cluster.Cluster) watches {
	t.Helper()
	all := watches{}
	ctx, cancel := context.WithCancel(t.Context())
	var watching sync.WaitGroup
	t.Cleanup(func() { cancel(); watching.Wait() })
	for _, user := range watchers() {
		name, groupsOnly := strings.CutSuffix(user, ofGroupsOnly)
		in := loginAs(t, c, name)
		w := &securedWatch{reported: map[string]bool{}, denied: map[string]string{}}
		all[user] = w
		watching.Go(func() {
			what := inspect.Watched{GroupNames: securedGroups, StallAfter: time.Second}
			if !groupsOnly {
				what.Elections, what.Topics = true, []string{"orders"}
			}
			for event, err := range in.Watch(ctx, what) {
				if err != nil {
					t.Error(err)
					return
				}
				w.record(event)
			}
		})
	}
	all.await(t, snapshotFacts)
	return all
}

func (w *securedWatch) record(e watch.Event) {
	w.mu.Lock()
	defer w.mu.Unlock()
	switch {
	case e.Snapshot != nil:
		if e.Snapshot.Controller != nil {
			w.reported[factController] = true
		}
		if len(e.Snapshot.Partitions) == 2 {
			w.reported[factPartitions] = true
		}
		for _, g := range e.Snapshot.Groups {
			w.reported[g.Group] = true
		}
	case e.Leader != nil && e.Leader.Topic == "orders" && e.Leader.To != nil:
		w.reported[factElection] = true
	case e.Generation != nil && e.Generation.Group == "stuck":
		w.reported[factRebalance] = true
		if e.Generation.Source == watch.SourceLog && e.Generation.To != nil && e.Generation.ToLeader != nil {
			w.reported[factGeneration] = true
		}
	case e.Lag != nil && e.Lag.Group == "stuck" && e.Lag.Stalled:
		w.reported[factStall] = true
	case e.Sight != nil && e.Sight.Lost && e.Sight.Code == string(inspect.CodeNotAuthorized):
		w.denied[e.Sight.Part] = e.Sight.Message
	}
}

// await waits until each watch has reported those of the facts that its user may see.
func (all watches) await(t *testing.T, what []string) {
	t.Helper()
	for _, user := range watchers() {
		w := all[user]
		harness.Eventually(t, fmt.Sprintf("the watch of user %s reports %q except %q", user, what, hiddenFrom[user].reported), func() (bool, string) {
			w.mu.Lock()
			defer w.mu.Unlock()
			missing := slices.ContainsFunc(what, func(one string) bool { return !w.reported[one] && !slices.Contains(hiddenFrom[user].reported, one) })
			return !missing, fmt.Sprint(w.reported, w.denied)
		})
	}
}

// awaitChanges triggers a rebalance, and waits for it and for the election of
// electionsRequireAlter. The new member stays until t ends.
func (all watches) awaitChanges(t *testing.T, c *cluster.Cluster) {
	t.Helper()
	startStuck(t, c)
	all.await(t, changeFacts)
}

// checkAll waits for the stall, and then checks everything that was reported.
func (all watches) checkAll(t *testing.T) {
	all.await(t, allFacts)
	for _, user := range watchers() {
		w := all[user]
		harness.Eventually(t, "the watch of user "+user+" names the missing ACLs", func() (bool, string) {
			w.mu.Lock()
			defer w.mu.Unlock()
			for part, acl := range hiddenFrom[user].denied {
				if !strings.Contains(w.denied[part], acl) {
					return false, fmt.Sprintf("%s: %q, want %q", part, w.denied[part], acl)
				}
			}
			return true, ""
		})
		w.mu.Lock()
		for _, reported := range hiddenFrom[user].reported {
			if w.reported[reported] {
				t.Errorf("the watch of user %s reported the %s, want it omitted", user, reported)
			}
		}
		for _, part := range slices.Sorted(maps.Keys(w.denied)) {
			t.Logf("user %s, %s: %s", user, part, w.denied[part])
			if hiddenFrom[user].denied[part] == "" {
				t.Errorf("the watch of user %s cannot observe %s, want it to: %s", user, part, w.denied[part])
			}
		}
		w.mu.Unlock()
	}
}

// electionsRequireAlter requests an election without ALTER, and then with it.
func electionsRequireAlter(t *testing.T, c *cluster.Cluster) {
	ctx, cancel := context.WithTimeout(t.Context(), harness.Patience)
	defer cancel()
	first := predict.TopicPartition{Topic: "orders", Partition: 0}
	answer, err := act.New(loginAs(t, c, "alter").client).Elect(ctx, act.Preferred(), first)
	if p, ok := err.(inspect.Problem); !ok || p.Code != inspect.CodeNotAuthorized || !strings.Contains(p.Message, "ALTER on the cluster") {
		t.Errorf("without ALTER: got %v and %+v, want an error that names ALTER on the cluster", err, answer)
	} else {
		t.Log(err)
	}
	if len(answer.Data) != 1 || answer.Data[0].Done || answer.Data[0].Result != "CLUSTER_AUTHORIZATION_FAILED" || answer.Data[0].Predicted == nil {
		t.Errorf("without ALTER: got %+v, want one predicted election that was refused", answer.Data)
	}
	answer, err = act.New(loginAs(t, c, "full").client).Elect(ctx, act.Preferred(), first)
	if err != nil || answer.Err() != nil || len(answer.Warnings) > 0 || len(answer.Data) != 1 || !answer.Data[0].Done || *answer.Data[0].From == *answer.Data[0].To {
		t.Errorf("with all rights: got %v and %+v, want one election that changed the leader", err, answer)
	}
}
