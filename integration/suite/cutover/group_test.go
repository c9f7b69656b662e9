package cutover

import (
	"fmt"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/integration/internal/harness"
	"github.com/groupkit/groupkit/internal/memberbytes"
	"github.com/groupkit/groupkit/member"
)

// byNumber gives each partition to the member that is labeled with its number.
var byNumber = assign.Prefer("by-number", func(c assign.Candidate) bool {
	return c.Member.Labels["number"] == strconv.Itoa(int(c.Partition))
})

// A group has one member for each partition number.
type group struct {
	name    string
	policy  policy
	ledger  *ledger
	members []*harness.Runner
}

// newGroup returns a group that consumes some of the topics, and has no members yet.
func newGroup(t *testing.T, p policy, name string, topics []string) *group {
	name = p.name + "-" + name
	return &group{name: name, policy: p, ledger: newLedger(t, name, topics)}
}

func (g *group) deadLetterTopic() string { return g.policy.topic() + "-" + g.name + "-dead" }

// storeFutureToken commits the first offsets, with the token of a leader whose clock was a day ahead. Later tokens
// then cannot rise by the clock alone: the members must remember them, or find them in the mirrored offsets.
func (g *group) storeFutureToken(t *testing.T, s *site) {
	t.Helper()
	token := member.FencingToken{Group: g.name, Member: "former", Number: time.Now().Add(24 * time.Hour).UnixMilli()}
	metadata := memberbytes.OffsetMetadata(token.Member).WithFence(token.Number)
	var offsets kadm.Offsets
	for partition := range int32(partitions) {
		offsets.Add(kadm.Offset{Topic: g.policy.topic(), Partition: partition, At: s.firstOffset, LeaderEpoch: -1, Metadata: string(metadata)})
	}
	must(t, harness.CommitOffsets(t.Context(), s.admin, g.name, offsets))
	g.ledger.beginTerm(token)
}

// start starts the members in a site. The options can replace its address.
func (g *group) start(t *testing.T, s *site, topics []string, options ...kgo.Opt) {
	t.Helper()
	for number := range partitions {
		label := strconv.Itoa(number)
		configure := func(config *member.Config) {
			config.Topics = topics
			config.Protocols = []member.Protocol{{Assignor: byNumber}}
			config.Traits.Labels = map[string]string{"number": label}
			config.Lead = g.ledger.lead
			config.RetryDelays = []time.Duration{500 * time.Millisecond, time.Second}
			config.DeadLetterTopic = g.deadLetterTopic()
			config.Backoff = func(int) time.Duration { return 200 * time.Millisecond }
			config.CommitInterval = 200 * time.Millisecond
			config.Client = append(config.Client, kgo.ClientID(label))
			config.Client = append(config.Client, options...)
		}
		g.members = append(g.members, harness.StartHandler(t, s.cluster, g.name, "", g.name+"-"+label, configure, g.ledger.handle))
	}
}

// stop stops the leader last. Otherwise another member could begin a term whose token is never mirrored.
func (g *group) stop(t *testing.T) {
	t.Helper()
	followers := slices.DeleteFunc(slices.Clone(g.members), (*harness.Runner).Leading)
	for _, m := range slices.Concat(followers, g.members) {
		m.MustClose(t)
		m.AwaitReturn(t)
	}
	g.members = nil
}

// holdRetries waits until a retry is pending. It stays so until the hold changes.
func (g *group) holdRetries(t *testing.T) {
	t.Helper()
	g.ledger.setHold(holdFirstRetries)
	harness.Eventually(t, g.name+" has a pending retry", func() (bool, string) { return g.ledger.holdsARecord(), "none" })
}

// awaitMirroredCommits waits until the group has committed all current records of the source's topic, and
// MirrorMaker has translated that commit.
func (g *group) awaitMirroredCommits(t *testing.T, from, to *site) {
	t.Helper()
	topic := g.policy.topic()
	want := from.end(t, topic)
	harness.Eventually(t, fmt.Sprintf("%s has the position %v in %s", g.name, want, to.name), func() (bool, string) {
		time.Sleep(pollInterval)
		got := to.committed(t, g.name, g.policy.mirrored(from, topic))
		return got.reaches(want), fmt.Sprint(got)
	})
}

// awaitHandled waits until all valid orders before end have succeeded.
func (g *group) awaitHandled(t *testing.T, end order) {
	t.Helper()
	harness.Eventually(t, fmt.Sprintf("%s has handled the orders before %d", g.name, end), func() (bool, string) {
		missing := g.ledger.unhandled(end)
		return len(missing) == 0, fmt.Sprint("it lacks ", missing)
	})
}

// awaitDeadLetters waits until the site has all invalid orders before end, in the group's dead-letter topic or in the
// mirror of the other site's.
func (g *group) awaitDeadLetters(t *testing.T, s, other *site, end order) {
	t.Helper()
	topics := slices.Compact([]string{g.deadLetterTopic(), g.policy.mirrored(other, g.deadLetterTopic())})
	harness.Eventually(t, fmt.Sprintf("%s has the invalid orders before %d in %v", s.name, end, topics), func() (bool, string) {
		time.Sleep(pollInterval)
		found := make(map[order]bool)
		for _, topic := range topics {
			for _, record := range s.read(t, topic) {
				o, err := orderOf(record)
				if err != nil || !o.isInvalid() {
					t.Fatalf("got the dead-letter record %q in %s, want only invalid orders", record.Value, topic)
				}
				found[o] = true
			}
		}
		var missing []order
		for o := range end {
			if o.isInvalid() && !found[o] {
				missing = append(missing, o)
			}
		}
		return len(missing) == 0, fmt.Sprint("it lacks ", missing)
	})
}

// checkNoOutputAfter checks that the group's retry and dead-letter topics in its old site have no order after the last
// one that it could fetch there. The ledger cannot show that, because MirrorMaker still copies such records.
func (g *group) checkNoOutputAfter(t *testing.T, old *site, last order) {
	t.Helper()
	for _, topic := range old.topicsWith(t, "-"+g.name+"-") {
		var strays []order
		for _, record := range old.read(t, topic) {
			o, err := orderOf(record)
			must(t, err)
			if o > last {
				strays = append(strays, o)
			}
		}
		if len(strays) > 0 {
			t.Errorf("%s wrote the orders %v to %s in %s, want them in its new site", g.name, strays, topic, old.name)
		}
	}
}
