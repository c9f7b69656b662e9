package main

import (
	"bytes"
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/groupkit/groupkit/cmd/groupctl/internal/connection"
	"github.com/groupkit/groupkit/cmd/groupctl/internal/exit"
	"github.com/groupkit/groupkit/inspect/predict"
	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
)

func TestImpactUsage(t *testing.T) {
	for args, says := range map[string]string{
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
		if result.code != exit.Usage || result.stdout != "" || strings.Count(result.stderr, "\n") != 1 || !strings.Contains(result.stderr, says) {
			t.Errorf("%s: %+v", args, result)
		}
	}
}

func TestImpactOfABroker(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		fake := newCluster(t)
		serveQuorum(t, fake.Cluster)
		leader := fake.LeaderFor("orders", 0)
		id := string(rune('0' + leader))
		result := fake.run(t, "impact", "--brokers-down", id)
		if result.code != exit.OK {
			t.Fatalf("%+v", result)
		}
		for _, want := range []string{"LEADERS-CHANGE", "kept: ", "orders", "REASON"} {
			if !strings.Contains(result.stdout, want) {
				t.Errorf("no %q in\n%s", want, result.stdout)
			}
		}
		for table := range strings.SplitSeq(strings.TrimSuffix(result.stdout, "\n"), "\n\n") {
			aligned(t, table)
		}
		if result := fake.run(t, "impact", "--brokers-back", id); result.code != exit.OK || !strings.Contains(result.stderr, "warning: node "+id+" is already up, so its return has no effect") {
			t.Errorf("%+v", result)
		}
		if result := fake.run(t, "impact", "--brokers-down", "77"); result.code != exit.NotFound || !strings.Contains(result.stderr, "no such node as 77; choose from 0, 1, 2") {
			t.Errorf("%+v", result)
		}
		if result := fake.run(t, "impact", "--racks-down", "moon"); result.code != exit.NotFound || !strings.Contains(result.stderr, `no such rack as "moon"`) {
			t.Errorf("%+v", result)
		}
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
	got, err := json.MarshalIndent(shape(plain), "", "  ")
	if err != nil {
		t.Fatal(err)
	}
	golden := filepath.Join("testdata", "impact.shape.json")
	if *update {
		if err := os.WriteFile(golden, append(got, '\n'), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	want, err := os.ReadFile(golden)
	if err != nil || !bytes.Equal(append(got, '\n'), want) {
		t.Errorf("%v: the shape changed from\n%s\nto\n%s", err, want, got)
	}
}

func TestImpactOfARollingRestart(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		fake := newCluster(t)
		serveQuorum(t, fake.Cluster)
		result := fake.run(t, "impact", "--brokers-down", "0,1,2", "--rolling", "--clean")
		rounds, changes, _ := strings.Cut(result.stdout, "\n\n")
		lines := strings.Split(rounds, "\n")
		if result.code != exit.OK || len(lines) != 5 || !strings.HasPrefix(lines[0], "ROUND  DOWN  LEADERS-CHANGE") || !strings.HasPrefix(lines[3], "3      2     ") || !strings.HasPrefix(lines[4], "end    -     ") {
			t.Errorf("%+v", result)
		}
		for table := range strings.SplitSeq(strings.TrimSuffix(result.stdout, "\n"), "\n\n") {
			aligned(t, table)
		}
		if !strings.Contains(changes, "TOPIC") {
			t.Errorf("no changes in\n%s", result.stdout)
		}

		result = fake.run(t, "-o", "json", "impact", "--brokers-down", "0,1", "--rolling")
		data := parse(t, result.stdout).Data.(map[string]any)
		all, _ := data["rounds"].([]any)
		if result.code != exit.OK || data["partitions"] == nil || len(all) != 2 {
			t.Fatalf("%+v", result)
		}
		first := all[0].(map[string]any)
		for _, field := range []string{"nodes", "partitions", "coordinators", "controller", "offline", "underMinIsr"} {
			if first[field] == nil {
				t.Errorf("no %s in a round: %v", field, first)
			}
		}
		result = fake.run(t, "-o", "json", "impact", "--brokers-down", "0")
		if data := parse(t, result.stdout).Data.(map[string]any); len(data) != 5 {
			t.Errorf("data that are not of a rolling restart: %v", data)
		}
	})
}
