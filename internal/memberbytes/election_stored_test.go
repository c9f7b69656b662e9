package memberbytes

import "testing"

// These bytes are those of releases. Add to them, but never change them.
func TestStoredLeadRankIsReadAndWritten(t *testing.T) {
	for rank, stored := range map[LeadRank]string{
		UnknownLead: `{"candidate":true,"priority":0,"takesOver":false,"last":{"number":0},"holds":false}`,
		HasLead:     `{"candidate":true,"priority":0,"takesOver":false,"lead":1,"last":{"number":0},"holds":false}`,
		LacksLead:   `{"candidate":true,"priority":0,"takesOver":false,"lead":-1,"last":{"number":0},"holds":false}`,
	} {
		if got, err := ParseCandidacy([]byte(stored)); err != nil || got.Lead != rank {
			t.Errorf("got %+v and the error %v from %s, want the rank %d", got, err, stored, rank)
		}
		if got := string(Candidacy{Candidate: true, Lead: rank}.Encode()); got != stored {
			t.Errorf("got %s for the rank %d, want %s", got, rank, stored)
		}
	}
}
