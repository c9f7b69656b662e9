package watch

import "bytes"

// Elected is the winner of a leader election run with member.Elect, as of the group's last
// completed rebalance. The winner need not be Kafka's group leader, which only computes who wins.
type Elected struct {
	// Member is the winner's member ID, or nil if there is no leader.
	Member *string `json:"member"`
	// Ballot is the winner's fencing token (member.FencingToken.Number), which increases with each new
	// leader. It is usually the time of the election in Unix milliseconds. If there is no leader,
	// it is the last leader's token, or 0 if there never was a leader.
	Ballot int64 `json:"ballot"`
	// HandsOver reports whether the winner has been asked to step down, because it resigned or a
	// candidate that outranks it is taking over. The winner still leads until it confirms
	// that it has stopped.
	HandsOver bool `json:"handsOver"`
	// Priority and Payload are the values that the winner published. Payload is at most 1 KiB, and
	// nil if there is none. PayloadText is Payload as a string, or nil if it is not valid UTF-8.
	Priority    int32   `json:"priority"`
	Payload     []byte  `json:"payload"`
	PayloadText *string `json:"payloadText"`
}

// sameElected reports whether two election results are equal, or either is
// unknown.
func sameElected(a, b *Elected) bool {
	if a == nil || b == nil {
		return true
	}
	return a.Ballot == b.Ballot && equal(a.Member, b.Member) && a.HandsOver == b.HandsOver &&
		a.Priority == b.Priority && bytes.Equal(a.Payload, b.Payload)
}
