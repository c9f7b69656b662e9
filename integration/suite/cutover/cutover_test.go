package cutover

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/integration/cluster"
	"github.com/groupkit/groupkit/integration/internal/harness"
)

// pollInterval slows down the waits whose checks cost requests or a process.
const pollInterval = 500 * time.Millisecond

// TestCutoverLosesNoRecord moves groups to another cluster and back, under traffic and with pending retries. Under
// each replication policy, one group moves by a restart, and one follows its bootstrap alias.
func TestCutoverLosesNoRecord(t *testing.T) {
	cluster.Full(t)
	buildMirrorMaker(t)
	east := &site{name: "east", firstOffset: 20, offsetsPartitions: 3}
	west := &site{name: "west", firstOffset: 10, offsetsPartitions: 5}
	east.start(t)
	west.start(t)

	for _, p := range policies {
		t.Run(p.class, func(t *testing.T) {
			t.Parallel()
			d := deploy(t, p, east, west)
			d.move(t, east, west)
			if !p.addsPrefix {
				// MirrorMaker would append every record of west to the original that east still has.
				east.deleteTopics(t, east.topicsWith(t, p.topic()))
			}
			d.move(t, west, east)
			d.drain(t, east, west)
		})
	}
}

// A deployment is a producer and two groups, which consume the same topic.
type deployment struct {
	policy    policy
	traffic   *traffic
	firstHere order // the orders from this one on were written to the current site

	restarted *group // moves by a restart with other settings
	aliased   *group // keeps running, and follows the alias of its network
	network   *network
}

func (d *deployment) groups() []*group { return []*group{d.restarted, d.aliased} }

// withMirrorOf returns the topics with orders in a site: its own, and the mirror of the other site's.
func (d *deployment) withMirrorOf(other *site) []string {
	topic := d.policy.topic()
	return slices.Compact([]string{topic, d.policy.mirrored(other, topic)})
}

// deploy creates the topics in both sites, and starts the groups and the producer in the first.
func deploy(t *testing.T, p policy, first, second *site) *deployment {
	d := &deployment{policy: p, network: newNetwork(first)}
	// A member that follows an alias keeps its subscription, so that must have the names of both sites.
	topics := slices.Concat(d.withMirrorOf(first), d.withMirrorOf(second))
	slices.Sort(topics)
	topics = slices.Compact(topics)
	d.restarted = newGroup(t, p, "restarted", topics)
	d.aliased = newGroup(t, p, "aliased", topics)

	for _, s := range []*site{first, second} {
		for _, topic := range topics {
			s.createTopic(t, topic)
		}
		for _, g := range d.groups() {
			s.createTopic(t, g.deadLetterTopic())
		}
	}
	for _, g := range d.groups() {
		g.storeFutureToken(t, first)
	}
	d.restarted.start(t, first, d.withMirrorOf(second))
	d.aliased.start(t, first, topics, kgo.SeedBrokers(bootstrapAlias), kgo.Dialer(d.network.dial))
	for _, g := range d.groups() {
		first.awaitRunning(t, g, d.withMirrorOf(second))
	}

	d.traffic = startTraffic(t, p.topic(), first)
	for _, g := range d.groups() {
		g.awaitHandled(t, 2*failurePeriod)
	}
	return d
}

// move takes the steps of the manual: it starts the mirror, and moves the members and then the producer.
func (d *deployment) move(t *testing.T, from, to *site) {
	t.Logf("mirroring from %s to %s", from.name, to.name)
	stopMirrorMaker := startMirrorMaker(t, d.policy, from, to)
	for _, g := range d.groups() {
		g.holdRetries(t)
	}
	committed := d.traffic.next()
	for _, g := range d.groups() {
		g.awaitMirroredCommits(t, from, to)
		g.ledger.settle(d.firstHere, committed)
	}

	t.Log("moving the members")
	d.restarted.stop(t)
	d.network.block(from)
	lastFetched := d.traffic.next() // it may be written, but not acknowledged yet
	d.awaitBacklog(t, from, to)
	d.resumeMembers(t, from, to)

	t.Log("moving the producer")
	d.firstHere = d.traffic.moveTo(t, to)
	d.traffic.awaitMore(t, 2*failurePeriod)
	end := d.traffic.next()
	for _, g := range d.groups() {
		g.awaitHandled(t, end)
		g.awaitDeadLetters(t, to, from, end)
		g.checkNoOutputAfter(t, from, lastFetched)
	}
	stopMirrorMaker()

	t.Log("inspecting both sites")
	for _, g := range d.groups() {
		to.awaitRunning(t, g, d.withMirrorOf(from))
		from.awaitEmpty(t, g)
		to.checkElections(t, g)
		from.checkElections(t, g)
		t.Logf("%s has repeated %d of %d orders so far", g.name, g.ledger.repeated(), end)
	}
}

// awaitBacklog waits until the mirror has grown by more than its offsets can be below the source's. A member that kept
// its old offsets would then skip records, instead of finding them out of range.
func (d *deployment) awaitBacklog(t *testing.T, from, to *site) {
	t.Helper()
	d.traffic.awaitMore(t, order(partitions*from.firstOffset))
	topic := d.policy.topic()
	backlog := from.end(t, topic)
	harness.Eventually(t, fmt.Sprintf("the mirror in %s ends at %v", to.name, backlog), func() (bool, string) {
		time.Sleep(pollInterval)
		got := to.end(t, d.policy.mirrored(from, topic))
		return got.reaches(backlog), fmt.Sprint(got)
	})
}

// resumeMembers brings both groups to the new site. The old site is reachable again before the aliased members write
// a retry, so that they cannot rely on a failed connection to notice the move.
func (d *deployment) resumeMembers(t *testing.T, from, to *site) {
	t.Helper()
	d.aliased.ledger.setHold(holdEverything)
	d.network.pointAliasAt(to)
	d.restarted.start(t, to, d.withMirrorOf(from))
	for _, g := range d.groups() {
		to.awaitRunning(t, g, d.withMirrorOf(from))
	}
	d.network.unblock()
	for _, g := range d.groups() {
		g.ledger.setHold(holdNothing)
	}
}

// drain stops the producer while retries are pending, and checks the whole ledger.
func (d *deployment) drain(t *testing.T, s, other *site) {
	t.Log("draining")
	for _, g := range d.groups() {
		g.holdRetries(t)
	}
	d.traffic.stop()
	end := d.traffic.next()
	for _, g := range d.groups() {
		s.checkDrain(t, g, end)
		g.awaitDeadLetters(t, s, other, end)
		for _, m := range g.members {
			harness.Eventually(t, m.Name+" is ready", func() (bool, string) {
				health := m.Health()
				return health.Ready(), health.String()
			})
		}
	}
}
