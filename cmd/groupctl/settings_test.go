package main

import (
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"github.com/twmb/franz-go/pkg/kfake"

	"github.com/groupkit/groupkit/cmd/groupctl/internal/exit"
	"github.com/groupkit/groupkit/cmd/groupctl/internal/session"
	"github.com/groupkit/groupkit/cmd/groupctl/internal/settings"
)

// Each source names a different cluster, identified by its topic.
func TestSettingPrecedence(t *testing.T) {
	names := []string{"flag", "environment", "profile", "file"}
	addresses := make([]string, 0, 2*len(names))
	for _, name := range names {
		fake, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.SeedTopics(1, "of-"+name))
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(fake.Close)
		addresses = append(addresses, strings.ToUpper(name), fake.ListenAddrs()[0])
	}
	cluster := strings.NewReplacer(addresses...)
	folder := files(t, map[string]string{
		"profiles": cluster.Replace("# ours\n[brokers]\nbootstrap-server = PROFILE\n\n[ file ]\nConfig = \"conf\"\ntls=true\n[both]\nconfig=conf\nbootstrap-server=PROFILE\n[tls]\ntls=true\n[login]\nconfig=login\n"),
		"login":    "security.protocol=PLAINTEXT\n",
		"conf":     cluster.Replace("bootstrap.servers=FILE\n"),
	})
	const brokers, config = "GROUPCTL_BOOTSTRAP_SERVER", "GROUPCTL_CONFIG"
	const conflict = ""
	for _, test := range []struct {
		args        string
		environment map[string]string
		asked       string
	}{
		{"-b FLAG --profile brokers", map[string]string{brokers: "ENVIRONMENT"}, "flag"},
		{"--profile brokers", nil, "profile"},
		{"", map[string]string{"GROUPCTL_PROFILE": "brokers"}, "profile"},
		{"--profile brokers", map[string]string{"GROUPCTL_PROFILE": "missing"}, "profile"},
		{"--profile both", nil, "profile"},
		// A client configuration has the precedence of the source that names it.
		{"--config @conf --profile brokers", map[string]string{brokers: "ENVIRONMENT"}, "file"},
		{"-b FLAG --config @conf", nil, "flag"},
		{"", map[string]string{brokers: "ENVIRONMENT", config: "@conf"}, "environment"},
		// So do its security settings.
		{"--config @conf", map[string]string{"GROUPCTL_TLS": "true"}, "file"},
		{"--profile tls", map[string]string{config: "@conf"}, "file"},
		{"--profile file --tls=false", nil, "file"},
		{"--profile file", map[string]string{"GROUPCTL_TLS": "false"}, "file"},
		// A variable must not redirect a profile to other brokers.
		{"--profile brokers", map[string]string{brokers: "ENVIRONMENT"}, conflict},
		{"--profile brokers", map[string]string{config: "@conf"}, conflict},
		{"--profile file", map[string]string{brokers: "ENVIRONMENT"}, conflict},
		{"--profile file", map[string]string{brokers: "ENVIRONMENT", config: "@login"}, conflict},
		{"", map[string]string{"GROUPCTL_PROFILE": "brokers", brokers: "ENVIRONMENT"}, conflict},
		{"--profile brokers", map[string]string{brokers: "PLAINTEXT://PROFILE"}, "profile"},
		{"--profile brokers", map[string]string{config: "@login"}, "profile"},
		{"--profile login", map[string]string{brokers: "ENVIRONMENT"}, "environment"},
	} {
		getenv := func(name string) string {
			if name == profilesVariable {
				return folder + "/profiles"
			}
			return strings.ReplaceAll(cluster.Replace(test.environment[name]), "@", folder+"/")
		}
		result := runIn(t, session.Environment{Getenv: getenv}, append(inFolder(folder, cluster.Replace(test.args)), "topic", "leaders")...)
		if test.asked == conflict {
			result.wantCode(exit.Usage).wantStderr("select different brokers; unset that variable")
			continue
		}
		result.wantCode(exit.OK).wantStdout("of-" + test.asked)
	}
}

func TestCommandSettings(t *testing.T) {
	profiles := files(t, map[string]string{"profiles": "[p]\ngroup-list-type=profiled\ntimeout=-2s\n"}) + "/profiles"
	for _, test := range []struct {
		args        string
		environment map[string]string
		wantText    string
	}{
		{"topic leaders", map[string]string{"GROUPCTL_TIMEOUT": "-1s"}, "invalid --timeout -1s"},
		{"topic leaders", map[string]string{"GROUPCTL_TIMEOUT": "soon"}, "GROUPCTL_TIMEOUT is not a valid value for --timeout; use a duration with a unit"},
		{"topic leaders --profile p", nil, "invalid --timeout -2s"},
		{"group list --profile p --timeout 1s", nil, `"profiled"`},
		{"group list --profile p --timeout 1s", map[string]string{"GROUPCTL_GROUP_LIST_TYPE": "exported"}, `"exported"`},
		{"group list --profile p --timeout 1s --type typed", map[string]string{"GROUPCTL_GROUP_LIST_TYPE": "exported"}, `"typed"`},
		{"topic leaders --profile q", nil, `unknown profile "q"; available profiles: p`},
	} {
		getenv := func(name string) string {
			if name == profilesVariable {
				return profiles
			}
			return test.environment[name]
		}
		result := runIn(t, session.Environment{Getenv: getenv}, append([]string{"-b", "127.0.0.1:1"}, strings.Fields(test.args)...)...)
		result.wantCode(exit.Usage).wantStderr(test.wantText)
	}
}

func TestHelpAndCompletionIgnoreInvalidSettings(t *testing.T) {
	getenv := func(name string) string {
		return map[string]string{"GROUPCTL_PROFILE": "missing", "GROUPCTL_TIMEOUT": "soon"}[name]
	}
	for _, args := range []string{"--help", "help watch", "watch --help", "completion bash", "__complete watch gr"} {
		if result := runIn(t, session.Environment{Getenv: getenv}, strings.Fields(args)...); result.code != exit.OK || result.stdout == "" {
			t.Errorf("want exit code 0 and output, got %v", result)
		}
	}
}

func TestProfileCompletion(t *testing.T) {
	profiles := files(t, map[string]string{"profiles": "[prod]\ntimeout=1s\n[dev]\n"}) + "/profiles"
	getenv := func(name string) string { return map[string]string{profilesVariable: profiles}[name] }
	result := runIn(t, session.Environment{Getenv: getenv}, "__complete", "topic", "leaders", "--profile", "")
	if got := strings.Fields(result.stdout); !slices.Equal(got, []string{"dev", "prod", ":4"}) {
		t.Errorf("want the profiles dev and prod, got %v", result)
	}
}

func TestReadOnlyRejectsChanges(t *testing.T) {
	profiles := files(t, map[string]string{"profiles": "[prod]\nread-only=true\nbootstrap-server=127.0.0.1:1\n"}) + "/profiles"
	getenv := func(name string) string { return map[string]string{profilesVariable: profiles}[name] }
	for _, args := range []string{
		"elect preferred --execute", "elect unclean orders --execute --records-may-be-lost", "group coordinator orders --create-internal-topic",
		"demo --brokers 127.0.0.1:1", "demo -b 127.0.0.1:1",
	} {
		for _, by := range []string{"--profile prod", "--read-only"} {
			result := runIn(t, session.Environment{Getenv: getenv}, strings.Fields(by+" "+args)...)
			result.wantCode(exit.Usage).wantStderr("this command would change the cluster")
		}
	}
	for _, args := range []string{"--profile prod elect preferred", "--profile prod --read-only=false elect preferred --execute"} {
		runIn(t, session.Environment{Getenv: getenv}, strings.Fields(args)...).wantCode(exit.Failure)
	}
}

func TestMutatingFlagsIgnoreTheEnvironment(t *testing.T) {
	tree := commandTree()
	for _, path := range [][]string{{"elect", "preferred"}, {"elect", "unclean"}, {"group", "coordinator"}, {"group", "reset"}, {"group", "delete"}, {"group", "delete-offsets"}, {"group", "remove-member"}} {
		command, _, err := tree.Find(path)
		if err != nil {
			t.Fatal(err)
		}
		if err := command.ParseFlags(nil); err != nil {
			t.Fatal(err)
		}
		err = settings.New(func(variable string) string {
			for _, flag := range []string{"TOPIC", "INSTANCE", "MEMBER", "TO", "BY", "UNDO", "SAVE", "EXECUTE", "RECORDS_MAY_BE_LOST", "CREATE_INTERNAL_TOPIC"} {
				if strings.HasSuffix(variable, "_"+flag) {
					t.Errorf("%v reads %s, want that flag only on the command line", path, variable)
				}
			}
			return ""
		}).Fill(command)
		if err != nil {
			t.Fatal(err)
		}
	}
}

func TestVariableNamesAreUnique(t *testing.T) {
	tree := commandTree()
	owners := map[string]string{passwordVariable: "the password", profilesVariable: "the file with the profiles"}
	count := 0
	var visit func(*cobra.Command)
	visit = func(command *cobra.Command) {
		command.LocalFlags().VisitAll(func(flag *pflag.Flag) {
			name := settings.Variable(command, flag)
			if name == "" {
				return
			}
			count++
			owner := command.CommandPath() + " --" + flag.Name
			if other := owners[name]; other != "" {
				t.Errorf("got %s for both %s and %s, want unique variables", name, other, owner)
			}
			owners[name] = owner
		})
		for _, child := range command.Commands() {
			visit(child)
		}
	}
	visit(tree)
	if count < 50 {
		t.Errorf("got %d variables, want at least 50: %q", count, slices.Sorted(maps.Keys(owners)))
	}
}

func TestInvalidProfiles(t *testing.T) {
	for text, wantText := range map[string]string{
		"[prod]\npassword=hunter2":             "line 2 contains a password, and profiles must not contain secrets",
		"[prod]\nhunter2=x":                    "line 2 has an unknown setting",
		"[prod]\nexecute=true":                 "line 2 has an unknown setting",
		"[prod]\nelect-preferred-execute=true": "line 2 has an unknown setting",
		"[prod]\nprofile=other":                "line 2 has an unknown setting",
		"timeout=8s":                           "line 1 is not of the form name = value under a [profile]",
		"[prod]\nhunter2":                      "line 2 is not of the form",
		"[prod\n":                              "line 1 is an invalid or duplicate profile header",
		"[prod]\nread-only=\nread-only=no":     "line 3 sets read-only a second time",
		"[prod]\n[prod]":                       "line 2 is an invalid or duplicate profile header",
		"[prod]\ntimeout=1s\ntimeout=hunter2":  "line 3 sets timeout a second time",
	} {
		profiles := files(t, map[string]string{"profiles": text}) + "/profiles"
		getenv := func(name string) string { return map[string]string{profilesVariable: profiles}[name] }
		result := runIn(t, session.Environment{Getenv: getenv}, "--profile", "prod", "topic", "leaders")
		result.wantCode(exit.Usage).wantStderr(wantText).wantNotInStderr("hunter2")
	}
}

func TestReadOnlyInAProfile(t *testing.T) {
	for value, want := range map[string]int{"": exit.Usage, `""`: exit.Usage, "yes": exit.Usage, "maybe": exit.Usage, "off": exit.Failure} {
		profiles := files(t, map[string]string{"profiles": "[prod]\nread-only = " + value}) + "/profiles"
		getenv := func(name string) string { return map[string]string{profilesVariable: profiles}[name] }
		result := runIn(t, session.Environment{Getenv: getenv}, strings.Fields("-b 127.0.0.1:1 --profile prod group delete g --execute")...)
		if result.code != want {
			t.Errorf("read-only = %s: got %+v, want exit code %d", value, result, want)
		}
	}
}

func TestProfilePathsExpandTheHomeDirectory(t *testing.T) {
	home := files(t, map[string]string{"profiles": "[prod]\nconfig = ~/missing.properties"})
	t.Setenv("HOME", home)
	t.Setenv("USERPROFILE", home) // Windows
	getenv := func(name string) string { return map[string]string{profilesVariable: home + "/profiles"}[name] }
	result := runIn(t, session.Environment{Getenv: getenv}, "--profile", "prod", "topic", "leaders")
	if want := home + "/missing.properties"; !strings.Contains(filepath.ToSlash(result.stderr), want) {
		t.Errorf("got %+v, want an error about %s", result, want)
	}
}

func TestIntegerFlagsAreDecimal(t *testing.T) {
	command, _, err := commandTree().Find([]string{"group", "list"})
	if err == nil {
		err = command.ParseFlags([]string{"--max-lag", "05000"})
	}
	if got := command.Flag("max-lag").Value.String(); err != nil || got != "5000" {
		t.Errorf("got %s, %v, want 5000", got, err)
	}
}

func TestZooKeeperOverridesAnInheritedBootstrapServer(t *testing.T) {
	profiles := files(t, map[string]string{"profiles": "[p]\nbootstrap-server=broker:port\n"}) + "/profiles"
	for _, environment := range []map[string]string{
		{"GROUPCTL_BOOTSTRAP_SERVER": "broker:port"},
		{"GROUPCTL_PROFILE": "p", profilesVariable: profiles},
	} {
		// Both addresses are invalid, so the error shows which one was used.
		env := session.Environment{Getenv: func(name string) string { return environment[name] }}
		runIn(t, env, "cluster", "controller", "--zookeeper", ":1").wantStderr("not a valid ZooKeeper address")
		runIn(t, env, "cluster", "controller", "--zookeeper", "").wantStderr(`invalid address "broker:port"`)
	}
}
