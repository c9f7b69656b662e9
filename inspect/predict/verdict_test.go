package predict

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/groupkit/groupkit/internal/testutil/randomtest"
)

var (
	combinedVoters  = []Voter{{ID: 1}, {ID: 2}, {ID: 3}}
	dedicatedVoters = []Voter{{ID: 7}, {ID: 8}, {ID: 9}}
)

// threeRacks has the brokers 1 to 3, in the racks a to c.
func threeRacks(voters []Voter, partitions ...Partition) Cluster {
	return Cluster{Brokers: []Broker{{ID: 1, Rack: "a"}, {ID: 2, Rack: "b"}, {ID: 3, Rack: "c"}}, Voters: voters, Partitions: partitions}
}

// wantVerdict checks the safety, and a text in the verdict or its doubts.
func wantVerdict(t *testing.T, name string, got Verdict, safety Safety, text string) {
	t.Helper()
	all := got.String() + " " + strings.Join(got.Doubts, " ")
	if got.Safety != safety || !strings.HasPrefix(all, string(safety)+": ") || !strings.Contains(all, text) {
		t.Errorf("%s: got %s %q, want %s with %q", name, got.Safety, all, safety, text)
	}
}

func TestVerdictOfPartitions(t *testing.T) {
	on := func(minISR int, replicas, isr []int32) Partition {
		return Partition{Topic: "a", Replicas: replicas, ISR: isr, Leader: isr[0], MinISR: minISR}
	}
	lossy := func(p Partition) Partition {
		p.Unclean = true
		return p
	}
	one, two, three := []int32{1}, []int32{1, 2}, []int32{1, 2, 3}
	moving := on(1, two, two)
	moving.Reassigning = true
	first, all := []Step{Stop(1)}, []Step{Stop(3), Stop(1), Stop(2)}
	for name, test := range map[string]struct {
		partition Partition
		rounds    []Step
		want      Safety
		text      string
	}{
		"healthy":                          {on(2, three, three), all, Safe, ""},
		"below the minimum":                {on(2, two, two), first, Unsafe, `min.insync.replicas ("a-0")`},
		"a follower lags":                  {on(2, three, two), first, Unsafe, `min.insync.replicas ("a-0")`},
		"below it already":                 {on(2, three, []int32{3}), first, Safe, ""},
		"last in-sync replica":             {on(1, two, one), first, Unsafe, `offline ("a-0")`},
		"one replica":                      {on(1, one, one), first, Safe, `one replica would be offline meanwhile ("a-0")`},
		"one replica crashes":              {on(1, one, one), []Step{Crash(1)}, Unsafe, `offline ("a-0")`},
		"unclean election":                 {lossy(on(1, two, one)), first, Unsafe, `unclean election ("a-0")`},
		"unclean elections are not needed": {lossy(on(2, three, three)), all, Safe, ""},
		"a lagging follower restarts":      {on(2, three, two), []Step{Stop(3)}, Safe, ""},
		"and is needed afterwards":         {on(2, three, two), all, Unknown, `out of sync now ("a-0")`},
		"and is not needed afterwards":     {on(1, three, two), all, Safe, ""},
		"two replicas":                     {on(1, two, two), all, Safe, ""},
		"the last spare":                   {on(1, three, two), first, Unknown, `only one in-sync replica ("a-0"); wait until node 3 is`},
		"the last spare crashes":           {on(1, three, two), []Step{Crash(1)}, Safe, ""},
		"no spare, and none is lost":       {on(1, three, one), []Step{Stop(2)}, Safe, ""},
		"a reassigned replica":             {moving, first, Unknown, `reassignment ("a-0")`},
		"a reassignment elsewhere":         {moving, []Step{Stop(3)}, Safe, ""},
	} {
		r, err := Roll(threeRacks(combinedVoters, test.partition), test.rounds...)
		if err != nil {
			t.Fatal(err)
		}
		wantVerdict(t, name, r.Verdict, test.want, test.text)
	}
}

func TestVerdictOfTheQuorum(t *testing.T) {
	withThird := func(third Voter) []Voter { return []Voter{{ID: 1}, {ID: 2}, third} }
	down := Voter{ID: 3, Down: true}
	replaced := Voter{ID: 3, Down: true, Replaced: true}
	unconfirmed := Voter{ID: 3, Unconfirmed: true}
	for name, test := range map[string]struct {
		voters []Voter
		steps  []Step
		want   Safety
		text   string
	}{
		"unknown voters":                  {nil, []Step{Stop(1)}, Unknown, "voters"},
		"a voter is down":                 {withThird(down), []Step{Stop(1)}, Unsafe, "quorum"},
		"it returns first":                {withThird(down), []Step{Return(3), Stop(1)}, Safe, ""},
		"an outage that ends":             {combinedVoters, []Step{Stop(1, 2), Return(1, 2)}, Unsafe, "quorum"},
		"a replaced voter restarts":       {withThird(replaced), []Step{Stop(3), Return(3)}, Safe, ""},
		"and is needed afterwards":        {withThird(replaced), []Step{Stop(3), Return(3), Stop(1)}, Unsafe, "quorum"},
		"an unconfirmed voter is needed":  {withThird(unconfirmed), []Step{Stop(1)}, Unknown, "voter 3"},
		"an unconfirmed voter stops":      {withThird(unconfirmed), []Step{Stop(3)}, Safe, ""},
		"an unconfirmed voter is a spare": {append(withThird(unconfirmed), Voter{ID: 8}, Voter{ID: 9}), []Step{Stop(1)}, Safe, ""},
		"a rack of combined nodes fails":  {combinedVoters, []Step{CrashRacks("a")}, Safe, ""},
		"a rack fails":                    {dedicatedVoters, []Step{CrashRacks("a")}, Unknown, "--brokers-down"},
		"a rack and a broker fail":        {dedicatedVoters, []Step{Both(CrashRacks("a"), Crash(2))}, Unknown, "--brokers-down"},
		"a rack fails with its voter":     {dedicatedVoters, []Step{Both(CrashRacks("a"), Crash(7))}, Safe, ""},
		"a rack fails after its voter":    {dedicatedVoters, []Step{Crash(7), CrashRacks("a")}, Safe, ""},
		"a rack's brokers stop":           {dedicatedVoters, []Step{StopRacks("a")}, Safe, ""},
	} {
		o, err := Run(threeRacks(test.voters), test.steps...)
		if err != nil {
			t.Fatal(err)
		}
		wantVerdict(t, name, o.Verdict, test.want, test.text)
	}
}

func TestVerdictOfARackWithAllButOneReplica(t *testing.T) {
	for want, isr := range map[Safety][]int32{Safe: {1, 2, 3, 4}, Unknown: {1, 2, 3}} {
		c := threeRacks(dedicatedVoters, Partition{Topic: "a", Replicas: []int32{1, 2, 3, 4}, ISR: isr, Leader: 1, MinISR: 1})
		c.Brokers = append(c.Brokers, Broker{ID: 4, Rack: "a"})
		c.Brokers[1].Rack = "a"
		r, err := Roll(c, StopRacks("a"), StopRacks("c"))
		if err != nil {
			t.Fatal(err)
		}
		wantVerdict(t, fmt.Sprint("with the ISR ", isr), r.Verdict, want, "")
	}
}

func TestVerdictOfRacksInTurn(t *testing.T) {
	crashed, err := Roll(threeRacks(dedicatedVoters), CrashRacks("a"), CrashRacks("b"))
	if err != nil {
		t.Fatal(err)
	}
	wantVerdict(t, "crashes", crashed.Verdict, Unknown, "--clean")
	if kept := crashed.Rounds[0].Controller.Quorum.Kept; kept != nil {
		t.Errorf("got that the quorum is kept: %t, want nil", *kept)
	}
	stopped, err := Roll(threeRacks(dedicatedVoters), StopRacks("a"), StopRacks("b"))
	if err != nil {
		t.Fatal(err)
	}
	wantVerdict(t, "clean restarts", stopped.Verdict, Safe, "")
}

func TestVerdictOfABrokerWithoutARack(t *testing.T) {
	c := threeRacks(append(slices.Clone(combinedVoters), Voter{ID: 4}, Voter{ID: 5}))
	c.Brokers = append(c.Brokers, Broker{ID: 4}, Broker{ID: 5, Rack: "c"}, Broker{ID: 6, Down: true, Fenced: true})
	for name, test := range map[string]struct {
		step Step
		want Safety
		text string
	}{
		"a rack fails":          {CrashRacks("a"), Unknown, "no rack (4)"},
		"it fails with a rack":  {Both(CrashRacks("a"), Crash(4)), Safe, ""},
		"a rack's brokers stop": {StopRacks("a"), Safe, ""},
	} {
		r, err := Roll(c, test.step)
		if err != nil {
			t.Fatal(err)
		}
		wantVerdict(t, name, r.Verdict, test.want, test.text)
	}
}

func TestVerdictOfACrashedLastLeader(t *testing.T) {
	for replicas, want := range map[int]Safety{1: Safe, 3: Unsafe} {
		one := []int32{1}
		c := threeRacks(dedicatedVoters, Partition{Topic: "a", Replicas: []int32{1, 2, 3}[:replicas], Leader: NoLeader, ELR: one, LastKnownELR: one, MinISR: 1})
		c.ELR = true
		c.Brokers[0] = Broker{ID: 1, Down: true, Fenced: true}
		o, err := Run(c, Return(1))
		if err != nil || o.Partitions[0].Reason != RuleLastKnownLeader || o.Verdict.Safety != want {
			t.Errorf("%d replicas: got %v, %+v, %v; want the last known leader and %s", replicas, err, o.Partitions, o.Verdict, want)
		}
	}
}

// The verdict must name whatever the outcomes of the single steps show.
func TestVerdictCoversEveryStep(t *testing.T) {
	for random := range randomtest.Cases(t, 1000) {
		c := randomCluster(random)
		steps := []Step{randomStep(random, c), randomStep(random, c), randomStep(random, c)}
		whole, err := Run(c, steps...)
		if err != nil {
			t.Fatal(err)
		}
		v := whole.Verdict
		offline := slices.Concat(v.Offline, v.Unreplicated)
		for i, step := range steps {
			o, err := Run(c, step)
			if err != nil {
				t.Fatal(err)
			}
			for _, p := range o.Offline {
				if !p.Already && !slices.Contains(offline, p.TopicPartition) {
					t.Fatalf("step %d takes %v offline, but the verdict is %+v", i+1, p, v)
				}
			}
			for _, p := range o.UnderMinISR {
				if !p.Already && !slices.Contains(slices.Concat(offline, v.UnderMinISR), p.TopicPartition) {
					t.Fatalf("step %d takes %v below its minimum, but the verdict is %+v", i+1, p, v)
				}
			}
			for _, p := range o.Partitions {
				if p.Reason == RuleUnclean && !slices.Contains(v.Unclean, p.TopicPartition) {
					t.Fatalf("step %d elects uncleanly in %v, but the verdict is %+v", i+1, p, v)
				}
			}
			c = o.After
		}
	}
}

func TestVerdictBeginsWithTheRemedy(t *testing.T) {
	on := func(topic string, minISR int, replicas, isr []int32) Partition {
		return Partition{Topic: topic, Replicas: replicas, ISR: isr, Leader: isr[0], MinISR: minISR}
	}
	withoutThird := func(c Cluster) Cluster {
		c.Brokers[2] = Broker{ID: 3, Down: true, Fenced: true}
		return c
	}
	withThird := func(third Voter) Cluster { return threeRacks([]Voter{{ID: 1}, {ID: 2}, third}) }
	one, two, three := []int32{1}, []int32{1, 2}, []int32{1, 2, 3}
	unnoticed := threeRacks(dedicatedVoters, on("a", 1, three, three))
	unnoticed.Brokers[2].Down = true
	offline := withoutThird(threeRacks(dedicatedVoters, Partition{Topic: "a", Replicas: []int32{3, 4}, ISR: []int32{4}, Leader: NoLeader, Unclean: true}))
	unread := threeRacks(dedicatedVoters)
	unread.Doubts = []string{"broker 3 does not respond", "another doubt"}
	const wait = "wait until node 3 is up and in sync. "
	for name, test := range map[string]struct {
		cluster Cluster
		step    Step
		want    string
	}{
		"a broker is down":         {withoutThird(threeRacks(dedicatedVoters, on("a", 1, three, two))), Stop(1), "UNKNOWN: " + wait},
		"it is not fenced yet":     {unnoticed, Stop(1), "UNKNOWN: " + wait},
		"it is catching up":        {threeRacks(dedicatedVoters, on("a", 2, three, two)), Stop(1), "UNSAFE: " + wait},
		"two are absent":           {threeRacks(dedicatedVoters, on("a", 1, []int32{3, 2, 1}, one)), Stop(1), "UNSAFE: wait until nodes 2, 3 are up"},
		"an absence is harmless":   {threeRacks(dedicatedVoters, on("a", 1, []int32{2, 3}, []int32{2}), on("b", 2, two, two)), Stop(1), "UNSAFE: keep node 1 up, or first add replicas"},
		"a voter is down":          {withThird(Voter{ID: 3, Down: true}), Stop(1), "UNSAFE: " + wait},
		"a voter is unconfirmed":   {withThird(Voter{ID: 3, Unconfirmed: true}), Stop(1), "UNKNOWN: " + wait},
		"a voter has a new disk":   {withThird(Voter{ID: 3, Down: true, Replaced: true}), Stop(1), "UNSAFE: restore the vote of node 3, which has a new disk. "},
		"too many voters":          {withThird(Voter{ID: 3}), Stop(1, 2), "UNSAFE: keep more of the quorum's voters up (nodes 1, 2, 3), or first add voters. "},
		"the offsets' one replica": {threeRacks(dedicatedVoters, on(OffsetsTopic, 1, one, one)), Stop(1), "UNSAFE: replicate __consumer_offsets with kafka-reassign-partitions.sh, because some of its partitions are only on node 1. "},
		"a stale replica returns":  {offline, Return(3), "UNSAFE: first bring back the last in-sync replica"},
		"something was not read":   {unread, Stop(1), "UNKNOWN: broker 3 does not respond. "},
	} {
		o, err := Run(test.cluster, test.step)
		if got := o.Verdict.String(); err != nil || !strings.HasPrefix(got, test.want) {
			t.Errorf("%s: got %v and %q, want it to begin with %q", name, err, got, test.want)
		}
	}
}

func TestVerdictDoesNotWaitForAReplicaThatAStepHasReturned(t *testing.T) {
	c := threeRacks(dedicatedVoters, Partition{Topic: "a", Replicas: []int32{1, 3}, ISR: []int32{1}, Leader: 1, MinISR: 1})
	c.Brokers[2] = Broker{ID: 3, Down: true, Fenced: true}
	o, err := Run(c, Return(3), Stop(1))
	if err != nil || o.Verdict.Safety != Safe {
		t.Errorf("got %v and %q, want SAFE", err, o.Verdict)
	}
}
