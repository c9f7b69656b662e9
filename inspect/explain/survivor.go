package explain

import (
	"fmt"
	"slices"
)

// findSurvivor returns the rebalance of the period whose previous generation is missing from the log, or nil.
func (h *history) findSurvivor() *rebalance {
	o := h.oldestRemaining()
	if o == nil || o.Record.Tombstone || !o.At.After(h.period.From) {
		return nil
	}
	if entered := o.Record.Entered; !entered.IsZero() && entered.Before(h.period.From) {
		return nil // the restart of a static member rewrote an older generation
	}
	r := &rebalance{at: o.At, source: SourceLog, after: groupOf(h.group, o.Record)}
	r.setAnnounced(o.Record.Reason)
	return r
}

// counted returns all observed rebalances, including the survivor.
func (h *history) counted() []*rebalance {
	if h.survivor == nil {
		return h.rebalances
	}
	return slices.Concat([]*rebalance{h.survivor}, h.rebalances)
}

// citeSurvivor adds the survivor, if any, to the finding for ordinary rebalances, because nothing points to a fault.
func citeSurvivor(h *history, ordinary *finding) {
	r := h.survivor
	if r == nil {
		return
	}
	text := fmt.Sprintf("%s, with %s, is the oldest that was found", generationOf(r), countNoun(len(r.after.Members), "member"))
	if r.why != "" {
		text += "; the leader's reason: " + r.why
	}
	ordinary.addEvidence(r.at, r.source, text)
	ordinary.claim(r)
	if ordinary.Cause != Fine {
		return
	}
	if len(h.rebalances) > 0 {
		ordinary.Says += " It had also rebalanced before that."
	}
	if !r.hasLeadersCause() {
		ordinary.limitConfidence(Possible)
		ordinary.Says += fmt.Sprintf(" The cause of %s is unknown.", generationOf(r))
	}
}

// unknownSurvivor returns the entry of [Diagnosis.Unknown] about a survivor without a known cause, if any.
func unknownSurvivor(h *history) []string {
	if h.survivor == nil || h.survivor.hasLeadersCause() {
		return nil
	}
	return []string{fmt.Sprintf("the cause of %s: the previous one is missing", generationOf(h.survivor))}
}

func (r *rebalance) hasLeadersCause() bool {
	return len(r.causes) > len(r.causesOf("first"))+len(r.causesOf("unknown"))
}
