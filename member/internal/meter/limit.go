package meter

import (
	"cmp"
	"math"
	"slices"

	"github.com/groupkit/groupkit/internal/memberbytes"
)

// A limit inside the handler shows as calls that take longer the more are in flight. A model assumes a
// number of slots, and that calls either queue for them (a pool) or share them (the CPU). That says which
// part of each call was service and which was waiting. Under the right model, service does not depend on
// how many calls were in flight when the call began: with too many slots it rises, with too few it falls.
// A queue also shows on a saturated member, because it predicts when a call ends better than no limit does.

// slotCounts are the limits that are tested.
var slotCounts = [...]int{1, 2, 3, 4, 5, 6, 7, 8, 10, 12, 14, 16, 20, 24, 28, 32, 40, 50, 64, 80, 100, 128, 192, 256}

// unlimited is the model in which no call waits.
const unlimited = 0

const (
	recentSeconds   = 20  // the time constant of totals
	evidenceSeconds = 300 // the time constant of slopes
	// minEvidence is the variation in concurrency below which none is forgotten. A saturated member has
	// little, and relies on what it saw before.
	minEvidence = 100

	minSlope     = 0.05 // below which calls do not count as slowing each other down
	maxOvertaken = 0.15 // the fraction of calls that may end without a slot, if calls queue
	minLead      = 0.25 // the fraction of contests by which a queue must win more than it loses
	minContests  = 300  // below which none is forgotten
	confirmAfter = 3    // updates, before another model is chosen
)

// A model is the evidence for one explanation of call durations.
type model struct {
	total            float64 // recent service
	overtaken        float64 // recent steps that ended without a slot
	product, squares float64 // sums of the deviation in service times that in concurrency, and of its square

	contests, lead float64 // steps whose end it predicted differently than unlimited; wins minus losses
}

// A limit finds the number of calls that a member can serve at once.
type limit struct {
	configured int
	counts     []int // the slot counts below configured
	models     []model

	variation  float64 // the sum of squared deviations in concurrency
	steps      float64 // recent
	full       float64 // of them, those that took the last configured slot
	crowded    float64 // those that began while others were in flight
	backlogged float64 // those that began as soon as the partition's last one ended

	chosen, candidate, votes int
	proven                   bool    // chosen is more than a guess
	scale                    float64 // changes with chosen, by the ratio of the two models' service

	slots int
	kind  memberbytes.Limit
}

func newLimit(configured int) limit {
	l := limit{configured: configured, counts: slotCounts[:], scale: 1, slots: 1}
	if configured > 0 {
		below, _ := slices.BinarySearch(l.counts, configured)
		l.counts = l.counts[:below]
	}
	l.models = make([]model, 1+2*len(l.counts))
	return l
}

// queueing and sharing return the models for counts[i] slots.
func (l *limit) queueing(i int) int { return 1 + 2*i }
func (l *limit) sharing(i int) int  { return 2 + 2*i }

// sameKind reports whether two models differ at most in their number of slots.
func sameKind(a, b int) bool {
	if a == unlimited || b == unlimited {
		return a == b
	}
	return a%2 == b%2
}

// A step is a handler call, or a part of one, that succeeded.
type step struct {
	service  []float64 // by model
	size     float64   // in records, including the equivalent of the per-call cost
	inFlight int
	position int // how many older steps were in flight when it ended
	at       float64
}

// usual is a partition's average over the last few steps. Only deviations from it are evidence, so that
// neither an expensive partition nor a slow downstream service looks like a limit.
type usual struct {
	steps       float64
	at          float64
	concurrency float64   // logarithmic
	service     []float64 // per record, by model
	last        []float64 // the same, of the last step
}

func (l *limit) add(u *usual, s step) {
	if u.service == nil {
		u.service = make([]float64, len(l.models))
		u.last = make([]float64, len(l.models))
	} else {
		l.compare(u, s)
	}
	if took := s.service[unlimited]; math.Abs(s.at-took-u.at) < 0.01*took {
		l.backlogged++
	}
	u.steps++
	weight := max(1/u.steps, min((s.at-u.at)/5, 0.1)) // at least 10 steps and 5 s
	deviation := math.Log(float64(s.inFlight)) - u.concurrency
	u.concurrency += weight * deviation
	u.at = s.at

	l.steps++
	if s.inFlight == l.configured {
		l.full++
	}
	if s.inFlight > 1 {
		l.crowded++
	}
	if u.steps > 2 {
		l.variation += deviation * deviation
	}
	for i := range l.models {
		m := &l.models[i]
		service := s.service[i] / s.size
		mean := u.service[i]
		m.total += s.service[i]
		if u.steps > 2 && mean > 0 {
			product := deviation * min(service/mean-1, 4)
			m.product += product
			m.squares += product * product
		}
		u.service[i] = mean + weight*(service-mean)
		u.last[i] = service
	}
	for i := 0; i < len(l.counts) && l.counts[i] <= s.position; i++ {
		l.models[l.queueing(i)].overtaken++
	}
}

// compare counts for each queue whether it predicted the end of a step better than unlimited did. The
// prediction is that a step needs the same service as the partition's last one.
func (l *limit) compare(u *usual, s step) {
	miss := func(model int) float64 { return math.Abs(s.service[model] - u.last[model]*s.size) }
	base := miss(unlimited)
	tie := 0.02 * s.service[unlimited]
	for i := range l.counts {
		model := l.queueing(i)
		m := &l.models[model]
		own := miss(model)
		if i == 0 && !l.inOrder(model) { // it does not predict which of the steps ends next
			own *= float64(s.inFlight)
		}
		if math.Abs(base-own) > tie {
			m.contests++
			m.lead += math.Copysign(1, base-own)
		}
	}
}

// inOrder reports whether steps end in an order that a first-in, first-out queue allows.
func (l *limit) inOrder(model int) bool { return l.models[model].overtaken <= maxOvertaken*l.steps }

// slope returns by how many percent a model's service rises if 1% more calls are in flight.
func (l *limit) slope(model int) (slope, standardError float64) {
	m := &l.models[model]
	variation := l.variation + 1e-9
	return m.product / variation, math.Sqrt(m.squares) / variation
}

// update chooses a model, and forgets old steps.
func (l *limit) update(seconds float64) {
	if l.steps == 0 {
		return
	}
	best, proven := l.best()
	if best != l.candidate {
		l.candidate = best
		l.votes = 0
	}
	l.votes++
	if l.votes >= confirmAfter && l.candidate != l.chosen {
		if from, to := l.models[l.chosen].total, l.models[l.candidate].total; from > 0 && to > 0 {
			l.scale *= to / from
			l.chosen = l.candidate
		}
	}
	if best == l.chosen {
		l.proven = proven
	}
	switch {
	case l.chosen != unlimited && !l.proven:
		l.slots, l.kind = l.counts[(l.chosen-1)/2], memberbytes.SuspectedLimit
	case l.chosen != unlimited:
		l.slots, l.kind = l.counts[(l.chosen-1)/2], memberbytes.KnownLimit
	case l.full > 0.02*l.steps:
		l.slots, l.kind = l.configured, memberbytes.KnownLimit
	case l.saturated():
		l.slots, l.kind = l.sustained(), memberbytes.SuspectedLimit
	default:
		l.slots, l.kind = l.sustained(), memberbytes.NoLimit
	}
	l.decay(seconds)
}

// decay reduces the weight of old steps.
func (l *limit) decay(seconds float64) {
	seconds = min(seconds, 5) // an idle time says nothing
	recent := math.Exp(-seconds / recentSeconds)
	evidence := 1.0
	if l.variation > minEvidence {
		evidence = math.Exp(-seconds / evidenceSeconds)
	}
	l.steps *= recent
	l.full *= recent
	l.crowded *= recent
	l.variation *= evidence
	l.backlogged *= recent
	for i, m := range l.models {
		if m.contests > minContests {
			m.contests *= recent
			m.lead *= recent
		}
		l.models[i] = model{m.total * recent, m.overtaken * recent, m.product * evidence, m.squares * evidence * evidence, m.contests, m.lead}
	}
}

// best returns the model that fits the evidence, and whether the evidence rules out that there is no limit.
func (l *limit) best() (model int, proven bool) {
	certainty := 3.5 // standard errors
	if l.chosen != unlimited && l.proven {
		certainty = 1.5
	}
	if queue := l.bestQueue(certainty); queue != unlimited {
		return queue, true
	}
	if all, err := l.slope(unlimited); len(l.counts) > 0 && all >= max(minSlope, certainty*err) {
		for i := l.level(l.queueing); i < len(l.counts); i++ {
			if !l.inOrder(l.queueing(i)) {
				continue
			}
			if slope, err := l.slope(l.queueing(i)); slope < all/4+err {
				return l.queueing(i), true
			}
			break
		}
		return l.sharing(l.level(l.sharing)), true
	}
	if l.saturated() && l.backlogged > l.steps/2 { // then only the order in which steps end hints at a queue
		for i := 0; i < len(l.counts) && 2*l.counts[i] <= l.sustained(); i++ {
			if l.models[l.queueing(i)].overtaken <= 0.01*l.steps {
				return l.queueing(i), false
			}
		}
	}
	return unlimited, true
}

// bestQueue returns the queue that predicts steps best, among those whose service does not depend on the
// concurrency. It returns unlimited if no queue is clearly better than that.
func (l *limit) bestQueue(certainty float64) int {
	best, most := unlimited, 0.0
	for i := range l.counts {
		model := l.queueing(i)
		m := l.models[model]
		// A single slot explains any order, because a step's service begins when the last one ends.
		outOfOrder := i > 0 && !l.inOrder(model)
		if outOfOrder || m.lead <= max(minLead*m.contests, certainty*math.Sqrt(m.contests)) {
			continue
		}
		if slope, err := l.slope(model); m.lead > most && math.Abs(slope) < minSlope+2*err {
			best = model
			most = m.lead
		}
	}
	return best
}

// saturated reports whether the member is always busy, at a concurrency that varies too little to show a limit.
func (l *limit) saturated() bool {
	slope, err := l.slope(unlimited)
	return l.crowded > 0.9*l.steps && (l.variation < 10 || slope+2*err > 0.3)
}

// level returns the index of the slot count at which the slope of a family of models is closest to 0. If
// the member was always saturated, that holds for several. Each then gives the same utilization.
func (l *limit) level(family func(int) int) int {
	for i := range len(l.counts) - 1 {
		slope, _ := l.slope(family(i))
		next, _ := l.slope(family(i + 1))
		if slope+next >= -minSlope {
			return i
		}
	}
	return len(l.counts) - 1
}

// sustained returns the number of slots that would have served nearly all recent calls without waiting.
func (l *limit) sustained() int {
	for i, slots := range l.counts {
		if l.models[l.sharing(i)].total >= 0.97*l.models[unlimited].total {
			return slots
		}
	}
	return cmp.Or(l.configured, slotCounts[len(slotCounts)-1])
}
