package predict

import "slices"

// NoLeader is the leader of an offline partition.
const NoLeader int32 = -1

// Cluster is the metadata on which elections depend. [Run] only reads it.
type Cluster struct {
	// Brokers are all registered brokers, up or down. A replica on an unlisted broker counts as
	// permanently down.
	Brokers []Broker
	// Voters are the members of the controller quorum. If nil, the quorum is assumed to keep its
	// majority.
	Voters []Voter
	// Observers are controllers that do not vote (KIP-853). Steps may name them, with no effect.
	Observers []int32
	// Controller is the node that is the active controller, nil if not known.
	Controller *int32
	// ELR reports whether eligible leader replicas are enabled (KIP-966,
	// eligible.leader.replicas.version 1 or later).
	ELR bool
	// StrictMinISR is whether leaders require MinISR in-sync replicas even of a partition that
	// has fewer replicas, as they do before Kafka 3.7.
	StrictMinISR bool
	// Partitions may be in any order, which the outcome preserves.
	Partitions []Partition
	// Groups may be in any order, which the outcome preserves.
	Groups []Group
}

// Broker is one broker as the controller knows it.
type Broker struct {
	ID   int32
	Rack string // empty if it has none
	// Fenced reports whether the controller has fenced the broker.
	Fenced bool
	// Down reports whether the broker is not running. If it is down but not fenced, no controller
	// has noticed yet.
	Down bool
	// Stale reports that the broker went down and restarted while there was no controller, so the
	// metadata still shows its old state. It does not serve requests.
	Stale bool
	// Clean reports whether the broker's last shutdown was clean, which matters when it returns.
	// Metadata does not include this; false is the conservative choice.
	Clean bool
}

// Voter is one of the controllers.
type Voter struct {
	ID   int32
	Down bool
}

// Partition is the state of one partition in the metadata.
type Partition struct {
	Topic     string
	Partition int32
	// Replicas are in order of election preference.
	Replicas []int32
	// Leader is a broker or [NoLeader].
	Leader int32
	// ISR are the in-sync replicas.
	ISR []int32
	// ELR are the eligible leader replicas, which left the ISR but can be elected safely once it is
	// empty.
	ELR []int32
	// LastKnownELR is the metadata field of that name. In Kafka 4.x it holds at most the last
	// leader of an offline partition.
	LastKnownELR []int32
	// MinISR is min.insync.replicas as configured for the topic. Leaders cap it at the number of
	// replicas, unless [Cluster.StrictMinISR] is set. When the controller computes the ELR, it caps
	// the value at the replica count of the topic's partition 0. Less than 1 counts as 1.
	MinISR int
	// Unclean is unclean.leader.election.enable as configured for the topic.
	Unclean bool
	// FailedReplicas are replicas whose disk failed although their broker is up.
	FailedReplicas []int32
}

// Group is a group and the partition of __consumer_offsets that it belongs to.
type Group struct {
	Name      string
	Partition int32
}

// OffsetsTopic is the topic whose partitions' leaders coordinate the groups.
const OffsetsTopic = "__consumer_offsets"

// InRack returns the brokers of a rack, in the order of Brokers.
func (c Cluster) InRack(rack string) []int32 {
	var ids []int32
	for _, b := range c.Brokers {
		if b.Rack == rack {
			ids = append(ids, b.ID)
		}
	}
	return ids
}

func (c Cluster) racks() []string {
	var racks []string
	for _, b := range c.Brokers {
		if b.Rack != "" && !slices.Contains(racks, b.Rack) {
			racks = append(racks, b.Rack)
		}
	}
	slices.Sort(racks)
	return racks
}
