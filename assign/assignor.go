package assign

// An Assignor computes the assignment for a whole group. It corresponds to
// org.apache.kafka.clients.consumer.ConsumerPartitionAssignor in Kafka's Java
// client.
//
// Only the group leader calls Assign. The leader sends no heartbeats until the
// call returns, so Assign should return well within the session timeout.
type Assignor interface {
	// Name returns the protocol name that members offer in JoinGroup. The
	// coordinator selects a protocol that all members offer, so every member of
	// a group needs an assignor with the same name.
	Name() string

	// Assign returns the target assignment for g, in which each partition of
	// every subscribed topic has exactly one owner that subscribes to the topic.
	// Assign must be deterministic, and must not modify or retain g. The slices
	// in the returned Plan may share memory with g, so the caller must use
	// [Plan.Clone] before modifying them.
	Assign(g Group) (Plan, error)
}

// New returns an Assignor with the given protocol name, whose Assign method
// calls assign.
func New(name string, assign func(Group) (Plan, error)) Assignor {
	return assignorFunc{name, assign}
}

type assignorFunc struct {
	name   string
	assign func(Group) (Plan, error)
}

func (a assignorFunc) Name() string                 { return a.name }
func (a assignorFunc) Assign(g Group) (Plan, error) { return a.assign(g) }
