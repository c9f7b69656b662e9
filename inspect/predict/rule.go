package predict

// Rule is the election rule that selected a partition's leader. The zero value means that there was
// no election.
type Rule string

// The rules, in the order in which the controller tries them.
const (
	// RulePreferred: a preferred election made the first replica the leader.
	RulePreferred Rule = "preferred"
	// RuleInSync: the first live replica in the ISR, in replica order.
	RuleInSync Rule = "in-sync"
	// RuleELR: the ISR is empty, and this is the first live replica in the ELR (KIP-966).
	RuleELR Rule = "elr"
	// RuleLastKnownLeader: the ISR and ELR are empty, and this replica was the last leader
	// (KIP-966). Its log may be incomplete.
	RuleLastKnownLeader Rule = "last-known-leader"
	// RuleUnclean: an unclean election is enabled or was requested, and this is the first live
	// replica. Records may be lost.
	RuleUnclean Rule = "unclean"
	// RuleNoLeader: no replica can be elected, so the partition is offline.
	RuleNoLeader Rule = "no-leader"
	// RuleNoQuorum: the leader in the metadata is down, and the controller quorum has no majority
	// to elect another.
	RuleNoQuorum Rule = "no-quorum"
)

// Rules returns all rules, in the order in which the controller tries them.
func Rules() []Rule {
	return []Rule{RulePreferred, RuleInSync, RuleELR, RuleLastKnownLeader, RuleUnclean, RuleNoLeader, RuleNoQuorum}
}
