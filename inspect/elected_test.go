package inspect

import (
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/inspect/internal/wire"
	"github.com/groupkit/groupkit/inspect/offsetslog"
	"github.com/groupkit/groupkit/internal/memberbytes"
)

// electionMember returns an election participant as DescribeGroups reports it.
func electionMember(id string, candidacy, verdict []byte) kmsg.DescribeGroupsResponseGroupMember {
	m := kmsg.NewDescribeGroupsResponseGroupMember()
	m.MemberID, m.ProtocolMetadata, m.MemberAssignment = id, candidacy, verdict
	return m
}

// The winner comes from the members' assignments. The group leader only counts the votes.
func TestElectionWinnerIsReadFromAssignments(t *testing.T) {
	candidate := memberbytes.Candidacy{Candidate: true, Priority: 2, TakesOver: true, Payload: []byte("10.0.0.7:80")}.Encode()
	winner := memberbytes.Verdict{Ballot: memberbytes.Ballot{Number: 7, Leader: "b"}, Yields: true, Priority: 2, Payload: []byte("10.0.0.7:80")}.Encode()
	other := memberbytes.Verdict{Ballot: memberbytes.Ballot{Number: 7, Leader: "a"}}.Encode()
	nobody := memberbytes.Verdict{Ballot: memberbytes.Ballot{Number: 7}}.Encode()
	binary := memberbytes.Verdict{Ballot: memberbytes.Ballot{Number: 7, Leader: "b"}, Payload: []byte{0xff}}.Encode()
	for name, c := range map[string]struct {
		state       string
		assignments [][]byte // assignments of members a, b, …
		elected     string   // "-" if unknown
		codes       []Code
		message     string
	}{
		"somebody":                 {stateStable, [][]byte{winner, winner}, "b", nil, ""},
		"nobody":                   {stateStable, [][]byte{nobody, nobody}, "", nil, ""},
		"a payload that is binary": {stateStable, [][]byte{binary}, "b", nil, ""},
		"one empty assignment":     {stateStable, [][]byte{winner, nil}, "b", []Code{CodeMemberUnreadable}, "sent an empty assignment"},
		"one malformed assignment": {stateStable, [][]byte{{1, 2, 3}, winner}, "b", []Code{CodeMemberUnreadable}, "not a JSON object"},
		"conflicting results":      {stateStable, [][]byte{winner, other}, "-", []Code{CodeElectionUnclear}, "different results"},
		"all garbage":              {stateStable, [][]byte{{1}}, "-", []Code{CodeMemberUnreadable, CodeElectionUnclear}, "not a JSON object"},
		"rebalancing":              {"PreparingRebalance", [][]byte{nil}, "-", []Code{CodeRebalancing}, "try again"},
		"empty":                    {stateEmpty, nil, "-", nil, ""},
	} {
		described := kmsg.NewDescribeGroupsResponseGroup()
		described.Group, described.State = "e", c.state
		described.ProtocolType, described.Protocol = memberbytes.ElectionProtocolType, memberbytes.ElectionProtocol
		for i, assignment := range c.assignments {
			described.Members = append(described.Members, electionMember(string(rune('a'+i)), candidate, assignment))
		}
		read := classicGroup(described, 1)
		group, problems := read.group, read.warnings
		var codes []Code
		for _, p := range problems {
			codes = append(codes, p.Code)
		}
		if !slices.Equal(codes, c.codes) || c.message != "" && !strings.Contains(problems[0].Message, c.message) {
			t.Errorf("%s: got problems %+v, want %v containing %q", name, problems, c.codes, c.message)
		}
		watched := watchGroup(read)
		for _, e := range []*Elected{group.Elected, watched.Elected} {
			switch {
			case c.elected == "-" && e == nil, c.elected == "" && e != nil && e.Member == nil && e.Ballot == 7:
			case e == nil || wire.OrEmpty(e.Member) != c.elected || e.Ballot != 7 || c.elected == "-":
				t.Errorf("%s: got %+v, want winner %q in ballot 7", name, e, c.elected)
			}
		}
		for i, m := range group.Members {
			known := m.Candidacy != nil && *m.Candidacy.PayloadText == "10.0.0.7:80" && m.Candidacy.Priority == 2
			if known != (c.state == stateStable) || m.Topics != nil || m.Assigned != nil || watched.Members[i].Assigned != nil || watched.Members[i].Unreadable != "" {
				t.Errorf("%s: got member %+v, watched %+v; want a candidacy only if stable, and no topics or assignment", name, m, watched.Members[i])
			}
		}

		// The log record has the same winner, and also the group leader.
		value := kmsg.NewGroupMetadataValue()
		value.Version, value.ProtocolType, value.Generation = 3, memberbytes.ElectionProtocolType, 4
		value.Protocol, value.Leader = kmsg.StringPtr(memberbytes.ElectionProtocol), new("a")
		for i, assignment := range c.assignments {
			m := kmsg.NewGroupMetadataValueMember()
			m.MemberID, m.Subscription, m.Assignment = string(rune('a'+i)), candidate, assignment
			value.Members = append(value.Members, m)
		}
		logged, err := offsetslog.DecodeGeneration(value.AppendTo(nil))
		if err != nil || wire.OrEmpty(logged.Leader) != "a" || (logged.Elected == nil) != (c.elected == "-") || logged.Elected != nil && wire.OrEmpty(logged.Elected.Member) != c.elected {
			t.Errorf("%s: got error %v, generation %+v; want leader a and winner %q", name, err, logged, c.elected)
		}
	}

	group := classicGroup(kmsg.DescribeGroupsResponseGroup{
		Group: "e", State: stateStable, ProtocolType: memberbytes.ElectionProtocolType,
		Members: []kmsg.DescribeGroupsResponseGroupMember{electionMember("a", candidate, winner), electionMember("b", candidate, winner)},
	}, 1).group
	if problems := applyRecord(group, offsetslog.Head{Generation: 3, Leader: new("a"), Since: -1}); len(problems) > 0 || wire.OrEmpty(group.Leader) != "a" {
		t.Errorf("got problems %+v, group %+v; want no problems and leader a", problems, group)
	}
	if e := group.Elected; !e.HandsOver || e.Priority != 2 || wire.OrEmpty(e.PayloadText) != "10.0.0.7:80" || string(e.Payload) != "10.0.0.7:80" {
		t.Errorf("got winner %+v, want a handover with priority 2 and the candidate's payload", e)
	}
}

// Other protocol types have no winner, even if their members send election metadata.
func TestOnlyElectionsElect(t *testing.T) {
	winner := memberbytes.Verdict{Ballot: memberbytes.Ballot{Number: 7, Leader: "b"}}.Encode()
	for _, protocolType := range []string{offsetslog.ProtocolConsumer, offsetslog.ProtocolConnect, "groupkit", ""} {
		described := kmsg.NewDescribeGroupsResponseGroup()
		described.Group, described.State, described.ProtocolType = "g", stateStable, protocolType
		described.Members = append(described.Members, electionMember("b", memberbytes.Candidacy{}.Encode(), winner))
		read := classicGroup(described, 1)
		if group := read.group; group.Elected != nil || group.Members[0].Candidacy != nil {
			t.Errorf("%q: got group %+v, want no election data", protocolType, group)
		}
		if group := watchGroup(read); group.Elected != nil {
			t.Errorf("%q: got group %+v, want no winner", protocolType, group)
		}
	}
}
