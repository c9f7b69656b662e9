package main

import (
	"bytes"
	"context"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/assign/offline"
	"github.com/groupkit/groupkit/cmd/groupctl/internal/connection"
	"github.com/groupkit/groupkit/cmd/groupctl/internal/exit"
	"github.com/groupkit/groupkit/cmd/groupctl/internal/session"
	"github.com/groupkit/groupkit/inspect"
	"github.com/groupkit/groupkit/inspect/live"
	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
	"github.com/groupkit/groupkit/internal/testutil/slowtest"
	"github.com/groupkit/groupkit/member"
)

func TestPlanReadsProblems(t *testing.T) {
	good := `{"id":"a","topics":[{"name":"t","partitions":2}],"members":[{"id":"m","topics":["t"]}]}`
	for _, test := range []struct {
		in     string
		code   int
		lines  []string
		stderr string
	}{
		{"", exit.OK, nil, ""},
		{good, exit.OK, []string{`"id":"a","results"`}, ""},
		{good + "\nnonsense\n\n" + good + "\n", exit.Failure, []string{`"id":"a","results"`, `{"id":null,"error":`, `"id":"a","results"`}, "1 of 3 problems failed"},
	} {
		file := filepath.Join(t.TempDir(), "problems.jsonl")
		if err := os.WriteFile(file, []byte(test.in), 0o600); err != nil {
			t.Fatal(err)
		}
		for _, output := range []string{"table", "json"} {
			got := runArgs(t, "plan", "--input", file, "--settle", "-o", output)
			lines := strings.Split(strings.TrimSuffix(got.stdout, "\n"), "\n")
			if got.stdout == "" {
				lines = nil
			}
			if got.code != test.code || len(lines) != len(test.lines) || !strings.Contains(got.stderr, test.stderr) {
				t.Errorf("%q: want exit code %d, %d lines and %q in stderr, got %v", test.in, test.code, len(test.lines), test.stderr, got)
				continue
			}
			for i, want := range test.lines {
				if !strings.Contains(lines[i], want) || strings.Contains(want, "results") && !strings.Contains(lines[i], `"rounds":1`) {
					t.Errorf("%q: line %d: got %s, want %s in it, and 1 round if it has results", test.in, i, lines[i], want)
				}
			}
		}
	}
	got := runArgs(t, "plan", "--input", filepath.Join(t.TempDir(), "no\nfile"))
	got.wantCode(exit.Usage).wantOneErrorLine().wantStderr("use an existing file")
}

func TestPlanUsage(t *testing.T) {
	for _, test := range []struct{ args, wantText string }{
		{"plan", "needs one group"},
		{"plan -b x:1 a b", "not 2 groups"},
		{"plan --input f group", "not both"},
		{"plan --input f --assignor range", "--assignor is for a live group"},
		{"plan --input f --pin x", "--pin is for a live group"},
		{"plan --input f -o yaml", `"yaml"`},
		{"plan -b x:1 g --weights size", `invalid --weights "size"`},
		{"plan -b x:1 g --assignor best", `unknown assignor "best": use one of balanced`},
		{"plan -b x:1 g --max-moves 0", "invalid --max-moves 0"},
		{"plan -b x:1 g --max-moves -1", "invalid --max-moves -1"},
		{"plan -b x:1 g --tolerance -1", "the tolerance is -1"},
		{"plan -b x:1 g --tolerance NaN", "the tolerance is NaN"},
		{"plan -b x:1 g --add-members -1", "invalid --add-members -1"},
		{"plan -b x:1 g --co-partition t", "needs two topics"},
		{"plan -b x:1 g --svg=", "--svg is empty"},
		{"plan -b x:1 g --pin t", `invalid --pin "t"`},
		{"plan -b x:1 g --pin t=i", "use TOPIC=instance:NAME"},
		{"plan -b x:1 g --pin t:3-1=instance:i", "use TOPIC=instance:NAME"},
		{"plan -b x:1 g --pin t:0-2147483646=instance:i", "use TOPIC=instance:NAME"},
		{"plan -b x:1 g --pin t=label:gold", "use TOPIC=instance:NAME"},
		{"plan g", connection.BootstrapVariable},
	} {
		got := runArgs(t, strings.Fields(test.args)...)
		got.wantCode(exit.Usage).wantNoStdout().wantOneErrorLine().wantStderr(test.wantText)
	}
}

// planned is the JSON data of plan.
type planned struct {
	ID      string
	Results map[string]offline.Outcome
	Before  assign.Assignment
	Problem json.RawMessage
}

// planJSON runs plan with -o json. It checks that each assignment is valid for the reported problem,
// and that --input reproduces it.
func planJSON(t *testing.T, fake cluster, args ...string) (planned, offline.Problem, envelope) {
	t.Helper()
	got := fake.run(t, append([]string{"-o", "json", "plan"}, args...)...)
	got.mustSucceed()
	envelope := parse(t, got.stdout)
	var data struct{ Data planned }
	if err := json.Unmarshal([]byte(got.stdout), &data); err != nil {
		t.Fatal(err)
	}
	problem, err := offline.Parse(data.Data.Problem)
	if err != nil {
		t.Fatalf("got error %v, want a valid problem: %s", err, data.Data.Problem)
	}
	var line bytes.Buffer
	if err := json.Compact(&line, data.Data.Problem); err != nil {
		t.Fatal(err)
	}
	file := filepath.Join(t.TempDir(), "problem.jsonl")
	if err := os.WriteFile(file, line.Bytes(), 0o600); err != nil {
		t.Fatal(err)
	}
	again := runArgs(t, "plan", "--input", file)
	var offlineLine planned
	if err := json.Unmarshal([]byte(again.stdout), &offlineLine); err != nil {
		t.Fatalf("want valid JSON, got error %v and %v", err, again)
	}
	for assignor, o := range data.Data.Results {
		if err := assign.Validate(problem.Group, assign.Plan{Assignment: o.Assignment}); err != nil {
			t.Errorf("%s: got error %v, want a valid assignment", assignor, err)
		}
		if !o.Assignment.Equal(offlineLine.Results[assignor].Assignment) {
			t.Errorf("%s: got %v for the live group, want %v as from --input", assignor, o.Assignment, offlineLine.Results[assignor].Assignment)
		}
	}
	return data.Data, problem, envelope
}

func TestPlanOfALiveGroup(t *testing.T) {
	slowtest.SkipIfShort(t)
	t.Run("unchanged", func(t *testing.T) {
		kafkatest.InVirtualTime(t, func(t *testing.T) {
			fake := newCluster(t)
			p, problem, envelope := planJSON(t, fake, "workers", "--assignor", "range", "--assignor", "balanced", "--settle")
			if *envelope.Schema != "groupctl/v1/plan" || p.ID != "workers" || len(p.Results) != 2 || len(problem.Group.Members) != 1 {
				t.Errorf("got %+v, want the schema plan with 2 results for workers, which has 1 member", p)
			}
			if o := p.Results["balanced"]; o.Stats.MovedPartitions != 0 || o.Rounds != 1 || !o.Assignment.Equal(p.Before) || !o.Settled.Equal(p.Before) {
				t.Errorf("got %+v, want an unchanged assignment in 1 round", o)
			}
			if m := problem.Group.Members[0]; m.Instance != "one" || !slices.Equal(m.Topics, []string{"orders"}) || len(m.Owned) != 1 {
				t.Errorf("got %+v, want the instance one, subscribed to and owning orders", m)
			}
		})
	})
	t.Run("added member", func(t *testing.T) {
		kafkatest.InVirtualTime(t, func(t *testing.T) {
			fake := newCluster(t)
			p, _, _ := planJSON(t, fake, "workers", "--add-members", "1", "--settle")
			if o := p.Results["default"]; o.Stats.MovedPartitions != 1 || o.Rounds != 2 || o.Assignment.Count("new-1") != 1 {
				t.Errorf("got %+v, want 1 partition moved to new-1 in 2 rounds", o)
			}
		})
	})
	t.Run("replaced member", func(t *testing.T) {
		kafkatest.InVirtualTime(t, func(t *testing.T) {
			fake := newCluster(t)
			p, problem, _ := planJSON(t, fake, "workers", "--add-members", "2", "--remove", "one")
			if o := p.Results["default"]; o.Stats.MovedPartitions != 0 || o.Assignment.Count("new-1") != 1 || len(problem.Group.Members) != 2 {
				t.Errorf("got %+v, want no moves and 1 partition for new-1, of 2 members", o)
			}
		})
	})
	t.Run("with a pin of a partition that does not exist", func(t *testing.T) {
		kafkatest.InVirtualTime(t, func(t *testing.T) {
			_, _, envelope := planJSON(t, newCluster(t), "workers", "--pin", "orders:0,99=instance:one")
			if w := envelope.Warnings; len(w) != 1 || !strings.Contains(w[0]["message"], `--pin names partition 99 of the topic "orders"`) {
				t.Errorf("got %+v, want one warning about partition 99", w)
			}
		})
	})
	t.Run("options", func(t *testing.T) {
		kafkatest.InVirtualTime(t, func(t *testing.T) {
			fake := newCluster(t)
			p, problem, envelope := planJSON(t, fake, "workers", "--add-members", "1", "--pin", "orders:0=instance:gone", "--max-moves", "1",
				"--tolerance", "0", "--per-topic=false", "--racks=false", "--follower-fetching", "--co-partition", "orders,payments")
			if w := envelope.Warnings; len(w) != 1 || !strings.Contains(w[0]["message"], `--co-partition has no effect on the topic "payments"`) {
				t.Errorf("got %+v, want one warning about payments", w)
			}
			if unmet := p.Results["balanced"].Unmet; len(unmet) != 1 || unmet[0].Constraint != assign.ConstraintPin {
				t.Errorf("got %+v, want one unmet pin", unmet)
			}
			want := offline.Options{MaxMoves: 1, FollowerFetching: true, CoPartition: [][]string{{"orders", "payments"}}, Pins: []assign.Pin{{Topic: "orders", Partitions: []int32{0}, Instance: "gone"}}}
			if !reflect.DeepEqual(problem.Options, want) {
				t.Errorf("got %+v, want %+v", problem.Options, want)
			}
		})
	})
	t.Run("table and SVG", func(t *testing.T) {
		kafkatest.InVirtualTime(t, func(t *testing.T) {
			fake := newCluster(t)
			file := filepath.Join(t.TempDir(), "plan.svg")
			got := fake.run(t, "plan", "workers", "--add-members", "1", "--settle", "--assignor", "balanced", "--assignor", "failover",
				"--pin", "orders:0=instance:gone", "--svg", file)
			for _, want := range []string{"workers  classic  Stable", "AFTER BALANCED", "AFTER FAILOVER", "████", "joins", "ROUNDS", "orders-1", "one   new-1", "no eligible member"} {
				got.wantStdout(want)
			}
			got.wantCode(exit.OK)
			if strings.ContainsAny(got.stdout, "\t\x1b") {
				t.Errorf("want no control characters, got %v", got)
			}
			svg, err := os.ReadFile(file)
			if err != nil || !bytes.Contains(svg, []byte("After balanced: 1 partition moves")) || !bytes.Contains(svg, []byte("After failover: nothing moves")) {
				t.Errorf("got error %v and %.200s, want an SVG with a panel for each assignor", err, svg)
			}
			fake.run(t, "plan", "workers", "--svg", filepath.Join(file, "x")).wantCode(exit.Failure).wantStderr("cannot write --svg")
		})
	})
	t.Run("JSON shape", func(t *testing.T) {
		kafkatest.InVirtualTime(t, func(t *testing.T) {
			fake := newCluster(t)
			got := fake.run(t, "-o", "json", "plan", "workers", "--settle", "--pin", "orders:0=instance:gone")
			data := parse(t, got.stdout).Data.(map[string]any)
			for _, key := range []string{"before"} { // keyed by member id
				data[key] = "by member"
			}
			for _, o := range data["results"].(map[string]any) {
				o.(map[string]any)["assignment"], o.(map[string]any)["settled"] = "by member", "by member"
			}
			wantShape(t, "plan", shape(data))
		})
	})
}

func TestPlanSaysWhichAssignorItRuns(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		fake := newCluster(t)
		consume(t, fake, "ranged", kgo.Balancers(kgo.RangeBalancer()))
		consume(t, fake, "custom", kgo.Balancers(member.Balancer(assign.Prefer("tenants", nil))))
		for _, c := range []struct{ args, begins, runs string }{
			{"workers", "Assuming that the leader runs groupkit's default assignor", "DEFAULT"},
			{"workers --max-moves 1", "The group uses cooperative-sticky", "BALANCED"},
			{"ranged", "GROUP", "RANGE"},
			{"custom", `The group's assignor "tenants" is not built in`, "BALANCED"},
			{"custom --assignor sticky", "GROUP", "STICKY"},
		} {
			got := fake.run(t, append([]string{"plan"}, strings.Fields(c.args)...)...)
			got.wantCode(exit.OK).wantStdout("AFTER " + c.runs)
			if !strings.HasPrefix(got.stdout, c.begins) || got.stderr != "" {
				t.Errorf("%s: want an output that begins with %q and no warning, got %v", c.args, c.begins, got)
			}
		}
		_, problem, envelope := planJSON(t, fake, "custom")
		if w := envelope.Warnings; len(w) != 1 || !strings.Contains(w[0]["message"], "live.Read") || !problem.Group.Members[0].Leader {
			t.Errorf("got the warnings %v and the members %+v, want one warning that names live.Read, and a leader", w, problem.Group.Members)
		}
		fake.run(t, "-o", "json", "plan", "ranged").wantStdout("is marked as the leader") // it has no record in the offsets log
	})
}

func TestPlanErrors(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		fake := newCluster(t)
		offsets := kadm.Offsets{}
		offsets.Add(kadm.Offset{Topic: "orders", At: 1, LeaderEpoch: -1})
		if err := kadm.NewClient(fake.NewClient(t)).CommitAllOffsets(t.Context(), "empty", offsets); err != nil {
			t.Fatal(err)
		}
		for _, test := range []struct {
			args     string
			code     int
			wantText string
		}{
			{"nobody", exit.NotFound, `"nobody" does not exist`},
			{"empty", exit.Failure, "has no members"},
			{"workers --remove two", exit.NotFound, `no member "two" to remove; it has`},
			{"workers --remove one", exit.Usage, "leaves no member"},
		} {
			got := fake.run(t, append([]string{"-o", "json", "plan"}, strings.Fields(test.args)...)...)
			p := parse(t, got.stdout)
			got.wantCode(test.code)
			if p.Data != nil || len(p.Errors) != 1 || !strings.Contains(p.Errors[0]["message"], test.wantText) {
				t.Errorf("want null data and one error with %q, got %v", test.wantText, got)
			}
			fake.run(t, append([]string{"plan"}, strings.Fields(test.args)...)...).wantNoStdout().wantCode(test.code).
				wantOneErrorLine()
		}
	})
}

func TestPlanUsesMemberTraits(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		fake := newCluster(t)
		start := func(id string, traits member.Traits) {
			m, err := member.New(member.Config{
				Group: "traits", Topics: []string{"orders"},
				HooksConfig: member.HooksConfig{Protocols: []member.Protocol{{Assignor: assign.Balanced{}}}, Traits: traits},
				Client:      fake.Client(kgo.InstanceID(id), kgo.Rack("rack-"+id)),
			})
			if err != nil {
				t.Fatal(err)
			}
			ctx, stop := context.WithCancel(context.Background())
			done := make(chan error, 1)
			go func() { done <- m.Run(ctx, func(context.Context, []*kgo.Record) error { return nil }) }()
			t.Cleanup(func() {
				stop()
				if err := <-done; err != nil {
					t.Error(err)
				}
				if err := m.Close(context.Background()); err != nil {
					t.Error(err)
				}
			})
		}
		start("gold", member.Traits{Capacity: 3, Labels: map[string]string{"tier": "gold"}})
		start("old", member.Traits{Draining: true})
		if _, err := fake.WaitGroupStable(t.Context(), "traits", 2); err != nil {
			t.Fatal(err)
		}
		_, problem, _ := planJSON(t, fake, "traits")
		byInstance := make(map[string]assign.Member)
		for _, m := range problem.Group.Members {
			byInstance[m.Instance] = m
		}
		if m := byInstance["gold"]; m.Capacity != 3 || m.Labels["tier"] != "gold" || m.Draining || m.Rack != "rack-gold" {
			t.Errorf("got %+v, want capacity 3, tier=gold and rack-gold, not draining", m)
		}
		if m := byInstance["old"]; !m.Draining || m.Rack != "rack-old" {
			t.Errorf("got %+v, want a draining member in rack-old", m)
		}
	})
}

func TestPlanAndDescribePrintNoJoinData(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		fake := newCluster(t)
		secret := []byte("token=secret")
		m, err := member.New(member.Config{
			Group: "private", Topics: []string{"orders"}, Client: fake.Client(), JoinData: func() []byte { return secret },
		})
		if err != nil {
			t.Fatal(err)
		}
		ctx, stop := context.WithCancel(t.Context())
		done := make(chan error)
		go func() { done <- m.RunUntil(ctx, func(context.Context, []*kgo.Record) error { return nil }) }()
		defer func() { <-done }()
		defer stop()
		if _, err := fake.WaitGroupStable(t.Context(), "private", 1); err != nil {
			t.Fatal(err)
		}
		read, err := live.Read(t.Context(), inspect.New(m.Client()), "private", live.Options{})
		if err != nil || !bytes.Equal(read.Data.Problem.Members[0].Data, secret) {
			t.Fatalf("live.Read returned %+v and %v, want the member's JoinData", read.Data, err)
		}
		for _, command := range []string{"plan", "plan --add-members 1", "group describe"} {
			for _, format := range []string{"table", "json"} {
				got := fake.run(t, strings.Fields("-o "+format+" "+command+" private")...)
				got.mustSucceed()
				output := got.stdout + got.stderr
				if strings.Contains(output, string(secret)) || strings.Contains(output, base64.StdEncoding.EncodeToString(secret)) {
					t.Errorf("%s -o %s printed the JoinData, want it omitted:\n%s", command, format, output)
				}
			}
		}
	})
}

func TestPlanWeightsAConsumerGroupByLag(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		fake := newCluster(t)
		producer := fake.NewClient(t, kgo.RecordPartitioner(kgo.ManualPartitioner()))
		for p, n := range []int{30, 10} {
			for range n {
				record := &kgo.Record{Topic: "orders", Partition: int32(p), Value: []byte("x")}
				if err := producer.ProduceSync(t.Context(), record).FirstErr(); err != nil {
					t.Fatal(err)
				}
			}
		}
		offsets := kadm.Offsets{}
		offsets.Add(kadm.Offset{Topic: "orders", Partition: 0, At: 5, LeaderEpoch: -1})
		if err := kadm.NewClient(producer).CommitAllOffsets(t.Context(), "new", offsets); err != nil {
			t.Fatal(err)
		}
		consume(t, fake, "new", kgo.ServerSideBalancer(), kgo.DisableAutoCommit(), kgo.Rack("r1"))
		p, problem, _ := planJSON(t, fake, "new", "--weights", "lag", "--add-members", "1")
		if got := fmt.Sprint(problem.Group.Topics[0].Weights); got != "[25 10]" {
			t.Errorf("got weights %s, want [25 10]", got)
		}
		// Ownership is tested on real brokers, because kfake reports only topic IDs.
		if m := problem.Group.Members[0]; m.Rack != "r1" || !slices.Equal(m.Topics, []string{"orders"}) {
			t.Errorf("got %+v, want rack r1 and the topic orders", m)
		}
		if o := p.Results["balanced"]; o.Stats.MaxLoad != 25 {
			t.Errorf("got %+v, want a maximum load of 25", o)
		}
		table := fake.run(t, "plan", "new", "--weights", "lag", "--add-members", "1")
		table.wantStdout("new    consumer").wantStdout("25 in 1").wantStdout("records of lag")
	})
}

func TestPlanReadsProblemsFromStandardInput(t *testing.T) {
	stdin := strings.NewReader(`{"id":"a","topics":[{"name":"t","partitions":2}],"members":[{"id":"m","topics":["t"]}]}`)
	runIn(t, session.Environment{Stdin: stdin}, "plan", "--input", "-").wantCode(exit.OK).wantStdout(`"id":"a","results"`)
}
