package memberbytes

import "testing"

func TestLoadContextOfOtherReleasesIsRead(t *testing.T) {
	released := LoadContext{Cold: Cold{Seconds: 120, Factor: 3}, Saturated: true}
	current := LoadContext{Cold: released.Cold, Saturated: true, State: Held, Source: SinkWrites}
	for text, want := range map[string]LoadContext{"120,300,1": released, "120,300,1,2,1": current, "120,300,1,9,x,7": released} {
		if got := writer.with(keys.meter, text).LoadContext(); got != want {
			t.Errorf("got %+v from %q, want %+v", got, text, want)
		}
	}
}

func FuzzLoadContext(f *testing.F) {
	f.Add(" groupkit.meter=120,300,1,0,0,9 groupkit.partitions=4")
	f.Add(" groupkit.meter=65535,65535,0")
	f.Add(" groupkit.meter=-1,NaN")
	f.Fuzz(func(t *testing.T, metadata string) {
		c := OffsetMetadata(metadata).LoadContext()
		written := empty.WithLoadContext(c)
		if price := c.Cold.Price(); !(price >= 0 && price < 1e6) || written.LoadContext() != c {
			t.Errorf("got %+v, want a bounded price, and the same from its own entry %q", c, written)
		}
	})
}
