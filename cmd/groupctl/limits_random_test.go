package main

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/groupkit/groupkit/cmd/groupctl/internal/exit"
	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
	"github.com/groupkit/groupkit/internal/testutil/randomtest"
	"github.com/groupkit/groupkit/internal/testutil/slowtest"
)

// A lagCheck is a command line with one limit or both.
type lagCheck struct {
	isList bool
	lag    *int64
	age    *time.Duration
}

func drawChecks(r *rand.Rand) (checks []lagCheck) {
	lag := new(oneOf(r, 0, r.Int64N(5), r.Int64N(20)))
	// Ages are whole minutes, so the error of an estimated age cannot change a result.
	age := new(time.Duration(r.IntN(10))*time.Minute + 30*time.Second)
	for _, isList := range []bool{false, true} {
		checks = append(checks, lagCheck{isList, lag, nil}, lagCheck{isList, nil, age}, lagCheck{isList, lag, age})
	}
	return checks
}

func (c lagCheck) args(more ...string) []string {
	line := "group describe " + drawnName
	if c.isList {
		line = "group list"
	}
	if c.lag != nil {
		line += fmt.Sprint(" --max-lag ", *c.lag)
	}
	if c.age != nil {
		line += fmt.Sprint(" --max-age ", *c.age)
	}
	return append(strings.Fields(line), more...)
}

func (c lagCheck) isExceededBy(lag int64, age time.Duration) bool {
	return c.lag != nil && lag > *c.lag || c.age != nil && age > *c.age
}

func TestLimitsOnGeneratedGroups(t *testing.T) {
	slowtest.SkipIfShort(t)
	var caught, caughtUp, unknown int
	for r := range randomtest.Cases(t, 300) {
		g := drawGroup(r)
		checks := drawChecks(r)
		kafkatest.InVirtualTime(t, func(t *testing.T) {
			fake := serveGroup(t, g)
			for _, check := range checks {
				lenient := fake.run(t, check.args("--strict=false")...)
				strict := fake.run(t, check.args()...)

				if g.mustFailStrictly(check) {
					strict.check(strict.code != exit.OK, "a failure, because the true lag or age exceeds the limit")
					if lenient.code == exit.OK {
						caught++
					}
				}
				if g.isVisiblyCaughtUp() {
					lenient.wantCode(exit.OK)
					strict.wantCode(exit.OK)
					caughtUp++
				}
				want := g.lenientCode(check)
				if !check.isList && want == exit.OK && g.Reported != "Stable" && len(g.knownPartitions()) == 0 {
					want = exit.Partial
					unknown++
				}
				lenient.wantCode(want)
				if lenient.code == exit.OK {
					strict.check(strict.code == exit.OK || strict.code == exit.Partial, "0 or 5, because the check passes with --strict=false")
				} else {
					strict.wantCode(lenient.code)
				}
			}
			checkListOfTopic(t, fake, g, checks[0].lag)
		})
		if t.Failed() {
			t.Logf("the group: %+v", *g)
		}
	}
	randomtest.Showed(t, "an excess that only a strict check catches", caught, 10)
	randomtest.Showed(t, "a group that has caught up", caughtUp, 10)
	randomtest.Showed(t, "a group without known partitions", unknown, 5)
}

// checkListOfTopic checks that --topic does not drop a group that has too much lag in that topic, unless the
// group looks unrelated to the topic.
func checkListOfTopic(t *testing.T, fake cluster, g *drawnGroup, limit *int64) {
	t.Helper()
	check := lagCheck{isList: true, lag: limit}
	topic := g.Topics[0]
	ofTopic := *g
	ofTopic.Topics = []drawnTopic{topic}
	isEmptyWithoutCommit := !g.hasMembers() && !topic.hasCommit()
	looksUnrelated := isEmptyWithoutCommit || g.looksUnsubscribed(topic)
	if !looksUnrelated && ofTopic.mustFailStrictly(check) {
		result := fake.run(t, check.args("--topic", topic.Name)...)
		result.check(result.code != exit.OK, "a failure, because the true lag exceeds the limit")
	}
}

// mustFailStrictly reports whether the true lag or age exceeds a limit. It leaves out a group or a topic of which
// the brokers show no trace, provided that they show another.
func (g *drawnGroup) mustFailStrictly(check lagCheck) bool {
	if check.isList && !g.isListed() && g.HasNeighbor {
		return false
	}
	showsOnlyCommits := !g.hasMembers() && slices.ContainsFunc(g.Topics, drawnTopic.showsCommit)
	if check.isList && g.isListed() && !g.Denied && !g.hasMembers() && !showsOnlyCommits {
		return false // it looks like the leftover of a console consumer
	}
	var lag int64
	var age time.Duration
	for _, topic := range g.Topics {
		hasNoTrace := showsOnlyCommits && !topic.showsCommit() || g.looksUnsubscribed(topic)
		if topic.Former || hasNoTrace {
			continue
		}
		for _, p := range topic.Partitions {
			if !p.Skipped {
				lag += p.waiting()
				age = max(age, p.age())
			}
		}
	}
	return check.isExceededBy(lag, age)
}

// isVisiblyCaughtUp reports whether a stable or stopped group has committed all records of its topics, which exist
// and may be described. A stopped group needs a commit, and a pattern needs an assignment, or else nothing names
// the topics.
func (g *drawnGroup) isVisiblyCaughtUp() bool {
	isStable := g.Reported == "Stable"
	isStopped := g.Reported == "Empty" && slices.ContainsFunc(g.Topics, drawnTopic.hasCommit)
	isUnresolved := g.isStableWithPattern() && !g.hasAssignment()
	if g.Denied || isUnresolved || !isStable && !isStopped {
		return false
	}
	for _, topic := range g.Topics {
		if topic.Access == noAccess || len(topic.Partitions) == 0 {
			return false
		}
		for _, p := range topic.Partitions {
			isKnownToBeUnused := isStable && topic.Former && p.Committed == noCommit
			if p.waiting() > 0 && !isKnownToBeUnused {
				return false
			}
		}
	}
	return true
}

type knownPartition struct {
	drawnPartition
	topic drawnTopic
}

// knownPartitions returns the partitions that the brokers show as committed, assigned or subscribed.
func (g *drawnGroup) knownPartitions() (known []knownPartition) {
	showsMembers := g.Reported == "Stable" || g.usesKIP848() && g.hasMembers()
	showsMembers = showsMembers && !g.revealsDeniedTopic()
	for _, topic := range g.Topics {
		isSubscribed := showsMembers && g.Protocol != kip848Pattern && !topic.Former
		for _, p := range topic.Partitions {
			isShown := topic.Access != noAccess && (isSubscribed || p.Committed != noCommit)
			if isShown || showsMembers && p.Assigned {
				known = append(known, knownPartition{p, topic})
			}
		}
	}
	return known
}

// lenientCode returns the exit code with --strict=false for a group with known partitions.
func (g *drawnGroup) lenientCode(check lagCheck) int {
	switch {
	case g.isListed() && g.Denied:
		return exit.Partial
	case g.isListed():
		return g.codeOfKnownPartitions(check)
	case check.isList && g.HasNeighbor:
		return exit.OK
	case !check.isList && g.Denied:
		return exit.Failure
	}
	return exit.NotFound
}

func (g *drawnGroup) codeOfKnownPartitions(check lagCheck) int {
	known := g.knownPartitions()
	isPartial := g.revealsDeniedTopic()
	// Former topics count toward the lag. They count toward the age unless a stable group shows its other topics.
	isAssigned := func(p knownPartition) bool { return p.Assigned }
	showsTopics := g.Protocol != kip848Pattern || slices.ContainsFunc(known, isAssigned)
	ignoresFormerAge := g.Reported == "Stable" && showsTopics && !isPartial

	var lag, uncommitted int64
	var age time.Duration
	isAgeKnown := true
	for _, p := range known {
		switch {
		case p.topic.Access == noAccess:
			isPartial = true
			continue
		case p.Committed == noCommit:
			uncommitted += p.Records
			isAgeKnown = isAgeKnown && p.Records == 0
			continue
		}
		lag += p.waiting()
		switch {
		case ignoresFormerAge && (p.topic.Former || g.looksUnsubscribed(p.topic)):
		case p.topic.Access == mayDescribe && p.waiting() == 1: // it could be a transaction marker
			isAgeKnown = false
		default:
			age = max(age, p.age())
		}
	}
	switch {
	case check.isExceededBy(lag, age):
		return exit.LimitExceeded
	case isPartial, check.isExceededBy(lag+uncommitted, 0), check.age != nil && !isAgeKnown:
		return exit.Partial
	}
	return exit.OK
}
