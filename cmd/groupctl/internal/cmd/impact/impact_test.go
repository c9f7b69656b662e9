package impact

import (
	"bytes"
	"strings"
	"testing"

	"github.com/groupkit/groupkit/cmd/groupctl/internal/output"
	"github.com/groupkit/groupkit/inspect/predict"
)

func TestImpactStepsOneByOne(t *testing.T) {
	for _, test := range []struct {
		scenario scenario
		steps    int
	}{
		{scenario{down: []int32{1, 2}, racksDown: []string{"a"}, back: []int32{1, 2}, clean: true, oneByOne: true}, 5},
		{scenario{down: []int32{1, 2}, racksDown: []string{"a"}, back: []int32{1, 2}, clean: true}, 2},
		{scenario{racksDown: []string{"a", "b"}, racksBack: []string{"b", "a"}, oneByOne: true}, 4},
		{scenario{racksDown: []string{"a", "b"}, racksBack: []string{"b"}}, 2},
		{scenario{back: []int32{1, 2}}, 1},
		{scenario{down: []int32{1, 2}, racksDown: []string{"a"}, rolling: true}, 3},
	} {
		if steps := test.scenario.steps(); len(steps) != test.steps {
			t.Errorf("%+v: got %d steps, want %d", test.scenario, len(steps), test.steps)
		}
	}
}

func TestImpactTables(t *testing.T) {
	three := []int32{1, 2, 3}
	o, err := predict.Run(predict.Cluster{
		Brokers:    []predict.Broker{{ID: 1}, {ID: 2}, {ID: 3}},
		Voters:     []predict.Voter{{ID: 1}, {ID: 2}, {ID: 3}},
		Controller: &three[0],
		Partitions: []predict.Partition{
			{Topic: predict.OffsetsTopic, Replicas: three, ISR: three, Leader: 1, MinISR: 3},
			{Topic: "one", Replicas: three[:1], ISR: three[:1], Leader: 1, MinISR: 1},
		},
		Groups: []predict.Group{{Name: "g"}},
	}, predict.Crash(1))
	if err != nil {
		t.Fatal(err)
	}
	var text bytes.Buffer
	if err := output.WriteTable(&text, false, func(t *output.Table) { impactTables(t, &predict.Rolling{Outcome: o}) }); err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{
		"2               1 (1 new)  2 (2 new)      1                    1           2,3   kept: 2 of 3 up, 2 needed",
		"TO  REASON\n", "\n\nOFFLINE  PARTITION  ALREADY\none      0          no\n\nUNDER-MIN-ISR", "one                 0          1     -   no-leader\n",
		"g      0          1     2\n",
	} {
		if !strings.Contains(text.String(), want) {
			t.Errorf("want %q, got:\n%s", want, &text)
		}
	}
}
