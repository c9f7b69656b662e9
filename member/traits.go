package member

import (
	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/internal/memberbytes"
	"github.com/groupkit/groupkit/member/internal/groupmeta"
)

// Traits describe a member to the group leader. They are sent in the user data
// of its subscription, and are limited to 16 KiB when encoded.
type Traits struct {
	// Capacity is how much load the member can take, relative to the other
	// members. The default, 0, is treated as 1. See assign.Member.
	Capacity float64 `json:"capacity,omitempty"`

	// MaxPartitions caps the number of partitions assigned to the member, and
	// MaxWeight caps their total weight; 0 means no cap. See assign.Member. Only
	// [assign.Balanced] applies the caps.
	//
	// A cap is exceeded if no member has room, so a lone member gets all
	// partitions. For a hard cap, use an assignor that leaves the excess partitions
	// unowned, wrapped in [assign.Partial]. See "Caps" in
	// docs/library/assignors.md.
	MaxPartitions int32   `json:"maxPartitions,omitempty"`
	MaxWeight     float64 `json:"maxWeight,omitempty"`

	// Labels are user-defined key-value pairs for assignors and hooks. Do not use
	// the key "groupkit.refused": a [Member] uses it to tell the leader which
	// partitions it wants to release (see [StallRelease]).
	Labels map[string]string `json:"labels,omitempty"`

	// Draining asks the leader to assign this member no partitions.
	Draining bool `json:"draining,omitempty"`
}

// Apply copies the traits into m, the representation that assignors use.
// It is a low-level method for tools that build an [assign.Group] themselves.
func (t Traits) Apply(m *assign.Member) { groupmeta.ApplyTraits(memberbytes.Traits(t), m) }

func (t Traits) encode() ([]byte, error) { return groupmeta.EncodeTraits(memberbytes.Traits(t)) }

// ParseTraits decodes the traits in the user data of a member's subscription,
// as a leader does. It returns zero Traits for malformed data and for data from
// other clients. It is a low-level function for tools that read DescribeGroups.
func ParseTraits(data []byte) Traits {
	t, _ := memberbytes.ParseTraits(data)
	return Traits(t)
}
