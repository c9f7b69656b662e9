package groupmeta

import "testing"

// Earlier releases treat the name as cooperative, so their leaders have to be told.
func TestProtocolOfKafkaJSStillSaysThatItIsEager(t *testing.T) {
	p := Protocol{Name: "RoundRobinAssigner"}
	if !IsAlwaysEager(p.Name) || p.IsStandard() || !p.NeedsEagerNote() {
		t.Errorf("got eager: %t, standard: %t, note: %t; want true, false and true", IsAlwaysEager(p.Name), p.IsStandard(), p.NeedsEagerNote())
	}
}
