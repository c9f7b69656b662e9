package callstate

import "context"

// A Scope is the records of a call that an acknowledgement or a produced record holds back.
type Scope struct {
	From, To int  // indexes in the call's records; To is exclusive, and the scope is empty if it equals From
	Single   bool // the scope is the one record that the function of member.Each is handling
}

// Remaining returns the records that are not marked as handled.
func (c *Call) Remaining() Scope { return Scope{From: int(c.Handled.Load()), To: len(c.Records)} }

// ScopeOf returns the current record if ctx is that of member.Each over the delivered batch, and otherwise
// the remaining records.
func (c *Call) ScopeOf(ctx context.Context) Scope {
	remaining := c.Remaining()
	current, isKnown := c.currentRecord(ctx, remaining)
	if !isKnown || current == remaining.To { // Each has finished the last record
		return remaining
	}
	return Scope{From: max(current, remaining.From), To: current + 1, Single: true} // Progress may have marked it
}

// currentRecord returns the index of the record that the Each of ctx is handling.
func (c *Call) currentRecord(ctx context.Context, remaining Scope) (index int, isKnown bool) {
	if c.Style.MarksEachRecord() {
		return remaining.From, true
	}
	pass := c.passOf(ctx)
	if pass == nil || !pass.whole {
		return 0, false
	}
	return int(pass.done.Load()), true
}
