package main

import (
	"bytes"
	"errors"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/groupkit/groupkit/cmd/groupctl/internal/cmd/root"
	"github.com/groupkit/groupkit/cmd/groupctl/internal/connection"
	"github.com/groupkit/groupkit/cmd/groupctl/internal/exit"
	"github.com/groupkit/groupkit/cmd/groupctl/internal/session"
	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
	"github.com/groupkit/groupkit/internal/testutil/slowtest"
)

func TestManNeedsADirectory(t *testing.T) {
	for _, args := range [][]string{{"man"}, {"man", ""}, {"man", "a", "b"}} {
		runArgs(t, args...).wantCode(exit.Usage).wantStderr("needs one directory")
	}
}

func TestUsage(t *testing.T) {
	slowtest.SkipIfShort(t)
	for _, test := range []struct {
		args     string
		wantText string
	}{
		{"", "needs a command"},
		{"group", "needs a command"},
		{"", "'groupctl group list --lag'"},
		{"cluster", "available: brokers, controller;"},
		{"lag", "did you mean 'groupctl group list --lag'?"},
		{"group lag --group g", "did you mean 'groupctl group list --lag'?"},
		{"status", "did you mean 'groupctl group list --lag'?"},
		{"cluster health", "did you mean 'groupctl group list --lag' or 'groupctl cluster brokers'?"},
		{"topic status", "did you mean 'groupctl topic leaders'?"},
		{"explain g --for 1m", "did you mean 'groupctl group explain'?"},
		{"group explain", "'groupctl group list --lag'"},
		{"grup describe x", "did you mean group"},
		{"group descibe x", "did you mean describe"},
		{"group frobnicate", `no command "frobnicate"`},
		{"group describe", "needs at least one group"},
		{"group coordinator", "needs at least one group"},
		{"-b x group coordinator --share --transactional-id y", "not both"},
		{"-b x group coordinator --share y", "GROUP:TOPIC:PARTITION"},
		{"cluster controller --watch -b x", "--watch needs --zookeeper"},
		{"cluster controller -b x --zookeeper y", "not both"},
		{"cluster controller --zookeeper :1", "is not a valid ZooKeeper address"},
		{"cluster controller --watch --zookeeper ,", "names no ZooKeeper server"},
		{"cluster controller --zookeeper x --config y", "--config is for the brokers"},
		{"cluster controller --zookeeper x --sasl plain --user y", "SASL with ZooKeeper is not supported"},
		{"cluster controller --zookeeper x --tls-ca y", "need --tls"},
		{"cluster controller --zookeeper x --tls --tls-ca /does/not/exist", "/does/not/exist"},
		{"cluster controller --zookeeper x --password-file y", "pass --user"},
		{"cluster controller --zookeeper x --user y", "GROUPCTL_PASSWORD"},
		{"group explain", "needs one group"},
		{"group explain a b", `'groupctl group explain' needs one group; remove "b"; see 'groupctl group explain --help'`},
		{"group remove-member a b c", `needs one group; remove "b c"`},
		{"-b x group explain a --for 0s", "--for"},
		{"-b x group explain a --since soon", "use a duration"},
		{"-b x group explain a --since 0s", "not in the past"},
		{"-b x group explain a --since 2999-01-31T12:00:00Z", "not in the past"},
		{"-b x group explain a --events /does/not/exist", "cannot read --events"},
		{"-b x group explain a --html /does/not/exist/x.html", "cannot write --html"},
		{"-b x watch orders", "use elections or groups"},
		{"-b x watch groups orders --controllers y:9093", "does not show the controller"},
		{"-b x watch --rate 0", "must be positive"},
		{"-b x watch --rate NaN", "must be positive"},
		{"-b x watch --rate Inf", "must be positive"},
		{"-b x exporter --rate 0", "must be positive"},
		{"-b x exporter --rate NaN", "must be positive"},
		{"-b x exporter --max-series -1", "must be positive"},
		{"-b x -o wide exporter", "remove -o"},
		{"-b x exporter \xff", "UTF-8"},
		{"-b x -o yaml watch", "use -o table or -o jsonl"},
		{"cluster controller --zookeeper x -o jsonl", "use -o table, -o wide or -o json"},
		{"plan --input /does/not/exist", "cannot read --input"},
		{"cluster controller now", `"now"`},
		{"topic leaders --frob", "--frob"},
		{"--frob", "--frob"},
		{"group describe -a-dash", "put -- before"},
		{"topic leaders", "GROUPCTL_BOOTSTRAP_SERVER"},
		{"topic leaders -b ,", "GROUPCTL_BOOTSTRAP_SERVER"},
		{"-b x topic leaders -o yaml", `"yaml"`},
		{"-b x topic leaders --timeout 0s", "use a positive duration"},
		{"-b x topic leaders --timeout 8", "8"},
		{"-b x:y topic leaders", `invalid address "x:y": use host:port`},
		{"-b localhost: topic leaders", "use host:port"},
		{"-b localhost:9092x topic leaders", "use host:port"},
		{"-b localhost:99999 topic leaders", "use host:port"},
		{"-b localhost:-1 topic leaders", "use host:port"},
		{"-b localhost:0 topic leaders", "use host:port"},
		{"-b :9092 topic leaders", "use host:port"},
		{"-b a:1,kafka://b topic leaders", `"kafka://b"`},
		{"-b [::1]9092 topic leaders", "use host:port"},
		{"demo --brokers localhost:", "use host:port"},
		{"impact --brokers-down two", `invalid --brokers-down "two": use integers, such as 2,3; see 'groupctl impact --help'`},
		{"impact --brokers-back=", `invalid --brokers-back "": use integers`},
		{"impact --brokers-down 99999999999", `"99999999999": it is out of range; use integers`},
		{"impact --racks-down a\"b", `invalid --racks-down "a\"b": use comma-separated values, such as a,b, with balanced quotes`},
		{"offsets dump g --from x", `invalid --from "x": use an integer`},
		{"watch --rate x", `invalid --rate "x": use a number;`},
		{"watch --for 5", `invalid --for "5": use a duration with a unit, such as 500ms, 30s, 5m or 2d`},
		{"topic leaders --offline=maybe", `invalid --offline "maybe": use true or false`},
		{"group delete g --execute=", `invalid --execute "": use true or false`},
		{"group delete g --dry-run", "a dry run is the default"},
		{"group list --max-lag 1,500", "without thousands separators"},
		{"-b x group explain a --since 01/02/2026", "day and month is ambiguous"},
		{"-b x dead-letters replay t --since PT2H", "is a relative time"},
		{"plan g --add-members x", `invalid --add-members "x": use an integer`},
		{"plan g --svg", "--svg needs a value: write an SVG of the assignment before and after to this file; see 'groupctl plan --help'"},
		{"topic leaders -b", "--bootstrap-server needs a value: bootstrap brokers: host:port,host:port"},
		{"group list --type", "--type needs a value: only groups of these types: classic,"},
		{"offsets dump g --limit", "--limit needs a value; use an integer"},
		{"topic leaders --frob", "unknown flag --frob; put -- before a name that begins with a dash; see 'groupctl topic leaders --help'"},
		{"impact --broker-down 2", "unknown flag --broker-down; did you mean --brokers-down? See 'groupctl impact --help'"},
		{"group reset g --to-earliest", "unknown flag --to-earliest; did you mean --to? See 'groupctl group reset --help'"},
		{"group reset g --by-duration P1D", "did you mean --by?"},
		{"topic leaders -z", "unknown flag -z;"},
		{"group describe -a-dash", "unknown flag -a in -a-dash;"},
		{"topic leaders --=x", "--=x"},
		{"topic leaders --version", "--version takes no command: 'groupctl --version'; see 'groupctl --help'"},
		{"--version topic leaders", "--version takes no command"},
		{"group --version", "--version takes no command"},
		{"-b x --tls --tls-ca /does/not/exist topic leaders", "cannot read --tls-ca: stat /does/not/exist"},
		{"-b x --tls --tls-cert /does/not --tls-key /exist topic leaders", "cannot read --tls-cert"},
		{"-b x --sasl plain --user a --password-file /does/not/exist topic leaders", "cannot read --password-file"},
		{"-b x --sasl frob topic leaders", "use plain, scram-sha-256, scram-sha-512, oauthbearer or aws_msk_iam"},
		{"-b x offsets dump g --since 2999-01-31T12:00:00Z", "not in the past"},
		{"-b x watch orders", "such as 'groupctl watch groups orders'"},
		{"help nosuch", `unknown command "nosuch"`},
		{"help group nosuch", `unknown command "group nosuch"`},
		{"help --frob", "--frob"},
		{"completion", "'groupctl completion' needs a command"},
		{"completion frob", `'groupctl completion' has no command "frob"`},
		{"completion bash extra", `"extra"`},
		{"completion bash --frob", "--frob"},
		{"-b x group describe \xff", "UTF-8"},
		{"-b x group list --type frob", "streams"},
		{"-b x group list --state Stabel", "Stable"},
		{"-b x group list --topic=", "--topic is empty"},
		{"-b x group list --max-lag -1", "use 0 or more"},
		{"-b x group describe g --max-lag=-1", "use 0 or more"},
		{"-b x group describe g --strict", "add --max-lag or --max-age"},
		{"-b x group list --lag --strict", "add --max-lag or --max-age"},
		{"-b x group list --max-age=-1s", "such as 5m"},
		{"-b x group list --max-age 5", "a duration with a unit"},
	} {
		t.Run(test.args, func(t *testing.T) {
			result := runArgs(t, strings.Fields(test.args)...)
			result.wantCode(exit.Usage).wantNoStdout().wantOneErrorLine().wantStderr(test.wantText)
			// With -o json, the error is also printed as an envelope.
			if strings.Contains(test.args, "-o") {
				return
			}
			result = runArgs(t, append([]string{"-o", "json"}, strings.Fields(test.args)...)...)
			p := parse(t, result.stdout)
			result.wantCode(exit.Usage)
			if len(p.Errors) != 1 || p.Errors[0]["code"] != "USAGE" || p.Data != nil {
				t.Errorf("want null data and one USAGE error, got %v", result)
			}
		})
	}
}

func TestUsageErrorsHonorJSONOutputInAnyPosition(t *testing.T) {
	for _, args := range []string{
		"--frob -o json", "group describe -o=json", "--frob --output json", "--frob --output=json", "--frob -ojson",
		"-b x --frob -o table -o json", "group describe -o json", "help nosuch -o json",
	} {
		if result := runArgs(t, strings.Fields(args)...); result.code != exit.Usage || len(parse(t, result.stdout).Errors) != 1 {
			t.Errorf("want exit code 2 and one JSON error, got %v", result)
		}
	}
	runArgs(t, "cluster", "controller", "--zookeeper", "x", "--watch", "-o", "json").wantCode(exit.Usage).
		wantStderr("use -o jsonl")
	for _, args := range []string{
		"--frob -- -o json", "group describe -o json --output=table", "--frob -o json --output=table", "--frob -ojson -o=table",
		"-b -o json group", "--frob -b -o json", "--frob --timeout --output=json -x", "--frob -o",
	} {
		runArgs(t, strings.Fields(args)...).wantCode(exit.Usage).wantNoStdout()
	}
}

func TestHelpAndCompletion(t *testing.T) {
	for args, want := range map[string]string{
		"help":                  "Available Commands:",
		"help group describe":   "groupctl group describe GROUP...",
		"help help":             "help [command]",
		"completion --help":     "autocompletion",
		"completion bash":       "bash completion V2 for groupctl",
		"completion zsh":        "#compdef groupctl",
		"__complete group desc": "describe",
	} {
		runArgs(t, strings.Fields(args)...).wantCode(exit.OK).wantStdout(want)
	}
}

func TestCobraErrorsAreUsageErrors(t *testing.T) {
	runArgs(t, "__complete").wantCode(exit.Usage).wantStderr("requires at least 1 arg").wantOneErrorLine()
}

// fullDisk fails every write.
type fullDisk struct{}

func (fullDisk) Write([]byte) (int, error) { return 0, errors.New("no space left\x1b[31m") }

func TestWriteErrorsAreFailures(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		fake := newCluster(t)
		for _, args := range []string{"--help", "help", "help topic", "completion bash", "completion fish", "__complete group desc", "topic leaders", "topic leaders -o json", "group describe workers"} {
			var stderr bytes.Buffer
			code := root.Run(t.Context(), append([]string{"-b", fake.address()}, strings.Fields(args)...), session.Environment{Stdout: fullDisk{}, Stderr: &stderr, Getenv: func(string) string { return "" }, Dial: fake.Dial})
			if code != exit.Failure || !strings.Contains(stderr.String(), `no space left\x1b[31m`) || strings.Contains(stderr.String(), "\x1b") {
				t.Errorf("%s: got exit code %d and stderr %q, want 1 and the escaped write error", args, code, stderr.String())
			}
		}
	})
}

func TestNamesThatLookLikeFlags(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		fake := newCluster(t)
		result := fake.run(t, "-o", "json", "group", "coordinator", "--", "-a", "--help", "", "two words", "☕")
		result.mustSucceed()
		var got []string
		for _, row := range parse(t, result.stdout).Data.([]any) {
			got = append(got, row.(map[string]any)["name"].(string))
		}
		if want := []string{"-a", "--help", "", "two words", "☕"}; !slices.Equal(got, want) {
			t.Errorf("groups %q, want %q", got, want)
		}
	})
}

func TestBootstrapServerFromTheEnvironment(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		fake := newCluster(t)
		getenv := func(name string) string {
			if name == connection.BootstrapVariable {
				return fake.address()
			}
			return ""
		}
		runIn(t, session.Environment{Getenv: getenv, Dial: fake.Dial}, "topic", "leaders").wantCode(exit.OK)
		runIn(t, session.Environment{Getenv: getenv, Dial: fake.Dial}, "topic", "leaders", "-b", "127.0.0.1:1").
			wantCode(exit.Failure)
	})
}

func TestHelpHasAnExample(t *testing.T) {
	for _, args := range []string{"", "group", "cluster", "topic", "group coordinator", "group describe", "group explain", "watch", "cluster brokers", "cluster controller", "topic leaders", "impact", "elect", "elect preferred", "elect unclean"} {
		result := runArgs(t, append(strings.Fields(args), "--help")...)
		result.wantCode(exit.OK).wantStdout("Examples:").wantStdout("groupctl -b localhost:9092").wantNoStderr()
		result.wantNotInStdout("true|false")
	}
}

// Each example is parsed up to the first pipe.
func TestEveryCommandHasHelpAndValidExamples(t *testing.T) {
	var check func(*cobra.Command)
	check = func(command *cobra.Command) {
		for _, child := range command.Commands() {
			check(child)
		}
		if command.Short == "" || command.Example == "" || command.Long == "" && !command.HasSubCommands() {
			t.Errorf("%s: want Short, Long and Example, got at least one empty", command.CommandPath())
		}
		for line := range strings.SplitSeq(command.Long+"\n"+command.Example, "\n") {
			if len([]rune(line)) > 120 {
				t.Errorf("%s: got a help line of %d columns, want at most 120: %s", command.CommandPath(), len([]rune(line)), line)
			}
		}
		for line := range strings.SplitSeq(command.Example, "\n") {
			line, _, _ = strings.Cut(line, " | ")
			words := strings.Fields(strings.ReplaceAll(line, "'", ""))
			if len(words) == 0 || words[0] != "groupctl" {
				t.Errorf("%s: got the example %q, want one that starts with groupctl", command.CommandPath(), line)
				continue
			}
			tree := commandTree()
			named, rest, err := tree.Find(words[1:])
			if err == nil {
				if err = named.ParseFlags(rest); err == nil {
					err = named.ValidateArgs(named.Flags().Args())
				}
			}
			if err != nil || named.HasSubCommands() || !strings.HasPrefix(named.CommandPath(), command.CommandPath()) {
				t.Errorf("%s: want a valid example of this command, got %q, which runs %s (error: %v)", command.CommandPath(), line, named.CommandPath(), err)
			}
		}
	}
	check(commandTree())
}

func TestEmptyTopicName(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		fake := newCluster(t)
		fake.run(t, "topic", "leaders", "orders", "").wantCode(exit.Usage).wantStderr("must not be empty")
	})
}

func TestVersion(t *testing.T) {
	result := runArgs(t, "--version")
	result.wantCode(exit.OK).wantNoStderr()
	if !strings.HasPrefix(result.stdout, "groupctl ") || !strings.HasSuffix(result.stdout, "; "+runtime.Version()+"\n") || strings.Count(result.stdout, "\n") != 1 {
		t.Errorf("want one line from groupctl to the Go version, got %v", result)
	}
}
