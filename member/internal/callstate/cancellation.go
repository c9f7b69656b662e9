package callstate

// A Cancellation is why the member canceled a call. It decides what nil from the handler means: loops often return
// nil when they are canceled, or log their errors and continue.
type Cancellation int32

const (
	// NotCanceled also applies if the user has canceled Run. nil finishes all records, because a job may cancel
	// its own run after the last one.
	NotCanceled Cancellation = iota
	// Stalled means that Config.OnStall applies. nil finishes all records, or a slow handler would never make progress.
	Stalled
	// Preempted means that the drain has run out of time, or the partition is lost. The member ignores nil.
	Preempted
	// Expired is like Preempted, because the lease has expired.
	Expired
)

// NoteCancellation must precede the cancellation, so that the handler cannot react earlier. The first reason stays.
func (c *Call) NoteCancellation(reason Cancellation) {
	c.cancellation.CompareAndSwap(int32(NotCanceled), int32(reason))
}

// Cancellation returns the first reason that was noted.
func (c *Call) Cancellation() Cancellation { return Cancellation(c.cancellation.Load()) }

// DistrustsNil reports whether nil from user code now stands for ErrInterrupted.
func (c *Call) DistrustsNil() bool {
	mayHaveStopped := c.MayHaveSeenPreemption() || c.mayHaveStoppedForDrain()
	return mayHaveStopped && c.HasUnmarked() && !c.Style.RewindsWhenPreempted()
}

// MayHaveSeenPreemption reports whether user code may have failed or stopped because the call was preempted.
func (c *Call) MayHaveSeenPreemption() bool { return c.IsPreempted() && !c.Unaware.Load() }

// IsPreempted reports whether the member has canceled the call in order to release the partition.
func (c *Call) IsPreempted() bool {
	return c.Cancellation() == Preempted || c.Cancellation() == Expired
}

// NoteWatch records that user code can learn of a cancellation: it has called Done, or got an error from Err.
func (c *Call) NoteWatch() {
	if !c.watched.Load() { // Done may be called for each record
		c.Unaware.Store(false)
		c.watched.Store(true)
	}
}

func (c *Call) mayHaveSeenCancellation() bool {
	if !c.watched.Load() {
		return false
	}
	return c.IsPreempted() || c.Lifetime.Err() != nil
}
