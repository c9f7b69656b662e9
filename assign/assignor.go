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
	// Assign must be deterministic.
	//
	// Assign may modify or keep g and the returned Plan: this package and package
	// member pass it a deep copy of the group, and copy the plan when it returns.
	// If you call another Assignor yourself, use [Review.Assign] for the same
	// protection. The assignors of this package never modify g.
	Assign(g Group) (Plan, error)
}

// New returns an Assignor with the given protocol name, whose Assign method
// calls assign. If you only need to say which members should get a partition,
// [Prefer] is shorter, and is balanced and sticky.
func New(name string, assign func(Group) (Plan, error)) Assignor {
	return assignorFunc{name, assign}
}

type assignorFunc struct {
	name   string
	assign func(Group) (Plan, error)
}

func (a assignorFunc) Name() string                 { return a.name }
func (a assignorFunc) Assign(g Group) (Plan, error) { return a.assign(g) }

// A builtin is an assignor of this package that neither modifies the group nor shares memory with its plan.
type builtin struct{ assignorFunc }

// call runs an assignor so that it cannot modify g, and returns a plan that the caller owns.
func call(a Assignor, g Group) (Plan, error) {
	// Not a marker method, which a user's type would inherit by embedding a built-in assignor.
	switch a.(type) {
	case builtin, moveLimiter, sticky, partial, Balanced, *Balanced, Rendezvous, *Rendezvous, Failover, *Failover:
		return a.Assign(g)
	}
	plan, err := a.Assign(g.Clone())
	return plan.Clone(), err
}
