package explain

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/groupkit/groupkit/inspect/watch"
)

// Diagnose derives verdicts from observations of a group, which may be in any order. It is a pure
// function.
func Diagnose(group string, observations []Observation, limits Limits) Diagnosis {
	d, _ := newHistory(group, observations, limits).diagnose()
	return d
}

// diagnose also returns the findings that the verdicts are made of.
func (h *history) diagnose() (Diagnosis, []*finding) {
	d := Diagnosis{Group: h.group, Sources: []Source{}, Rebalances: len(h.rounds), Unknown: []string{}}
	if len(h.all) > 0 {
		d.From, d.To = h.all[0].At.UTC(), h.all[len(h.all)-1].At.UTC()
	}
	for _, source := range []Source{SourceLog, SourcePoll, SourceMember} {
		if slices.ContainsFunc(h.all, func(o Observation) bool { return o.Source == source }) {
			d.Sources = append(d.Sources, source)
		}
	}
	for _, r := range h.rounds {
		d.Unseen += r.unseen
	}
	for _, w := range h.waits {
		d.NotStable += watch.Millis(w.to.Sub(w.from))
	}
	if n := len(h.looks); n > 0 {
		members := len(h.looks[n-1].Look.Members)
		d.State, d.Members = h.looks[n-1].Look.State, &members
	}
	all := h.findings()
	d.Verdicts, d.Accounts = make([]Verdict, 0, len(all)), h.accounts(all)
	for _, f := range all {
		d.Verdicts = append(d.Verdicts, f.Verdict)
	}
	d.Unknown = h.unknown()
	return d, all
}

// findings looks for each cause. Causes that explain a round more closely come first.
func (h *history) findings() []*finding {
	departures := h.departures()
	h.gone = departures
	loops := h.crashLoops(departures)
	var all []*finding
	for _, ask := range []func() []*finding{
		h.unreadable,
		h.betweenTypes,
		h.protocols,
		h.duplicates,
		func() []*finding { return h.slow(departures) },
		func() []*finding { return h.rolling(departures, loops) },
		func() []*finding { return h.expired(departures) },
		func() []*finding { return h.repeated(loops) },
		h.subscriptions,
		h.partitions,
		h.slowPlans,
	} {
		all = append(all, ask()...)
	}
	past := h.undecoded(false)
	if replaced := h.replacedByOthers(departures); replaced != nil {
		all = append(all, replaced)
	}
	ordinary := h.takeOrdinary()
	h.followers()
	if rest := h.unexplained(); rest != nil {
		all = append(all, rest)
	}
	inOrder(all)
	switch {
	case h.deserted(departures):
		all = slices.Insert(all, 0, h.ordinary)
	case len(all) == 0:
		h.fine(ordinary, departures)
		all = append(all, h.ordinary)
	}
	if past != nil {
		all = append(all, past) // at most Possible
	}
	for _, f := range all {
		finish(f)
	}
	return all
}

func finish(v *finding) {
	if v.Members == nil {
		v.Members = []watch.MemberRef{}
	}
	slices.SortStableFunc(v.Evidence, func(a, b Evidence) int { return a.At.Compare(b.At) })
	v.Evidence = gather(v.Evidence)
	if n := len(v.Evidence); n > mostEvidence {
		// The first and the last ones are the most useful.
		v.Evidence = append(slices.Clone(v.Evidence[:mostEvidence/2]), v.Evidence[n-mostEvidence/2:]...)
	}
	if v.Evidence == nil {
		v.Evidence = []Evidence{}
	}
}

// gather merges evidence with the same text.
func gather(all []Evidence) []Evidence {
	first := map[string]int{}
	counts := map[string]int{}
	var gathered []Evidence
	for _, e := range all {
		if counts[e.Text]++; counts[e.Text] == 1 {
			first[e.Text] = len(gathered)
			gathered = append(gathered, e)
		}
	}
	for text, n := range counts {
		if n > 1 {
			gathered[first[text]].Text = fmt.Sprintf("%s (%s)", text, times(n))
		}
	}
	return gathered
}

// followers attributes rounds in which nothing changed to the round just before them, because a
// cooperative group rebalances twice for one change. An eager group does not.
func (h *history) followers() {
	for i, r := range h.rounds {
		if r.isQuiet() && len(r.toldOf("revoked")) > 0 {
			r.follows = true // by the leader's own log
			if i > 0 && h.rounds[i-1].by != nil {
				h.rounds[i-1].by.takes(r)
			}
			h.ordinary.takes(r)
		}
		if r.after.Assignor != nil && isEager(*r.after.Assignor) {
			continue
		}
		if i == 0 {
			// Only the result of the previous round is known.
			if r.isQuiet() && !r.beforeAt.IsZero() && r.at.Sub(r.beforeAt) < followWithin {
				h.ordinary.takes(r)
				r.follows = true
			}
			continue
		}
		before := h.rounds[i-1]
		if r.by == nil && !r.partly && before.by != nil && !before.follows && r.isQuiet() && r.at.Sub(before.at) < followWithin {
			before.by.takes(r)
			r.follows = true
		}
	}
}

func (r *round) isQuiet() bool { return len(r.joined)+len(r.left) == 0 }

func (h *history) unexplained() *finding {
	v := find(Unexplained, Possible, h.advise(doReadLogs))
	for _, r := range h.rounds {
		if r.by != nil {
			continue
		}
		v.Explains++
		if words := r.toldInWords(); words != "" && r.isQuiet() {
			v.quote(r.at, SourceMember, fmt.Sprintf("%s: the same members rejoined; the leader's reason: %s", generationOf(r), words))
		} else if r.partly {
			v.quote(r.at, r.source, generationOf(r)+": none of the given member logs shows a join or leave at that time")
		} else if r.isQuiet() {
			v.quote(r.at, r.source, generationOf(r)+": the same members rejoined with the same subscriptions")
		} else {
			v.quote(r.at, r.source, fmt.Sprintf("%s: %d joined, %d went away", generationOf(r), len(r.joined), len(r.left)))
		}
	}
	if v.Explains == 0 {
		return nil
	}
	v.Says = fmt.Sprintf("%d of %s cannot be explained.", v.Explains, many(len(h.rounds), "rebalance"))
	return v
}

// takeOrdinary takes the rounds in which members came or went, and those that a member asked
// for. It returns all ordinary rounds.
func (h *history) takeOrdinary() []*round {
	var taken []*round
	for _, r := range h.rounds {
		if r.by == nil && (!r.isQuiet() || r.isAskedFor()) {
			h.ordinary.takes(r)
		}
		if r.by == h.ordinary {
			taken = append(taken, r)
		}
	}
	return taken
}

// isAskedFor reports whether a member brought the round about: by its leader's log, because a
// static member was back or a member handed over what it had, or because candidates, Connect and
// Streams do so as a matter of course.
func (r *round) isAskedFor() bool {
	return r.software != consumers || r.restarted != nil || r.handedOver != nil || len(r.toldOf("forced"))+len(r.toldOf("traits"))+len(r.toldOf("restarted")) > 0
}

// addLosses lowers a [Fine] verdict to [Possible] if members logged that they were out of the
// group.
func (h *history) addLosses(v *finding) {
	out := map[string]bool{}
	for _, o := range h.said {
		if o.Said.Error == "" || o.Said.Kind != "lost" && o.Said.Kind != "fenced" || h.recovered(o) {
			continue
		}
		ref := saidBy(*o.Said)
		out[cmp.Or(ref.ID, ref.ClientID)] = true
		v.quote(o.At, o.Source, fmt.Sprintf("%s logged %q: %s", named(ref), o.Said.Kind, o.Said.Error))
	}
	if len(out) > 0 {
		v.Sure = Possible
		v.Says += fmt.Sprintf(" But %s reported that %s out of the group.", many(len(out), "member"), plural(len(out), "it was", "they were"))
		v.Do = doReadThose
	}
}

// acknowledgedWithin is how long a coordinator may take to come back, on another broker or
// after a restart.
const acknowledgedWithin = 5 * time.Minute

// recovered reports whether the coordinator soon acknowledged the member again, as after the
// restart of a broker.
func (h *history) recovered(o Observation) bool {
	if o.Said.Kind != "fenced" || o.Said.Member == "" {
		return false
	}
	said := h.saidBy[o.Said.Member]
	return slices.ContainsFunc(said[firstFrom(said, o.At):], func(later Observation) bool {
		return later.Said.Kind == "acknowledged" && later.At.Sub(o.At) <= acknowledgedWithin
	})
}

// waitsNotSeen counts the rounds for which it is not known how long the group waited for its
// members.
func (h *history) waitsNotSeen() int {
	n := 0
	for _, r := range h.rounds {
		if len(r.before.Members) > 0 && r.waitedSince.IsZero() && r.source != SourcePoll && !h.lookedBefore(r) {
			n++
		}
	}
	return n
}

func changes(r *round) string {
	var parts []string
	if n := len(r.joined); n > 0 {
		parts = append(parts, fmt.Sprintf("%s joined", namedAll(refsOf(r.joined))))
	}
	if n := len(r.left); n > 0 {
		parts = append(parts, fmt.Sprintf("%s went away", namedAll(refsOf(r.left))))
	}
	if len(parts) == 0 {
		if words := r.toldInWords(); words != "" {
			return "the same members; the leader's reason: " + words
		}
		if r.handedOver != nil {
			return fmt.Sprintf("the same members; %s handed its partitions over, and left soon after", named(r.handedOver.MemberRef))
		}
		if r.restarted != nil {
			return fmt.Sprintf("the same members; %s, a static member, had restarted just before", named(r.restarted.MemberRef))
		}
		switch r.software {
		case candidates:
			return "the same candidates, as when a term ends or another candidate takes over"
		case connect:
			return "the same workers, as when a connector or its tasks change"
		case streams:
			return "the same instances, as in a probing rebalance of Kafka Streams"
		}
		return "the same members"
	}
	return strings.Join(parts, "; ")
}

func refsOf(members []watch.Member) []watch.MemberRef {
	refs := make([]watch.MemberRef, 0, len(members))
	for _, m := range members {
		refs = append(refs, m.MemberRef)
	}
	return refs
}

// unknown lists what could not be seen.
func (h *history) unknown() []string {
	missing := []string{}
	// Connect and Streams log nothing that --events reads.
	hasEvents, orLogs := h.software == consumers || h.software == candidates, ""
	if hasEvents {
		orLogs = ", or pass its members' logs (--events)"
	}
	if !h.isLogged && !h.isTold {
		why := "grant READ on the topic __consumer_offsets, if that is missing" + orLogs
		if h.isRead {
			why = "__consumer_offsets has no record of them"
		}
		missing = append(missing, "the group's earlier generations, leaders and timeouts: "+why)
	}
	if n := h.waitsNotSeen(); n > 0 {
		missing = append(missing, fmt.Sprintf("how long the group waited for its members in %d of %s: observe the group while it rebalances (--for 2m)%s", n, many(len(h.rounds), "rebalance"), orLogs))
	}
	switch {
	case len(h.said) > 0:
	case hasEvents:
		missing = append(missing, "rejected clients: they appear only in their own logs (--events)")
	default:
		missing = append(missing, "rejected clients: they appear only in their own logs")
	}
	return missing
}
