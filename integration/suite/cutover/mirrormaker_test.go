package cutover

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/groupkit/groupkit/integration/image"
	"github.com/groupkit/groupkit/integration/internal/harness"
	"github.com/groupkit/groupkit/integration/internal/subprocess"
)

// A policy is a replication policy of MirrorMaker. Each has its own topics, groups and cluster aliases, so that
// both can use the same clusters at once.
type policy struct {
	name       string
	class      string
	addsPrefix bool
}

var policies = []policy{
	{name: "default", class: "DefaultReplicationPolicy", addsPrefix: true},
	{name: "identity", class: "IdentityReplicationPolicy"},
}

// topic is the topic that producers write to, in either cluster. The names of its retry and dead-letter topics
// start with it.
func (p policy) topic() string { return p.name + "-orders" }

// clusterAlias is MirrorMaker's name for a site.
func (p policy) clusterAlias(s *site) string { return p.name + "-" + s.name }

// mirrored returns the name that a topic of the source has in the other cluster.
func (p policy) mirrored(source *site, topic string) string {
	if p.addsPrefix {
		return p.clusterAlias(source) + "." + topic
	}
	return topic
}

// mirrorProperties has the placeholders {from}, {to} and others; see startMirrorMaker.
const mirrorProperties = `
clusters = {from}, {to}
{from}.bootstrap.servers = {fromSeeds}
{to}.bootstrap.servers = {toSeeds}
replication.policy.class = org.apache.kafka.connect.mirror.{class}

# The settings of the manual.
{from}->{to}.enabled = true
{from}->{to}.topics = {topic}.*
{from}->{to}.groups = {name}-.*
{from}->{to}.sync.group.offsets.enabled = true
{from}->{to}.offset.lag.max = 0
{from}->{to}.refresh.topics.interval.seconds = 5
{from}->{to}.emit.checkpoints.interval.seconds = 1
{from}->{to}.sync.group.offsets.interval.seconds = 1

# The test computes a record's offset in the mirror, so nothing may be copied twice.
# A new heartbeat topic of the other policy would restart the tasks.
{to}.producer.enable.idempotence = true
{from}->{to}.heartbeats.replication.enabled = false

# One broker, and as little work as possible.
replication.factor = 1
checkpoints.topic.replication.factor = 1
heartbeats.topic.replication.factor = 1
offset-syncs.topic.replication.factor = 1
config.storage.replication.factor = 1
offset.storage.replication.factor = 1
offset.storage.partitions = 1
status.storage.replication.factor = 1
status.storage.partitions = 1
emit.heartbeats.enabled = false
sync.topic.acls.enabled = false
plugin.discovery = service_load
{to}.plugin.discovery = service_load
`

func buildMirrorMaker(t *testing.T) {
	t.Helper()
	build := exec.CommandContext(t.Context(), "mvn", "-q", "-B", "-f", "mirrormaker/pom.xml", "-Dkafka.version="+image.DefaultVersion, "process-classes")
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("cannot build mirrormaker/, which needs Maven and JDK 25 or later: %v\n%s", err, out)
	}
}

// startMirrorMaker copies the policy's topics and offsets in one direction, until stop is called or the test ends.
func startMirrorMaker(t *testing.T, p policy, from, to *site) (stop func()) {
	t.Helper()
	properties := strings.NewReplacer(
		"{from}", p.clusterAlias(from), "{fromSeeds}", from.address(),
		"{to}", p.clusterAlias(to), "{toSeeds}", to.address(),
		"{class}", p.class, "{topic}", p.topic(), "{name}", p.name,
	).Replace(mirrorProperties)
	path := filepath.Join(t.TempDir(), "mm2.properties")
	must(t, os.WriteFile(path, []byte(properties), 0o600))

	const output = "../../../.cache/mirrormaker/"
	command := exec.Command("java", "-Xmx256m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-Dlog4j2.level=WARN",
		"--enable-native-access=ALL-UNNAMED", "-cp", output+"classes:"+output+"libs/*", "Mirror", path)
	var log strings.Builder
	command.Stderr = os.Stderr
	process, err := subprocess.Start(command, func(line string) {
		isExpected := strings.Contains(line, "consumers currently using this group in the target cluster")
		if !isExpected {
			log.WriteString(line)
		}
	})
	must(t, err)

	stop = sync.OnceFunc(func() { process.Stop(harness.Patience) })
	t.Cleanup(func() {
		stop()
		what := fmt.Sprintf("MirrorMaker from %s to %s", from.name, to.name)
		if err := process.Wait(); err != nil {
			t.Errorf("%s failed: %v", what, err)
		}
		if t.Failed() {
			t.Logf("%s logged:\n%s", what, harness.LastLines(log.String(), 30))
		}
	})
	return stop
}
