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

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"github.com/groupkit/groupkit/inspect"
	"github.com/groupkit/groupkit/inspect/act"
	"github.com/groupkit/groupkit/inspect/predict"
	"github.com/groupkit/groupkit/integration/cluster"
	"github.com/groupkit/groupkit/integration/internal/harness"
)

// viewResult summarizes the result of a view.
type viewResult struct {
	summary  string
	problems []inspect.Problem
}

// A viewer is the inspector of one user.
type viewer struct {
	*inspect.Inspector
	client *kgo.Client
}

// views maps each view of the inspector to a function that summarizes it.
var views = map[string]func(context.Context, viewer) (viewResult, error){
	"controller": func(ctx context.Context, in viewer) (viewResult, error) {
		a, err := in.Controller(ctx)
		holds := "nothing"
		if a.Data.Node != nil {
			holds = fmt.Sprintf("a controller of %d voters", len(a.Data.Voters))
		}
		return viewResult{holds, slices.Concat(a.Errors, a.Warnings)}, err
	},
	"partitions": func(ctx context.Context, in viewer) (viewResult, error) {
		a, err := in.Partitions(ctx, "orders")
		return viewResult{summarizePartitions(a.Data), slices.Concat(a.Errors, a.Warnings)}, err
	},
	"all partitions": func(ctx context.Context, in viewer) (viewResult, error) {
		a, err := in.Partitions(ctx)
		return viewResult{summarizePartitions(a.Data), slices.Concat(a.Errors, a.Warnings)}, err
	},
	"brokers": func(ctx context.Context, in viewer) (viewResult, error) {
		a, err := in.Brokers(ctx)
		led := 0
		for _, b := range a.Data {
			led += *b.Leads
		}
		return viewResult{fmt.Sprintf("%d brokers, some lead: %v", len(a.Data), led > 0), slices.Concat(a.Errors, a.Warnings)}, err
	},
	"coordinators": func(ctx context.Context, in viewer) (viewResult, error) {
		a, err := in.Coordinators(ctx, "workers")
		return viewResult{summarizeCoordinator(a.Data), slices.Concat(a.Errors, a.Warnings)}, err
	},
	"transactions": func(ctx context.Context, in viewer) (viewResult, error) {
		a, err := in.TransactionCoordinators(ctx, "writer")
		return viewResult{summarizeCoordinator(a.Data), slices.Concat(a.Errors, a.Warnings)}, err
	},
	"shares": func(ctx context.Context, in viewer) (viewResult, error) {
		a, err := in.ShareCoordinators(ctx, inspect.ShareKey("jobs", [16]byte{1}, 0))
		return viewResult{summarizeCoordinator(a.Data), slices.Concat(a.Errors, a.Warnings)}, err
	},
	"classic group":  groupView("workers"),
	"consumer group": groupView("workers-848"),
	"share group":    groupView("sharers"),
	"streams group":  groupView("streamers"),
	"all groups": func(ctx context.Context, in viewer) (viewResult, error) {
		a, err := in.DescribeGroups(ctx, inspect.GroupDetails{Log: true, Lag: true})
		all, described, led, lagging := 0, 0, 0, 0
		for _, g := range a.Data {
			if !slices.Contains(securedGroups, g.Group) {
				continue
			}
			all++
			if len(g.Members) > 0 {
				described++
			}
			if g.Leader != nil {
				led++
			}
			if g.Lag != nil && len(g.Lag.Partitions) == 2 && g.Lag.Unknown+g.Lag.Uncommitted == 0 {
				lagging++
			}
		}
		return viewResult{fmt.Sprintf("%d groups, members: %d, leader: %d, lag: %d", all, described, led, lagging), slices.Concat(a.Errors, a.Warnings)}, err
	},
	"explained":         explanation("workers"),
	"explained streams": explanation("streamers"),
	"impact": func(ctx context.Context, in viewer) (viewResult, error) {
		a, err := in.Predict(ctx, predict.Crash(1, 2, 3))
		quorum := "unknown"
		if kept := a.Data.Controller.Quorum.Kept; kept != nil {
			quorum = fmt.Sprint(*kept)
		}
		partitions, groups := 0, 0
		for _, p := range a.Data.Partitions {
			if p.Topic == "orders" && p.To == nil {
				partitions++
			}
		}
		for _, g := range a.Data.Coordinators {
			if slices.Contains(securedGroups, g.Group) && g.To == nil {
				groups++
			}
		}
		return viewResult{fmt.Sprintf("partitions: %d, coordinators: %d, quorum: %s", partitions, groups, quorum), slices.Concat(a.Errors, a.Warnings)}, err
	},
	"elections": func(ctx context.Context, in viewer) (viewResult, error) {
		a, err := act.New(in.client).Preview(ctx, act.Preferred(), predict.TopicPartition{Topic: "orders"}, predict.TopicPartition{Topic: "orders", Partition: 1})
		return viewResult{fmt.Sprintf("partitions: %d", len(a.Data)), slices.Concat(a.Errors, a.Warnings)}, err
	},
	"history": func(ctx context.Context, in viewer) (viewResult, error) {
		a, err := in.OffsetsLog(ctx, "workers", inspect.LogRange{})
		return viewResult{fmt.Sprintf("records: %v", a.Data != nil && a.Data.Records > 0), slices.Concat(a.Errors, a.Warnings)}, err
	},
}

// securedGroups are the groups that the views cover.
var securedGroups = []string{"workers", "workers-848", "sharers", "streamers", "stuck"}

func explanation(group string) func(context.Context, viewer) (viewResult, error) {
	return func(ctx context.Context, in viewer) (viewResult, error) {
		a, err := in.Explain(ctx, group, inspect.Explaining{For: time.Second})
		return viewResult{fmt.Sprintf("state: %q, from: %v", a.Data.State, a.Data.Sources), slices.Concat(a.Errors, a.Warnings)}, err
	}
}

func groupView(group string) func(context.Context, viewer) (viewResult, error) {
	return func(ctx context.Context, in viewer) (viewResult, error) {
		a, err := in.DescribeGroups(ctx, inspect.GroupDetails{Log: true, Lag: true}, group)
		holds := "nothing"
		if len(a.Data) == 1 {
			g := a.Data[0]
			lag := "none"
			if g.Lag != nil {
				known := 0
				for _, p := range g.Lag.Partitions {
					if p.Committed != nil && p.Lag != nil {
						known++
					}
				}
				lag = fmt.Sprintf("%d, uncommitted %d, unknown %d", known, g.Lag.Uncommitted, g.Lag.Unknown)
			}
			holds = fmt.Sprintf("members: %d, leader: %v, since: %v, lag: %s", len(g.Members), g.Leader != nil, g.Since != nil, lag)
		}
		return viewResult{holds, slices.Concat(a.Errors, a.Warnings)}, err
	}
}

func summarizePartitions(rows []inspect.Partition) string {
	led, known := 0, 0
	for _, p := range rows {
		if p.Leader != nil && len(p.ISR) == 3 {
			led++
		}
		if p.UnderMinISR != nil {
			known++
		}
	}
	return fmt.Sprintf("%d partitions, %d led, %d with min ISR", len(rows), led, known)
}

func summarizeCoordinator(rows []inspect.Coordinator) string {
	r := rows[0]
	return fmt.Sprintf("partition: %v, leader: %v, coordinator: %v", r.Partition != nil, r.Leader != nil, r.Coordinator != nil)
}

const (
	completePartitions  = "2 partitions, 2 led, 2 with min ISR"
	completeServerSide  = "members: 1, leader: false, since: true, lag: 2, uncommitted 0, unknown 0"
	noDescription       = "members: 0, leader: false, since: true, lag: none"
	noLog               = "members: 1, leader: false, since: false, lag: 2, uncommitted 0, unknown 0"
	completeGroups      = "5 groups, members: 5, leader: 2, lag: 5"
	completeExplanation = `state: "Stable", from: [log poll]`
	completeImpact      = "partitions: 2, coordinators: 5, quorum: false"
	noCoordinator       = "partition: false, leader: false, coordinator: false"
	completeCoordinator = "partition: true, leader: true, coordinator: true"
)

// complete is the summary of each view for a user with all rights.
var complete = map[string]string{
	"controller":        "a controller of 3 voters",
	"partitions":        completePartitions,
	"all partitions":    completePartitions,
	"brokers":           "3 brokers, some lead: true",
	"coordinators":      completeCoordinator,
	"transactions":      completeCoordinator,
	"shares":            completeCoordinator,
	"classic group":     "members: 1, leader: true, since: true, lag: 2, uncommitted 0, unknown 0",
	"consumer group":    completeServerSide,
	"share group":       completeServerSide,
	"streams group":     completeServerSide,
	"all groups":        completeGroups,
	"explained":         completeExplanation,
	"explained streams": completeExplanation,
	"impact":            completeImpact,
	"elections":         "partitions: 2",
	"history":           "records: true",
}

// withoutRight is the summary of each view for a user who lacks a right, and the ACL that the view
// must name. The ACL is empty where brokers silently omit unauthorized resources.
var withoutRight = map[string]map[string]struct{ holds, acl string }{
	"clusterDescribe": {
		"controller": {"nothing", "DESCRIBE on the cluster"},
		"impact":     {"partitions: 2, coordinators: 5, quorum: unknown", "DESCRIBE on the cluster"},
		"elections":  {"partitions: 2", "DESCRIBE on the cluster"},
	},
	"topic": {
		"partitions":        {"0 partitions, 0 led, 0 with min ISR", `DESCRIBE on the topic "orders"`},
		"all partitions":    {"0 partitions, 0 led, 0 with min ISR", ""},
		"classic group":     {"members: 1, leader: true, since: true, lag: 0, uncommitted 0, unknown 2", `DESCRIBE on the topic "orders"`},
		"consumer group":    {noDescription, `DESCRIBE on all topics of the group "workers-848"`},
		"share group":       {noDescription, `DESCRIBE on all topics of the group "sharers"`},
		"streams group":     {noDescription, `DESCRIBE on all topics of the group "streamers"`},
		"all groups":        {"5 groups, members: 2, leader: 2, lag: 0", `DESCRIBE on the topic "orders"`},
		"explained":         {completeExplanation, `DESCRIBE on the topics "orders"`},
		"explained streams": {`state: "", from: [log]`, `DESCRIBE on all topics of the group "streamers"`},
		"impact":            {"partitions: 0, coordinators: 5, quorum: false", `omit the topics "orders"`},
		"elections":         {"partitions: 0", `DESCRIBE on the topic "orders"`},
	},
	"configs": {
		"partitions":     {"2 partitions, 2 led, 0 with min ISR", "DESCRIBE_CONFIGS"},
		"all partitions": {"2 partitions, 2 led, 0 with min ISR", "DESCRIBE_CONFIGS"},
		"coordinators":   {completeCoordinator, "DESCRIBE_CONFIGS"},
		"transactions":   {completeCoordinator, "DESCRIBE_CONFIGS"},
		"shares":         {completeCoordinator, "DESCRIBE_CONFIGS"},
		"impact":         {completeImpact, "DESCRIBE_CONFIGS"},
		"elections":      {"partitions: 2", "DESCRIBE_CONFIGS"},
	},
	"offsetsTopic": {
		"coordinators":      {"partition: false, leader: false, coordinator: true", "DESCRIBE on the topic __consumer_offsets"},
		"classic group":     {noLog, "__consumer_offsets"},
		"consumer group":    {noLog, "__consumer_offsets"},
		"share group":       {noLog, "__consumer_offsets"},
		"history":           {"records: false", "__consumer_offsets"},
		"streams group":     {noLog, "__consumer_offsets"},
		"all groups":        {"5 groups, members: 5, leader: 0, lag: 5", "__consumer_offsets"},
		"explained":         {`state: "Stable", from: [poll]`, "__consumer_offsets"},
		"explained streams": {`state: "Stable", from: [poll]`, "__consumer_offsets"},
		"impact":            {"partitions: 2, coordinators: 0, quorum: false", "DESCRIBE on the topic __consumer_offsets"},
	},
	"offsetsRead": {
		"classic group":     {noLog, "READ on the topic __consumer_offsets"},
		"consumer group":    {noLog, "READ on the topic __consumer_offsets"},
		"share group":       {noLog, "READ on the topic __consumer_offsets"},
		"history":           {"records: false", "READ on the topic __consumer_offsets"},
		"streams group":     {noLog, "READ on the topic __consumer_offsets"},
		"all groups":        {"5 groups, members: 5, leader: 0, lag: 5", "READ on the topic __consumer_offsets"},
		"explained":         {`state: "Stable", from: [poll]`, "READ on the topic __consumer_offsets"},
		"explained streams": {`state: "Stable", from: [poll]`, "READ on the topic __consumer_offsets"},
	},
	"group": {
		"coordinators":      {"partition: true, leader: true, coordinator: false", `DESCRIBE on the group "workers"`},
		"classic group":     {"members: 0, leader: false, since: true, lag: none", `DESCRIBE on the group "workers"`},
		"consumer group":    {noDescription, `DESCRIBE on the group "workers-848"`},
		"share group":       {noDescription, `DESCRIBE on the group "sharers"`},
		"streams group":     {noDescription, `DESCRIBE on the group "streamers"`},
		"all groups":        {"5 groups, members: 0, leader: 0, lag: 0", `DESCRIBE on the group "stuck"`},
		"explained":         {`state: "", from: [log]`, `DESCRIBE on the group "workers"`},
		"explained streams": {`state: "", from: [log]`, `DESCRIBE on the group "streamers"`},
	},
	"transaction": {"transactions": {"partition: true, leader: true, coordinator: false", `DESCRIBE on the transactional id "writer"`}},
	"txnTopic": {
		"transactions": {noCoordinator, "DESCRIBE on the topic __transaction_state"},
		"impact":       {completeImpact, `omit the topics "__transaction_state"`},
	},
	"clusterAction": {
		"shares": {"partition: true, leader: true, coordinator: false", "CLUSTER_ACTION on the cluster"},
	},
	"shareTopic": {
		"shares": {noCoordinator, "DESCRIBE on the topic __share_group_state"},
		"impact": {completeImpact, `omit the topics "__share_group_state"`},
	},
	noRights: {
		"controller":        {"nothing", "DESCRIBE on the cluster"},
		"partitions":        {"0 partitions, 0 led, 0 with min ISR", `DESCRIBE on the topic "orders"`},
		"all partitions":    {"0 partitions, 0 led, 0 with min ISR", ""},
		"brokers":           {"3 brokers, some lead: false", ""},
		"coordinators":      {noCoordinator, "DESCRIBE on the topic __consumer_offsets"},
		"transactions":      {noCoordinator, "DESCRIBE on the topic __transaction_state"},
		"shares":            {noCoordinator, "DESCRIBE on the topic __share_group_state"},
		"classic group":     {"nothing", `DESCRIBE on the group "workers"`},
		"consumer group":    {"nothing", `DESCRIBE on the group "workers-848"`},
		"share group":       {"nothing", `DESCRIBE on the group "sharers"`},
		"streams group":     {"nothing", `DESCRIBE on the group "streamers"`},
		"all groups":        {"0 groups, members: 0, leader: 0, lag: 0", ""},
		"explained":         {`state: "", from: []`, `DESCRIBE on the group "workers"`},
		"explained streams": {`state: "", from: []`, `DESCRIBE on the group "streamers"`},
		"impact":            {"partitions: 0, coordinators: 0, quorum: unknown", "DESCRIBE on the cluster"},
		"elections":         {"partitions: 0", `DESCRIBE on the topic "orders"`},
		"history":           {"records: false", "__consumer_offsets"},
	},
}

// loginAs logs in as a user on the SASL listener.
func loginAs(t *testing.T, c *cluster.Cluster, user string) viewer {
	t.Helper()
	client, err := kgo.NewClient(kgo.SeedBrokers(c.ListenerSeeds("LOGIN")...), kgo.SASL(plain.Auth{User: user, Pass: secret}.AsMechanism()))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(client.Close)
	return viewer{inspect.New(client), client}
}

func (l viewer) view(t *testing.T, view string) viewResult {
	ctx, cancel := context.WithTimeout(t.Context(), harness.Patience)
	defer cancel()
	reported, err := views[view](ctx, l)
	if err != nil {
		reported.problems = append(reported.problems, inspect.Problem{Message: "FAILED " + err.Error()})
	}
	return reported
}

// allViewsAreComplete waits until the ACLs and users have propagated to all brokers.
func allViewsAreComplete(t *testing.T, c *cluster.Cluster) {
	full := loginAs(t, c, "full")
	for _, view := range slices.Sorted(maps.Keys(views)) {
		harness.Eventually(t, "with all rights, the view "+view+" is complete", func() (bool, string) {
			reported := full.view(t, view)
			isComplete := reported.summary == complete[view] && len(reported.problems) == 0
			if !isComplete { // a busy broker can initialize a share partition again, which drops its offset until the next record
				harness.ProduceValues(t, c, "orders", "value", 2)
			}
			return isComplete, fmt.Sprintf("%+v", reported)
		})
	}
}

func rightsAreNamed(t *testing.T, c *cluster.Cluster) {
	full := loginAs(t, c, "full")
	harness.Eventually(t, "no group is rebalancing", func() (bool, string) {
		reported := full.view(t, "all groups")
		return reported.summary == completeGroups && len(reported.problems) == 0, fmt.Sprintf("%+v", reported)
	})
	var viewing sync.WaitGroup
	slots := make(chan struct{}, 3)
	for _, user := range users() {
		in := loginAs(t, c, user)
		viewing.Go(func() {
			slots <- struct{}{}
			defer func() { <-slots }()
			for _, view := range slices.Sorted(maps.Keys(views)) {
				rightIsNamed(t, user, view, func() viewResult { return in.view(t, view) })
			}
		})
	}
	viewing.Wait()
}

// rightIsNamed checks one view for one user. It retries after a broker timeout.
func rightIsNamed(t *testing.T, user, view string, look func() viewResult) {
	want, lacks := withoutRight[user][view]
	if !lacks {
		want.holds = complete[view]
	}
	reported := look()
	for range 5 {
		if !slices.ContainsFunc(reported.problems, func(p inspect.Problem) bool { return p.Code == inspect.CodeTimeout }) {
			break
		}
		reported = look()
	}
	if reported.summary != want.holds {
		t.Errorf("user %s, view %s: got %q, want %q; problems: %+v", user, view, reported.summary, want.holds, reported.problems)
	}
	named := slices.ContainsFunc(reported.problems, func(p inspect.Problem) bool {
		return p.Code == inspect.CodeNotAuthorized && strings.Contains(p.Message, want.acl)
	})
	if want.acl != "" && !named || want.acl == "" && len(reported.problems) > 0 {
		t.Errorf("user %s, view %s: got problems %+v, want the ACL %q", user, view, reported.problems, want.acl)
	}
	for _, p := range reported.problems {
		t.Logf("user %s, %s: %s", user, view, p.Message)
	}
}
