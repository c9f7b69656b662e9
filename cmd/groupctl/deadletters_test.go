package main

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/cmd/groupctl/internal/exit"
	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
)

func TestDeadLettersUsage(t *testing.T) {
	for args, wantText := range map[string]string{
		"list":                         "needs one dead-letter topic",
		"show a b":                     `needs one dead-letter topic; remove "b"`,
		"list a --since soon":          `invalid --since "soon": use a duration`,
		"list a --until soon":          `invalid --until "soon": use a duration`,
		"list a --origin :1":           "invalid --origin",
		"list a --origin t:x":          "invalid --origin",
		"list a --at x":                "invalid --at",
		"list a --at 1:x":              "invalid --at",
		"show a --limit 0":             "use 1 or more",
		"list a --bootstrap-server ,":  "no bootstrap broker",
		"show a --origin t:1:-1":       "invalid --origin",
		"show a --payload=perhaps":     "--payload",
		"list a --replayed often":      "--replayed",
		"list a --since 1h --until 1x": `invalid --until "1x"`,

		"replay a --since 2h":                          "could not resume; use --since 20",
		"list a --error gr\xf6\xdfe":                   "not UTF-8",
		"list a --replayed -1":                         "invalid --replayed -1",
		"replay a --group= --execute":                  "--group is empty",
		"replay a --error=":                            "--error is empty",
		"replay a --origin=":                           "--origin is empty",
		"replay a --since=":                            "--since is empty",
		"replay a --until=":                            "--until is empty",
		"replay a --replay-topic=":                     "--replay-topic is empty",
		"replay a --at=":                               "invalid --at",
		"replay a --skip 0":                            "invalid --skip",
		"replay a --rate -1":                           "invalid --rate -1",
		"replay a --rate NaN":                          "invalid --rate NaN",
		"replay a --max-replays 0":                     "invalid --max-replays 0",
		"replay a --to-origin --replay-topic b":        "not both",
		"replay a --execute --read-only":               "forbids that",
		"replay a --until 2026-01-31T12:00:00Z --at x": "invalid --at",
	} {
		runArgs(t, strings.Fields("-b x dead-letters "+args)...).wantCode(exit.Usage).wantStderr(wantText)
	}
}

// writeDeadLetters writes one dead-letter record with text and one with control characters.
func writeDeadLetters(t *testing.T, fake *kafkatest.Cluster) {
	t.Helper()
	headers := func(text string) []kgo.RecordHeader {
		return []kgo.RecordHeader{
			{Key: "trace", Value: []byte("abc")}, {Key: "groupkit.dead-letter.topic", Value: []byte("orders")},
			{Key: "groupkit.dead-letter.partition", Value: []byte("3")}, {Key: "groupkit.dead-letter.offset", Value: []byte("1500")},
			{Key: "groupkit.dead-letter.error", Value: []byte(text)}, {Key: "groupkit.dead-letter.group", Value: []byte("billing")},
			{Key: "groupkit.dead-letter.attempts", Value: []byte("5")}, {Key: "groupkit.dead-letter.time", Value: []byte("1700000000123")},
		}
	}
	if err := fake.NewClient(t).ProduceSync(t.Context(),
		&kgo.Record{Topic: "dead", Key: []byte("customer 7"), Value: []byte("{\"name\":\n\"ä\"}"), Headers: headers("no customer 4711")},
		&kgo.Record{Topic: "dead", Value: []byte("\x1b[2Jgone"), Headers: headers("\x1b[2Jno customer 4712")},
	).FirstErr(); err != nil {
		t.Fatal(err)
	}
}

func TestDeadLettersAreCountedAndShown(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		fake := cluster{kafkatest.NewCluster(t, kfake.ClusterID("fake"), kfake.SeedTopics(1, "dead", "empty"))}
		writeDeadLetters(t, fake.Cluster)
		for _, test := range []struct {
			args       string
			code       int
			has, hides string
		}{
			{"list dead", exit.OK, "1        orders  billing", "\x1b"},
			{"list dead", exit.OK, "0:0      no customer #\n", "REPLAYED"},
			{"list empty", exit.OK, "no dead letters", ""},
			{"list nothing", exit.NotFound, "", ""},
			{"show dead", exit.OK, `0:1  00:00:00Z  orders:3:1500  billing  5         0          8            \x1b[2Jno customer 4712`, "customer 7"},
			{"show dead --at 0:0 --payload", exit.OK, "KEY     customer 7\nHEADER  trace = abc\nVALUE   {\"name\":\\n\"ä\"}\n", "gone"},
			{"show dead --at 0:1 --payload", exit.OK, "KEY     null\nHEADER  trace = abc\nVALUE   base64 G1sySmdvbmU=\n", "customer 7"},
			{"show dead --limit 1", exit.OK, "more records match", "0:1"},
			{"show dead --error other", exit.OK, "no matching dead letters", ""},
			{"-o json show dead", exit.OK, `"valueBytes": 8`, "customer 7"},
			{"-o json show dead --payload", exit.OK, `"text": "customer 7"`, "\x1b"},
		} {
			args := strings.Fields(test.args)
			if args[0] == "-o" {
				args = append(args[:2:2], append([]string{"dead-letters"}, args[2:]...)...)
			} else {
				args = append([]string{"dead-letters"}, args...)
			}
			result := fake.run(t, args...)
			result.wantCode(test.code).wantStdout(test.has)
			if test.hides != "" && strings.Contains(result.stdout, test.hides) {
				t.Errorf("want no %q in stdout, got %v", test.hides, result)
			}
		}
		wantShapes(t, fake, map[string]string{
			"dead-letters-list": "dead-letters list dead",
			"dead-letters-show": "dead-letters show dead --payload",
		})
	})
}

func TestTheErrorFilterAcceptsWhatListPrints(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		fake := cluster{kafkatest.NewCluster(t, kfake.SeedTopics(1, "dead"))}
		texts := []string{"save failed\nconnection refused", `open C:\new\table`, "\x1b[2J\u202eorder 4711\x00", "gr\xf6\xdfe", `bad \ud800 (a|b)*`, strings.Repeat("long\t", 40)}
		client := fake.NewClient(t)
		for _, text := range texts {
			headers := []kgo.RecordHeader{{Key: "groupkit.dead-letter.topic", Value: []byte("orders")}, {Key: "groupkit.dead-letter.error", Value: []byte(text)}}
			if err := client.ProduceSync(t.Context(), &kgo.Record{Topic: "dead", Headers: headers}).FirstErr(); err != nil {
				t.Fatal(err)
			}
		}
		lines := strings.Split(strings.TrimSpace(fake.run(t, "dead-letters", "list", "dead").stdout), "\n")
		if len(lines) != 1+len(texts) {
			t.Fatalf("got %q, want a heading and %d rows", lines, len(texts))
		}
		for _, row := range lines[1:] {
			printed := row[strings.Index(lines[0], "ERROR"):]
			if got, want := fake.run(t, "dead-letters", "list", "dead", "--error", printed).stdout, lines[0]+"\n"+row+"\n"; got != want {
				t.Errorf("--error %s: got\n%swant\n%s", printed, got, want)
			}
		}
	})
}

func TestAStackTraceIsShownWithThePayload(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		fake := cluster{kafkatest.NewCluster(t, kfake.SeedTopics(1, "dead"))}
		trace := "A\n" + strings.Repeat("\tat f\n", 6) + "\tat deep\nCaused by: B\n\tat App.java:7\n"
		headers := []kgo.RecordHeader{{Key: "__streams.errors.exception", Value: []byte("A")}, {Key: "__streams.errors.stacktrace", Value: []byte(trace)}}
		if err := fake.NewClient(t).ProduceSync(t.Context(), &kgo.Record{Topic: "dead", Headers: headers}).FirstErr(); err != nil {
			t.Fatal(err)
		}
		for flags, want := range map[string][2]bool{"": {false, false}, "--payload": {true, false}, "--payload -o wide": {true, true}, "--payload -o json": {true, true}} {
			out := fake.run(t, strings.Fields("dead-letters show dead "+flags)...).stdout
			if got := [2]bool{strings.Contains(out, "App.java:7"), strings.Contains(out, "at deep")}; got != want {
				t.Errorf("%q: got top and deep frames %v, want %v:\n%s", flags, got, want, out)
			}
		}
	})
}

// Ordinary records are not counted, and cause a warning.
func TestAnOrdinaryTopicHasNoDeadLetters(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		fake := cluster{kafkatest.NewCluster(t, kfake.SeedTopics(1, "dead", "orders"))}
		writeDeadLetters(t, fake.Cluster)
		client := fake.NewClient(t)
		for _, topic := range []string{"dead", "orders", "orders"} {
			if err := client.ProduceSync(t.Context(), &kgo.Record{Topic: topic, Headers: []kgo.RecordHeader{{Key: "trace", Value: []byte("abc")}}}).FirstErr(); err != nil {
				t.Fatal(err)
			}
		}
		const right = "name the group's dead-letter topic"
		for _, test := range []struct {
			args, stdout, stderr string
			wantAdvice           bool
		}{
			{"list orders", "no dead letters\n", `"orders" has 2 ordinary records`, true},
			{"list dead", "1        orders  billing", `"dead" has 1 ordinary record without the dead-letter headers`, false},
			{"show orders", "0:1  00:00:00Z", `"orders" has ordinary records`, true},
			{"replay orders --to-origin", "no dead letters to send\n", "2 records do not name their origin topic", false},
		} {
			result := fake.run(t, append([]string{"dead-letters"}, strings.Fields(test.args)...)...)
			result.wantCode(exit.OK).wantStdout(test.stdout).wantStderr(test.stderr)
			if strings.Contains(result.stderr, right) != test.wantAdvice {
				t.Errorf("want advice = %v, got %v", test.wantAdvice, result)
			}
		}
	})
}

// An unreadable topic must not be reported as empty.
func TestDeadLettersWithoutReadPermission(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		fake := cluster{kafkatest.NewCluster(t, kfake.SeedTopics(1, "dead"))}
		writeDeadLetters(t, fake.Cluster)
		fake.ControlKey(int16(kmsg.Fetch), func(req kmsg.Request) (kmsg.Response, error, bool) {
			fake.KeepControl()
			resp := req.ResponseKind().(*kmsg.FetchResponse)
			resp.ErrorCode = kerr.TopicAuthorizationFailed.Code
			return resp, nil, true
		})
		for args, wantText := range map[string]string{
			"list dead":               "no dead letters so far; the topic was only partly read\n",
			"show dead":               "no matching dead letters so far; the topic was only partly read\n",
			"replay dead --to-origin": "no dead letters can be sent\n",
		} {
			if result := fake.run(t, strings.Fields("dead-letters "+args)...); result.code != exit.Partial || result.stdout != wantText || !strings.Contains(result.stderr, "READ on the topic") {
				t.Errorf("want exit code 5, stdout %q and the missing ACL in stderr, got %v", wantText, result)
			}
		}
	})
}

func TestDeadLettersReplay(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		fake := newCluster(t) // "workers" reads "orders"
		client := fake.NewClient(t)
		for _, topic := range []string{"dead", "billing.replay", "workers.replay"} {
			if err := fake.CreateTopic(topic, 1, nil); err != nil {
				t.Fatal(err)
			}
		}
		for i := range 3 {
			if err := client.ProduceSync(t.Context(), &kgo.Record{Topic: "dead", Value: []byte{byte(i)}, Headers: []kgo.RecordHeader{
				{Key: "groupkit.dead-letter.topic", Value: []byte("orders")}, {Key: "groupkit.dead-letter.group", Value: []byte("workers")},
				{Key: "groupkit.dead-letter.error", Value: []byte("a b")},
			}}).FirstErr(); err != nil {
				t.Fatal(err)
			}
		}
		wantShapes(t, fake, map[string]string{"dead-letters-replay": "dead-letters replay dead --to-origin"})
		for _, test := range []struct {
			args           string
			code           int
			stdout, stderr string
		}{
			{"replay nothing", exit.NotFound, "", "does not exist"},
			{"replay dead", exit.Partial, "workers  orders  workers.replay  3", `"workers" does not read the topic "workers.replay"; set it as ReplayTopic`},
			{"replay dead --execute", exit.Partial, "workers.replay  3", "does not read"},
			{"replay dead --to-origin", exit.OK, "workers  orders  orders  3", "nothing was sent; add --execute to replay these records"},
			{"replay dead --to-origin --error none", exit.OK, "no dead letters to send", ""},
			{"replay dead --to-origin --error a#b --execute", exit.OK, "no dead letters to send", ""},
			{"replay dead --to-origin --skip 0:1", exit.OK, "orders  2", "--skip leaves out 1 of the remaining records"},
			{"list dead --group=", exit.OK, "3        orders", "--group is empty, so it matches all records"},
			{"replay dead --to-origin --at 0:0 --at 0:2 --execute", exit.OK, "workers  orders  orders  2", "replayed 2 of 2 dead letters with: dead-letters replay dead --at 0:0 --at 0:2 --execute --to-origin, requested by"},
			{"replay dead --to-origin --at 0:0 --at 0:2 --execute", exit.OK, "no dead letters to send", ""},
			{"replay dead --to-origin", exit.OK, "orders  1", "groupctl: warning: 2 records were already sent"},
		} {
			result := fake.run(t, append([]string{"dead-letters"}, strings.Fields(test.args)...)...)
			result.wantCode(test.code).wantStdout(test.stdout).wantStderr(test.stderr)
		}
		// The warning about earlier replays is printed once, before any record is sent.
		result := fake.run(t, "dead-letters", "replay", "dead", "--to-origin", "--rate", "0.5", "--execute")
		warned, sending := strings.Index(result.stderr, "were already sent"), strings.Index(result.stderr, "replayed 1 of 1 dead letters")
		if warned < 0 || sending < warned || strings.Count(result.stderr, "were already sent") != 1 {
			t.Errorf("want one warning before the audit line, got %v", result)
		}
		result = fake.run(t, "-o", "json", "dead-letters", "replay", "dead", "--to-origin", "--error", "a", "--execute")
		if p := parse(t, result.stdout); len(p.Warnings) != 1 {
			t.Errorf("want one warning, got %v", result)
		}
	})
}
