package consume

import "testing"

func TestAClosingPartitionOwesOnlyItsPartialBatch(t *testing.T) {
	for name, c := range map[string]struct {
		change        func(*drainStatus)
		partial, want bool
	}{
		"a partial batch":           {(*drainStatus).close, true, true},
		"a full batch":              {(*drainStatus).close, false, false},
		"a call failed before":      {func(d *drainStatus) { d.stopFilling(); d.close() }, true, true},
		"the partial batch failed":  {func(d *drainStatus) { d.close(); d.offer(true); d.stopFilling() }, true, false},
		"the rest after a progress": {func(d *drainStatus) { d.close(); d.offer(true) }, true, true},
	} {
		d := newDrainStatus()
		if c.change(&d); d.offer(c.partial) != c.want || d.lastBatch != c.want {
			t.Errorf("%s: got a last call %t, want %t", name, d.lastBatch, c.want)
		}
	}
}

// A partition outlives a run, whose end also expires its calls.
func TestOnlyAClosingPartitionExpires(t *testing.T) {
	d := newDrainStatus()
	d.expire()
	open := d.isExpired()
	d.close()
	d.expire()
	if d.expire(); open || !d.isExpired() {
		t.Errorf("got expired %t while open and %t while closing, want false and true", open, d.isExpired())
	}
}
