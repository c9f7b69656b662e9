package main

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kfake"

	"github.com/groupkit/groupkit/cmd/groupctl/internal/cmd/root"
	"github.com/groupkit/groupkit/cmd/groupctl/internal/exit"
	"github.com/groupkit/groupkit/cmd/groupctl/internal/session"
	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
)

func TestFlagAliases(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		fake := newCluster(t)
		variables := map[string]string{"GROUPCTL_BOOTSTRAP_SERVER": "not an address", "GROUPCTL_OUTPUT": "wide"}
		env := session.Environment{Dial: fake.Dial, Getenv: func(name string) string { return variables[name] }}
		runIn(t, env, "--brokers", fake.address(), "group", "list", "--format", "json").wantCode(exit.OK).wantStdout(`"workers"`)
		folder := files(t, map[string]string{"conf": "bootstrap.servers=" + fake.address()})
		runIn(t, env, "group", "list", "--command-config", folder+"/conf").wantCode(exit.OK).wantStdout("workers")
		runArgs(t, "group", "list", "--unknown", "--format=json").wantCode(exit.Usage).wantStdout(`"USAGE"`)
	})
}

func TestFlagErrorsSayWhatToType(t *testing.T) {
	for args, want := range map[string]string{
		"group reset --group billing":   "'groupctl group reset GROUP'",
		"group list --group=billing":    "'groupctl group describe GROUP'",
		"watch --group billing":         "'groupctl watch groups GROUP'",
		"group rest billing --to start": `no command "rest"; did you mean`,
		"grup reset billing --to start": `no command "grup"; did you mean group`,
		"group --to start rest billing": `no command "rest"; did you mean`,
		"group --execute rest billing":  `no command "rest"; did you mean`,
		"-b x --to start grup reset g":  `no command "grup"; did you mean group`,
		"group --execute reset billing": "unknown flag --execute",
		"group list --fromat json":      "unknown flag --fromat; did you mean --format?",
	} {
		runArgs(t, strings.Fields(args)...).wantCode(exit.Usage).wantStderr(want)
	}
}

func TestDebugLogsRequestsWithoutSecrets(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		const password = "hunter2"
		fake := cluster{kafkatest.NewCluster(t, kfake.EnableSASL(), kfake.Superuser("PLAIN", "ops", password))}
		folder := files(t, map[string]string{"password": password})
		stderr, err := os.Create(filepath.Join(folder, "stderr")) // unlike a buffer, safe for concurrent use
		if err != nil {
			t.Fatal(err)
		}
		defer stderr.Close()
		var stdout bytes.Buffer
		args := []string{"-b", fake.address(), "--sasl", "plain", "--user", "ops", "--password-file", folder + "/password", "--debug", "group", "list"}
		code := root.Run(t.Context(), args, session.Environment{Stdout: &stdout, Stderr: stderr, Dial: fake.Dial, Getenv: func(string) string { return "" }})
		logged, err := os.ReadFile(stderr.Name())
		if err != nil {
			t.Fatal(err)
		}
		result := outcome{t, args, code, stdout.String(), string(logged)}
		result.wantCode(exit.OK).wantNotInStdout("debug").wantNotInStderr(password)
		result.wantStderr("connect").wantStderr("SASLAuthenticate request\n").wantStderr("ListGroups request").wantStderr("ListGroups response")
	})
}

func TestGroupListIsOneTable(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		fake := newCluster(t)
		fake.run(t, "group", "list").wantNotInStdout("TRANSACTIONS-OF")
		produceAndCommit(t, fake, "enrich", 0, 10, 10)
		produceAndCommit(t, fake, "enrich.transact", 0, 0, 3)
		result := fake.run(t, "group", "list").wantStdout(" enrich\n")
		result.check(strings.Count(result.stdout, "\n") == 4, "a heading and three rows")
	})
}

func TestControllerNamesMetadataAsItsSource(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		fake := cluster{kafkatest.NewCluster(t, kfake.ClusterID("redpanda.1"))}
		fake.run(t, "cluster", "controller").wantCode(exit.OK).wantStdout("CONTROLLER  SOURCE\n2           Metadata\n")
	})
}
