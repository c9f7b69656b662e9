package playground

import (
	"errors"
	"fmt"

	"github.com/groupkit/groupkit/inspect/predict"
	"github.com/groupkit/groupkit/member"
)

// explainOffline says why a partition has no leader, or returns "" if it has one. previous is the last
// broker that served as its leader.
func explainOffline(c predict.Cluster, p predict.Partition, previous int32) string {
	name := fmt.Sprintf("%s-%d", p.Topic, p.Partition)
	switch {
	case servingLeader(c, p) != nil:
		return ""
	case p.Leader != predict.NoLeader:
		return name + " has no leader, because there is no controller to elect one."
	}
	last := p.LastKnownELR[0] // with ELR, an offline partition always has one
	return fmt.Sprintf("%s has no leader, because no in-sync replica is running. It waits for broker %d, its last known leader.", name, last) +
		explainHandover(previous, last)
}

// explainElection says why a broker was elected. previous is the last broker that served as the
// partition's leader, and condition is that of the new leader.
func explainElection(e election, previous int32, condition Condition) string {
	leader := *e.To
	why := map[predict.Rule]string{
		predict.RulePreferred:       "it is the preferred replica",
		predict.RuleInSync:          "it is the first replica left in the ISR",
		predict.RuleELR:             "it is an eligible leader replica (ELR)",
		predict.RuleLastKnownLeader: "it is the last known leader",
		predict.RuleUnclean:         "unclean election is enabled",
	}[e.Reason]
	text := fmt.Sprintf("Broker %d is the new leader of %s-%d, because %s.", leader, e.Topic, e.Partition, why)
	if e.Reason == predict.RuleLastKnownLeader {
		text += explainHandover(previous, leader)
	}
	if e.Reason == predict.RuleUnclean || e.lost > 0 {
		text += " " + explainLoss(e.lost)
	}
	if condition != Up {
		text += fmt.Sprintf(" The controller has not noticed yet that it is %s.", condition)
	}
	return text
}

// explainHandover says how a broker became the last known leader without serving as the leader. It
// returns "" if the broker did serve.
func explainHandover(previous, lastKnown int32) string {
	if previous == lastKnown {
		return ""
	}
	return fmt.Sprintf(" After the outage the controller fenced the failed brokers one at a time, so the leadership passed from broker %d to broker %d, which was still in the ISR.",
		previous, lastKnown)
}

func explainLoss(lost int64) string {
	if lost == 0 {
		return "It had every record, so none is lost."
	}
	return fmt.Sprintf("The partition lost %s that this replica never received. The emulation keeps every record, so its offsets do not go back as Kafka's would.", count(lost, "record"))
}

// explainEndOfTerm returns the reason for the cause of Lead's context, without the details of the
// underlying error.
func explainEndOfTerm(cause error) string {
	switch {
	case errors.Is(cause, member.ErrClosed), errors.Is(cause, member.ErrLeft):
		return "it leaves the group"
	case errors.Is(cause, member.ErrLeaseExpired):
		return "no coordinator acknowledged its heartbeats in time"
	case errors.Is(cause, member.ErrLost):
		return "it lost its membership"
	case errors.Is(cause, member.ErrSuperseded):
		return "it is no longer the group leader"
	}
	return "its term ended"
}

// count returns "1 record" or "2 records".
func count[N int | int64](n N, noun string) string {
	if n == 1 {
		return "1 " + noun
	}
	return fmt.Sprintf("%d %ss", n, noun)
}
