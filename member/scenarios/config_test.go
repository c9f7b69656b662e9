package scenarios

import (
	"context"
	"math"
	"reflect"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/member"
)

// All problems are reported at once, each on one line that says what to do.
func TestNewReportsAllConfigProblems(t *testing.T) {
	balanced := []member.Protocol{{Assignor: assign.Balanced{}}}
	for name, c := range map[string]struct {
		cfg  member.Config
		want []string
	}{
		"nothing":         {member.Config{}, []string{"no consumer group: set Config.Group", "no topics to consume: set Config.Topics"}},
		"long group":      {member.Config{Group: strings.Repeat("g", 1<<15), Topics: []string{"t"}}, []string{"invalid Config.Group: it is 32768 bytes, above Kafka's limit of 32767"}},
		"group not UTF-8": {member.Config{Group: "g\xff", Topics: []string{"t"}}, []string{"invalid Config.Group: it is not UTF-8"}},
		"negative": {member.Config{Group: "g", Topics: []string{"t"}, Concurrency: -1, MaxBatch: -2, BufferBytes: -3, Attempts: -4,
			CommitInterval: -time.Second, DrainTimeout: -time.Minute, StallTimeout: -1, OnStall: 9, OnRecreated: -1, GroupProtocol: 7},
			[]string{"Config.Concurrency -1", "Config.MaxBatch -2", "Config.BufferBytes -3", "Config.Attempts -4", "Config.CommitInterval -1s", "Config.DrainTimeout -1m0s", "Config.StallTimeout -1ns", "Config.OnStall 9", "Config.OnRecreated -1", "Config.GroupProtocol 7"}},
		"slow drains": {member.Config{Group: "g", Topics: []string{"t"}, DrainTimeout: 31 * time.Second},
			[]string{"DrainTimeout of 31s is more than a third of the rebalance timeout of 1m30s"}},
		"OnStall without StallTimeout": {member.Config{Group: "g", Topics: []string{"t"}, OnStall: member.StallLeave},
			[]string{"OnStall has no effect without stall detection: set Config.StallTimeout"}},
		"consuming the dead-letter topic": {member.Config{Group: "g", Topics: []string{"t", "dead"}, DeadLetterTopic: "dead"},
			[]string{`DeadLetterTopic "dead": it matches "dead" in Config.Topics`}},
		"consuming the dead-letter topic by a pattern": {member.Config{Group: "g", Topics: []string{"orders"}, DeadLetterTopic: "orders-dead", Client: []kgo.Opt{kgo.ConsumeRegex()}},
			[]string{`DeadLetterTopic "orders-dead": it matches "orders" in Config.Topics`}},
		"invalid retry topic name": {member.Config{Group: "the group", Topics: []string{"t"}, RetryDelays: []time.Duration{time.Second}},
			[]string{`invalid retry topic name "t-the group-retry-1000": set Config.RetrySuffix`}},
		"invalid retry delay": {member.Config{Group: "g", Topics: []string{"t"}, RetryDelays: []time.Duration{time.Second, time.Microsecond}},
			[]string{"invalid delay 1µs in Config.RetryDelays: use whole milliseconds, up to 720h0m0s"}},
		"long retry delay": {member.Config{Group: "g", Topics: []string{"t"}, RetryDelays: []time.Duration{30*24*time.Hour + time.Millisecond}},
			[]string{"invalid delay 720h0m0.001s in Config.RetryDelays"}},
		"short TakeoverDelay": {member.Config{Group: "g", Topics: []string{"t"}, HooksConfig: member.HooksConfig{TakeoverDelay: 44 * time.Second}},
			[]string{"TakeoverDelay of 44s is below the session timeout of 45s"}},
		"retry topics of a pattern": {member.Config{Group: "g", Topics: []string{"t.*"}, RetryDelays: []time.Duration{time.Second}, Client: []kgo.Opt{kgo.ConsumeRegex()}},
			[]string{"RetryDelays cannot be used with kgo.ConsumeRegex"}},
		"RetrySuffix without RetryDelays": {member.Config{Group: "g", Topics: []string{"t"}, RetrySuffix: "-retry"},
			[]string{"RetrySuffix has no effect without retry topics"}},
		"dead-letter topic is a retry topic": {member.Config{Group: "g", Topics: []string{"t"}, RetryDelays: []time.Duration{time.Second}, DeadLetterTopic: "t-g-retry-1000"},
			[]string{`"t-g-retry-1000" is also the name of a retry topic`}},
		"dead-letter topic is the replay topic": {member.Config{Group: "g", Topics: []string{"t"}, DeadLetterTopic: "dead", ReplayTopic: "dead"},
			[]string{`ReplayTopic and Config.DeadLetterTopic are both "dead"`}},
		"leading in KIP-848": {member.Config{Group: "g", Topics: []string{"t"}, GroupProtocol: member.ConsumerProtocol, StallTimeout: time.Minute, OnStall: member.StallRelease, HooksConfig: member.HooksConfig{
			Protocols: balanced, Traits: member.Traits{Capacity: 1}, PlanTimeout: 1, Announce: true,
			Lead: func(context.Context, member.Term) error { return nil },
		}}, []string{"both ConsumerProtocol and Protocols", "both ConsumerProtocol and Traits", "both ConsumerProtocol and Lead", "both ConsumerProtocol and PlanTimeout", "both ConsumerProtocol and Announce", "both ConsumerProtocol and StallRelease"}},
		"names": {member.Config{Group: "g", Topics: []string{""}, HooksConfig: member.HooksConfig{Protocols: []member.Protocol{
			{}, {Assignor: assign.New("", nil)}, {Assignor: assign.Range()}, {Assignor: assign.Balanced{}, Name: "range"},
			{Assignor: assign.CooperativeSticky(), Eager: true},
		}}}, []string{"Topics contains an empty name", "Protocols[0]: no assignor", "Protocols[1]: no name", `protocol "range" is listed twice`, `"cooperative-sticky" cannot be eager`}},
		"numbers": {member.Config{Group: "g", Topics: []string{"t"}, HooksConfig: member.HooksConfig{
			Protocols: balanced, PlanTimeout: -1, Traits: member.Traits{Capacity: math.NaN()},
		}}, []string{"capacity is NaN", "invalid PlanTimeout -1ns"}},
		"too many labels": {member.Config{Group: "g", Topics: []string{"t"}, HooksConfig: member.HooksConfig{
			Protocols: balanced, Traits: member.Traits{Labels: map[string]string{"a": strings.Repeat("x", 20_000)}},
		}}, []string{"Traits are 20"}},
		"slow plans": {member.Config{Group: "g", Topics: []string{"t"}, HooksConfig: member.HooksConfig{
			Protocols: balanced, PlanTimeout: 45 * time.Second,
		}}, []string{"PlanTimeout of 45s is not below the session timeout of 45s"}},
		"KIP-848": {member.Config{Group: "g", Topics: []string{"t"}, HooksConfig: member.HooksConfig{Protocols: balanced},
			Client: []kgo.Opt{kgo.ServerSideBalancer()}}, []string{"kgo.ServerSideBalancer is not allowed in Config.Client: set Config.GroupProtocol"}},
		"client": {member.Config{Group: "g", Topics: []string{"t"}, Client: []kgo.Opt{kgo.HeartbeatInterval(time.Hour)}},
			[]string{`cannot create the client for group "g": heartbeat interval 1h0m0s is erroneously larger`}},
	} {
		t.Run(name, func(t *testing.T) {
			m, err := member.New(c.cfg)
			if err == nil {
				shut(t, m)
				t.Fatal("New returned nil, want an error")
			}
			lines := strings.Split(err.Error(), "\n")
			if len(lines) != len(c.want) {
				t.Errorf("got %d lines, want %d: %v", len(lines), len(c.want), err)
			}
			for i, want := range c.want {
				if i < len(lines) && !strings.Contains(lines[i], want) {
					t.Errorf("got %q, want it to contain %q", lines[i], want)
				}
			}
			for _, line := range lines {
				if strings.HasPrefix(line, "cannot create the client") || strings.HasPrefix(line, "cannot use the client") {
					line = line[strings.Index(line, ": ")+2:]
				}
				if !regexp.MustCompile(`^(invalid|no|the|protocol|heartbeat|Config|PlanTimeout|TakeoverDelay|kgo)\b.*[^.]$`).MatchString(line) {
					t.Errorf("got %q, want an error that starts with the field or the problem, and has no final period", line)
				}
			}
		})
	}
}

func wantRejected(t *testing.T, cfg member.Config, want string) {
	t.Helper()
	m, err := member.New(cfg)
	if err == nil {
		shut(t, m)
	}
	if err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("New returned %v, want an error with %q", err, want)
	}
}

func TestNewRejectsAGroupAboveKgosLimit(t *testing.T) {
	wantRejected(t, member.Config{Group: strings.Repeat("g", 16_383), Topics: []string{"t"}}, "16382")
}

// The fields of HooksConfig are found by reflection, so that a new one needs a decision.
func TestNewRejectsEachSettingOfALeaderWithKIP848(t *testing.T) {
	names := []string{"AutoBalance", "ObserveOnly", "HandOver", "WarmUp"}
	for field := range reflect.TypeFor[member.HooksConfig]().Fields() {
		if field.Name != "OnEvent" && field.Name != "Logger" {
			names = append(names, field.Name)
		}
	}
	for _, name := range names {
		for _, value := range nonZeroValues(t, reflect.ValueOf(member.Config{}).FieldByName(name).Type()) {
			cfg := member.Config{Group: "g", Topics: []string{"t"}, GroupProtocol: member.ConsumerProtocol}
			reflect.ValueOf(&cfg).Elem().FieldByName(name).Set(value)
			wantRejected(t, cfg, "both ConsumerProtocol and "+name)
		}
	}
}

// nonZeroValues returns one value of a type, or for a struct one for each field.
func nonZeroValues(t *testing.T, of reflect.Type) (values []reflect.Value) {
	t.Helper()
	value := reflect.New(of).Elem()
	switch of.Kind() {
	case reflect.Struct:
		for field := range of.Fields() {
			for _, inner := range nonZeroValues(t, field.Type) {
				outer := reflect.New(of).Elem()
				outer.FieldByIndex(field.Index).Set(inner)
				values = append(values, outer)
			}
		}
		return values
	case reflect.Bool:
		value.SetBool(true)
	case reflect.Int, reflect.Int32, reflect.Int64:
		value.SetInt(1)
	case reflect.Float64:
		value.SetFloat(1)
	case reflect.String:
		value.SetString("x")
	case reflect.Slice:
		value = reflect.MakeSlice(of, 1, 1)
	case reflect.Map:
		value = reflect.ValueOf(map[string]string{"x": "y"})
	case reflect.Func:
		value = reflect.MakeFunc(of, func([]reflect.Value) []reflect.Value { return nil })
	default:
		t.Fatalf("got the type %s, want one that this function handles", of)
	}
	return []reflect.Value{value}
}

func TestNewRejectsAutoBalanceWithEachAssignorThatIgnoresWeights(t *testing.T) {
	for _, builtIn := range []assign.Assignor{
		assign.Range(), assign.RoundRobin(), assign.Sticky(), assign.CooperativeSticky(),
		assign.Rendezvous{}, &assign.Rendezvous{}, assign.Failover{}, &assign.Failover{},
	} {
		for _, assignor := range []assign.Assignor{builtIn, assign.LimitMoves(builtIn, 1), assign.Partial(builtIn)} {
			cfg := member.Config{Group: "g", Topics: []string{"t"}, AutoBalance: true}
			cfg.Protocols = []member.Protocol{{Assignor: assignor}}
			wantRejected(t, cfg, "that assignor ignores weights")
		}
	}
}

func TestOptionsThatTheMemberOwnsAreRejectedByName(t *testing.T) {
	callback := func(context.Context, *kgo.Client, map[string][]int32) {}
	owned := map[string]kgo.Opt{
		"ConsumerGroup":               kgo.ConsumerGroup("other"),
		"ShareGroup":                  kgo.ShareGroup("other"),
		"GroupProtocol":               kgo.GroupProtocol("other"),
		"ConsumeTopics":               kgo.ConsumeTopics("other"),
		"ConsumePartitions":           kgo.ConsumePartitions(nil),
		"Balancers":                   kgo.Balancers(kgo.RangeBalancer()),
		"ServerSideBalancer":          kgo.ServerSideBalancer(),
		"OnPartitionsAssigned":        kgo.OnPartitionsAssigned(callback),
		"OnPartitionsRevoked":         kgo.OnPartitionsRevoked(callback),
		"OnPartitionsLost":            kgo.OnPartitionsLost(callback),
		"OnPartitionsCallbackBlocked": kgo.OnPartitionsCallbackBlocked(func(context.Context, *kgo.Client) {}),
		"BlockRebalanceOnPoll":        kgo.BlockRebalanceOnPoll(),
		"DisableAutoCommit":           kgo.DisableAutoCommit(),
		"AutoCommitMarks":             kgo.AutoCommitMarks(),
		"AutoCommitInterval":          kgo.AutoCommitInterval(time.Second),
		"AutoCommitCallback":          kgo.AutoCommitCallback(nil),
		"GreedyAutoCommit":            kgo.GreedyAutoCommit(),
		"TransactionalID":             kgo.TransactionalID("other"),
	}
	cfg := member.Config{Group: "g", Topics: []string{"t"}}
	for _, opt := range owned {
		cfg.Client = append(cfg.Client, opt)
	}
	_, err := member.New(cfg)
	if err == nil {
		t.Fatal("New returned nil, want an error")
	}
	if lines := strings.Split(err.Error(), "\n"); len(lines) != len(owned) {
		t.Errorf("got %d lines, want one for each of %d options: %v", len(lines), len(owned), err)
	}
	for name := range owned {
		if !strings.Contains(err.Error(), "kgo."+name+" is not allowed in Config.Client: ") {
			t.Errorf("got %v, want it to name kgo.%s", err, name)
		}
	}
	t.Run("in a function literal", func(t *testing.T) { // where the runtime names inlined closures differently
		_, err := member.New(member.Config{Group: "g", Topics: []string{"t"}, Client: []kgo.Opt{kgo.BlockRebalanceOnPoll()}})
		if err == nil || !strings.Contains(err.Error(), "kgo.BlockRebalanceOnPoll is not allowed") {
			t.Errorf("got %v, want kgo.BlockRebalanceOnPoll rejected", err)
		}
	})
	for _, opt := range []kgo.Opt{kgo.InstanceID("i"), kgo.Rack("r"), kgo.WithHooks(), kgo.ConsumeRegex(), kgo.SessionTimeout(time.Minute)} {
		if m, err := member.New(member.Config{Group: "g", Topics: []string{"t"}, Client: []kgo.Opt{opt}}); err != nil {
			t.Errorf("got %v, want the option accepted", err)
		} else {
			shut(t, m)
		}
	}
}

func TestAttachRejectsUnsuitableClients(t *testing.T) {
	newHooks := func() *member.Hooks {
		hooks, err := member.NewHooks(member.HooksConfig{Protocols: []member.Protocol{{Assignor: assign.Balanced{}}}})
		if err != nil {
			t.Fatal(err)
		}
		return hooks
	}
	seeds := kgo.SeedBrokers("127.0.0.1:1") // no connection is made
	group := []kgo.Opt{seeds, kgo.ConsumerGroup("g"), kgo.ConsumeTopics("t")}
	h, attached := newHooks(), newHooks()
	if err := h.Attach(nil); err == nil || !strings.Contains(err.Error(), "cannot attach a nil client") {
		t.Errorf("Attach(nil) returned %v, want an error about the nil client", err)
	}
	for name, c := range map[string]struct {
		hooks *member.Hooks
		opts  []kgo.Opt
		want  string
	}{
		"no Opts":         {h, group, "was not created with these hooks"},
		"others' Opts":    {h, append(newHooks().Opts(), group...), "was not created with these hooks"},
		"other balancers": {h, append(append(h.Opts(), group...), kgo.Balancers(kgo.RangeBalancer())), "was not created with these hooks"},
		"KIP-848":         {h, append(append(h.Opts(), group...), kgo.ServerSideBalancer()), "uses server-side assignment (KIP-848), which has no group leader: remove kgo.ServerSideBalancer"},
		"no group":        {h, append(h.Opts(), seeds), "has no consumer group"},
		"group not UTF-8": {h, append(h.Opts(), seeds, kgo.ConsumerGroup("g\xff"), kgo.ConsumeTopics("t")), "group ID is invalid: it is not UTF-8"},
		"a second client": {attached, append(attached.Opts(), group...), "are attached to another client"},
	} {
		t.Run(name, func(t *testing.T) {
			if name == "a second client" {
				first, err := kgo.NewClient(c.opts...)
				if err != nil {
					t.Fatal(err)
				}
				defer first.Close()
				if err := c.hooks.Attach(first); err != nil {
					t.Fatal(err)
				}
				defer c.hooks.Close()
			}
			client, err := kgo.NewClient(c.opts...)
			if err != nil {
				t.Fatal(err)
			}
			defer client.Close()
			if err := c.hooks.Attach(client); err == nil || !strings.Contains(err.Error(), c.want) {
				t.Errorf("got %v, want an error containing %q", err, c.want)
			}
		})
	}
}
