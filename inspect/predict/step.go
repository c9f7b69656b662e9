package predict

import "slices"

// Step is one event in a simulation. Its elections complete before the next step starts. Create one
// with [Crash], [Stop], [Return], [ElectPreferred] or [ElectUnclean].
type Step struct {
	kind       stepKind
	nodes      []int32
	racks      []string
	partitions []TopicPartition
	all        bool
	// If racks crash, resolve notes what else may be in them: dedicated controllers, and brokers without a rack.
	omitsVoters bool
	rackless    []int32
}

func (s Step) takesDown() bool { return s.kind == crash || s.kind == stop }

type stepKind int

const (
	crash stepKind = iota
	stop
	comeBack
	electPreferred
	electUnclean
)

// TopicPartition names a partition.
type TopicPartition struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
}

// AllPartitions, used as a partition number, selects all partitions of the topic.
const AllPartitions int32 = -1

// Crash kills nodes simultaneously and without notice, as with SIGKILL or the loss of a host or
// network. Elections start only when the broker's session expires (9 s by default). A combined
// broker and controller loses both roles. Nodes that are already down stay down.
func Crash(nodes ...int32) Step { return Step{kind: crash, nodes: nodes} }

// Stop shuts nodes down gracefully, as SIGTERM does. Brokers first hand their partitions over to
// new leaders, and then controllers leave the quorum.
//
// A controlled shutdown needs an active controller. If the quorum has no majority, a broker waits
// for up to five minutes, which is longer than most process supervisors allow. The model therefore
// treats that case as a [Crash].
func Stop(nodes ...int32) Step { return Step{kind: stop, nodes: nodes} }

// CrashRacks is [Crash] for all brokers in the racks, as when an availability zone fails.
// Dedicated controllers report no rack, so crash those of the racks too, with [Both] or in an earlier
// step. Otherwise the quorum is unknown. A live broker without a rack also makes the verdict [Unknown].
func CrashRacks(racks ...string) Step { return Step{kind: crash, racks: racks} }

// StopRacks is [Stop] for all brokers of the racks, at once. Dedicated controllers keep running.
func StopRacks(racks ...string) Step { return Step{kind: stop, racks: racks} }

// Both combines two steps of the same kind into one simultaneous step, such as a crash of nodes and
// of racks. It panics if the kinds differ.
func Both(a, b Step) Step {
	if a.kind != b.kind {
		panic("predict: cannot combine steps of different kinds")
	}
	a.nodes = append(slices.Clone(a.nodes), b.nodes...)
	a.racks = append(slices.Clone(a.racks), b.racks...)
	a.partitions = append(slices.Clone(a.partitions), b.partitions...)
	a.all = a.all || b.all
	return a
}

// Return restarts nodes that are down, and lets them catch up.
func Return(nodes ...int32) Step { return Step{kind: comeBack, nodes: nodes} }

// ReturnRacks is [Return] for all brokers of the racks, at once.
func ReturnRacks(racks ...string) Step { return Step{kind: comeBack, racks: racks} }

// ElectPreferred makes each partition's first replica its leader, if that replica is alive and in
// sync. Without arguments it covers all partitions, like the controller's periodic election
// (auto.leader.rebalance.enable).
func ElectPreferred(partitions ...TopicPartition) Step {
	return Step{kind: electPreferred, partitions: partitions, all: len(partitions) == 0}
}

// ElectUnclean elects a leader for each given offline partition, even if the only live replicas are
// out of sync. Records that the new leader lacks are lost. Without arguments it covers all
// partitions.
//
// To select a whole topic, use [AllPartitions] as the partition number. [Outcome.Elections] then
// lists only those of its partitions that needed an election.
func ElectUnclean(partitions ...TopicPartition) Step {
	return Step{kind: electUnclean, partitions: partitions, all: len(partitions) == 0}
}
