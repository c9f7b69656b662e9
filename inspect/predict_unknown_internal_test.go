package inspect

import (
	"testing"

	"github.com/groupkit/groupkit/inspect/predict"
)

func TestPredictionsDoNotGuessSkippedConfigs(t *testing.T) {
	for name, test := range map[string]struct {
		isr     []int32
		isKnown bool
	}{
		"an in-sync replica remains":     {[]int32{1, 2}, true},
		"an out-of-sync replica remains": {[]int32{1}, false},
	} {
		c := predict.Cluster{
			Brokers:    []predict.Broker{{ID: 1}, {ID: 2}},
			Partitions: []predict.Partition{{Topic: "a", Leader: 1, Replicas: []int32{1, 2}, ISR: test.isr}},
		}
		run := func(c predict.Cluster) (predict.Rolling, error) { return predict.Roll(c, predict.Crash(1)) }
		guessed, err := run(c)
		if err != nil {
			t.Fatal(err)
		}
		got, _ := withoutGuesses(guessed, c, run)
		if isKnown := got.Rounds != nil; isKnown != test.isKnown {
			t.Fatalf("%s: got a prediction: %t, want %t", name, isKnown, test.isKnown)
		}
		if test.isKnown && (got.UnderMinISR != nil || got.Rounds[0].UnderMinISR != nil) {
			t.Errorf("%s: got %+v, want no UnderMinISR", name, got)
		}
	}
}

// A replica that leaves the ISR stays eligible only below min.insync.replicas.
func TestPredictionsDoNotGuessEligibleReplicas(t *testing.T) {
	c := predict.Cluster{
		ELR: true, Brokers: []predict.Broker{{ID: 1}, {ID: 2}},
		Partitions: []predict.Partition{{Topic: "a", Leader: 1, Replicas: []int32{1, 2}, ISR: []int32{1, 2}, Unclean: true}},
	}
	run := func(c predict.Cluster) (predict.Rolling, error) {
		outcome, err := predict.Run(c, predict.Stop(2), predict.Stop(1), predict.Return(2))
		return predict.Rolling{Outcome: outcome}, err
	}
	guessed, err := run(c)
	if err != nil || !leadersDependOnConfigs(guessed, c, run) {
		t.Errorf("got %+v and %v, want an election that depends on the configs", guessed.Partitions, err)
	}
}
