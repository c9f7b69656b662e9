package meter

import "github.com/groupkit/groupkit/internal/memberbytes"

// After a move, a higher cost means cold caches or a slower member. Only time tells them apart: the cost
// of cold caches falls again. Each owner passes on what it has learned, so that outlives the leader too.

const (
	// A partition reports its inherited cost for minColdSeconds. If its cost is then still higher, it
	// continues somewhat longer than its last cold start took, or for unknownColdSeconds.
	minColdSeconds, unknownColdSeconds = 75, 240
	// minColdFactor is the ratio up to which two costs count as equal.
	minColdFactor = 1.25
)

// A coldStart follows the cost of a partition that has moved here.
type coldStart struct {
	active           bool             // the partition reports its inherited cost
	restarted        bool             // the estimate of the cost no longer includes the first seconds
	interrupted      bool             // the previous cold start had not ended, so known may be too short
	fell             bool             // the cost has fallen since the move
	service, records float64          // since the move
	known            memberbytes.Cold // from the last cold start
}

// add records the partition's cost per record at an age, and whether that estimate has just dropped.
func (c *coldStart) add(age, cost, inherited float64, dropped bool) {
	if age > memberbytes.MaxColdSeconds {
		c.active = false
		return
	}
	mean := c.service / c.records
	higher := cost > minColdFactor*inherited
	measured := memberbytes.Cold{Factor: 1}
	if factor := mean / max(cost, inherited); factor > minColdFactor {
		measured = memberbytes.Cold{Seconds: age, Factor: factor}
		if dropped {
			c.known = measured
			c.fell = true
			c.restarted = true
		}
	}
	if !c.active {
		return
	}
	limit := 1.5 * c.known.Seconds
	mayLastLonger := c.interrupted && c.known.Factor > minColdFactor
	if c.known.Factor == 0 || mayLastLonger {
		limit = max(limit, unknownColdSeconds)
	}
	c.active = age < minColdSeconds || (higher && age < limit)
	if !c.active && !higher && !c.fell {
		c.known = measured
	}
}
