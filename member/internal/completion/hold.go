package completion

// Work is something that has to succeed before its records are finished, such as a write.
type Work interface {
	// Cancel is called if the hold ends without a Release, also after it has failed. It must not use the ledger.
	Cancel(cause error)
}

// A Hold keeps records from finishing. Its fields are read-only.
type Hold[W Work] struct {
	Range
	Work W
	Err  error // nil unless the work has failed

	chain          *Chain[W] // nil once the hold has ended
	entry          *entry[W]
	previous, next *Hold[W]
}

// IsPending reports whether the hold, which may be nil, has neither failed nor ended.
func (h *Hold[W]) IsPending() bool { return h != nil && h.chain != nil && h.Err == nil }

// Next returns the chain's next hold, or nil.
func (h *Hold[W]) Next() *Hold[W] { return h.next }

// Release notes that the work has succeeded. It does nothing unless the hold is pending.
func (h *Hold[W]) Release() {
	if !h.IsPending() {
		return
	}
	c := h.chain
	h.remove()
	c.update()
}

// Narrow limits a pending hold to some of its records. If that leaves out later ones, Fail must follow. It
// returns false, and does nothing, if some of those records are withdrawn, or all will be.
func (h *Hold[W]) Narrow(to Range) bool {
	if !h.IsPending() || to.From < h.From || to.To > h.To {
		return false
	}
	c := h.chain
	if failed := c.Failed(); failed != nil && failed.From <= to.From {
		return false
	}
	h.Range = to
	if h.next != nil && h.next.From < h.From {
		c.holds.remove(h)
		c.holds.insert(h)
	}
	c.update()
	return true
}

// Extend makes a pending hold also cover the records before a number. They must have been added in its batch.
func (h *Hold[W]) Extend(to int64) { h.To = max(h.To, to) }

// Fail notes that the work has failed, and cancels the other work for its records and all later ones. The chain
// becomes ready when the earlier work has settled. Fail does nothing unless the hold is pending.
func (h *Hold[W]) Fail(err error) {
	if !h.IsPending() {
		return
	}
	c := h.chain
	c.holds.remove(h)
	c.cancelHolds(h.From, ErrRedelivered)
	c.holds.insert(h)
	h.Err = err
	h.void()
	c.ledger.pending--
	c.update()
}

// void makes sure that the hold's records are redelivered. OnFailure may have skipped one only because it
// had started this work.
func (h *Hold[W]) void() {
	e := h.entry
	e.chain.voidTo = max(e.chain.voidTo, h.To)
	if e.disposed != nil {
		clear(e.disposed[h.From-e.From : h.To-e.From])
	}
}

func (h *Hold[W]) remove() {
	if h.Err == nil {
		h.chain.ledger.pending--
	}
	h.chain.holds.remove(h)
	h.chain = nil
	h.entry = nil // user code may keep the work, and an entry refers to all later ones
}

// A holdList is a chain's holds, ascending by From. Only the last one can have failed.
type holdList[W Work] struct{ first, last *Hold[W] }

func (l *holdList[W]) insert(h *Hold[W]) {
	h.previous = l.last
	for h.previous != nil && h.previous.From > h.From {
		h.next = h.previous
		h.previous = h.previous.previous
	}
	l.link(h.previous, h)
	l.link(h, h.next)
}

func (l *holdList[W]) remove(h *Hold[W]) {
	l.link(h.previous, h.next)
	h.previous = nil
	h.next = nil
}

// link makes b follow a. nil stands for an end of the list.
func (l *holdList[W]) link(a, b *Hold[W]) {
	if a == nil {
		l.first = b
	} else {
		a.next = b
	}
	if b == nil {
		l.last = a
	} else {
		b.previous = a
	}
}

// clip removes the records from a number on from all holds, which must begin before it.
func (l *holdList[W]) clip(to int64) {
	for h := l.last; h != nil && h.entry.To > to; h = h.previous {
		h.To = min(h.To, to)
	}
}
