package inspect

import (
	"slices"
	"testing"

	"github.com/groupkit/groupkit/inspect/predict"
)

// predictWithoutGuesses predicts the steps for partitions on the brokers 1 and 2.
func predictWithoutGuesses(t *testing.T, c predict.Cluster, doubtsUnclean bool, steps ...predict.Step) predict.Outcome {
	t.Helper()
	if c.Brokers == nil {
		c.Brokers = []predict.Broker{{ID: 1}, {ID: 2}}
	}
	run := func(c predict.Cluster) (predict.Rolling, error) {
		outcome, err := predict.Run(c, steps...)
		return predict.Rolling{Outcome: outcome}, err
	}
	r, err := run(c)
	if err != nil {
		t.Fatal(err)
	}
	removeGuesses(&r, c, run, func(string) bool { return doubtsUnclean })
	return r.Outcome
}

func TestPredictionsDoNotGuessUncleanElections(t *testing.T) {
	for name, test := range map[string]struct {
		isr     []int32
		unclean bool
		want    []int32
	}{
		"an in-sync replica remains":       {isr: []int32{1, 2}, want: []int32{}},
		"an out-of-sync replica remains":   {isr: []int32{1}, want: []int32{2}},
		"only a broker allows to elect it": {isr: []int32{1}, unclean: true, want: []int32{predict.NoLeader}},
	} {
		c := predict.Cluster{
			Partitions: []predict.Partition{{Topic: predict.OffsetsTopic, Leader: 1, Replicas: []int32{1, 2}, ISR: test.isr, MinISR: 1, Unclean: test.unclean}},
			Groups:     []predict.Group{{Name: "g"}},
		}
		got := predictWithoutGuesses(t, c, true, predict.Crash(1))
		if !slices.Equal(got.Partitions[0].Alternatives, test.want) || !slices.Equal(got.Coordinators[0].Alternatives, test.want) {
			t.Errorf("%s: got %+v and %+v, want the alternatives %v", name, got.Partitions, got.Coordinators, test.want)
		}
	}
}

func TestPredictionsDoubtAReturnThatMayElectUncleanly(t *testing.T) {
	c := predict.Cluster{
		Brokers:    []predict.Broker{{ID: 1, Down: true, Fenced: true}, {ID: 2, Down: true, Fenced: true}},
		Voters:     []predict.Voter{{ID: 9}},
		Partitions: []predict.Partition{{Topic: "a", Leader: predict.NoLeader, Replicas: []int32{1, 2}, ISR: []int32{1}, MinISR: 1}},
	}
	for node, want := range map[int32]predict.Safety{1: predict.Safe, 2: predict.Unknown} {
		if got := predictWithoutGuesses(t, c, true, predict.Return(node)).Verdict; got.Safety != want {
			t.Errorf("broker %d returns: got %v, want %s", node, got, want)
		}
	}
}

// A replica that leaves the ISR stays eligible only below min.insync.replicas.
func TestPredictionsDoNotGuessEligibleReplicas(t *testing.T) {
	c := predict.Cluster{ELR: true, Partitions: []predict.Partition{{Topic: "a", Leader: 1, Replicas: []int32{1, 2}, ISR: []int32{1, 2}}}}
	got := predictWithoutGuesses(t, c, false, predict.Stop(2), predict.Stop(1), predict.Return(2))
	if change := got.Partitions[0]; change.To != nil || !slices.Equal(change.Alternatives, []int32{2}) {
		t.Errorf("got %+v, want no leader, or else broker 2", change)
	}
}

// The controller limits a topic's min.insync.replicas to the replicas of its first partition.
func TestPredictionsDoNotGuessDifferentlyWithinALargeTopic(t *testing.T) {
	c := predict.Cluster{ELR: true, Partitions: []predict.Partition{{Topic: "a", Leader: 1, Replicas: []int32{1}, ISR: []int32{1}}}}
	for i := range int32(variantChunk) {
		c.Partitions = append(c.Partitions, predict.Partition{Topic: "a", Partition: i + 1, Leader: 1, Replicas: []int32{1, 2}, ISR: []int32{1, 2}})
	}
	got := predictWithoutGuesses(t, c, false, predict.Stop(2), predict.Stop(1), predict.Return(2))
	if change := got.Partitions[variantChunk]; len(change.Alternatives) > 0 {
		t.Errorf("got %+v, want no alternative, like %+v", change, got.Partitions[1])
	}
}

func TestPredictionsDoNotGuessTheMinISR(t *testing.T) {
	unknown := predict.Partition{Topic: "unknown", Leader: 1, Replicas: []int32{1}, ISR: []int32{1}}
	known := predict.Partition{Topic: "known", Leader: 1, Replicas: []int32{1, 2}, ISR: []int32{1, 2}, MinISR: 2}
	got := predictWithoutGuesses(t, predict.Cluster{Partitions: []predict.Partition{unknown, known}}, false, predict.Crash(1)).UnderMinISR
	if len(got) != 1 || got[0].Topic != "known" {
		t.Errorf("got %+v, want only the topic with known configs", got)
	}
	got = predictWithoutGuesses(t, predict.Cluster{Partitions: []predict.Partition{unknown}}, false, predict.Crash(1)).UnderMinISR
	if got != nil {
		t.Errorf("got %+v without any configs, want nil", got)
	}
}
