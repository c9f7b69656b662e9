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
	// majority, and no verdict is [Safe].
	Voters []Voter
	// Observers are controllers that do not vote (KIP-853). A [Step] may crash or stop an observer,
	// but that changes no leader.
	Observers []int32
	// Controller is the node that is the active controller, nil if not known.
	Controller *int32
	// ELR reports whether eligible leader replicas are enabled (KIP-966,
	// eligible.leader.replicas.version 1 or later).
	ELR bool
	// StrictMinISR selects the behavior before Kafka 3.7: a partition with fewer replicas than
	// min.insync.replicas always rejects writes with acks=all. Later versions accept such writes
	// while all replicas are in sync.
	StrictMinISR bool
	// Partitions may be in any order. The [Outcome] lists them in the same order.
	Partitions []Partition
	// Groups may be in any order. The [Outcome] lists them in the same order.
	Groups []Group
	// Doubts has a sentence for each part of the cluster that could not be read. With any, no
	// verdict is [Safe].
	Doubts []string
}

// Broker is one broker as the controller knows it.
type Broker struct {
	ID   int32
	Rack string // empty if it has none
	// Fenced reports whether the controller has fenced the broker.
	Fenced bool
	// Down reports whether the broker is not running. A broker can be down but not yet fenced,
	// until the controller notices.
	Down bool
	// Stale reports that the broker restarted while the cluster had no controller. The metadata
	// still shows the broker's state from before the restart, but the broker cannot serve requests
	// until it has registered again.
	Stale bool
	// Clean reports whether the broker's last shutdown was clean. Only then does it remain an
	// eligible leader replica (ELR) when it returns. Cluster metadata does not include this fact,
	// so leave it false if you do not know.
	Clean bool
}

// Voter is a KRaft controller that votes in the metadata quorum.
type Voter struct {
	ID   int32
	Down bool
	// Replaced reports that the voter is down because its node has a new disk (KIP-853). A [Return]
	// does not bring it back.
	Replaced bool
	// Unconfirmed reports that the voter counts as up, but may be about to exit. If the majority
	// depends on it, the verdict is not [Safe].
	Unconfirmed bool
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
	// ELR are the eligible leader replicas: replicas that left the ISR, but can be elected safely
	// if the ISR becomes empty.
	ELR []int32
	// LastKnownELR is the partition's last known ELR, as in Kafka's metadata. In Kafka 4.x, it is
	// either empty or holds the last leader of an offline partition.
	LastKnownELR []int32
	// MinISR is the topic's configured min.insync.replicas; a value below 1 counts as 1. It may
	// exceed the number of replicas. See [Cluster.StrictMinISR] for how that affects writes.
	MinISR int
	// Unclean is unclean.leader.election.enable as configured for the topic.
	Unclean bool
	// Reassigning reports that the replicas can change at any time. If a step removes one from the
	// ISR, the verdict is not [Safe].
	Reassigning bool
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

// InRack returns the brokers of a rack, in the order of Cluster.Brokers.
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
