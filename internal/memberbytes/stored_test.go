package memberbytes

import (
	"reflect"
	"testing"
)

// The bytes in this file are those of releases, with every field. Add to them, but never change them.

func TestStoredCandidacyIsReadWhole(t *testing.T) {
	const stored = `{"candidate":true,"priority":-3,"takesOver":true,"payload":"eA==","last":{"number":5,"leader":"a","clean":true},"holds":true,"idle":true}`
	want := Candidacy{
		Candidate: true, Priority: -3, TakesOver: true, Payload: []byte("x"),
		Last: Ballot{Number: 5, Leader: "a", Clean: true}, Holds: true, Idle: true,
	}
	if got, err := ParseCandidacy([]byte(stored)); err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v and error %v, want %+v", got, err, want)
	}
}

func TestStoredVerdictIsReadWhole(t *testing.T) {
	const stored = `{"number":5,"leader":"a","clean":true,"yields":true,"priority":2,"payload":"eA=="}`
	want := Verdict{Ballot: Ballot{Number: 5, Leader: "a", Clean: true}, Yields: true, Priority: 2, Payload: []byte("x")}
	if got, err := ParseVerdict([]byte(stored)); err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v and error %v, want %+v", got, err, want)
	}
}

func TestStoredSubscriptionIsReadWhole(t *testing.T) {
	stored := []byte("\xff\xff\xff\xffgk\x01" +
		`{"capacity":2,"maxPartitions":3,"maxWeight":4,"labels":{"zone":"a"},"draining":true,"data":"eA==","warms":true,` +
		`"warming":[{"partitions":{"t":[1]},"since":5,"ready":true},{"partitions":{"t":[2]},"since":6,"failing":true}],` +
		`"warmUpMs":7,"unstarted":{"t":[3]},"loadRebalances":8}`)

	traits := Traits{Capacity: 2, MaxPartitions: 3, MaxWeight: 4, Labels: map[string]string{"zone": "a"}, Draining: true}
	if got, _ := ParseTraits(stored); !reflect.DeepEqual(got, traits) {
		t.Errorf("got the traits %+v, want %+v", got, traits)
	}
	note := JoinNote{
		Data: []byte("x"), Warms: true, WarmUpMillis: 7, Unstarted: Partitions{"t": {3}}, LoadRebalances: 8,
		Warming: []WarmUp{
			{Partitions: Partitions{"t": {1}}, Since: 5, Ready: true},
			{Partitions: Partitions{"t": {2}}, Since: 6, Failing: true},
		},
	}
	if got := ParseJoinNote(stored); !reflect.DeepEqual(got, note) {
		t.Errorf("got the note %+v, want %+v", got, note)
	}
}
