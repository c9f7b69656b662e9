package features

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/inspect"
	"github.com/groupkit/groupkit/integration/cluster"
	"github.com/groupkit/groupkit/integration/internal/harness"
)

// groupsOfAllTypes are four groups on one topic: a classic and a KIP-848 group of two members each,
// a share group and a streams group.
type groupsOfAllTypes struct {
	topic                             string
	classic, consumer, share, streams string
	first, second                     *harness.Reader // of the classic group; the first leads
}

func startGroupsOfAllTypes(t *testing.T, c *cluster.Cluster) groupsOfAllTypes {
	t.Helper()
	g := groupsOfAllTypes{
		topic: harness.NewTopic(t, c, 4), classic: harness.UniqueName(t, "classic"), consumer: harness.UniqueName(t, "consumer"),
		share: harness.UniqueName(t, "share"), streams: harness.UniqueName(t, "streams"),
	}
	produceTo(t, c, g.topic, map[int32]int{0: 5, 1: 3})
	lazy := kgo.DisableAutoCommit()
	eager := kgo.Balancers(kgo.RangeBalancer()) // so that a join causes one generation, not two
	g.first = harness.StartReader(t, c, g.classic, g.topic, lazy, eager, kgo.ClientID("worker-a"), kgo.Rack("rack-1"))
	harness.WaitStable(t, c, g.classic, g.topic, 1, 4)
	g.second = harness.StartReader(t, c, g.classic, g.topic, lazy, eager, kgo.ClientID("worker-b"), kgo.Rack("rack-2"))
	harness.WaitStable(t, c, g.classic, g.topic, 2, 4)
	for _, rack := range []string{"rack-1", "rack-2"} {
		harness.StartReader(t, c, g.consumer, g.topic, lazy, kgo.ServerSideBalancer(), kgo.ClientID("settler"), kgo.Rack(rack))
	}
	sharer := harness.NewClient(t, c, kgo.ShareGroup(g.share), kgo.ConsumeTopics(g.topic), kgo.ClientID("picker"), kgo.Rack("rack-3"))
	polling, stop := context.WithCancel(context.Background())
	polled := make(chan struct{})
	go func() {
		defer close(polled)
		for polling.Err() == nil {
			sharer.PollFetches(polling)
		}
	}()
	t.Cleanup(func() { stop(); <-polled })
	startStreamsMember(t, c, g.streams, g.topic)
	members := map[string]int{g.classic: 2, g.consumer: 2, g.share: 1, g.streams: 1}
	harness.Eventually(t, "groups of all types are stable", func() (bool, string) {
		for group, want := range members {
			rows, seen := groupsIfAny(t, c, group)
			if len(rows) != 1 || *rows[0].State != "Stable" || len(rows[0].Members) != want {
				return false, seen
			}
			total := 0
			for _, m := range rows[0].Members {
				for _, tp := range m.Assigned {
					total += len(tp.Partitions)
				}
			}
			if total != 4 {
				return false, seen
			}
		}
		return true, ""
	})
	return g
}

// The test compares the list and the descriptions with the members' own state and with kadm.
func TestGroupctlShowsGroupsOfAllTypesInFull(t *testing.T) {
	t.Parallel()
	c := cluster.Shared(t)
	ctl := harness.BuildGroupctl(t, c)
	g := startGroupsOfAllTypes(t, c)
	types := map[string]string{g.classic: "classic", g.consumer: "consumer", g.share: "share", g.streams: "streams"}

	// Other tests delete groups concurrently, which makes a response partial.
	harness.Eventually(t, "all groups are listed with their types", func() (bool, string) {
		out, err := ctl.Try(t, "group", "list", "--lag")
		found := map[string]string{}
		for line := range strings.Lines(out) {
			if cells := strings.Fields(line); len(cells) > 2 && types[cells[0]] != "" && cells[2] == "Stable" {
				found[cells[0]] = cells[1]
			}
		}
		return err == nil && maps.Equal(found, types), out
	})
	harness.Eventually(t, "the groups are filtered by type and state", func() (bool, string) {
		out, err := exec.CommandContext(t.Context(), ctl.Path, "-b", strings.Join(c.Seeds(), ","), "-o", "json", "group", "list", "--type", "share,streams", "--state", "stable").Output()
		var listed struct{ Data []inspect.Group }
		if err := errors.Join(err, json.Unmarshal(out, &listed)); err != nil {
			return false, err.Error()
		}
		found := map[string]string{}
		for _, row := range listed.Data {
			if *row.Type != "share" && *row.Type != "streams" {
				t.Errorf("got %+v, want only share and streams groups", row)
			}
			if types[row.Group] != "" && *row.State == "Stable" { // the groups of other tests may have changed state
				found[row.Group] = *row.Type
			}
		}
		return maps.Equal(found, map[string]string{g.share: "share", g.streams: "streams"}), fmt.Sprint(found)
	})

	commitAsMember(t, g.first.Client, g.first.Client, g.topic, g.classic, map[int32]int64{0: 2, 1: 3})
	for group, kind := range types {
		var fields map[string]any
		// Reading the offsets log can time out on a busy machine.
		harness.Eventually(t, "the "+kind+" group is described in full", func() (bool, string) {
			fields = groupctlFields(t, ctl, group)
			for _, name := range []string{"type", "state", "since", "lag", "coordinator"} {
				if fields[name] == nil {
					return false, fmt.Sprintf("no %s: %v", name, fields)
				}
			}
			return true, ""
		})
		if fields["type"] != kind || (fields["leader"] != nil) != (kind == "classic") || (fields["epoch"] != nil) == (kind == "classic") {
			t.Errorf("%s group: got %v, want its type, and a leader if it is classic or else an epoch", kind, fields)
		}
		for _, m := range fields["members"].([]any) {
			member := m.(map[string]any)
			for _, name := range []string{"rack", "leader", "owned", "target", "lag"} {
				if _, ok := member[name]; !ok {
					t.Errorf("missing field %s in a member of the %s group: %v", name, kind, member)
				}
			}
			rack, _ := member["rack"].(string)
			if !strings.HasPrefix(rack, "rack-") || member["assigned"] == nil || kind == "consumer" && member["target"] == nil {
				t.Errorf("member of the %s group: got %v, want a rack and an assignment", kind, member)
			}
		}
	}

	described, _ := ctl.Describe(t, g.classic)
	leader, generation := g.first.AwaitMembership(t, g.second)
	if described.Leader == nil || *described.Leader != leader || *described.Generation != generation || *described.Assignor != "range" {
		t.Errorf("got %+v, want leader %s and generation %d", described, leader, generation)
	}
	lags, err := kadm.NewClient(harness.NewClient(t, c)).Lag(t.Context(), g.classic)
	if err != nil {
		t.Fatal(err)
	}
	want, members := int64(0), int64(0)
	for _, p := range lags[g.classic].Lag[g.topic] {
		if p.Commit.At >= 0 {
			want += p.Lag
		}
	}
	for _, m := range described.Members {
		if m.Lag != nil {
			members += *m.Lag
		}
		if (m.ClientID == "worker-a") != *m.Leader || m.Rack == nil || (*m.Rack == "rack-1") != (m.ClientID == "worker-a") {
			t.Errorf("got %+v, want worker-a in rack-1 as the only leader", m)
		}
	}
	if described.Lag.Records != want || members != want || want != 3 || described.Lag.Uncommitted != 2 {
		t.Errorf("got group lag %d, member lag %d and kadm's %d; want 3 each and 2 uncommitted partitions: %+v", described.Lag.Records, members, want, described.Lag)
	}
	fitsATerminal(t, ctl, g, leader)
}

// commitAsMember commits through client, with the member ID and generation of a classic member.
func commitAsMember(t *testing.T, client, member *kgo.Client, topic, group string, offsets map[int32]int64) {
	t.Helper()
	harness.Eventually(t, "the member commits", func() (bool, string) {
		req := kmsg.NewPtrOffsetCommitRequest()
		req.Group = group
		req.MemberID, req.Generation = member.GroupMetadata()
		rt := kmsg.NewOffsetCommitRequestTopic()
		rt.Topic = topic
		if metadata, err := kadm.NewClient(client).Metadata(t.Context(), topic); err == nil {
			rt.TopicID = metadata.Topics[topic].ID
		}
		for p, at := range offsets {
			rp := kmsg.NewOffsetCommitRequestTopicPartition()
			rp.Partition, rp.Offset = p, at
			rt.Partitions = append(rt.Partitions, rp)
		}
		req.Topics = append(req.Topics, rt)
		resp, err := req.RequestWith(t.Context(), client)
		if err != nil {
			return false, err.Error()
		}
		for _, p := range resp.Topics[0].Partitions {
			if p.ErrorCode != 0 {
				return false, fmt.Sprintf("error %d", p.ErrorCode)
			}
		}
		return true, ""
	})
}

// groupctlFields returns the JSON description of a group.
func groupctlFields(t *testing.T, g harness.Groupctl, group string) map[string]any {
	t.Helper()
	var rows []map[string]any
	g.Run(t, 0, &rows, "group", "describe", group)
	if len(rows) != 1 {
		t.Fatalf("got %v, want one group", rows)
	}
	return rows[0]
}

// fitsATerminal checks the tables: the leader is marked, member IDs are shortened, and only names
// make a line wide.
func fitsATerminal(t *testing.T, g harness.Groupctl, of groupsOfAllTypes, leader string) {
	t.Helper()
	out, err := g.Try(t, "group", "describe", of.classic)
	if err != nil {
		t.Fatal(err, out)
	}
	short := leader[:len("worker-a-12345678")]
	if strings.Contains(out, leader) || !strings.Contains(out, short+"  yes    ") || slices.Contains(strings.Fields(out), "LOST") {
		t.Errorf("want the leader %s shortened and marked, and no LOST column; got:\n%s", leader, out)
	}
	for line := range strings.Lines(strings.NewReplacer(of.classic, "group", of.topic, "topic").Replace(out)) {
		if len(strings.TrimRight(line, " \n")) > 100+len(of.classic) {
			t.Errorf("got a line of %d bytes, want it to fit a terminal: %s", len(line), line)
		}
	}
	wide, err := g.Try(t, "-o", "wide", "group", "describe", of.classic)
	if err != nil || !strings.Contains(wide, leader) || !strings.Contains(wide, "OFFSETS-PARTITION") || !slices.Contains(strings.Fields(wide), "LOST") {
		t.Errorf("-o wide: want the full leader ID and the extra columns; got error %v and:\n%s", err, wide)
	}
}

// The test compares the history of groups with the members' own state.
func TestGroupctlDumpsTheHistoryOfGroups(t *testing.T) {
	t.Parallel()
	c := cluster.Shared(t)
	ctl := harness.BuildGroupctl(t, c)
	g := startGroupsOfAllTypes(t, c)
	leader, last := g.first.AwaitMembership(t, g.second)
	other, _ := g.second.AwaitMembership(t)
	commitAsMember(t, g.second.Client, g.second.Client, g.topic, g.classic, map[int32]int64{1: 3})

	history := func(group string) (inspect.OffsetsHistory, map[inspect.LogKind]int) {
		t.Helper()
		var h inspect.OffsetsHistory
		if a := ctl.Run(t, 0, &h, "offsets", "dump", group, "--limit", "0"); a.Schema != "groupctl/v1/offsets-dump" || len(a.Errors) > 0 {
			t.Errorf("got %+v, want the offsets-dump schema and no errors", a)
		}
		kinds := map[inspect.LogKind]int{}
		for i, e := range h.Entries {
			kinds[e.Kind]++
			if i > 0 && e.Offset <= h.Entries[i-1].Offset {
				t.Errorf("got %+v after %+v, want increasing offsets", e, h.Entries[i-1])
			}
		}
		return h, kinds
	}
	h, _ := history(g.classic)
	var generations []*inspect.LoggedGeneration
	var commit *inspect.LoggedCommit
	for _, e := range h.Entries {
		if e.Generation != nil {
			generations = append(generations, e.Generation)
		}
		if e.Commit != nil {
			commit = e.Commit
		}
	}
	now := generations[len(generations)-1]
	ids := []string{}
	for _, m := range now.Members {
		ids = append(ids, m.ID)
	}
	if now.Generation != last || now.Leader == nil || *now.Leader != leader || !slices.Contains(ids, leader) || !slices.Contains(ids, other) || len(ids) != 2 {
		t.Errorf("got the last generation %+v, want %d with %s and %s", now, last, leader, other)
	}
	joined := 0
	for i, generation := range generations {
		if i > 0 && generation.Generation < generations[i-1].Generation {
			t.Errorf("got %+v after %+v, want generations in order", generation, generations[i-1])
		}
		if slices.Contains(generation.Joined, other) {
			joined++
		}
	}
	if joined != 1 || commit == nil || commit.Topic != g.topic || commit.Partition != 1 || commit.Offset == nil || *commit.Offset != 3 {
		t.Errorf("got %d joins of the second member and the commit %+v, want 1 and offset 3 of partition 1", joined, commit)
	}
	for group, want := range map[string][]inspect.LogKind{
		g.consumer: {inspect.LogEpoch, inspect.LogMember, inspect.LogTargetEpoch, inspect.LogTarget, inspect.LogCurrent},
		g.share:    {inspect.LogEpoch, inspect.LogMember, inspect.LogTargetEpoch, inspect.LogTarget, inspect.LogCurrent, inspect.LogShareState},
		g.streams:  {inspect.LogEpoch, inspect.LogMember, inspect.LogTargetEpoch, inspect.LogTarget, inspect.LogCurrent, inspect.LogTopology},
	} {
		harness.Eventually(t, "the history is complete for "+group, func() (bool, string) {
			_, kinds := history(group)
			return !slices.ContainsFunc(want, func(kind inspect.LogKind) bool { return kinds[kind] == 0 }), fmt.Sprint(kinds)
		})
	}

	out, err := ctl.Try(t, "offsets", "dump", g.classic, "--kind", "generation")
	if err != nil || !strings.Contains(out, fmt.Sprintf("generation  %d, 2 members, led by %s with range", last, leader[:len("worker-a-12345678")])) {
		t.Errorf("%v, want generation %d of %s in\n%s", err, last, leader, out)
	}
	ctl.Run(t, 3, nil, "offsets", "dump", harness.UniqueName(t, "missing"))
}

// The test compares the coordinators with kadm's FindCoordinator results.
func TestGroupctlNamesTheCoordinatorsOfTransactionsAndShares(t *testing.T) {
	t.Parallel()
	c := cluster.Shared(t)
	ctl := harness.BuildGroupctl(t, c)
	topic, id, group := harness.NewTopic(t, c, 2), harness.UniqueName(t, "transaction"), harness.UniqueName(t, "group")
	admin := kadm.NewClient(harness.NewClient(t, c))
	var topicID kadm.TopicID
	harness.Eventually(t, "the topic has an id", func() (bool, string) {
		metadata, err := admin.Metadata(t.Context(), topic)
		topicID = metadata.Topics[topic].ID
		return topicID != kadm.TopicID{}, fmt.Sprint(err)
	})
	key := fmt.Sprintf("%s:%s:1", group, base64.RawURLEncoding.EncodeToString(topicID[:]))
	for _, test := range []struct {
		flag, name, kind string
		ask              func(context.Context, ...string) kadm.FindCoordinatorResponses
		want             string
	}{
		{"--transactional-id", id, "transaction", admin.FindTxnCoordinators, id},
		{"--share", key, "share", admin.FindShareCoordinators, key},
		{"--share", group + ":" + topic + ":1", "share", admin.FindShareCoordinators, key},
	} {
		harness.Eventually(t, test.flag+" "+test.name+" has the coordinator that FindCoordinator returns", func() (bool, string) {
			named := test.ask(t.Context(), test.want)[test.want]
			if named.Err != nil {
				return false, named.Err.Error() // its partition is loading
			}
			var rows []inspect.Coordinator
			if _, err := ctl.TryJSON(t, 0, &rows, "group", "coordinator", "--create-internal-topic", test.flag, test.name); err != nil {
				return false, err.Error()
			}
			return len(rows) == 1 && rows[0].Name == test.want && rows[0].Kind == test.kind && rows[0].Coordinator != nil && *rows[0].Coordinator == named.NodeID &&
				rows[0].Agrees != nil && *rows[0].Agrees, fmt.Sprintf("%+v, named %+v", rows, named)
		})
	}
	harness.Eventually(t, "the table shows the key", func() (bool, string) { // not every broker may know the new topic yet
		out, err := ctl.Try(t, "group", "coordinator", "--share", key)
		return err == nil && strings.HasPrefix(out, "SHARE-KEY") && strings.Contains(out, key), fmt.Sprintf("%v: %s", err, out)
	})
}
