package ballot

import (
	"testing"

	"github.com/groupkit/groupkit/internal/memberbytes"
)

var leadRanks = []memberbytes.LeadRank{memberbytes.LacksLead, memberbytes.UnknownLead, memberbytes.HasLead}

func ranked(lead memberbytes.LeadRank, v Voter) Voter { v.Lead = lead; return v }

func TestLeadPreemptsOnlyAHolderThatIsKnownToLackIt(t *testing.T) {
	term := memberbytes.Ballot{Number: 7, Leader: "holder"}
	for _, ofHolder := range leadRanks {
		for _, ofRival := range leadRanks {
			bringsLead := ofRival == memberbytes.HasLead && ofHolder == memberbytes.LacksLead
			holder := ranked(ofHolder, holding(willing("holder", 0, term)))
			for name, c := range map[string]struct {
				rival  Voter
				yields bool
			}{
				"lower priority":  {willing("rival", -1, term), false},
				"equal priority":  {willing("rival", 0, term), bringsLead},
				"higher priority": {willing("rival", 1, term), true},
				"NoTakeover":      {patient(willing("rival", 0, term)), false},
				"observer":        {unwilling(willing("rival", 0, term)), false},
			} {
				if got := Decide([]Voter{holder, ranked(ofRival, c.rival)}, ruleTime); got.Yields != c.yields {
					t.Errorf("%s, rank %d against the holder's %d: got %+v, want it to yield: %t", name, ofRival, ofHolder, got, c.yields)
				}
			}
		}
	}
}

// The winner has the higher ID and was the last leader, so it would lose a tie.
func TestLeadRanksTheCandidatesForAFreeTerm(t *testing.T) {
	last := memberbytes.Ballot{Number: 7, Leader: "b"}
	for i, lower := range leadRanks {
		for _, higher := range leadRanks[i+1:] {
			for priority, want := range []string{"b", "a"} {
				voters := []Voter{ranked(lower, willing("a", int32(priority), last)), ranked(higher, willing("b", 0, last))}
				if got := Decide(voters, ruleTime).Leader; got != want {
					t.Errorf("a has the rank %d and the priority %d, and b the rank %d: got the leader %s, want %s", lower, priority, higher, got, want)
				}
			}
		}
	}
}
