package predict

import (
	"fmt"
	"strings"
)

// Safety is the result of a [Verdict]. Proceed only if it equals [Safe].
type Safety string

const (
	// Safe means that no step does harm, and that the model saw everything that this depends on.
	// Partitions with one replica can still go offline; see [Verdict.Unreplicated].
	Safe Safety = "SAFE"
	// Unsafe means that a step can do harm.
	Unsafe Safety = "UNSAFE"
	// Unknown means that no harm was found, but the verdict has doubts. One of them is a [Stop] that leaves
	// one in-sync replica of a partition that already lacks another, whatever its min.insync.replicas.
	Unknown Safety = "UNKNOWN"
)

// Verdict says whether the steps are safe. It covers the cluster after each step, so it includes
// harm that a later step repairs. Its slices are never nil.
type Verdict struct {
	Safety Safety `json:"safety"`
	// LosesQuorum reports whether the controller quorum would be left without a majority.
	LosesQuorum bool `json:"losesQuorum"`
	// Offline lists the partitions that could newly go offline.
	Offline []TopicPartition `json:"offline"`
	// UnderMinISR lists the other partitions that would newly fall below min.insync.replicas.
	UnderMinISR []TopicPartition `json:"underMinIsr"`
	// Unclean lists the partitions that could lose records in an unclean election. That includes
	// [RuleLastKnownLeader], unless the partition has only one replica.
	Unclean []TopicPartition `json:"unclean"`
	// Unreplicated lists the partitions with one replica that a [Stop] takes offline. They do not
	// make it unsafe, because no restart can avoid that. Those of [OffsetsTopic] count as Offline instead,
	// because the groups of every topic depend on them.
	Unreplicated []TopicPartition `json:"unreplicated"`
	// Doubts has a sentence for each unconfirmed fact that could hide harm, starting with [Cluster.Doubts].
	Doubts []string `json:"doubts"`

	remedies []string
}

// String returns one line with the safety, what to wait for or do, and the harms. A verdict that was decoded
// from JSON lacks the advice.
func (v Verdict) String() string {
	var text string
	switch v.Safety {
	case Safe:
		text = "SAFE: the quorum is kept, and no replicated partition newly goes offline or below min.insync.replicas"
	case Unsafe:
		text = "UNSAFE: " + v.advice(". Otherwise ") + strings.Join(v.harms(), "; ")
	default:
		text = "UNKNOWN: " + v.advice(". For now, ") + "harm cannot be ruled out"
	}
	if len(v.Unreplicated) > 0 {
		text += ". Note: " + clause(v.Unreplicated, "with one replica would be offline meanwhile")
	}
	return text
}

// advice returns what to wait for or do, followed by suffix, or "" if that is unknown.
func (v Verdict) advice(suffix string) string {
	switch {
	case len(v.remedies) > 0:
		return strings.Join(v.remedies, "; ") + suffix
	case v.Safety == Unknown && len(v.Doubts) > 0:
		return v.Doubts[0] + suffix
	}
	return ""
}

// harms returns the reasons that the steps are unsafe.
func (v Verdict) harms() []string {
	var harms []string
	if v.LosesQuorum {
		harms = append(harms, "the controller quorum would lose its majority")
	}
	if len(v.Offline) > 0 {
		harms = append(harms, clause(v.Offline, "could go offline"))
	}
	if len(v.UnderMinISR) > 0 {
		harms = append(harms, clause(v.UnderMinISR, "would fall below min.insync.replicas"))
	}
	if len(v.Unclean) > 0 {
		harms = append(harms, clause(v.Unclean, "could lose records in an unclean election"))
	}
	return harms
}

// clause counts the partitions, says what happens to them, and names the first few.
func clause(partitions []TopicPartition, what string) string {
	const named = 3
	names := make([]string, len(partitions))
	for i, p := range partitions {
		names[i] = fmt.Sprintf("%s-%d", p.Topic, p.Partition)
	}
	noun := "partitions"
	if len(partitions) == 1 {
		noun = "partition"
	}
	return fmt.Sprintf("%d %s %s (%s)", len(partitions), noun, what, list(names, "%q", named))
}
