package predict

import (
	"fmt"
	"slices"
)

// remedies returns a clause for each thing to wait for or do before the steps. Doubts state their own remedies.
func (j *judge) remedies(losesQuorum bool) []string {
	awaited := union(j.unconfirmed, j.absentFrom(harmful|needsLaggingReplica|losesLastSpare))
	remedies := j.replicationRemedies()
	if losesQuorum {
		down, remedy := j.quorumRemedy()
		awaited = union(awaited, down)
		remedies = append(remedies, remedy...)
	}
	if len(awaited) > 0 {
		remedies = slices.Insert(remedies, 0, waitFor(awaited))
	}
	return remedies
}

// absentFrom returns the absent replicas of the partitions with any of the findings. It skips the partitions that
// were offline, because no replica catches up with those, unless the steps bring them back.
func (j *judge) absentFrom(wanted finding) (absent []int32) {
	for i, found := range j.findings {
		p := &j.s.partitions[i]
		hasLeader := p.fixed.Leader != NoLeader || found&losesLastSpare != 0
		if found&wanted != 0 && hasLeader {
			absent = union(absent, j.s.absentReplicas(p))
		}
	}
	return absent
}

// replicationRemedies covers the harmed partitions for which waiting does not help.
func (j *judge) replicationRemedies() (remedies []string) {
	var needed, holdsOffsets []int32
	wasOffline := false
	for i, found := range j.findings {
		p := &j.s.partitions[i]
		switch {
		case found&harmful == 0:
		case p.fixed.Leader == NoLeader:
			wasOffline = true
		case len(j.s.absentReplicas(p)) > 0:
		case p.fixed.Topic == OffsetsTopic && len(p.fixed.Replicas) == 1:
			holdsOffsets = union(holdsOffsets, p.fixed.Replicas)
		default:
			staysUp := without(p.fixed.Replicas, j.takenDown...)
			needed = union(needed, without(p.fixed.Replicas, staysUp...))
		}
	}
	if wasOffline {
		remedies = append(remedies, "first bring back the last in-sync replica of each offline partition, if it still exists")
	}
	if len(holdsOffsets) > 0 {
		remedies = append(remedies, fmt.Sprintf("replicate %s with kafka-reassign-partitions.sh, because some of its partitions are only on %s", OffsetsTopic, nodeNames(holdsOffsets)))
	}
	if len(needed) > 0 {
		remedies = append(remedies, fmt.Sprintf("keep %s up, or first add replicas on other brokers", nodeNames(needed)))
	}
	return remedies
}

// quorumRemedy returns the voters to wait for, and what else would keep the majority.
func (j *judge) quorumRemedy() (down []int32, remedies []string) {
	var up []int32
	for _, v := range j.s.before.Voters {
		switch {
		case v.Replaced:
			remedies = append(remedies, fmt.Sprintf("restore the vote of node %d, which has a new disk", v.ID))
		case v.Down:
			down = append(down, v.ID)
		default:
			up = append(up, v.ID)
		}
	}
	if len(up) == len(j.s.before.Voters) {
		remedies = append(remedies, fmt.Sprintf("keep more of the quorum's voters up (%s), or first add voters", nodeNames(up)))
	}
	return down, remedies
}

func waitFor(nodes []int32) string {
	verb := "are"
	if len(nodes) == 1 {
		verb = "is"
	}
	return fmt.Sprintf("wait until %s %s up and in sync", nodeNames(nodes), verb)
}

func nodeNames(nodes []int32) string {
	if len(nodes) == 1 {
		return fmt.Sprintf("node %d", nodes[0])
	}
	return "nodes " + list(slices.Sorted(slices.Values(nodes)), "%d", maxNamed)
}
