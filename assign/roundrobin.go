package assign

// RoundRobin returns the "roundrobin" assignor. It sorts all partitions by
// topic and number, and assigns them to the members in turn, skipping members
// that do not subscribe to the topic.
//
// RoundRobin produces the same assignments as
// org.apache.kafka.clients.consumer.RoundRobinAssignor in Kafka 4.4. It ignores
// current ownership, weights, capacities, racks and draining.
func RoundRobin() Assignor { return builtin{assignorFunc{"roundrobin", assignRoundRobin}} }

func assignRoundRobin(g Group) (Plan, error) {
	if err := g.Check(); err != nil {
		return Plan{}, err
	}
	ix := newIndex(g)
	tb := ix.newTable()
	turn := 0
	for t := range ix.topics {
		for p := range tb[t] {
			for !ix.subscribes(turn, t) {
				turn = (turn + 1) % len(ix.members)
			}
			tb[t][p] = int32(turn)
			turn = (turn + 1) % len(ix.members)
		}
	}
	return ix.plan(tb), nil
}
