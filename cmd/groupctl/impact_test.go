package main

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/cmd/groupctl/internal/connection"
	"github.com/groupkit/groupkit/cmd/groupctl/internal/exit"
	"github.com/groupkit/groupkit/inspect/predict"
	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
)

func TestImpactUsage(t *testing.T) {
	for args, wantText := range map[string]string{
		"-b x impact":                                             "use --brokers-down",
		"-b x impact --brokers-down one":                          "one",
		"-b x impact --brokers-down 1 2":                          `"2"`,
		"-b x impact --brokers-down 1 --crash --clean":            "--crash or --clean, not both",
		"-b x impact --brokers-down 1 --rolling --one-by-one":     "remove --one-by-one",
		"-b x impact --brokers-down 1 --rolling --brokers-back 1": "remove --one-by-one",
		"-b x impact --rolling":                                   "use --brokers-down",
		"impact --brokers-down 1":                                 connection.BootstrapVariable,
		"-b x impact --brokers-down 1 --brokers-back 1,,2":        "brokers-back",
	} {
		result := runArgs(t, strings.Fields(args)...)
		result.wantCode(exit.Usage).wantNoStdout().wantOneErrorLine().wantStderr(wantText)
	}
}

func TestImpactOfABroker(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		fake := newCluster(t)
		serveQuorum(t, fake.Cluster)
		leader := fake.LeaderFor("orders", 0)
		id := string(rune('0' + leader))
		result := fake.run(t, "impact", "--brokers-down", id)
		result.mustSucceed()
		for _, want := range []string{"LEADERS-CHANGE", "kept: ", "orders", "REASON"} {
			result.wantStdout(want)
		}
		verdict, tables, _ := strings.Cut(result.stdout, "\n\n")
		result.check(strings.HasPrefix(verdict, "SAFE: "), "the verdict SAFE first")
		for table := range strings.SplitSeq(strings.TrimSuffix(tables, "\n"), "\n\n") {
			aligned(t, table)
		}
		fake.run(t, "impact", "--brokers-back", id).wantCode(exit.OK).
			wantStderr("warning: node " + id + " is already up, so its return has no effect")
		fake.run(t, "impact", "--brokers-down", "77").wantCode(exit.NotFound).
			wantStderr("no such node as 77; choose from 0, 1, 2")
		fake.run(t, "impact", "--racks-down", "moon").wantCode(exit.NotFound).wantStderr(`no such rack as "moon"`)
	})
}

func TestImpactFailsForAnUnsafeChange(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		fake := newCluster(t)
		serveQuorum(t, fake.Cluster)
		for _, more := range []string{"", "--clean", "--one-by-one", "--brokers-back 0,1"} {
			args := strings.Fields("impact --brokers-down 0,1 " + more)
			fake.run(t, args...).wantCode(exit.LimitExceeded).wantStdout("UNSAFE: keep ").wantStdout("Otherwise the controller quorum").wantStdout("LEADERS-CHANGE")
			fake.run(t, append(args, "-o", "json")...).wantCode(exit.LimitExceeded).wantStdout(`"UNSAFE_CHANGE"`)
		}
	})
}

func TestImpactRefusesBriefly(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		fake := newCluster(t)
		serveQuorum(t, fake.Cluster)
		fake.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.DescribeConfigs}, Resource: "orders", Err: kerr.TopicAuthorizationFailed, Count: -1})
		for args, code := range map[string]int{
			"--brokers-down 0,1,2": exit.LimitExceeded,
			"--brokers-down 0":     exit.Partial,
			"--rolling --brokers-down 0" + strings.Repeat(",1", 30):    exit.Partial,
			"--one-by-one --brokers-down 0" + strings.Repeat(",0", 30): exit.Partial, // a warning for each
		} {
			brief := fake.run(t, strings.Fields("impact "+args)...)
			brief.wantCode(code).wantStdout("-o wide").wantStderr("DESCRIBE_CONFIGS")
			brief.check(strings.Count(brief.stdout+brief.stderr, "\n") <= 25, "at most 25 lines")
			fake.run(t, strings.Fields("impact -o wide "+args)...).wantCode(code).wantStdout("\n__consumer_offsets ")
			fake.run(t, strings.Fields("impact -o json "+args)...).wantCode(code).wantStdout(`"topic": "__consumer_offsets"`).wantNotInStdout(" more; ")
		}
	})
}

func TestImpactSaysThatItsTablesOmitTheOutage(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		fake := newCluster(t)
		serveQuorum(t, fake.Cluster)
		fake.run(t, "impact", "--brokers-down", "0,1", "--brokers-back", "0,1").
			wantStdout("Otherwise the controller quorum").wantStdout("kept: 3 of 3 up").wantStdout("after the return")
		fake.run(t, "impact", "--brokers-down", "0,1").wantNotInStdout("after the return")
	})
}

func TestImpactDoesNotGuessDeniedConfigs(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		fake := newCluster(t)
		serveQuorum(t, fake.Cluster)
		fake.run(t, "impact", "--brokers-down", "0").wantCode(exit.OK).wantNotInStdout("+")

		fake.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.DescribeConfigs}, Resource: "orders", Err: kerr.TopicAuthorizationFailed, Count: -1})
		fake.run(t, "impact", "--brokers-down", "0").wantCode(exit.Partial).wantStdout("UNKNOWN: ").wantStdout(" 0+ ").wantStderr("DESCRIBE_CONFIGS")
		fake.run(t, "impact", "--brokers-down", "0,1", "--rolling").wantCode(exit.Partial).wantStdout(" 0+ ")
		fake.run(t, "impact", "--brokers-down", "0,1,2").wantCode(exit.LimitExceeded).wantStdout(" 50+ (50 new) ")
	})
}

// The outcome has an entry in every list.
func TestImpactJSONShape(t *testing.T) {
	three := []int32{1, 2, 3}
	o, err := predict.Run(predict.Cluster{
		Brokers:    []predict.Broker{{ID: 1}, {ID: 2}, {ID: 3}},
		Voters:     []predict.Voter{{ID: 1}, {ID: 2}, {ID: 3}},
		Controller: &three[0],
		Partitions: []predict.Partition{
			{Topic: predict.OffsetsTopic, Replicas: three, ISR: three, Leader: 1, MinISR: 3},
			{Topic: "one", Replicas: three[:1], ISR: three[:1], Leader: 1, MinISR: 1},
		},
		Groups: []predict.Group{{Name: "g"}},
	}, predict.Crash(1))
	if err != nil {
		t.Fatal(err)
	}
	encoded, err := json.Marshal(o)
	if err != nil {
		t.Fatal(err)
	}
	var plain any
	if err := json.Unmarshal(encoded, &plain); err != nil {
		t.Fatal(err)
	}
	wantShape(t, "impact", shape(plain))
}

func TestImpactOfARollingRestart(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		fake := newCluster(t)
		serveQuorum(t, fake.Cluster)
		result := fake.run(t, "impact", "--brokers-down", "0,1,2", "--rolling", "--clean")
		_, tables, _ := strings.Cut(result.stdout, "\n\n")
		rounds, changes, _ := strings.Cut(tables, "\n\n")
		lines := strings.Split(rounds, "\n")
		result.wantCode(exit.OK)
		if len(lines) != 5 || !strings.HasPrefix(lines[0], "ROUND  DOWN  LEADERS-CHANGE") || !strings.HasPrefix(lines[3], "3      2     ") || !strings.HasPrefix(lines[4], "end    -     ") {
			t.Errorf("want a table of three rounds and the end state, got %v", result)
		}
		for table := range strings.SplitSeq(strings.TrimSuffix(tables, "\n"), "\n\n") {
			aligned(t, table)
		}
		if !strings.Contains(changes, "TOPIC") {
			t.Errorf("want a table of leader changes, got:\n%s", result.stdout)
		}

		result = fake.run(t, "-o", "json", "impact", "--brokers-down", "0,1", "--rolling")
		data := parse(t, result.stdout).Data.(map[string]any)
		all, _ := data["rounds"].([]any)
		if result.code != exit.OK || data["partitions"] == nil || len(all) != 2 {
			t.Fatalf("want exit code 0, partitions and 2 rounds, got %v", result)
		}
		first := all[0].(map[string]any)
		for _, field := range []string{"nodes", "partitions", "coordinators", "controller", "offline", "underMinIsr"} {
			if first[field] == nil {
				t.Errorf("want the field %s in a round, got %v", field, first)
			}
		}
		result = fake.run(t, "-o", "json", "impact", "--brokers-down", "0")
		if data := parse(t, result.stdout).Data.(map[string]any); len(data) != 6 {
			t.Errorf("got %v, want 6 fields and no rounds", data)
		}
	})
}
