package explain

import (
	"time"

	"github.com/groupkit/groupkit/inspect/watch"
)

// Cause is the kind of a verdict.
type Cause string

const (
	// LeavesRepeatedly: a client leaves the group and comes back at least three times.
	LeavesRepeatedly Cause = "leaves-repeatedly"
	// SlowToRejoin: the group waits long for members to join again.
	SlowToRejoin Cause = "slow-to-rejoin"
	// SlowPlan: the group waits long for its leader's plan.
	SlowPlan Cause = "slow-plan"
	// RollingRestart: members were restarted one after the other.
	RollingRestart Cause = "rolling-restart"
	// SessionExpired: the coordinator heard nothing from members for their session timeout.
	SessionExpired Cause = "session-expired"
	// DuplicateInstance: two processes use the same instance id.
	DuplicateInstance Cause = "duplicate-instance"
	// ProtocolMismatch: a member is refused, or the group alternates between assignors, because
	// members have different protocols.
	ProtocolMismatch Cause = "protocol-mismatch"
	// SubscriptionChanged: members subscribe to other topics than before.
	SubscriptionChanged Cause = "subscription-changed"
	// PartitionsChanged: topics have another number of partitions.
	PartitionsChanged Cause = "partitions-changed"
	// UnreadableMetadata: the leader cannot read the metadata of a member, so its plan fails.
	UnreadableMetadata Cause = "unreadable-metadata"
	// BetweenTypes: members of the classic protocol and of KIP-848 are mixed, or those of one
	// protocol are refused.
	BetweenTypes Cause = "between-types"
	// Unexplained: rebalances without a known cause.
	Unexplained Cause = "unexplained"
	// Empty: the group has no members, or does not exist.
	Empty Cause = "empty"
	// Fine: nothing is wrong.
	Fine Cause = "fine"
)

// Sureness is how sure a verdict is.
type Sureness string

const (
	// Certain: the observations leave no other cause.
	Certain Sureness = "certain"
	// Likely: any other cause would be a coincidence.
	Likely Sureness = "likely"
	// Possible: other causes are about as likely.
	Possible Sureness = "possible"
)

func (s Sureness) rank() int {
	switch s {
	case Certain:
		return 0
	case Likely:
		return 1
	}
	return 2
}

// Diagnosis is the result for one group.
type Diagnosis struct {
	Group string `json:"group"`
	// From and To are the times of the first and the last observation.
	From time.Time `json:"from"`
	To   time.Time `json:"to"`
	// Sources are the sources of the observations.
	Sources []Source `json:"sources"`
	// Rebalances is how many rebalances were seen to complete. Unseen is how many more there
	// were, according to the numbers of the generations.
	Rebalances int `json:"rebalances"`
	Unseen     int `json:"unseen"`
	// Accounts divide Rebalances by cause. Each rebalance counts once, so the accounts add up
	// to Rebalances. They are in the order of Verdicts, then ordinary rebalances, and then
	// those without a known cause. Accounts is empty if there was no rebalance.
	Accounts []Account `json:"accounts"`
	// NotStable is how long the group was seen not to be stable, in all.
	NotStable watch.Millis `json:"notStableMs"`
	// State and Members are those of the last look. They are empty and nil if there was none.
	State   string `json:"state"`
	Members *int   `json:"members"`
	// Verdicts are sorted, the most likely first. There is at least one.
	Verdicts []Verdict `json:"verdicts"`
	// Unknown lists what could not be seen, and how to make it visible.
	Unknown []string `json:"unknown"`
	// Timeline is what became of the members, nil unless [Replay] made the diagnosis. The JSON
	// does not have it.
	Timeline *Timeline `json:"-"`
}

// Account is the part of the rebalances that has one cause.
type Account struct {
	// Cause is that of the verdict. It is [Fine] for ordinary rebalances, in which members
	// came, went or asked for one, and [Unexplained] for those without a known cause.
	Cause Cause `json:"cause"`
	// Verdict is the index in [Diagnosis.Verdicts]. It is nil for ordinary rebalances if there
	// are other verdicts, unless they left the group [Empty].
	Verdict *int `json:"verdict"`
	// Rebalances is how many there are, and At is when they completed. If there are more than
	// 20, At has the first ten and the last ten.
	Rebalances int         `json:"rebalances"`
	At         []time.Time `json:"at"`
}

// Verdict is one cause, with its evidence.
type Verdict struct {
	Cause Cause    `json:"cause"`
	Sure  Sureness `json:"sure"`
	// Members are the members that the verdict is about.
	Members []watch.MemberRef `json:"members"`
	// Says is one sentence that describes the problem.
	Says string `json:"says"`
	// Do says what to change.
	Do string `json:"do"`
	// Evidence is what was seen, in order of time.
	Evidence []Evidence `json:"evidence"`
	// Explains is how many rebalances began for this cause. No other verdict counts them.
	Explains int `json:"explains"`
	// Prolongs is how many rebalances this made long, whatever they began for. It is 0 except
	// for [SlowToRejoin] and [SlowPlan].
	Prolongs int `json:"prolongs"`
}

// Evidence is one thing that was seen.
type Evidence struct {
	At     time.Time `json:"at"`
	Source Source    `json:"source"`
	Text   string    `json:"text"`
}

// mostEvidence is how many pieces of evidence a verdict has at most.
const mostEvidence = 8
