package main

import (
	"encoding/json"
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/cmd/groupctl/internal/exit"
	"github.com/groupkit/groupkit/internal/testutil/goldentest"
	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
	"github.com/groupkit/groupkit/internal/testutil/slowtest"
)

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
		t.Fatalf("got error %v, want valid JSON: %q", err, out)
	}
	if decoder.More() {
		t.Fatalf("got %q, want one JSON object", out)
	}
	var keys map[string]json.RawMessage
	if err := json.Unmarshal([]byte(out), &keys); err != nil {
		t.Fatal(err)
	}
	for _, key := range []string{"schema", "clusterId", "observedAt", "data", "warnings", "errors"} {
		if _, ok := keys[key]; !ok {
			t.Errorf("want the key %q, got %s", key, out)
		}
	}
	if len(keys) != 6 {
		t.Errorf("got %d keys, want 6: %s", len(keys), out)
	}
	if p.Warnings == nil || p.Errors == nil {
		t.Errorf("want lists of warnings and errors, got %s", out)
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
		"group-wait":         {"group", "wait", "workers"},
		"cluster-brokers":    {"cluster", "brokers"},
		"cluster-controller": {"cluster", "controller"},
		"topic-leaders":      {"topic", "leaders", "orders"},
	} {
		t.Run(name, func(t *testing.T) {
			kafkatest.InVirtualTime(t, func(t *testing.T) {
				fake := newCluster(t)
				serveQuorum(t, fake.Cluster)
				result := fake.run(t, append([]string{"-o", "json"}, args...)...)
				result.mustSucceed()
				p := parse(t, result.stdout)
				if *p.Schema != "groupctl/v1/"+name || *p.ClusterID != "fake" || time.Since(p.ObservedAt) > time.Minute {
					t.Errorf("got %+v, want the schema %s, the cluster ID fake and a recent time", p, name)
				}
				result.wantNotInStdout(": -1")
				wantShape(t, name, shape(p.Data))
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
			result.wantCode(exit.OK)
			for _, want := range test.has {
				result.wantStdout(want)
			}
			if strings.ContainsAny(result.stdout, "\t\x1b") {
				t.Errorf("%v: got %q, want no control characters", test.args, result.stdout)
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
		t.Errorf("got %q, want at least one row", table)
	}
	for row := range strings.SplitSeq(rows, "\n") {
		for i := range head {
			if head[i] == ' ' || i > 0 && head[i-1] != ' ' {
				continue
			}
			if i >= len(row) || row[i] == ' ' || i > 0 && row[i-1] != ' ' {
				t.Errorf("want a cell at column %d, got:\n%s\n%s", i, head, row)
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
			one.wantCode(exit.OK)
			if strings.Count(one.stdout, "GROUP") != 1 || strings.Count(one.stdout, "workers") != 1 {
				t.Errorf("want the heading GROUP and the group ID once each, got %v", one)
			}
		}
	})
}

func TestExitCodes(t *testing.T) {
	slowtest.SkipIfShort(t)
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
			result.wantCode(test.code)
			result.wantStderr(test.stderr)
			p := parse(t, result.stdout)
			if rows, ok := p.Data.([]any); ok && (len(rows) > 0) != test.data {
				t.Errorf("%s: got data %v, want rows = %v", test.args, p.Data, test.data)
			}
			plain := fake.run(t, strings.Fields(test.args)...)
			plain.wantCode(test.code)
			if (plain.stdout != "") != (test.code == exit.OK || test.code == exit.Partial) {
				t.Errorf("want a table only for a complete or partial result, got %v", plain)
			}
			if (test.code == exit.OK) != (len(p.Errors) == 0) {
				t.Errorf("%s: got exit code %d with errors %v, want errors exactly if it is not 0", test.args, test.code, p.Errors)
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
			sums.wantStdout(want)
			return result
		}
		shows("orders  2           -    -     2").wantCode(exit.OK).wantStdout("orders  0          -    none ")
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
		shows("orders  2           -    -     2\n").wantCode(exit.Partial).wantStdout("orders  0          -    -  ")
	})
}

// wantShapes compares the JSON field names and types of each command with testdata.
func wantShapes(t *testing.T, fake cluster, commands map[string]string) {
	t.Helper()
	for name, args := range commands {
		p := parse(t, fake.run(t, strings.Fields("-o json "+args)...).stdout)
		if *p.Schema != "groupctl/v1/"+name {
			t.Errorf("got schema %s, want groupctl/v1/%s", *p.Schema, name)
		}
		wantShape(t, name, shape(p.Data))
	}
}

// wantShape compares a shape with testdata/NAME.shape.json.
func wantShape(t *testing.T, name string, shape any) {
	t.Helper()
	got, err := json.MarshalIndent(shape, "", "  ")
	if err != nil {
		t.Fatal(err)
	}
	goldentest.Check(t, filepath.Join("testdata", name+".shape.json"), string(got)+"\n")
}
