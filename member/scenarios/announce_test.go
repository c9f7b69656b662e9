package scenarios

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/internal/testutil/slowtest"
	"github.com/groupkit/groupkit/member"
	"github.com/groupkit/groupkit/member/membertest"
)

func leadUntilCanceled(ctx context.Context, _ member.Term) error {
	<-ctx.Done()
	return nil
}

// countAnnouncements returns how many assignments of group "g" have user data, which keeps Kafka from converting it.
func countAnnouncements(t *testing.T, kafka *membertest.Kafka) (n int) {
	t.Helper()
	client := clientWith(t, kafka.Client()...)
	groups, err := kadm.NewClient(client).DescribeGroups(t.Context(), "g")
	if err != nil || groups["g"].State != "Stable" {
		t.Fatalf("got %+v and %v, want a stable group", groups, err)
	}
	for _, m := range groups["g"].Members {
		if a, _ := m.Assigned.AsConsumer(); len(a.UserData) > 0 {
			n++
		}
	}
	return n
}

func clientWith(t *testing.T, opts ...kgo.Opt) *kgo.Client {
	t.Helper()
	client, err := kgo.NewClient(opts...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(client.Close)
	return client
}

func offering(assignors ...assign.Assignor) (protocols []member.Protocol) {
	for _, a := range assignors {
		protocols = append(protocols, member.Protocol{Assignor: a})
	}
	return protocols
}

func TestAnnounceIsImpliedBySettingsThatNeedALeader(t *testing.T) {
	slowtest.SkipIfShort(t)
	accept := func(_ context.Context, r member.Rebalance) (assign.Plan, error) { return r.Proposed, nil }
	for name, c := range map[string]struct {
		set  func(*member.Config)
		want int // of two members
	}{
		"default":           {func(*member.Config) {}, 0},
		"HandOver":          {func(cfg *member.Config) { cfg.HandOver = true }, 0},
		"RetryDelays":       {func(cfg *member.Config) { cfg.RetryDelays = []time.Duration{time.Second} }, 0},
		"BalanceRacks":      {func(cfg *member.Config) { cfg.Client = []kgo.Opt{kgo.BalanceRacks()} }, 0},
		"standard assignor": {func(cfg *member.Config) { cfg.Protocols = offering(assign.Range()) }, 0},
		"custom assignor":   {func(cfg *member.Config) { cfg.Protocols = offering(assign.Balanced{}) }, 2},
		"Lead":              {func(cfg *member.Config) { cfg.Lead = leadUntilCanceled }, 2},
		"OnPlan":            {func(cfg *member.Config) { cfg.OnPlan = accept }, 2},
		"AutoBalance":       {func(cfg *member.Config) { cfg.AutoBalance = true }, 2},
		"WarmUp":            {func(cfg *member.Config) { cfg.WarmUp = time.Second }, 2},
		"Lead with sticky": {func(cfg *member.Config) {
			cfg.Lead = leadUntilCanceled
			cfg.Protocols = offering(assign.Sticky())
		}, 1},
	} {
		t.Run(name, func(t *testing.T) {
			membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
				kafka.CreateTopic("t", 2)
				cfg := member.Config{Group: "g", Topics: []string{"t"}}
				c.set(&cfg)
				members := []*membertest.Member{kafka.Start(cfg, ignore), kafka.Start(cfg, ignore)}
				time.Sleep(15 * time.Second)
				if got := countAnnouncements(t, kafka); got != c.want {
					t.Errorf("got %d assignments with user data, want %d", got, c.want)
				}
				for _, m := range members {
					m.SetAnnounce(false)
				}
				time.Sleep(5 * time.Second)
				if got := countAnnouncements(t, kafka); got != 0 {
					t.Errorf("got %d assignments with user data after SetAnnounce(false), want 0", got)
				}
			})
		})
	}
}

func TestAnnounceIsImpliedForAnOwnClient(t *testing.T) {
	hooks := func(t *testing.T, cfg member.HooksConfig) []kgo.Opt { return newHooks(t, cfg).Opts() }
	for name, c := range map[string]struct {
		opts func(*testing.T) []kgo.Opt
		want int
	}{
		"Hooks":             {func(t *testing.T) []kgo.Opt { return hooks(t, member.HooksConfig{}) }, 0},
		"Hooks with Lead":   {func(t *testing.T) []kgo.Opt { return hooks(t, member.HooksConfig{Lead: leadUntilCanceled}) }, 1},
		"standard Balancer": {func(*testing.T) []kgo.Opt { return []kgo.Opt{kgo.Balancers(member.Balancer(assign.Range()))} }, 0},
		"custom Balancer":   {func(*testing.T) []kgo.Opt { return []kgo.Opt{kgo.Balancers(member.Balancer(assign.Balanced{}))} }, 1},
	} {
		t.Run(name, func(t *testing.T) {
			membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
				kafka.CreateTopic("t", 2)
				clientWith(t, consuming(kafka, c.opts(t)...)...)
				time.Sleep(10 * time.Second)
				if got := countAnnouncements(t, kafka); got != c.want {
					t.Errorf("got %d assignments with user data, want %d", got, c.want)
				}
			})
		})
	}
}

// newHooks returns hooks that offer the default assignor, unless cfg has others.
func newHooks(t *testing.T, cfg member.HooksConfig) *member.Hooks {
	t.Helper()
	if cfg.Protocols == nil {
		cfg.Protocols = offering(assign.CooperativeSticky())
	}
	hooks, err := member.NewHooks(cfg)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(hooks.Close)
	return hooks
}

// consuming returns the options of a consumer of topic "t" in group "g".
func consuming(kafka *membertest.Kafka, more ...kgo.Opt) []kgo.Opt {
	return slices.Concat(kafka.Client(), []kgo.Opt{kgo.ConsumerGroup("g"), kgo.ConsumeTopics("t")}, more)
}
