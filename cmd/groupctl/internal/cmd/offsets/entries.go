package offsets

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/groupkit/groupkit/cmd/groupctl/internal/output"
	"github.com/groupkit/groupkit/inspect"
)

func historyTable(t *output.Table, h *inspect.OffsetsHistory) {
	t.Row("PARTITION", "LOG-START", "LOG-END", "FROM", "COMPLETE", "RECORDS-READ", "OF-OTHERS", "UNKNOWN")
	unknownRecords := int64(0)
	for _, u := range h.Unknown {
		unknownRecords += u.Count
	}
	t.Row(strconv.Itoa(int(h.Partition)), strconv.FormatInt(h.Start, 10), strconv.FormatInt(h.End, 10), strconv.FormatInt(h.From, 10),
		output.YesNo(&h.Complete), strconv.FormatInt(h.Records, 10), strconv.FormatInt(h.Others, 10), strconv.FormatInt(unknownRecords, 10))
	if len(h.Entries) == 0 {
		return
	}
	format := entryFormatter{member: output.Name}
	if !t.Wide() {
		format.member = output.ShortIDs(membersIn(h.Entries))
	}
	t.Gap()
	t.Row("OFFSET", "TIME", "KIND", "WHAT")
	for i := range h.Entries {
		e := &h.Entries[i]
		t.Row(strconv.FormatInt(e.Offset, 10), e.Timestamp.UTC().Format("2006-01-02T15:04:05.000Z"), string(e.Kind), format.entry(e))
	}
}

// membersIn returns the member IDs that occur in the entries.
func membersIn(entries []inspect.LogEntry) []string {
	var ids []string
	for i := range entries {
		e := &entries[i]
		if e.Member != nil {
			ids = append(ids, *e.Member)
		}
		if g := e.Generation; g != nil {
			ids = append(append(ids, g.Joined...), g.Left...)
			if g.Leader != nil {
				ids = append(ids, *g.Leader)
			}
			if g.Elected != nil && g.Elected.Member != nil {
				ids = append(ids, *g.Elected.Member)
			}
		}
		if e.Commit != nil {
			ids = append(ids, e.Commit.Metadata) // kgo stores the member ID in the commit metadata
		}
	}
	return ids
}

// entryFormatter describes log entries. member formats a member ID.
type entryFormatter struct{ member func(id string) string }

func (w entryFormatter) members(ids []string) string {
	texts := make([]string, len(ids))
	for i, id := range ids {
		texts[i] = w.member(id)
	}
	return strings.Join(texts, ",")
}

func (w entryFormatter) entry(e *inspect.LogEntry) string {
	about := ""
	if e.Member != nil {
		about = w.member(*e.Member) + " "
	}
	switch {
	case e.Unreadable != nil:
		return about + "unreadable: " + output.Printable(*e.Unreadable)
	case e.Kind == inspect.LogCommit:
		return w.commit(e)
	case e.Kind == inspect.LogMember && e.Deleted:
		return about + "left"
	case e.Kind == inspect.LogEpoch && e.Deleted, e.Kind == inspect.LogGeneration && e.Deleted:
		return "deleted, or converted to another group type"
	case e.Deleted:
		return about + "removed"
	case e.Generation != nil:
		return w.generation(e.Generation)
	case e.Kind == inspect.LogTransactionEnd:
		return fmt.Sprintf("%s, producer %d", e.Transaction.Outcome, e.Transaction.ProducerID)
	case e.Details != nil:
		return about + memberText(e.Details)
	case e.Assignment != nil:
		return about + assignmentText(e.Assignment)
	case e.Topics != nil:
		text := output.Names(e.Topics.Topics)
		if e.Topics.Pattern != nil {
			text = output.Name(*e.Topics.Pattern) + " matches " + text
		}
		if e.Epoch != nil {
			text = fmt.Sprintf("epoch %d subscribes to %s", *e.Epoch, text)
		}
		return text
	case e.ShareState != nil:
		return shareStateText(e.ShareState)
	case e.Epoch != nil:
		return strconv.Itoa(int(*e.Epoch))
	}
	return output.Unknown
}

func (w entryFormatter) commit(e *inspect.LogEntry) string {
	c := e.Commit
	text := fmt.Sprintf("%s-%d at %s", output.Name(c.Topic), c.Partition, output.Number(c.Offset))
	if e.Deleted {
		text = fmt.Sprintf("%s-%d removed", output.Name(c.Topic), c.Partition)
	}
	if c.Metadata != "" {
		text += " (" + w.member(c.Metadata) + ")"
	}
	if e.Transaction != nil {
		text += fmt.Sprintf(", in a transaction of producer %d: %s", e.Transaction.ProducerID, e.Transaction.Outcome)
	}
	return text
}

func (w entryFormatter) generation(g *inspect.LoggedGeneration) string {
	text := fmt.Sprintf("%d, %d members", g.Generation, len(g.Members))
	switch len(g.Members) {
	case 0:
		text = fmt.Sprintf("%d, no members", g.Generation)
	case 1:
		text = fmt.Sprintf("%d, 1 member", g.Generation)
	}
	switch {
	case g.Elected != nil:
		text += ", " + output.Elected(g.Elected, w.member)
		if g.Leader != nil {
			text += ", votes counted by " + w.member(*g.Leader)
		}
	case g.Leader != nil:
		text += ", led by " + w.member(*g.Leader)
	}
	if g.Assignor != nil && g.Elected == nil {
		text += " with " + output.Name(*g.Assignor)
	}
	if len(g.Joined) > 0 {
		text += "; joined: " + w.members(g.Joined)
	}
	if len(g.Left) > 0 {
		text += "; left: " + w.members(g.Left)
	}
	if g.Reason != nil {
		text += fmt.Sprintf("; reason: %q", *g.Reason)
	}
	return text
}

// shareStateText lists the partitions for which the share coordinators hold the group's state.
func shareStateText(s *inspect.LoggedShareState) string {
	var parts []string
	if len(s.Initialized) > 0 {
		parts = append(parts, "initialized "+output.Assignment(s.Initialized))
	}
	if len(s.Initializing) > 0 {
		parts = append(parts, "initializing "+output.Assignment(s.Initializing))
	}
	if len(s.Deleting) > 0 {
		parts = append(parts, "deleting "+output.Names(s.Deleting))
	}
	if len(parts) == 0 {
		return "no partitions initialized"
	}
	return strings.Join(parts, ", ")
}

func memberText(m *inspect.LoggedMember) string {
	text := fmt.Sprintf("is %s at %s", output.Name(m.ClientID), output.Name(m.Host))
	if m.Instance != nil {
		text += ", instance " + output.Name(*m.Instance)
	}
	if m.Rack != nil {
		text += ", rack " + output.Name(*m.Rack)
	}
	if m.Topics != nil {
		text += ", subscribes to " + output.Names(m.Topics)
	}
	if m.Pattern != nil {
		text += ", subscribes to pattern " + output.Name(*m.Pattern)
	}
	if m.Classic {
		text += ", uses the classic protocol"
	}
	return text
}

func assignmentText(a *inspect.LoggedAssignment) string {
	text := output.Assignment(a.Assigned)
	if a.Tasks != nil {
		text = "active " + output.Assignment(a.Tasks.Active)
		if len(a.Tasks.Standby) > 0 {
			text += ", standby " + output.Assignment(a.Tasks.Standby)
		}
		if len(a.Tasks.Warmup) > 0 {
			text += ", warmup " + output.Assignment(a.Tasks.Warmup)
		}
		if len(a.Tasks.Revoking) > 0 {
			text += ", revoking " + output.Assignment(a.Tasks.Revoking)
		}
	}
	if len(a.Revoking) > 0 {
		text += ", revoking " + output.Assignment(a.Revoking)
	}
	if a.Epoch != nil {
		text = fmt.Sprintf("at epoch %d, %s: %s", *a.Epoch, strings.ToLower(*a.State), text)
	}
	return text
}
