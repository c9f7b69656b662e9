package main

import (
	"bytes"
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/cmd/groupctl/internal/exit"
	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
)

var update = flag.Bool("update", false, "rewrite the files in testdata")

type envelope struct {
	Schema           *string
	ClusterID        *string `json:"clusterId"`
	ObservedAt       time.Time
	Data             any
	Warnings, Errors []map[string]string
}

func parse(t *testing.T, out string) envelope {
	t.Helper()
	decoder := json.NewDecoder(strings.NewReader(out))
	var p envelope
	if err := decoder.Decode(&p); err != nil {
		t.Fatalf("%v in %q", err, out)
	}
	if decoder.More() {
		t.Fatalf("more than one object: %q", out)
	}
	var keys map[string]json.RawMessage
	if err := json.Unmarshal([]byte(out), &keys); err != nil {
		t.Fatal(err)
	}
	for _, key := range []string{"schema", "clusterId", "observedAt", "data", "warnings", "errors"} {
		if _, ok := keys[key]; !ok {
			t.Errorf("the envelope has no %q: %s", key, out)
		}
	}
	if len(keys) != 6 {
		t.Errorf("the envelope has %d keys: %s", len(keys), out)
	}
	if p.Warnings == nil || p.Errors == nil {
		t.Errorf("warnings or errors are null: %s", out)
	}
	return p
}

// shape reduces JSON to its field names and types.
func shape(v any) any {
	switch v := v.(type) {
	case map[string]any:
		shaped := map[string]any{}
		for key, value := range v {
			shaped[key] = shape(value)
		}
		return shaped
	case []any:
		if len(v) == 0 {
			return []any{}
		}
		return []any{shape(v[0])}
	case nil:
		return "null"
	case float64:
		return "number"
	case bool:
		return "boolean"
	}
	return fmt.Sprintf("%T", v)
}

func TestJSONShapes(t *testing.T) {
	for name, args := range map[string][]string{
		"group-coordinator":  {"group", "coordinator", "workers"},
		"group-describe":     {"group", "describe", "workers"},
		"group-list":         {"group", "list", "--type", "classic", "--lag"},
		"offsets-dump":       {"offsets", "dump", "workers"},
		"group-explain":      {"group", "explain", "workers", "--for", "100ms", "--since", "1999-12-31T12:00:00Z"},
		"cluster-brokers":    {"cluster", "brokers"},
		"cluster-controller": {"cluster", "controller"},
		"topic-leaders":      {"topic", "leaders", "orders"},
	} {
		t.Run(name, func(t *testing.T) {
			kafkatest.InVirtualTime(t, func(t *testing.T) {
				fake := newCluster(t)
				serveQuorum(t, fake.Cluster)
				result := fake.run(t, append([]string{"-o", "json"}, args...)...)
				if result.code != exit.OK {
					t.Fatalf("%+v", result)
				}
				p := parse(t, result.stdout)
				if *p.Schema != "groupctl/v1/"+name || *p.ClusterID != "fake" || time.Since(p.ObservedAt) > time.Minute {
					t.Errorf("envelope %+v", p)
				}
				if strings.Contains(result.stdout, ": -1") {
					t.Errorf("-1 is shown for unknown: %s", result.stdout)
				}
				got, err := json.MarshalIndent(shape(p.Data), "", "  ")
				if err != nil {
					t.Fatal(err)
				}
				golden := filepath.Join("testdata", name+".shape.json")
				if *update {
					if err := os.WriteFile(golden, append(got, '\n'), 0o644); err != nil {
						t.Fatal(err)
					}
				}
				want, err := os.ReadFile(golden)
				if err != nil {
					t.Fatal(err)
				}
				if !bytes.Equal(append(got, '\n'), want) {
					t.Errorf("the shape changed from\n%s\nto\n%s", want, got)
				}
			})
		})
	}
}

func TestTablesAreAligned(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		fake := newCluster(t)
		serveQuorum(t, fake.Cluster)
		for _, test := range []struct {
			args []string
			has  []string
		}{
			{[]string{"group", "coordinator", "workers", "b\nb\x1b[31m"}, []string{"AGREES", "workers", `b\nb\x1b[31m`}},
			{[]string{"group", "describe", "workers"}, []string{"GENERATION", "classic", "Stable", "INSTANCE", "one", "orders[0-1]", "LEADS", "UNCOMMITTED"}},
			{[]string{"-o", "wide", "group", "describe", "workers"}, []string{"LEADER", "OFFSETS-PARTITION", "LOST", "TOPICS"}},
			{[]string{"group", "describe", "workers", "--partitions"}, []string{"COMMITTED", "STABLE"}},
			{[]string{"group", "list"}, []string{"COORDINATOR", "workers", "classic", "Stable"}},
			{[]string{"group", "list", "--lag", "--state", "stable"}, []string{"LAG", "workers"}},
			{[]string{"offsets", "dump", "workers"}, []string{"LOG-END", "generation", "1 member, led by"}},
			{[]string{"cluster", "controller"}, []string{"EPOCH", "kraft", "observer", "leader"}},
			{[]string{"cluster", "brokers"}, []string{"SKEW", "localhost:", "%"}},
			{[]string{"topic", "leaders", "orders"}, []string{"PREFERRED", "orders", "ok"}},
		} {
			result := fake.run(t, test.args...)
			if result.code != exit.OK {
				t.Errorf("%v: %+v", test.args, result)
			}
			for _, want := range test.has {
				if !strings.Contains(result.stdout, want) {
					t.Errorf("%v: no %q in\n%s", test.args, want, result.stdout)
				}
			}
			if strings.ContainsAny(result.stdout, "\t\x1b") {
				t.Errorf("%v: control characters in %q", test.args, result.stdout)
			}
			for table := range strings.SplitSeq(strings.TrimSuffix(result.stdout, "\n"), "\n\n") {
				aligned(t, table)
			}
		}
	})
}

// aligned checks that each column begins where its heading does.
func aligned(t *testing.T, table string) {
	t.Helper()
	head, rows, _ := strings.Cut(table, "\n")
	if rows == "" {
		t.Errorf("no rows in %q", table)
	}
	for row := range strings.SplitSeq(rows, "\n") {
		for i := range head {
			if head[i] == ' ' || i > 0 && head[i-1] != ' ' {
				continue
			}
			if i >= len(row) || row[i] == ' ' || i > 0 && row[i-1] != ' ' {
				t.Errorf("not aligned at column %d:\n%s\n%s", i, head, row)
				break
			}
		}
	}
}

func TestDescribeOmitsTheGroupColumnForOneGroup(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		fake := newCluster(t)
		for _, partitions := range []string{"--partitions=false", "--partitions"} {
			one := fake.run(t, "group", "describe", "workers", partitions)
			if one.code != exit.OK || strings.Count(one.stdout, "GROUP") != 1 || strings.Count(one.stdout, "workers") != 1 {
				t.Errorf("%+v", one)
			}
		}
	})
}

func TestExitCodes(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		fake := newCluster(t)
		fake.Fault(kfake.Fault{Group: "secret", Err: kerr.GroupAuthorizationFailed, Count: -1})
		for _, test := range []struct {
			args   string
			code   int
			stderr string
			data   bool
		}{
			{"group coordinator nobody", exit.OK, "", true},
			{"group coordinator secret", exit.Partial, "DESCRIBE on the group", true},
			{"group describe workers", exit.OK, "", true},
			{"group describe nobody", exit.NotFound, `"nobody" does not exist`, false},
			{"group describe nobody none", exit.NotFound, `"none" does not exist`, false},
			{"group describe workers nobody", exit.Partial, `"nobody" does not exist`, true},
			{"group describe secret", exit.Failure, "not authorized", false},
			{"group describe workers secret", exit.Partial, "not authorized", true},
			{"group list", exit.OK, "", true},
			{"group list --type share", exit.OK, "", false},
			{"group list --topic orders", exit.OK, "", true},
			{"group list --topic __consumer_offsets", exit.OK, "", false},
			{"group list --topic nothing", exit.NotFound, `"nothing" does not exist`, false},
			{"group list --type wrong", exit.Usage, `unknown group type "wrong"`, false},
			{"offsets dump nobody", exit.NotFound, `no record of the group "nobody"`, false},
			{"offsets dump workers --kind wrong", exit.Usage, `unknown --kind "wrong"`, false},
			{"offsets dump workers --since soon", exit.Usage, "use a duration", false},
			{"topic leaders", exit.OK, "", true},
			{"topic leaders orders", exit.OK, "", true},
			{"topic leaders nothing", exit.NotFound, `"nothing" does not exist`, false},
			{"topic leaders orders nothing", exit.Partial, `"nothing" does not exist`, true},
			{"topic leaders --offline", exit.OK, "", false},
			{"topic leaders --offline nothing", exit.NotFound, `"nothing" does not exist`, false},
			{"topic leaders --offline orders nothing", exit.Partial, `"nothing" does not exist`, false},
			{"cluster brokers", exit.OK, "", true},
			{"cluster controller", exit.Failure, "DescribeQuorum", false},
		} {
			result := fake.run(t, append([]string{"-o", "json"}, strings.Fields(test.args)...)...)
			if result.code != test.code {
				t.Errorf("%s: exit %d, want %d: %s", test.args, result.code, test.code, result.stderr)
			}
			if !strings.Contains(result.stderr, test.stderr) {
				t.Errorf("%s: stderr %q, want %q in it", test.args, result.stderr, test.stderr)
			}
			p := parse(t, result.stdout)
			if rows, ok := p.Data.([]any); ok && (len(rows) > 0) != test.data {
				t.Errorf("%s: data %v", test.args, p.Data)
			}
			plain := fake.run(t, strings.Fields(test.args)...)
			if plain.code != test.code || (plain.stdout != "") != (test.code == exit.OK || test.code == exit.Partial) {
				t.Errorf("%s: as a table: %+v", test.args, plain)
			}
			if (test.code == exit.OK) != (len(p.Errors) == 0) {
				t.Errorf("%s: exit %d with errors %v", test.args, test.code, p.Errors)
			}
		}
	})
}

func TestDescribeDistinguishesUnknownOffsetsFromNone(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		fake := newCluster(t)
		shows := func(want string) outcome {
			t.Helper()
			result := fake.run(t, "group", "describe", "workers", "--partitions")
			sums := fake.run(t, "group", "describe", "workers")
			if !strings.Contains(sums.stdout, want) {
				t.Errorf("%+v", sums)
			}
			return result
		}
		if result := shows("orders  2           -    -     2"); result.code != exit.OK || !strings.Contains(result.stdout, "orders  0          -    none ") {
			t.Errorf("%+v", result)
		}
		fake.ControlKey(int16(kmsg.OffsetFetch), func(req kmsg.Request) (kmsg.Response, error, bool) {
			fake.KeepControl()
			resp := req.ResponseKind().(*kmsg.OffsetFetchResponse)
			for _, group := range req.(*kmsg.OffsetFetchRequest).Groups {
				refused := kmsg.NewOffsetFetchResponseGroup()
				refused.Group, refused.ErrorCode = group.Group, kerr.GroupAuthorizationFailed.Code
				resp.Groups = append(resp.Groups, refused)
			}
			return resp, nil, true
		})
		if result := shows("orders  2           -    -     2\n"); result.code != exit.Partial || !strings.Contains(result.stdout, "orders  0          -    -  ") {
			t.Errorf("%+v", result)
		}
	})
}
