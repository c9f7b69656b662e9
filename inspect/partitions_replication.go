package inspect

import (
	"context"
	"slices"

	"github.com/groupkit/groupkit/inspect/internal/rpc"
	"github.com/groupkit/groupkit/inspect/internal/wire"
)

// addMinISR sets MinISR and UnderMinISR. Rows whose configuration cannot be read are unchanged,
// with one problem per cause. share is as for [rpc.Cluster.TopicConfigs].
func (in *Inspector) addMinISR(ctx context.Context, share float64, rows []Partition) []Problem {
	configs := in.cluster.TopicConfigs(ctx, share, topicsOf(rows, Partition.id), rpc.MinISRName)
	var topic string
	var minISR *int32
	short := map[int32]bool{} // leaders of partitions with fewer replicas than the minimum
	for i := range rows {
		row := &rows[i]
		if i == 0 || row.Topic != topic {
			topic, minISR = row.Topic, nil
			if value, ok := configs.Number(topic, rpc.MinISRName); ok {
				minISR = &value
			}
		}
		row.MinISR = minISR
		if minISR != nil && int(*minISR) > len(row.Replicas) && row.Leader != nil {
			short[*row.Leader] = true
		}
	}
	strict := in.cluster.StrictMinISR(ctx, wire.SortedKeys(short))
	for i := range rows {
		row := &rows[i]
		if row.MinISR == nil {
			continue
		}
		required := int(*row.MinISR)
		if row.Leader == nil || !strict[*row.Leader] {
			required = min(required, len(row.Replicas))
		}
		row.UnderMinISR = new(len(row.ISR) < required)
	}
	return configs.Problems("so under-min-ISR partitions cannot be detected")
}

// addReassignments corrects the rows that seem under-replicated only because replicas are being
// added, as Kafka's TopicCommand does (KIP-352). If the reassignments cannot be read, rows stay as
// they are.
func (in *Inspector) addReassignments(ctx context.Context, rows []Partition) {
	if !slices.ContainsFunc(rows, func(row Partition) bool { return row.UnderReplicated }) {
		return
	}
	ctx, cancel := rpc.Optional(ctx)
	defer cancel()
	adding, _ := in.cluster.Reassignments(ctx)
	for i := range rows {
		row := &rows[i]
		// The two responses may reflect different moments.
		for _, replica := range adding[rpc.PartitionID{Topic: row.Topic, Partition: row.Partition}] {
			if slices.Contains(row.Replicas, replica) {
				row.AddingReplicas = append(row.AddingReplicas, replica)
			}
		}
		row.UnderReplicated = len(row.ISR) < len(row.Replicas)-len(row.AddingReplicas)
	}
}

// leadersOf returns the brokers that lead any of the rows, sorted.
func leadersOf(rows []Partition) []int32 {
	leaders := map[int32]bool{}
	for _, row := range rows {
		if row.Leader != nil {
			leaders[*row.Leader] = true
		}
	}
	return wire.SortedKeys(leaders)
}
