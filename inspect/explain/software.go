package explain

import (
	"strings"

	"github.com/groupkit/groupkit/inspect/watch"
)

// software is the kind of application in a group, which selects the advice.
type software int

const (
	consumers  software = iota
	candidates          // an election (member.Elect)
	connect             // Kafka Connect workers
	streams             // Kafka Streams instances
)

// electionProtocol is the prefix of an election's protocol name.
const electionProtocol = "groupkit-election"

// softwareOf identifies a group's application. Log records name only the
// assignor: Connect uses "sessioned" or "compatible"
// (ConnectProtocolCompatibility), and Streams uses "stream"
// (StreamsPartitionAssignor).
func softwareOf(g watch.Group) software {
	assignor := ""
	if g.Assignor != nil {
		assignor = *g.Assignor
	}
	switch {
	case strings.HasPrefix(assignor, electionProtocol):
		return candidates
	case g.ProtocolType == "connect", assignor == "sessioned", assignor == "compatible":
		return connect
	case g.Type == "streams", assignor == "stream":
		return streams
	}
	return consumers
}

// findSoftware sets obs.software from the latest observation that reveals it.
func (obs *observations) findSoftware() {
	for _, o := range obs.all {
		switch {
		case o.Look != nil && len(o.Look.Members) > 0:
			obs.software = softwareOf(*o.Look)
		case o.Record != nil && len(o.Record.Members) > 0:
			if found := softwareOf(groupOf(obs.group, o.Record)); found != consumers {
				obs.software = found
			}
		}
	}
}

// inElection reports whether an election candidate logged the event.
func (s MemberEvent) inElection() bool { return strings.HasPrefix(s.Protocol, electionProtocol) }

// adviceOnProtocols returns the advice for a protocol mismatch, where either
// the client or the group may be an election.
func adviceOnProtocols(h *history, fromElection bool) string {
	switch {
	case fromElection:
		return adviceRenameElection
	case h.software == candidates:
		return adviceRenameConsumers
	}
	return h.advise(adviceAgree)
}
