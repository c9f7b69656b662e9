package inspect

import (
	"context"
	"slices"

	"github.com/groupkit/groupkit/inspect/internal/ask"
	"github.com/groupkit/groupkit/inspect/internal/wire"
	"github.com/groupkit/groupkit/inspect/problem"
)

// Broker is one broker of the cluster, and what it leads.
type Broker struct {
	ID int32 `json:"id"`
	// Up is whether the other brokers list this one as alive. It is false if the broker is
	// down or fenced by the controller (KIP-631). Without a controller nobody is fenced, and
	// Up stays as it was; [CheckLiveness] detects that.
	Up bool `json:"up"`
	// Host and Port are the address for clients, at the listener in use. Nil if the broker is
	// down and nobody knows them.
	Host *string `json:"host"`
	Port *int32  `json:"port"`
	// Rack is the broker's rack, nil if it has none, or is down and nobody knows it.
	Rack *string `json:"rack"`
	BrokerLoad
}

// BrokerLoad is a broker's part of the partitions. All fields are nil if the partitions could
// not be read.
type BrokerLoad struct {
	// Leads is how many partitions the broker leads.
	Leads *int `json:"leads"`
	// Preferred is how many partitions have the broker as their first replica, so that it
	// would lead them after a preferred election.
	Preferred *int `json:"preferred"`
	// Replicas is how many partitions the broker has, including those that it leads.
	Replicas *int `json:"replicas"`
	// Skew is how far Leads is from an even share among the brokers that are up, as a fraction
	// of that share: 0 is even, 0.5 is half as many again, -1 is none. Nil if the broker is
	// down, or no partition has a leader.
	Skew *float64 `json:"skew"`
}

// Brokers returns the brokers of the cluster, by ID, with what each leads of all partitions,
// including internal ones.
//
// DescribeCluster v2 (KIP-1073, Kafka 4.0) returns brokers that are down, with address and
// rack. Without it, a broker that is down appears only if a partition has a replica on it.
//
// It takes DESCRIBE on each topic: brokers silently leave out topics that may not be seen. The
// brokers themselves take no ACL.
func (in *Inspector) Brokers(ctx context.Context) (Answer[[]Broker], error) {
	answer := newAnswer[[]Broker]()
	metadata, err := in.cluster.Metadata(ctx, []string{})
	if err != nil {
		return answer.fail(problem.UnreachableCluster(in.client, err))
	}
	answer.ClusterID = metadata.ClusterID
	rows := map[int32]*Broker{}
	for _, b := range metadata.Brokers {
		rows[b.NodeID] = &Broker{ID: b.NodeID, Up: true, Host: wire.NonEmpty(b.Host), Port: wire.Known(b.Port), Rack: b.Rack}
	}
	fencedCtx, cancel := ask.Step(ctx, 0.5)
	fenced, err := in.cluster.FencedBrokers(fencedCtx)
	cancel()
	if err != nil {
		answer.warn(problem.From(err, problem.Cluster, "find out the brokers that are down by DescribeCluster", "DESCRIBE on the cluster"))
	}
	for _, b := range fenced {
		if rows[b.NodeID] == nil {
			rows[b.NodeID] = &Broker{ID: b.NodeID, Host: wire.NonEmpty(b.Host), Port: wire.Known(b.Port), Rack: b.Rack}
		}
	}

	table, err := in.partitions(ctx, racksOf(metadata.Brokers), nil)
	if err != nil {
		answer.missing(problem.From(err, problem.Cluster, "read what the brokers lead", "DESCRIBE on the topics"))
	} else {
		answer.missing(table.errors...)
		var up []int32
		for id, row := range rows {
			if row.Up {
				up = append(up, id)
			}
		}
		for id, load := range LoadOf(up, table.rows) {
			if rows[id] == nil {
				rows[id] = &Broker{ID: id}
			}
			rows[id].BrokerLoad = load
		}
	}
	answer.missing(in.staleMetadata(ctx, metadata, ask.NodesOf(metadata.Brokers), "up")...)
	answer.Data = []Broker{}
	for _, id := range wire.SortedKeys(rows) {
		answer.Data = append(answer.Data, *rows[id])
	}
	return answer, nil
}

// LoadOf counts what each broker leads and has of the given partitions. up are the brokers
// that are up. They get a row even if they have nothing, and only they have a skew.
func LoadOf(up []int32, partitions []Partition) map[int32]BrokerLoad {
	type count struct{ leads, preferred, replicas int }
	counts := map[int32]*count{}
	of := func(broker int32) *count {
		if counts[broker] == nil {
			counts[broker] = &count{}
		}
		return counts[broker]
	}
	for _, broker := range up {
		of(broker)
	}
	led := 0
	for _, p := range partitions {
		if p.Leader != nil {
			of(*p.Leader).leads++
			led++
		}
		if p.Preferred != nil {
			of(*p.Preferred).preferred++
		}
		for _, replica := range p.Replicas {
			of(replica).replicas++
		}
	}
	loads := make(map[int32]BrokerLoad, len(counts))
	for broker, c := range counts {
		load := BrokerLoad{Leads: &c.leads, Preferred: &c.preferred, Replicas: &c.replicas}
		if led > 0 && slices.Contains(up, broker) {
			skew := float64(c.leads*len(up))/float64(led) - 1
			load.Skew = &skew
		}
		loads[broker] = load
	}
	return loads
}
