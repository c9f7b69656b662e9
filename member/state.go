package member

// A State is a member's status in its group. Each transition is reported by an
// [Event] in which Event.From differs from Event.State.
//
// A leader stays in StateLeading for its whole [Term], even during rebalances.
// When the term ends, the state is StateResigning until [HooksConfig.Lead] has
// returned, even if the member rejoins meanwhile.
type State string

// The member states. The initial state is StateJoining.
const (
	// StateJoining: the member is about to join, or is waiting for the
	// JoinGroup response.
	StateJoining State = "joining"
	// StateSyncing: the member has joined, and is computing or waiting for the
	// assignment.
	StateSyncing State = "syncing"
	// StateFollowing: the member has its assignment and is not leading. A newly
	// elected leader is also in this state until its term starts, while it waits
	// for [Hooks.Attach], for [HooksConfig.TakeoverDelay], or for the Lead of its
	// previous term to return.
	StateFollowing State = "following"
	// StateLeading: this member's term is in progress.
	StateLeading State = "leading"
	// StateResigning: the term has ended, and Lead has not returned yet.
	StateResigning State = "resigning"
	// StateLeaderless: a KIP-848 member joined, so the group uses server-side
	// assignment. No member can lead until the last KIP-848 member has left.
	StateLeaderless State = "leaderless"
	// StateFenced: the coordinator evicted the member, or the client dropped
	// its membership. The member owns no partitions until it has rejoined.
	StateFenced State = "fenced"
	// StateClosed: the Hooks or their client were closed; see [Hooks.Opts].
	// This state is final, even if the client stays in its group.
	StateClosed State = "closed"
)
