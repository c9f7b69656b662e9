package explain

import (
	"slices"
	"time"

	"github.com/groupkit/groupkit/internal/topicpart"
)

// observations is an immutable index of a group's observations. Every list is
// in time order.
type observations struct {
	group    string
	limits   Limits
	all      []Observation // except checks
	checks   []Observation
	polls    []Observation // observations with Look
	waits    []wait
	commits  map[topicpart.ID][]Observation
	backlogs []Observation
	// unsubscribed holds the backlogs in topics without a subscriber, which backlogs omits.
	unsubscribed []Observation
	offsets      []Observation
	lags         []Observation
	loads        []Observation
	events       []Observation            // about membership
	eventsBy     map[string][]Observation // events, by member ID
	// eventsByInstance holds events that static members logged before they had an
	// ID.
	eventsByInstance map[string][]Observation
	// assignorSwitches holds each member's switches to and from server-side
	// assignment.
	assignorSwitches map[string][]Observation
	partitionEvents  map[topicpart.ID][]Observation
	assignorRuns     []assignorRun // slow runs only
	sizes            map[string][]Observation
	timeouts         map[string]timeouts // by member
	software         software
	hasDefaultStall  bool // Limits.StallAfter was not set
	isLogged         bool // __consumer_offsets has generations of the group
	isRead           bool // __consumer_offsets has any record of the group
}

// timeouts are the values that a member sent when it joined.
type timeouts struct{ session, rebalance time.Duration }

func newObservations(group string, all []Observation, limits Limits) *observations {
	obs := &observations{
		group: group, limits: limits.withDefaults(), hasDefaultStall: limits.StallAfter <= 0,
		commits: map[topicpart.ID][]Observation{}, sizes: map[string][]Observation{}, timeouts: map[string]timeouts{},
		eventsBy: map[string][]Observation{}, eventsByInstance: map[string][]Observation{}, assignorSwitches: map[string][]Observation{},
		partitionEvents: map[topicpart.ID][]Observation{},
	}
	obs.all = slices.Clone(all)
	slices.SortStableFunc(obs.all, byTime)
	for _, o := range obs.all {
		if o.Check != nil {
			obs.checks = append(obs.checks, o)
		}
	}
	obs.all = slices.DeleteFunc(obs.all, func(o Observation) bool { return o.Check != nil })
	// Prefer commits from the log: a poll shows only when a commit was noticed.
	logged := slices.ContainsFunc(obs.all, func(o Observation) bool { return o.Commit != nil && o.Source == SourceLog })
	for _, o := range obs.all {
		obs.isRead = obs.isRead || o.Source == SourceLog
		switch {
		case o.Look != nil:
			obs.polls = append(obs.polls, o)
		case o.Commit != nil && (o.Source == SourceLog || !logged):
			key := topicpart.Of(o.Commit.Topic, o.Commit.Partition)
			obs.commits[key] = append(obs.commits[key], o)
		case o.Offsets != nil:
			obs.offsets = append(obs.offsets, o)
		case o.Backlog != nil && o.Backlog.Unsubscribed:
			obs.unsubscribed = append(obs.unsubscribed, o)
		case o.Backlog != nil:
			obs.backlogs = append(obs.backlogs, o)
		case o.Topic != nil:
			obs.sizes[o.Topic.Topic] = append(obs.sizes[o.Topic.Topic], o)
		case o.Lag != nil:
			obs.lags = append(obs.lags, o)
		case o.Load != nil:
			obs.loads = append(obs.loads, o)
		case o.Said != nil && o.Said.isAboutPartition():
			key := topicpart.Of(o.Said.Topic, o.Said.Partition)
			obs.partitionEvents[key] = append(obs.partitionEvents[key], o)
		case o.Said != nil && o.Said.isWarning() && !o.Said.isAnalyzed():
			// It is only quoted, and proves nothing about membership.
		case o.Said != nil:
			obs.events = append(obs.events, o)
			if s := o.Said; s.Member != "" {
				obs.eventsBy[s.Member] = append(obs.eventsBy[s.Member], o)
				if s.Kind == eventLeaderless || s.Kind == eventLed {
					obs.assignorSwitches[s.Member] = append(obs.assignorSwitches[s.Member], o)
				}
				if s.RebalanceTimeout > 0 {
					obs.timeouts[s.Member] = timeouts{s.SessionTimeout.Duration(), s.RebalanceTimeout.Duration()}
				}
			} else if s.Instance != "" {
				obs.eventsByInstance[s.Instance] = append(obs.eventsByInstance[s.Instance], o)
			}
		case o.Record != nil:
			obs.isLogged = true
			for _, m := range o.Record.Members {
				obs.timeouts[m.ID] = timeouts{m.SessionTimeout.Duration(), m.RebalanceTimeout.Duration()}
			}
		}
	}
	obs.findSoftware()
	obs.assignorRuns = obs.slowAssignorRuns()
	obs.findWaits()
	return obs
}

// endTime returns the time of the last observation or check.
func (obs *observations) endTime() time.Time {
	var end time.Time
	if n := len(obs.all); n > 0 {
		end = obs.all[n-1].At
	}
	if n := len(obs.checks); n > 0 && obs.checks[n-1].At.After(end) {
		end = obs.checks[n-1].At
	}
	return end
}

// polledFor returns the time from the first poll to the last.
func (obs *observations) polledFor() time.Duration {
	if len(obs.polls) == 0 {
		return 0
	}
	return obs.polls[len(obs.polls)-1].At.Sub(obs.polls[0].At)
}

// history is the input of every detector: the observations, and the rebalances
// and departures that they show.
type history struct {
	*observations
	period     Period
	unseen     []Span // the parts of period in which rebalances may have been missed
	rebalances []*rebalance
	// survivor precedes rebalances, or is nil. It counts, but no detector sees it, because its earlier state is unknown.
	survivor      *rebalance
	restarts      []*rebalance // of static members, without a rebalance
	changes       []*rebalance // rebalances and restarts, in time order
	allDepartures []*departure
	pace          groupPace
	founders      map[identity][]time.Time // when each client was an initial member of a new or recreated group
	isReported    bool                     // member logs have generations or epochs
}

func newHistory(group string, all []Observation, limits Limits, period Period) *history {
	h := &history{observations: newObservations(group, all, limits), founders: map[identity][]time.Time{}}
	h.period = period.withDefaults(h.all)
	rebalanceBuilder{h}.build()
	h.survivor = h.findSurvivor()
	h.unseen = h.findUnseen()
	h.allDepartures = departureClassifier{h}.departures()
	h.excuseWithheld()
	h.pace = measureGroup(h)
	return h
}
