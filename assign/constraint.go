package assign

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

// A Constraint names a placement rule of [Balanced]. If a rule cannot be
// satisfied for a partition, [Plan.Unmet] lists the partition. It is assigned
// anyway, except for [ConstraintRequire].
type Constraint string

// The constraints of [Balanced].
const (
	// ConstraintCoPartition keeps partitions with the same number on one
	// member, for each set of topics in Balanced.CoPartition.
	ConstraintCoPartition Constraint = "coPartition"
	// ConstraintPin assigns a partition to a member that its [Pin] selects.
	ConstraintPin Constraint = "pin"
	// ConstraintRefused keeps a partition off members that list it in
	// Member.Refused.
	ConstraintRefused Constraint = "refused"
	// ConstraintPrefer assigns a partition to a member that the rule of [Prefer]
	// accepts.
	ConstraintPrefer Constraint = "prefer"
	// ConstraintRequire assigns a partition only to a member that the rule of
	// [Require] accepts.
	ConstraintRequire Constraint = "require"
	// ConstraintDraining assigns no partitions to a draining member.
	ConstraintDraining Constraint = "draining"
	// ConstraintMaxPartitions and ConstraintMaxWeight keep a member within its
	// caps. Plan.Unmet lists the partitions that exceed a cap.
	ConstraintMaxPartitions Constraint = "maxPartitions"
	ConstraintMaxWeight     Constraint = "maxWeight"
)

// Unmet describes a constraint that could not be satisfied for one partition.
type Unmet struct {
	Topic      string     `json:"topic"`
	Partition  int32      `json:"partition"`
	Constraint Constraint `json:"constraint"`
	Reason     string     `json:"reason"` // human-readable
}

// A Pin prefers certain members for partitions of a topic. If none is eligible,
// another member gets them; see [Require] for a hard rule. A pin without
// Partitions also applies to the topic's retry topics (see [Topic.Source]),
// except those that a pin names.
type Pin struct {
	Topic string `json:"topic"`

	// Partitions are the pinned partitions. Nil means all partitions of the
	// topic; an empty slice is an error.
	Partitions []int32 `json:"partitions,omitempty"`

	// Instance pins the partitions to the member with this [Member.Instance].
	// Label pins them to the members that have this label, written as "key=value".
	// Set exactly one of the two.
	Instance string `json:"instance,omitempty"`
	Label    string `json:"label,omitempty"`
}

// String returns the target of the pin, such as "instance a" or "label
// tier=gold".
func (p Pin) String() string {
	if p.Instance != "" {
		return "instance " + p.Instance
	}
	return "label " + p.Label
}

// matches reports whether the pin selects m.
func (p Pin) matches(m *Member) bool {
	if p.Instance != "" {
		return m.Instance == p.Instance
	}
	key, value, _ := strings.Cut(p.Label, "=")
	got, has := m.Labels[key]
	return has && got == value
}

func (p Pin) check() error {
	switch {
	case p.Topic == "":
		return fmt.Errorf("pin to %s has no topic: set Pin.Topic", p)
	case p.Instance == "" && p.Label == "", p.Instance != "" && p.Label != "":
		return fmt.Errorf("pin for topic %q needs either an instance or a label: set exactly one", p.Topic)
	case p.Partitions != nil && len(p.Partitions) == 0:
		return fmt.Errorf("pin for topic %q has an empty partition list: leave Partitions nil to pin all partitions", p.Topic)
	case p.Label != "" && !strings.Contains(p.Label, "="):
		return fmt.Errorf("pin for topic %q has invalid label %q: use key=value", p.Topic, p.Label)
	}
	return nil
}

func compareUnmet(l, r Unmet) int {
	return cmp.Or(cmp.Compare(l.Topic, r.Topic), cmp.Compare(l.Partition, r.Partition),
		cmp.Compare(l.Constraint, r.Constraint), cmp.Compare(l.Reason, r.Reason))
}

func sortUnmet(list []Unmet) []Unmet {
	slices.SortFunc(list, compareUnmet)
	return slices.Compact(list)
}
