package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/cmd/groupctl/internal/exit"
	"github.com/groupkit/groupkit/internal/shell"
	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
)

func TestResetUsage(t *testing.T) {
	folder := files(t, map[string]string{
		"a.json":         `{"group": "a", "offsets": [{"topic": "t", "partition": 0, "commit": null}]}`,
		"other.json":     `{"group": "b", "offsets": [{"topic": "t", "partition": 0, "commit": null}]}`,
		"twice.json":     `{"group": "a", "offsets": [{"topic": "t", "partition": 0, "commit": null}, {"topic": "t", "partition": 0, "commit": null}]}`,
		"no-commit.json": `{"group": "a", "offsets": [{"topic": "t", "partition": 0}]}`,
		"no-offset.json": `{"group": "a", "offsets": [{"topic": "t", "partition": 0, "commit": {"offset": null}}]}`,
		"no-part.json":   `{"group": "a", "offsets": [{"topic": "t", "commit": null}]}`,
		"no-to.json":     `{"data": {"group": "a", "partitions": [{"topic": "t", "partition": 0}]}}`,
		"two.json":       `{} {}`,
		"minus.json":     `{"group": "a", "offsets": [{"topic": "t", "partition": 0, "commit": {"offset": -1}}]}`,
		"nothing.json":   `{}`,
		"plan.json":      `{"data": {"group": "a", "partitions": [{"topic": "t", "partition": 0, "to": {"offset": 1}}]}}`,
		"bad.json":       `{"data": {"group": "a", "partitions": [{"topic": "t", "partition": 0, "to": {"offset": -1}}]}}`,
		"bad.csv":        "t,0",
	})
	for args, wantText := range map[string]string{
		"reset":                                      "needs one group",
		"reset a":                                    "one of --to, --by, --from-group, --from-file, --plan and --undo",
		"reset a --to end --by 5":                    "one of --to, --by, --from-group, --from-file, --plan and --undo",
		"reset a --to soon":                          "--to also takes start, end or an offset",
		"reset a --to +5":                            "for a relative offset, use --by",
		"reset a --to 1,500":                         "without thousands separators",
		"reset a --to -5":                            "for a relative offset, use --by",
		"reset a --by x":                             "use an integer",
		"reset a --to end --topic t:x":               "invalid partition",
		"reset a --undo FOLDER/a.json --topic u":     "has no offsets for --topic u",
		"reset a --undo FOLDER/a.json --topic t:0,1": "has no offsets for --topic t:1",
		"reset a --undo /does/not/exist":             "cannot read --undo",
		"reset a --undo FOLDER":                      "cannot read --undo",
		"reset a --undo FOLDER/other.json":           `of the group "b", not of "a"`,
		"reset a --undo FOLDER/twice.json":           "is invalid or a duplicate",
		"reset a --undo FOLDER/minus.json":           "is invalid or a duplicate",
		"reset a --undo FOLDER/nothing.json":         "has no saved offsets",
		"reset a --undo FOLDER/bad.csv":              "it is not valid JSON",
		"reset a --undo FOLDER/no-commit.json":       `has no "commit"`,
		"reset a --undo FOLDER/no-offset.json":       `has no "offset"`,
		"reset a --undo FOLDER/no-part.json":         `has no "partition"`,
		"reset a --plan FOLDER/no-to.json":           `has no "to"`,
		"reset a --undo FOLDER/two.json":             "several JSON objects",
		"reset a --to end --from-file=":              "--from-file is empty",
		"reset a --to end --save-plan -":             "use a file name",
		"reset a --plan FOLDER/a.json":               "has no plan",
		"reset a --plan FOLDER/bad.json":             "is invalid or a duplicate",
		"reset b --plan FOLDER/plan.json":            `for the group "a", not for "b"`,
		"reset a --plan FOLDER/plan.json --topic t":  "remove --topic",
		"reset a --from-file FOLDER/bad.csv":         "bad.csv: line 1 has 2 values",
		"reset a --from-file /does/not/exist":        "cannot read --from-file",
		"reset a --to end --anyway":                  "--anyway needs --plan",
		"reset a --to end --save-plan x --execute":   "remove --execute",
		"reset a --to end --wait -5s":                "--wait cannot be negative",
		"reset a --to end --execute --read-only":     "forbids that",
	} {
		args = strings.ReplaceAll(args, "FOLDER", folder)
		runArgs(t, strings.Fields("-b x group "+args)...).wantCode(exit.Usage).wantStderr(wantText)
	}
}

func TestResetPreviewExecuteAndUndo(t *testing.T) {
	folder := t.TempDir()
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		fake := newCluster(t)
		client := fake.NewClient(t, kgo.RecordPartitioner(kgo.ManualPartitioner()))
		for range 5 {
			if err := client.ProduceSync(t.Context(), &kgo.Record{Topic: "orders", Value: []byte("x")}).FirstErr(); err != nil {
				t.Fatal(err)
			}
		}
		offsets := kadm.Offsets{}
		offsets.AddOffset("orders", 0, 2, -1)
		if err := kadm.NewClient(client).CommitAllOffsets(t.Context(), "old", offsets); err != nil {
			t.Fatal(err)
		}
		file := filepath.Join(folder, "before.json")
		for _, test := range []struct {
			args           string
			code           int
			stdout, stderr string
		}{
			{"old --to end", exit.OK, "orders  0          0      5    2          5   0      3", "nothing was changed"},
			{"old --to latest --topic orders:0-1 --timeout PT8S", exit.OK, "orders  1", "nothing was changed"},
			{"old --to EARLIEST --topic orders[0]", exit.OK, "2          0   2      0", "nothing was changed"},
			{"old --to 2d --execute=no", exit.OK, "2          0   2      0", "nothing was changed"},
			{"old --to 1999-12-31", exit.OK, "2          0   2      0", "has no time zone, and is read as 1999-12-31T00:00:00Z"},
			{"old --by -1", exit.OK, "orders  0          0      5    2          1   1      0", "nothing was changed"},
			{"old --to end --execute --save " + file, exit.OK, "5   0      3        yes", "groupctl -b " + fake.address() + " group reset old --undo " + shell.Join(file) + "\n"},
			{"old --to start --execute --save " + file, exit.Failure, "", "choose a new file with --save; nothing was changed"},
			{"old --undo " + file + " --execute --save " + file + "2", exit.OK, "5          2     3      0        yes", `reset the group "old" in 2 of 2 partitions, requested by`},
			{"old --undo " + file + " --topic orders:0", exit.OK, "2          2   0      0", "nothing was changed"},
			{"old --to end --save-plan " + file + "4", exit.OK, "5   0      3", "--plan " + file + "4 --execute"},
			{"old --to end --save-plan " + file + "4", exit.Failure, "", "choose a new file with --save-plan"},
			{"old --to end --topic orders:0 --topic nothing --save-plan " + file + "5", exit.Partial, "5   0      3", "no plan was saved"},
			{"old --plan " + file + "4", exit.OK, "5   0      3", "nothing was changed; add --execute"},
			{"old --from-group old --wait 1m", exit.OK, "2   0      0", "nothing was changed; add --execute"},
			{"workers --to end --topic orders --execute --wait 2s", exit.Failure, "", "waiting for 1 member to leave"},
			{"old --to end --topic nothing", exit.NotFound, "", "no such topic"},
			{"old --from-group nobody", exit.NotFound, "", `"nobody" does not exist`},
			{"old --from-group workers --execute", exit.NotFound, "", `"workers" has no committed offsets`},
			{"workers --to end --topic orders", exit.Partial, "orders  0", "groupctl -b " + fake.address() + " group remove-member workers --instance one;"},
			{"workers --to end --topic orders --execute --save " + file + "3", exit.Failure, "", "--instance one"},
		} {
			result := fake.run(t, append([]string{"group", "reset"}, strings.Fields(test.args)...)...)
			result.wantCode(test.code).wantStdout(test.stdout).wantStderr(test.stderr)
		}
		if _, err := os.Stat(file + "3"); err == nil {
			t.Error("got an undo file from a rejected reset, want none")
		}
		wantShapes(t, fake, map[string]string{
			"group-reset":          "group reset old --to end",
			"group-delete":         "group delete old",
			"group-delete-offsets": "group delete-offsets old --topic orders",
			"group-remove-member":  "group remove-member workers --instance one",
		})
	})
}
