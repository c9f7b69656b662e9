package consume

// ceilingCalls is how many calls must succeed before a ceiling rises. With fewer, a batch that is too large would
// be tried too often. With more, failures that have nothing to do with the size would keep the calls small.
const ceilingCalls = 4

// A ceiling limits a partition's calls after one has failed as a whole, perhaps for its size. Each such failure
// halves it. It then doubles with each success, and is lifted once it no longer limits a call.
//
// A lease expiry can cause both such a failure and a rebalance, so the run keeps the ceiling for the partition's
// next worker. The partition's lock guards it. A nil ceiling limits nothing.
type ceiling struct {
	records   int // 0 if there is no limit
	successes int // since it was halved
}

func (c *ceiling) isSet() bool { return c != nil && c.records > 0 }

// halve notes that a call of that many records has failed.
func (c *ceiling) halve(records int) { *c = ceiling{records: max(records/2, 1)} }

// succeed notes that a call of that many records has succeeded.
func (c *ceiling) succeed(records int) {
	if !c.isSet() {
		return
	}
	c.successes++
	switch {
	case c.successes < ceilingCalls:
	case records < c.records:
		c.records = 0
	default:
		c.records *= 2
	}
}
