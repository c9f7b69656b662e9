package watch

import "bytes"

// Elected is the winner of a member.Elect election, as announced to the members in the group's last
// completed rebalance. Kafka's group leader only counts the votes, and may be another member.
type Elected struct {
	// Member is the winner's member ID, or nil if there is no leader.
	Member *string `json:"member"`
	// Ballot is the number of the current term of leadership, or of the last term if there is no
	// leader. It increases with every term and is the value in the term's fencing token. It is
	// usually the time of the vote in milliseconds, and is 0 before the first term.
	Ballot int64 `json:"ballot"`
	// HandsOver reports whether the leader was asked to end its term, because it resigned or a
	// candidate with a higher priority is taking over. It remains the leader until it confirms.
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
	return a == nil || b == nil || a.Ballot == b.Ballot && equal(a.Member, b.Member) && a.HandsOver == b.HandsOver &&
		a.Priority == b.Priority && bytes.Equal(a.Payload, b.Payload)
}
