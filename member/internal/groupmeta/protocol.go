package groupmeta

import "github.com/groupkit/groupkit/assign"

// Protocol names with a format of their own.
const (
	// Sticky carries the owned partitions in its user data (StickyAssignorUserDataV1), which
	// leaves no room for anything else.
	Sticky            = "sticky"
	CooperativeSticky = "cooperative-sticky"
)

// A Protocol is a member.Protocol with its defaults applied.
type Protocol struct {
	Name        string
	Cooperative bool
	Assignor    assign.Assignor
}

// IsAlwaysEager reports whether other clients treat the named protocol as eager.
func IsAlwaysEager(name string) bool {
	const kafkaJS = "RoundRobinAssigner"
	return isStandardEager(name) || name == kafkaJS
}

func isStandardEager(name string) bool {
	return name == "range" || name == "roundrobin" || name == Sticky
}

// IsStandard reports whether p has one of the names that all Kafka clients know.
func (p Protocol) IsStandard() bool { return isStandardEager(p.Name) || p.Name == CooperativeSticky }

// NeedsEagerNote reports whether a member of p is eager, although the name does not say so; see memberbytes.JoinNote.
func (p Protocol) NeedsEagerNote() bool { return !p.Cooperative && !p.IsStandard() }
