package watch

import (
	"bytes"
	"fmt"
	"io"
	"strconv"
	"strings"
	"time"

	"github.com/groupkit/groupkit/cmd/groupctl/internal/output"
	"github.com/groupkit/groupkit/inspect"
	"github.com/groupkit/groupkit/inspect/watch"
)

// electionText describes how an election result changed. before is nil if it is unknown.
func electionText(before, now *inspect.Elected, who func(string) string) string {
	if before == nil || before.Ballot != now.Ballot || output.OptionalName(before.Member) != output.OptionalName(now.Member) || !bytes.Equal(before.Payload, now.Payload) {
		return output.Elected(now, who)
	}
	text := "same member elected"
	if now.Member == nil {
		text = "nobody elected, as before"
	}
	if now.HandsOver {
		text += ", asked to hand over"
	}
	return text
}

// maxSnapshotGroups limits the groups listed in a snapshot.
const maxSnapshotGroups = 20

// clockSetBack is the smallest backward step that is treated as a clock change, not a late response.
const clockSetBack = 5 * time.Second

// eventLines prints events as text.
type eventLines struct {
	out io.Writer
	// last is the previous line's timestamp. Responses from different brokers can be reported
	// slightly out of order, so timestamps are clamped to it unless the clock was set back.
	last time.Time
}

// write prints one event; a snapshot may take several lines.
func (l *eventLines) write(event watch.Event) error {
	if event.At.After(l.last) || l.last.Sub(event.At) >= clockSetBack {
		l.last = event.At
	}
	var text strings.Builder
	for _, line := range watchLines(event) {
		fmt.Fprintf(&text, "%s  %-11s  %s\n", output.Clock(l.last, ".0"), line.kind, line.text)
	}
	_, err := io.WriteString(l.out, text.String())
	return err
}

type watchLine struct{ kind, text string }

func watchLines(e watch.Event) []watchLine {
	one := func(format string, args ...any) []watchLine {
		return []watchLine{{string(e.Kind), fmt.Sprintf(format, args...)}}
	}
	switch e.Kind {
	case watch.KindSnapshot:
		return snapshotLines(e.Snapshot)
	case watch.KindBroker:
		switch b := e.Broker; {
		case b.WasAt != "":
			return one("%d is up at %s, previously at %s", b.Node, output.Printable(b.Address), output.Printable(b.WasAt))
		case b.Up:
			return one("%d is up", b.Node)
		}
		return one("%d is gone", e.Broker.Node)
	case watch.KindController:
		c := e.Controller
		return one("%s → %s%s", nodeOr(c.From), nodeOr(c.To), epochs(c.FromEpoch, c.ToEpoch))
	case watch.KindLeader:
		l := e.Leader
		return one("%s: %s → %s%s, %s", output.PartitionName(l.Topic, l.Partition), nodeOr(l.From), nodeOr(l.To), epochs(l.FromEpoch, l.ToEpoch), causeText(l.Cause, l.Evidence))
	case watch.KindISR:
		var parts []string
		if len(e.ISR.Left) > 0 {
			parts = append(parts, output.Numbers(e.ISR.Left)+" left")
		}
		if len(e.ISR.Joined) > 0 {
			parts = append(parts, output.Numbers(e.ISR.Joined)+" joined")
		}
		if e.ISR.WereReplicas != nil {
			parts = append(parts, "the replicas were "+output.Numbers(e.ISR.WereReplicas))
		}
		return one("%s: %s; ISR %s, replicas %s", output.PartitionName(e.ISR.Topic, e.ISR.Partition), strings.Join(parts, ", "), output.Numbers(e.ISR.ISR), output.Numbers(e.ISR.Replicas))
	case watch.KindTopic:
		return one("%s", topicText(e.Topic))
	case watch.KindCoordinator:
		c := e.Coordinator
		return one("%s: %s → %s, as the leader of __consumer_offsets-%d, %s", output.Name(c.Group), nodeOr(c.From), nodeOr(c.To), c.Partition, causeText(c.Cause, c.Evidence))
	case watch.KindGroup:
		return one("%s", groupText(e.Group))
	case watch.KindGeneration:
		return one("%s", rebalanceText(e.Generation))
	case watch.KindLag:
		return one("%s", lagText(e.Lag))
	case watch.KindSight:
		if e.Sight.Superseded {
			return nil // the next event gives the new reason
		}
		return one("%s", sightText(e.Sight))
	}
	return one("%+v", e)
}

func snapshotLines(s *watch.Snapshot) []watchLine {
	var lines []watchLine
	add := func(kind, format string, args ...any) {
		lines = append(lines, watchLine{kind, fmt.Sprintf(format, args...)})
	}
	if s.NewClusterID != "" {
		add("cluster", "the address now leads to another cluster, %s; starting again", output.Printable(s.NewClusterID))
	}
	if s.Brokers != nil {
		offline, behind := 0, 0
		for _, p := range s.Partitions {
			switch {
			case p.Leader == nil:
				offline++
			case p.Degraded():
				behind++
			}
		}
		switch len(s.Brokers) {
		case 0:
			add("brokers", "none is up")
		case 1: // "0 is up" would read as none
			add("brokers", "1 is up: %s", output.Numbers(s.Brokers))
		default:
			add("brokers", "%d are up: %s", len(s.Brokers), output.Numbers(s.Brokers))
		}
		text := fmt.Sprintf("%s: all have a leader and all replicas in sync", output.Count(len(s.Partitions), "partition"))
		switch {
		case len(s.Partitions) == 0:
			text = "none"
		case offline+behind > 0:
			text = fmt.Sprintf("%s: %d without a leader, %d with replicas out of sync", output.Count(len(s.Partitions), "partition"), offline, behind)
		}
		add("partitions", "%s", text)
		for _, absent := range s.AbsentTopics {
			add("topic", "%s: does not exist, or you are not authorized to describe it", output.Name(absent))
		}
	}
	if s.Controller != nil {
		add("controller", "%s, epoch %d", nodeOr(s.Controller.Node), s.Controller.Epoch)
	}
	for i, g := range s.Groups {
		if i == maxSnapshotGroups {
			add("group", "and %d more", len(s.Groups)-maxSnapshotGroups)
			break
		}
		assignor := ""
		if g.Assignor != nil && len(g.Members) > 0 {
			assignor = ", " + output.Name(*g.Assignor)
		}
		switch {
		case g.Elected != nil:
			assignor = ", " + output.Elected(g.Elected, shortName)
		case g.Leader != nil: // a later event may say "same leader"
			assignor += ", led by " + shortName(*g.Leader)
		}
		add("group", "%s: %s, %s, %s%s", output.Name(g.Group), g.Type, output.Printable(g.State), output.Count(len(g.Members), "member"), assignor)
	}
	for _, absent := range s.Absent {
		add("group", "%s: does not exist", output.Name(absent))
	}
	return lines
}

func topicText(t *watch.TopicChange) string {
	switch {
	case t.To == nil:
		return output.Name(t.Topic) + ": is gone"
	case t.From == nil:
		return fmt.Sprintf("%s: appeared, %s", output.Name(t.Topic), output.Count(*t.To, "partition"))
	case t.Anew:
		return fmt.Sprintf("%s: was deleted and created again, %s", output.Name(t.Topic), output.Count(*t.To, "partition"))
	}
	return fmt.Sprintf("%s: %d → %s", output.Name(t.Topic), *t.From, output.Count(*t.To, "partition"))
}

func groupText(g *watch.GroupChange) string {
	members := ""
	if g.Members != nil {
		members = ", " + output.Count(*g.Members, "member")
	}
	switch {
	case g.From == nil:
		return fmt.Sprintf("%s: appeared, %s, %s%s", output.Name(g.Group), output.OptionalName(g.ToType), output.OptionalName(g.To), members)
	case g.To == nil:
		return fmt.Sprintf("%s: is gone", output.Name(g.Group))
	case g.FromType != nil && g.ToType != nil && *g.FromType != *g.ToType:
		return fmt.Sprintf("%s: %s → %s, %s%s", output.Name(g.Group), output.Name(*g.FromType), output.Name(*g.ToType), output.OptionalName(g.To), members)
	}
	return fmt.Sprintf("%s: %s → %s%s", output.Name(g.Group), output.OptionalName(g.From), output.OptionalName(g.To), members)
}

func rebalanceText(g *watch.GenerationChange) string {
	generation := "rebalanced, generation ?"
	switch {
	case g.To != nil && g.From != nil:
		generation = fmt.Sprintf("generation %d → %d", *g.From, *g.To)
	case g.To != nil:
		generation = fmt.Sprintf("generation %d", *g.To)
	}
	if g.Unseen != nil && *g.Unseen > 0 {
		generation += fmt.Sprintf(" (%d not seen)", *g.Unseen)
	}
	parts := []string{generation}
	parts = append(parts, "not stable for "+span(g.NotStable))
	for _, m := range g.Joined {
		parts = append(parts, "+"+memberText(m))
	}
	for _, m := range g.Left {
		parts = append(parts, "-"+memberText(m))
	}
	parts = append(parts, output.Count(g.Members, "member"))
	switch {
	case g.ToElected != nil:
		parts = append(parts, electionText(g.FromElected, g.ToElected, shortName))
	case g.ToLeader == nil && g.Source == watch.SourcePoll:
	case g.FromLeader != nil && g.ToLeader != nil && *g.FromLeader == *g.ToLeader:
		parts = append(parts, "same leader")
	case g.ToLeader != nil:
		parts = append(parts, "led by "+shortName(*g.ToLeader))
	}
	if g.Revoked > 0 {
		parts = append(parts, output.Count(g.Revoked, "partition")+" revoked")
	}
	if g.Moved != nil && (*g.Moved > 0 || g.Revoked == 0) {
		parts = append(parts, output.Count(*g.Moved, "partition")+" moved")
	}
	if g.AutoBalance {
		parts = append(parts, "triggered by AutoBalance or a move limit")
	}
	return output.Name(g.Group) + ": " + strings.Join(parts, ", ")
}

func shortName(id string) string { return output.Name(output.ShortID(id)) }

// memberText identifies a member by its instance ID, or its client ID and shortened ID, and its host.
func memberText(m watch.MemberRef) string {
	who := output.Name(output.ShortID(m.ID))
	switch {
	case m.Instance != nil:
		who = output.Name(*m.Instance)
	case m.ClientID != "" && !strings.HasPrefix(m.ID, m.ClientID):
		who = output.Name(m.ClientID) + "/" + who
	}
	return who + "@" + output.Printable(strings.TrimPrefix(m.Host, "/"))
}

func lagText(l *watch.LagChange) string {
	owner := ""
	if l.Owner != nil {
		owner = ", owner " + memberText(*l.Owner)
	}
	where := fmt.Sprintf("%s: %s", output.Name(l.Group), output.PartitionName(l.Topic, l.Partition))
	if l.Abandoned {
		return fmt.Sprintf("%s is no longer consumed, after a stall of %s", where, output.Duration(&l.For))
	}
	if !l.Stalled {
		return fmt.Sprintf("%s resumed after %s, %s behind%s", where, output.Duration(&l.For), output.Count(int(l.Lag), "record"), owner)
	}
	age := ""
	if l.Age != nil {
		age = ", the oldest " + output.Duration(l.Age) + " old"
	}
	if l.LostIn != nil {
		age += " and deleted by retention in " + output.Duration(l.LostIn)
	}
	position, cause := fmt.Sprintf("at offset %d", l.Committed), ""
	if l.Committed < 0 {
		position = "before its first commit"
	}
	if l.Transaction != nil {
		cause = ", blocked by " + output.Printable(l.Transaction.String())
	}
	return fmt.Sprintf("%s stalled %s for %s, %s behind%s%s%s", where, position, output.Duration(&l.For), output.Count(int(l.Lag), "record"), age, owner, cause)
}

func sightText(s *watch.SightChange) string {
	what := output.Printable(s.Part)
	if s.Node != nil {
		what += fmt.Sprintf(" of broker %d", *s.Node)
	}
	if !s.Lost {
		return fmt.Sprintf("can read %s again, after %v", what, s.For.Duration().Round(100*time.Millisecond))
	}
	return fmt.Sprintf("cannot read %s: %s", what, output.Printable(s.Message))
}

func causeText(cause watch.Cause, evidence []string) string {
	text := strings.ReplaceAll(string(cause), "-", " ")
	if cause == watch.CauseUnknown {
		text = "cause unknown"
	}
	if len(evidence) > 0 {
		text += ": " + output.Printable(strings.Join(evidence, "; "))
	}
	return text
}

func epochs(from, to *int32) string {
	if from == nil || to == nil {
		return ""
	}
	return fmt.Sprintf(", epoch %d → %d", *from, *to)
}

func nodeOr(node *int32) string {
	if node == nil {
		return "none"
	}
	return strconv.Itoa(int(*node))
}

func span(s watch.Span) string {
	least, most := s.AtLeast.Duration().Round(100*time.Millisecond), s.AtMost.Duration().Round(100*time.Millisecond)
	switch {
	case least == most:
		return fmt.Sprint(most)
	case least <= 0:
		return fmt.Sprintf("at most %v", most)
	}
	return fmt.Sprintf("%v to %v", least, most)
}
