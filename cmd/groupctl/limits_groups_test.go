package main

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"time"
)

type drawnProtocol string

const (
	classicProtocol drawnProtocol = "classic"
	kip848Protocol  drawnProtocol = "KIP-848"
	kip848Pattern   drawnProtocol = "KIP-848 with a pattern"
	selfAssigned    drawnProtocol = "self-assigned"
)

type drawnState string

const (
	firstRebalance drawnState = "first rebalance"
	laterRebalance drawnState = "later rebalance"
	stableGroup    drawnState = "stable"
	stoppedGroup   drawnState = "stopped"
	crashLoop      drawnState = "crash loop"
)

// drawnAccess is what the ACLs allow groupctl to do with a topic. The consumers may always read it.
type drawnAccess string

const (
	mayRead     drawnAccess = "READ"
	mayDescribe drawnAccess = "DESCRIBE"
	noAccess    drawnAccess = "none"
)

const noCommit = -1

// A drawnGroup is a generated group whose true lag is known.
type drawnGroup struct {
	Protocol drawnProtocol
	State    drawnState
	// Reported is the state that the coordinator reports, or "" if it does not know the group.
	Reported string
	Topics   []drawnTopic
	// Denied is whether DESCRIBE on the group is denied. Brokers then list it only with MayListAll,
	// which is DESCRIBE on the cluster.
	Denied, MayListAll bool
	// HasNeighbor is whether the cluster has a second group, which has caught up.
	HasNeighbor bool
}

type drawnTopic struct {
	Name   string
	Access drawnAccess
	// Former is whether the group no longer consumes the topic.
	Former bool
	// Partitions is empty if the topic does not exist.
	Partitions []drawnPartition
}

// A drawnPartition has received one record a minute. The last one is Idle old.
type drawnPartition struct {
	Records, Committed int64
	Idle               time.Duration
	// Assigned is whether a member has the partition now, and Skipped whether consumers that assign
	// themselves leave it out.
	Assigned, Skipped bool
}

func oneOf[T any](r *rand.Rand, values ...T) T { return values[r.IntN(len(values))] }

func oneIn(r *rand.Rand, n int) bool { return r.IntN(n) == 0 }

func drawGroup(r *rand.Rand) *drawnGroup {
	g := &drawnGroup{
		Protocol:    oneOf(r, classicProtocol, classicProtocol, kip848Protocol, kip848Pattern, selfAssigned),
		State:       oneOf(r, firstRebalance, laterRebalance, stableGroup, stoppedGroup, crashLoop),
		Denied:      oneIn(r, 20),
		MayListAll:  oneIn(r, 2),
		HasNeighbor: oneIn(r, 2),
	}
	moment := g.State
	if g.State == crashLoop {
		moment = oneOf(r, firstRebalance, stableGroup, stoppedGroup)
	}
	commitsAreAtEnd, othersHaveRecords := !oneIn(r, 3), !oneIn(r, 3)
	isUnresolved := g.Protocol == kip848Pattern && moment == stableGroup && oneIn(r, 3) // Kafka resolves patterns asynchronously
	for i := range 1 + r.IntN(3) {
		topic := drawnTopic{Name: fmt.Sprint("topic-", i), Former: i > 0 && oneIn(r, 5)}
		topic.Access = oneOf(r, mayRead, mayRead, mayRead, mayRead, mayRead, mayDescribe, mayDescribe, noAccess)
		isMissing := oneIn(r, 10)
		if !isMissing {
			topic.Partitions = g.drawPartitions(r, commitsAreAtEnd, othersHaveRecords)
		}
		if !isUnresolved {
			g.drawAssignment(r, topic, moment)
		}
		g.Topics = append(g.Topics, topic)
	}
	g.Reported = g.drawReportedState(r, moment)
	return g
}

func (g *drawnGroup) drawPartitions(r *rand.Rand, commitsAreAtEnd, othersHaveRecords bool) []drawnPartition {
	const all, some, none = 1.0, 0.5, 0.0
	withCommit := oneOf(r, all, some, none)
	if g.State == firstRebalance {
		withCommit = oneOf(r, none, none, none, withCommit) // offsets can be set in advance
	}
	partitions := make([]drawnPartition, 1+r.IntN(4))
	for i := range partitions {
		p := drawnPartition{Committed: noCommit, Idle: time.Duration(r.IntN(5)) * time.Minute}
		p.Skipped = g.Protocol == selfAssigned && oneIn(r, 4)
		switch {
		case r.Float64() < withCommit && !p.Skipped:
			p.Records = r.Int64N(9)
			p.Committed = p.Records
			if !commitsAreAtEnd && oneIn(r, 2) {
				p.Committed = r.Int64N(p.Records + 1)
			}
		case othersHaveRecords:
			p.Records = r.Int64N(9)
		}
		partitions[i] = p
	}
	wasJustAdded := len(partitions) > 1 && oneIn(r, 4)
	if wasJustAdded {
		partitions[len(partitions)-1] = drawnPartition{Records: r.Int64N(9), Committed: noCommit}
	}
	return partitions
}

func (g *drawnGroup) drawAssignment(r *rand.Rand, topic drawnTopic, moment drawnState) {
	if topic.Former || g.Protocol == selfAssigned {
		return
	}
	isNewTopic := !topic.hasCommit() && oneIn(r, 2)
	isUnnoticedTopic := oneIn(r, 5) // it was created after the rebalance, or a pattern has yet to match it
	for i := range topic.Partitions {
		p := &topic.Partitions[i]
		switch moment {
		case stableGroup:
			isLast := i > 0 && i == len(topic.Partitions)-1
			isUnnoticed := isLast && p.Committed == noCommit && oneIn(r, 2) // it was added after the rebalance
			p.Assigned = !isUnnoticedTopic && !isUnnoticed
		case laterRebalance:
			p.Assigned = !isNewTopic && oneIn(r, 2)
		}
	}
}

func (g *drawnGroup) drawReportedState(r *rand.Rand, moment drawnState) string {
	isEmpty := moment == stoppedGroup || g.Protocol == selfAssigned
	hasCommit := slices.ContainsFunc(g.Topics, drawnTopic.hasCommit)
	switch {
	case isEmpty && hasCommit:
		return "Empty"
	case g.Protocol == selfAssigned:
		return "" // only a commit creates the group
	case isEmpty:
		return oneOf(r, "Empty", "Empty", "") // the coordinator deletes it within ten minutes
	case moment == stableGroup:
		return "Stable"
	case g.Protocol == classicProtocol:
		return oneOf(r, "PreparingRebalance", "CompletingRebalance")
	}
	return oneOf(r, "Assigning", "Reconciling")
}

func (g *drawnGroup) hasMembers() bool { return g.Reported != "" && g.Reported != "Empty" }

func (g *drawnGroup) usesKIP848() bool {
	return g.Protocol == kip848Protocol || g.Protocol == kip848Pattern
}

func (g *drawnGroup) isListed() bool { return g.Reported != "" && (!g.Denied || g.MayListAll) }

func (g *drawnGroup) isStableWithPattern() bool {
	return g.Reported == "Stable" && g.Protocol == kip848Pattern
}

// looksUnsubscribed reports whether a topic is absent from a stable group's assignment, which is all that brokers show
// of a pattern.
func (g *drawnGroup) looksUnsubscribed(topic drawnTopic) bool {
	return g.isStableWithPattern() && g.hasAssignment() && !topic.isAssigned()
}

func (g *drawnGroup) hasAssignment() bool {
	return slices.ContainsFunc(g.Topics, drawnTopic.isAssigned)
}

// isTarget reports whether the coordinator's target assignment for a KIP-848 group has a partition.
func (g *drawnGroup) isTarget(topic drawnTopic, p drawnPartition) bool {
	return p.Assigned || g.Reported == "Reconciling" && !topic.Former
}

// revealsDeniedTopic reports whether describing a KIP-848 group would name a topic without DESCRIBE.
// The coordinator then refuses.
func (g *drawnGroup) revealsDeniedTopic() bool {
	for _, topic := range g.Topics {
		isTarget := func(p drawnPartition) bool { return g.isTarget(topic, p) }
		if topic.Access == noAccess && slices.ContainsFunc(topic.Partitions, isTarget) {
			return g.usesKIP848()
		}
	}
	return false
}

func (t drawnTopic) hasCommit() bool {
	return slices.ContainsFunc(t.Partitions, func(p drawnPartition) bool { return p.Committed != noCommit })
}

func (t drawnTopic) isAssigned() bool {
	return slices.ContainsFunc(t.Partitions, func(p drawnPartition) bool { return p.Assigned })
}

func (t drawnTopic) showsCommit() bool { return t.Access != noAccess && t.hasCommit() }

// waiting returns the number of records that a consumer with auto.offset.reset=earliest has yet to process.
func (p drawnPartition) waiting() int64 { return p.Records - max(p.Committed, 0) }

func (p drawnPartition) ageAt(offset int64) time.Duration {
	return p.Idle + time.Duration(p.Records-1-offset)*time.Minute
}

// age returns the age of the oldest waiting record, or 0.
func (p drawnPartition) age() time.Duration {
	if p.waiting() == 0 {
		return 0
	}
	return p.ageAt(max(p.Committed, 0))
}
