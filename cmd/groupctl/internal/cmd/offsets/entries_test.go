package offsets

import (
	"testing"

	"github.com/groupkit/groupkit/cmd/groupctl/internal/output"
	"github.com/groupkit/groupkit/inspect"
)

func TestGenerationOfAnElection(t *testing.T) {
	entry := inspect.LogEntry{Kind: inspect.LogGeneration, Generation: &inspect.LoggedGeneration{
		Generation: 4, Leader: new("other"),
		Elected:  &inspect.Elected{Member: new("web-12345678-1234-1234-1234-123456789012"), Ballot: 7, Payload: []byte("x")},
		Assignor: new("groupkit-election-v1"), Members: make([]inspect.LoggedMember, 2),
	}}
	if got, want := (entryFormatter{member: output.ShortID}).entry(&entry), "4, 2 members, elected web-12345678, ballot 7, payload x, votes counted by other"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestGenerationQuotesItsReason(t *testing.T) {
	entry := inspect.LogEntry{Kind: inspect.LogGeneration, Generation: &inspect.LoggedGeneration{
		Generation: 4, Members: make([]inspect.LoggedMember, 2), Reason: new("forced: \x1b[2J\n"),
	}}
	if got, want := (entryFormatter{member: output.ShortID}).entry(&entry), `4, 2 members; reason: "forced: \x1b[2J\n"`; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
