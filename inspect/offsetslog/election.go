package offsetslog

import (
	"bytes"
	"fmt"
	"unicode/utf8"

	"github.com/groupkit/groupkit/inspect/internal/wire"
	"github.com/groupkit/groupkit/inspect/problem"
	"github.com/groupkit/groupkit/inspect/watch"
	"github.com/groupkit/groupkit/internal/memberbytes"
)

// Candidacy is the metadata that a participant in a member.Elect election sent in the last
// completed rebalance.
type Candidacy struct {
	// Candidate reports whether the member is running for leader. It is false after it resigns.
	Candidate bool `json:"candidate"`
	// Priority is the member's priority. The highest is elected.
	Priority int32 `json:"priority"`
	// TakesOver reports whether the member preempts a leader of lower priority.
	TakesOver bool `json:"takesOver"`
	// Payload is the data that the member would publish as leader: at most 1 KiB, and nil if there
	// is none. PayloadText is Payload as a string, or nil if it is not valid UTF-8.
	Payload     []byte  `json:"payload"`
	PayloadText *string `json:"payloadText"`
}

// IsElection reports whether a group is a member.Elect election.
func IsElection(protocolType string) bool { return protocolType == memberbytes.ElectionProtocolType }

func readCandidacy(raw []byte) (*Candidacy, error) {
	c, err := memberbytes.ParseCandidacy(raw)
	if err != nil {
		return nil, err
	}
	return &Candidacy{
		Candidate: c.Candidate, Priority: c.Priority, TakesOver: c.TakesOver,
		Payload: c.Payload, PayloadText: asText(c.Payload),
	}, nil
}

// VerdictReader finds the winner of a leader election run with member.Elect. Each member's
// assignment holds a copy of the election result. Pass every assignment to [VerdictReader.Read],
// and then call [VerdictReader.Elected].
//
// Low-level: most programs use inspect.Inspector.DescribeGroups.
type VerdictReader struct {
	raw     []byte // the first assignment that was decoded
	verdict memberbytes.Verdict
	differ  bool
}

// Read adds one member's assignment. It returns an error if the assignment cannot be decoded.
func (r *VerdictReader) Read(raw []byte) error {
	if len(raw) > 0 && bytes.Equal(raw, r.raw) {
		return nil
	}
	verdict, err := memberbytes.ParseVerdict(raw)
	switch {
	case err != nil:
		return err
	case r.raw != nil:
		r.differ = true
	default:
		r.raw, r.verdict = raw, verdict
	}
	return nil
}

// Elected returns the winner. It returns nil if no assignment could be decoded, or if the
// assignments disagree.
func (r *VerdictReader) Elected() *watch.Elected {
	if r.raw == nil || r.differ {
		return nil
	}
	v := r.verdict
	return &watch.Elected{
		Member: wire.NonEmpty(v.Leader), Ballot: v.Number, HandsOver: v.Yields,
		Priority: v.Priority, Payload: v.Payload, PayloadText: asText(v.Payload),
	}
}

// asText returns raw as a string, or nil if it is empty or not valid UTF-8.
func asText(raw []byte) *string {
	if len(raw) == 0 || !utf8.Valid(raw) {
		return nil
	}
	return new(string(raw))
}

// Problem returns the reason why the winner is unknown, or nil if it is known. Set stable to false
// if the group is rebalancing.
func (r *VerdictReader) Problem(group string, stable bool) *problem.Problem {
	switch {
	case !stable:
		return &problem.Problem{
			Code: problem.Rebalancing, Target: group,
			Message: fmt.Sprintf("the election %q is rebalancing, so its leader is not known yet; try again when it is stable", group),
		}
	case r.differ:
		return &problem.Problem{
			Code: problem.ElectionUnclear, Target: group,
			Message: fmt.Sprintf("the leader of the election %q is unknown: its members received different results, so two of them may lead; run the same version on all members, and check for other clients in this group", group),
		}
	case r.raw == nil:
		return &problem.Problem{
			Code: problem.ElectionUnclear, Target: group,
			Message: fmt.Sprintf("the leader of the election %q is unknown: no member's assignment can be decoded; run the same version on all members", group),
		}
	}
	return nil
}
