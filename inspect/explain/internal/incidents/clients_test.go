package incidents

import "time"

// A client is a way to fetch and handle records.
type client string

const (
	// concurrent has a thread for each partition.
	concurrent client = "concurrent"
	// librdkafka has one thread. It fetches into one queue, and commits, in the background.
	librdkafka client = "librdkafka"
	// java has one thread. It fetches once its queue is empty, and commits only between polls.
	java client = "java"
)

// queuedFetches is librdkafka's queued.max.messages.kbytes divided by its max.partition.fetch.bytes.
const queuedFetches = 64

// A cursor is the group's position in a partition.
type cursor struct {
	*partition
	owner *member
	// The records before position are handled, and those before available can be fetched.
	position, fetched, available int64
}

// A turn is what one fetch returned for one partition.
type turn struct {
	*cursor
	end int64
}

// A thread handles the records of its partitions in the order in which they were fetched.
type thread struct {
	*group
	cursors []*cursor
	queue   []turn
	budget  float64 // in records
	// polled and uncommitted count the records that were handled since the last poll and commit.
	polled, uncommitted int64
	nextCommit          time.Duration
}

// consume computes the commits of all partitions.
func (g *group) consume() {
	var cursors []*cursor
	for _, p := range g.partitions {
		if !g.skips(p) {
			cursors = append(cursors, &cursor{partition: p})
		}
	}
	var threads []*thread
	var generation int32
	for at := time.Duration(0); at < g.end(); at += tick {
		kept, isRewind := g.rewindAt(at)
		for _, c := range cursors {
			g.receive(c, at)
			if isRewind && (c.topic == mainTopic || at == g.Onset) { // a dropped topic with two commits would look abandoned
				c.position = int64(kept * float64(c.position))
				g.commit(c, at)
			}
		}
		if current := g.generationAt(at); current.number != generation || isRewind {
			generation = current.number
			threads = g.rebalance(cursors, current, at)
		}
		for _, t := range threads {
			t.run(at)
		}
		if at <= g.Asked {
			for _, c := range cursors {
				c.noteWait(at)
			}
		}
	}
}

// receive makes the records available that are due at a time.
func (g *group) receive(c *cursor, at time.Duration) {
	if g.Condition == delayed {
		at -= g.Delay
	}
	for c.available < int64(len(c.records)) && c.records[c.available].arrived <= at {
		c.available++
	}
}

func (c *cursor) noteWait(at time.Duration) {
	if next := c.nextRecord(c.position); next < c.available {
		c.waited = at - c.records[next].arrived
	} else {
		c.caughtUp, c.waited = at, 0
	}
}

// rebalance commits the partitions that move, discards the fetched records, and returns the new threads.
func (g *group) rebalance(cursors []*cursor, next generation, at time.Duration) []*thread {
	var threads []*thread
	byOwner := map[*member]*thread{}
	for _, c := range cursors {
		owner := next.owner(c.topic, c.number)
		if c.owner != nil && c.owner != owner {
			g.commit(c, at)
		}
		c.owner = owner
		c.fetched = c.position
		if owner == nil {
			continue
		}
		if byOwner[owner] == nil || g.Client == concurrent {
			sinceTimer := (at - owner.joins) % g.CommitEvery
			byOwner[owner] = &thread{group: g, nextCommit: at - sinceTimer + g.CommitEvery}
			threads = append(threads, byOwner[owner])
		}
		t := byOwner[owner]
		t.cursors = append(t.cursors, c)
		t.uncommitted += c.position - max(c.committedAt(at), 0)
	}
	return threads
}

// commit stores a cursor's position, which is never past a trailing marker.
func (g *group) commit(c *cursor, at time.Duration) {
	hasChanged := c.position != max(c.committedAt(at), 0)
	canCommit := g.Condition != neverCommits && !g.hangsIn(c.partition)
	if canCommit && (hasChanged || g.CommitsUnchanged) {
		c.commits = append(c.commits, commit{at, c.position})
	}
}

// run advances the thread by one tick.
func (t *thread) run(at time.Duration) {
	for _, c := range t.cursors {
		t.budget += t.capacity(c.number, at) * tick.Seconds()
	}
	if t.Client != java || len(t.queue) == 0 {
		t.fetch()
	}
	perRecord := time.Duration(float64(tick) / (t.budget + 1))
	for done := at + perRecord; t.hasWork() && t.budget >= 1; done += perRecord {
		c := t.queue[0].cursor
		t.handle(at)
		if t.CommitsEach {
			t.commit(c, done)
		}
	}
	if !t.hasWork() {
		t.budget, t.polled = 0, 0
	}
	if t.Client != java || t.polled == 0 {
		t.commitIfDue(at)
	}
}

func (t *thread) fetch() {
	var queued int64
	for _, c := range t.cursors {
		queued += c.fetched - c.position
	}
	if queued >= queuedFetches*t.FetchSize {
		return
	}
	for _, c := range t.cursors {
		if c.fetched < c.available {
			c.fetched = min(c.available, c.fetched+t.FetchSize)
			t.queue = append(t.queue, turn{c, c.fetched})
		}
	}
}

// hasWork drops the turns that are over, and reports whether the thread can handle the next record.
func (t *thread) hasWork() bool {
	for ; len(t.queue) > 0; t.queue = t.queue[1:] {
		current := t.queue[0]
		next := current.nextRecord(current.position)
		switch {
		case next >= current.end:
		case !t.isStuckAt(current.number, current.records[next]):
			return true
		case t.Condition == hungPartition: // the thread continues with its other partitions
			current.fetched = current.position
		default:
			return false
		}
	}
	return false
}

func (t *thread) handle(at time.Duration) {
	c := t.queue[0].cursor
	for last := c.nextRecord(c.position); c.position <= last; c.position++ {
		c.handled = append(c.handled, at)
	}
	t.budget--
	t.uncommitted++
	t.polled++
	if t.Client == java && t.polled == t.PollSize {
		t.polled = 0
		t.commitIfDue(at)
	}
}

func (t *thread) commitIfDue(at time.Duration) {
	isDue := at >= t.nextCommit
	if t.CommitCount > 0 {
		isDue = t.uncommitted >= t.CommitCount
	}
	if !isDue || t.CommitsEach {
		return
	}
	t.uncommitted = 0
	t.nextCommit = at + t.CommitEvery
	for _, c := range t.cursors {
		t.commit(c, at)
	}
}
