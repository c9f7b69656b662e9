package frameworks

import (
	"context"
	"fmt"
	"maps"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/inspect/deadletters"
	"github.com/groupkit/groupkit/integration/cluster"
	"github.com/groupkit/groupkit/integration/internal/harness"
	"github.com/groupkit/groupkit/integration/internal/subprocess"
	"github.com/groupkit/groupkit/member"
)

// TestTakeOverFromSpringKafka follows docs/start/migrating.md after a real Spring Kafka application has
// finished some retries, dead-lettered one record, and left another in a retry topic.
func TestTakeOverFromSpringKafka(t *testing.T) {
	cluster.Full(t)
	t.Parallel()
	buildJavaApp(t, "spring")
	c := cluster.Shared(t)
	topic, replay, group := harness.NewTopic(t, c, 1), harness.NewTopic(t, c, 1), harness.UniqueName(t, "billing")
	client := harness.NewClient(t, c)
	t.Cleanup(func() {
		_, _ = kadm.NewClient(client).DeleteTopics(context.Background(), topic+"-retry-1000", topic+"-retry-2000", topic+"-dlt")
	})
	// spring produces the values, and runs the application until its three groups are at these offsets.
	spring := func(retries string, offsets [3]int64, values ...string) {
		for _, value := range values {
			if err := client.ProduceSync(t.Context(), &kgo.Record{Topic: topic, Value: []byte(value)}).FirstErr(); err != nil {
				t.Fatal(err)
			}
		}
		defer startJavaApp(t, "spring", "Billing", "-Dbrokers="+strings.Join(c.Seeds(), ","), "-Dtopic="+topic, "-Dgroup="+group, "-Dretries="+retries)()
		harness.Eventually(t, fmt.Sprint("Spring's groups are at ", offsets), func() (bool, string) {
			got := [3]int64{harness.CommittedSum(t, c, group), harness.CommittedSum(t, c, group+"-retry-1000"), harness.CommittedSum(t, c, group+"-retry-2000")}
			return got == offsets, fmt.Sprint(got)
		})
	}
	spring("running", [3]int64{3, 3, 3}, "finished 1", "bad", "finished 2")
	spring("paused", [3]int64{4, 4, 3}, "waiting")

	b := harness.NewRecordLog()
	r := harness.StartRunner(t, c, group, topic, b, func(cfg *member.Config) {
		cfg.RetryDelays, cfg.RetrySuffix, cfg.ReplayTopic = []time.Duration{time.Second, 2 * time.Second}, "-retry", replay
	})
	expect := func(offsets int64, want map[string]int) {
		t.Helper()
		harness.Eventually(t, "the member has committed everything", func() (bool, string) {
			sum := harness.CommittedSum(t, c, group)
			return sum == offsets, fmt.Sprint(sum)
		})
		if got := b.Counts(); !maps.Equal(got, want) {
			t.Errorf("the member handled %v, want %v", got, want)
		}
	}
	expect(3*4, map[string]int{"waiting": 1})

	deadLetters := deadletters.In(client, topic+"-dlt")
	plan, err := deadLetters.PlanReplay(t.Context(), deadletters.Request{Filter: deadletters.Filter{Group: group, Error: "cannot bill"}, ReplayTopic: replay})
	if err == nil {
		plan, err = deadLetters.Replay(t.Context(), plan, 0)
	}
	if err != nil || plan.Data == nil || plan.Data.Sent != 1 {
		t.Fatalf("the replay is %+v with errors %v and %v, want 1 record sent", plan.Data, plan.Errors, err)
	}
	expect(3*4+1, map[string]int{"waiting": 1, "bad": 1})
	r.MustClose(t)
}

// buildJavaApp builds the Maven project in a directory.
func buildJavaApp(t *testing.T, project string) {
	t.Helper()
	if out, err := exec.CommandContext(t.Context(), "mvn", "-q", "-B", "-f", project+"/pom.xml", "process-classes").CombinedOutput(); err != nil {
		t.Fatalf("cannot build %s/, which needs Maven and JDK 25 or later: %v\n%s", project, err, out)
	}
}

// startJavaApp starts a class of a project from buildJavaApp. stop closes its stdin and waits for it.
func startJavaApp(t *testing.T, project, class string, properties ...string) (stop func()) {
	t.Helper()
	output := "../../../.cache/" + project + "/"
	command := exec.Command("java", append(properties, "-Xmx300m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-cp", output+"classes:"+output+"libs/*", class)...)
	var out strings.Builder
	command.Stdout, command.Stderr = &out, &out
	app, err := subprocess.Start(command, nil)
	if err != nil {
		t.Fatal(err)
	}
	return func() {
		app.Stop(harness.Patience)
		if err := app.Wait(); err != nil || t.Failed() {
			t.Errorf("%s exited with error %v:\n%s", class, err, harness.LastLines(out.String(), 30))
		}
	}
}
