package explain

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/inspect"
	"github.com/groupkit/groupkit/inspect/explain"
	"github.com/groupkit/groupkit/inspect/watch"
	"github.com/groupkit/groupkit/integration/cluster"
	"github.com/groupkit/groupkit/integration/internal/harness"
)

// Without READ on __consumer_offsets, a watch still reports a rebalance, and Explain still works.
func TestWatchAndExplainWithoutTheLog(t *testing.T) {
	cluster.Full(t)
	t.Parallel()
	c := cluster.Start(t, cluster.WithNodes(1),
		cluster.WithProperty("authorizer.class.name", "org.apache.kafka.metadata.authorizer.StandardAuthorizer"),
		cluster.WithProperty("allow.everyone.if.no.acl.found", "true"))
	watchAndExplainCreateNothing(t, c)
	admin, topic := kadm.NewClient(harness.NewClient(t, c)), harness.NewTopic(t, c, 4)
	for _, acl := range []*kadm.ACLBuilder{
		kadm.NewACLs().Topics("__consumer_offsets").Allow("User:ANONYMOUS").AllowHosts("*").Operations(kadm.OpDescribe).ResourcePatternType(kadm.ACLPatternLiteral),
		kadm.NewACLs().Topics("__consumer_offsets").Deny("User:ANONYMOUS").DenyHosts("*").Operations(kadm.OpRead).ResourcePatternType(kadm.ACLPatternLiteral),
	} {
		created, err := admin.CreateACLs(t.Context(), acl)
		if err != nil || len(created) == 0 || created[0].Err != nil {
			t.Fatalf("creating the ACL: %v: %+v", err, created)
		}
	}
	group := harness.UniqueName(t, "group")
	harness.StartReader(t, c, group, topic)
	w := harness.StartWatch(t, c, inspect.Watched{GroupNames: []string{group}})
	w.Await(t, "the log may not be read", func(e watch.Event) bool {
		return e.Sight != nil && e.Sight.Part == "log" && e.Sight.Code == string(inspect.CodeNotAuthorized)
	})
	w.Await(t, "the group has a member", func(e watch.Event) bool {
		has := func(g watch.Group) bool { return g.Group == group && len(g.Members) == 1 }
		return e.Snapshot != nil && slices.ContainsFunc(e.Snapshot.Groups, has) || e.Generation != nil && e.Generation.Members == 1 ||
			e.Group != nil && e.Group.Members != nil && *e.Group.Members == 1
	})
	harness.StartReader(t, c, group, topic, kgo.ClientID("second"))
	e := w.Await(t, "a member joined", func(e watch.Event) bool {
		return e.Generation != nil && slices.ContainsFunc(e.Generation.Joined, func(m watch.MemberRef) bool { return m.ClientID == "second" })
	})
	if e.Generation.Source != watch.SourcePoll || e.Generation.To != nil || e.Generation.ToLeader != nil {
		t.Errorf("got %+v, want a poll event without a generation or leader", e.Generation)
	}
	answer, err := inspect.New(harness.NewClient(t, c)).Explain(t.Context(), group, inspect.Explaining{For: 3 * time.Second})
	if err != nil || len(answer.Data.Verdicts) != 1 || len(answer.Data.Unknown) == 0 {
		t.Errorf("got %v, %+v; want one verdict and a list of unknowns", err, answer)
	}
	if len(answer.Warnings) == 0 || answer.Warnings[0].Code != inspect.CodeNotAuthorized {
		t.Errorf("got %+v, want an authorization warning", answer)
	}
	memberLogsReplaceTheOffsetsLog(t, c)
}

// memberLogsReplaceTheOffsetsLog makes a member leave repeatedly before the recording starts. Without
// the offsets log, only the members' logs show that.
func memberLogsReplaceTheOffsetsLog(t *testing.T, c *cluster.Cluster) {
	g := newExplainGroup(t, c)
	g.Start("a")
	g.AwaitMembers(1)
	for range 3 {
		flapper := g.Start("flapper")
		g.AwaitMembers(2)
		flapper.Leave()
		g.AwaitMembers(1)
	}
	args := []string{"group", "explain", g.Name, "--for", "1s"}
	for _, log := range g.Logs() {
		path := filepath.Join(t.TempDir(), "member.jsonl")
		writeLogs(t, path, log)
		args = append(args, "--events", path)
	}
	var found explain.Diagnosis
	answer := harness.BuildGroupctl(t, c).Run(t, 0, &found, args...)
	if len(found.Verdicts) == 0 {
		t.Fatalf("got %+v, want a verdict", found)
	}
	v := found.Verdicts[0]
	if v.Cause != explain.LeavesRepeatedly || v.Sure != explain.Certain || !strings.Contains(v.Says, `The client "flapper" leaves the group and comes back`) || len(v.Evidence) == 0 || len(g.Logs()) != 4 {
		t.Errorf("got %+v, want the certain verdict that flapper leaves repeatedly", found)
	}
	if len(answer.Warnings) == 0 || answer.Warnings[0].Code != inspect.CodeNotAuthorized {
		t.Errorf("got %+v, want an authorization warning", answer)
	}
}

// watchAndExplainCreateNothing inspects a group while __consumer_offsets does not exist, both with
// and without the right to see that.
func watchAndExplainCreateNothing(t *testing.T, c *cluster.Cluster) {
	harness.DeleteOffsetsTopic(t, c)
	in, admin := inspect.New(harness.NewClient(t, c)), kadm.NewClient(harness.NewClient(t, c))
	hidden := kadm.NewACLs().Topics("__consumer_offsets").Deny("User:ANONYMOUS").DenyHosts("*").Operations(kadm.OpDescribe).ResourcePatternType(kadm.ACLPatternLiteral)
	explained := func(code inspect.Code) {
		answer, err := in.Explain(t.Context(), "nobody", inspect.Explaining{For: time.Second})
		if err != nil || len(answer.Errors) != 1 || answer.Errors[0].Code != code {
			t.Errorf("want the error %s, got %v, %+v", code, err, answer)
		}
	}
	harness.StartWatch(t, c, inspect.Watched{GroupNames: []string{"nobody"}}).Await(t, "the group is absent", func(e watch.Event) bool {
		return e.Snapshot != nil && slices.Contains(e.Snapshot.Absent, "nobody")
	})
	explained(inspect.CodeGroupNotFound)
	ctl := harness.BuildGroupctl(t, c)
	dumped := func(exit int) inspect.Code {
		a := ctl.Run(t, exit, nil, "offsets", "dump", "nobody")
		if len(a.Errors) != 1 {
			t.Fatalf("got %+v, want one error", a)
		}
		return a.Errors[0].Code
	}
	if code := dumped(3); code != inspect.CodeOffsetsTopicAbsent {
		t.Errorf("without the topic: got %s, want the error that it is absent", code)
	}
	if created, err := admin.CreateACLs(t.Context(), hidden); err != nil || created[0].Err != nil {
		t.Fatalf("creating the ACL: %v: %+v", err, created)
	}
	harness.StartWatch(t, c, inspect.Watched{Elections: true, GroupNames: []string{"nobody"}}).Await(t, "the group's existence is unknown", func(e watch.Event) bool {
		return e.Sight != nil && e.Sight.Part == "group nobody" && e.Sight.Lost
	})
	explained(inspect.CodeNotAuthorized)
	if code := dumped(1); code != inspect.CodeNotAuthorized {
		t.Errorf("with the topic hidden: got %s, want an authorization error", code)
	}
	if deleted, err := admin.DeleteACLs(t.Context(), hidden); err != nil || len(deleted) != 1 || deleted[0].Err != nil {
		t.Fatalf("deleting the ACL: %v: %+v", err, deleted)
	}
	harness.Eventually(t, "the topic is no longer hidden", func() (bool, string) {
		answer, err := in.Coordinators(t.Context(), "nobody")
		if err != nil || len(answer.Errors) != 1 {
			return false, fmt.Sprintf("%v: %+v", err, answer)
		}
		return answer.Errors[0].Code != inspect.CodeNotAuthorized, answer.Errors[0].Message
	})
	if answer, err := in.Coordinators(t.Context(), "nobody"); err != nil || len(answer.Errors) != 1 || answer.Errors[0].Code != inspect.CodeOffsetsTopicAbsent {
		t.Errorf("got %v, %+v; want __consumer_offsets still absent", err, answer)
	}
}
