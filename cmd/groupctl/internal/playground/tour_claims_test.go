package playground

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/groupkit/groupkit/inspect/predict"
)

// A claim is a sentence or button of the tour, with the condition under which it is true. The conditions
// read the state's fields, and not the queries that the steps use.
type claim struct {
	pattern string // # stands for a number, @ for a name, and * for any text
	holds   func(r reading) bool
}

// A reading is the state, and the values in a sentence.
type reading struct {
	State
	values []string
}

var claims = []claim{
	// Brokers and the controller.
	{pattern: "Broker # is @, but its session has not timed out yet", holds: func(r reading) bool { return r.is(r.n(0), Condition(r.values[1])) && !r.is(r.n(0), Up) }},
	{pattern: "Broker # is the controller in epoch #", holds: func(r reading) bool { return r.controls(r.n(0)) && r.controllerEpoch == r.n(1) }},
	{pattern: "A majority of the KRaft voters elected broker # as the controller, in a higher epoch", holds: func(r reading) bool {
		return r.controls(r.n(0)) && r.controllerEpoch > 1
	}},
	{pattern: "A majority is 3 of the 5 voters, and the quorum has #", holds: func(r reading) bool { return r.voting() == r.n(0) }},
	{pattern: "There is no controller", holds: reading.leaderless},
	{pattern: "This step cannot continue, because no election is possible without a majority of the voters", holds: reading.leaderless},
	{pattern: "Only 3 of 5 voters are running, so another failure would leave no majority to elect a successor", holds: func(r reading) bool { return r.voting() == 3 }},

	// Partitions.
	{pattern: "Broker # is the leader of orders-0", holds: func(r reading) bool { return r.serves(r.orders().Leader, r.n(0)) }},
	{pattern: "Its follower, broker #, is in sync", holds: func(r reading) bool { return r.follows(r.n(0)) && r.inSync(r.n(0)) }},
	{pattern: "Its follower, broker #, is @", holds: func(r reading) bool { return r.follows(r.n(0)) && r.is(r.n(0), Condition(r.values[1])) }},
	{pattern: "orders-0 has no leader, and there is no controller to elect one", holds: func(r reading) bool { return r.offline() && r.leaderless() }},
	{pattern: "orders-0 has no leader, because no in-sync replica is running", holds: func(r reading) bool { return r.offline() && !r.inSync(1) && !r.inSync(2) }},
	{pattern: "@ is offline", holds: func(r reading) bool { return r.replicas(0).Leader == nil }},
	{pattern: "Restart broker #, its last known leader", holds: reading.restartable},
	{pattern: "Broker # is the only in-sync replica of @, so no other broker could take over", holds: func(r reading) bool {
		return slices.Equal(r.replicas(1).InSync, []int32{r.n(0)})
	}},
	{pattern: `The controller elected broker # from the in-sync replicas \(ISR\), without a vote`, holds: func(r reading) bool { return r.elected(predict.RuleInSync) }},
	{pattern: "Broker # returned and brought orders-0 back online", holds: func(r reading) bool { return r.elected(predict.RuleLastKnownLeader) || r.elected(predict.RuleELR) }},

	// The unclean election.
	{pattern: "By default only an in-sync replica can take over", holds: always},
	{pattern: "Kill the follower of orders-0 so that it falls behind", holds: func(r reading) bool { return r.inSync(1) && r.inSync(2) }},
	{pattern: "The leader, broker #, is the only running in-sync replica", holds: func(r reading) bool { return r.serves(r.orders().Leader, r.n(0)) && !r.inSync(3-r.n(0)) }},
	{pattern: "Kill it too", holds: func(r reading) bool { return r.Tour.Next == fmt.Sprint("Kill broker ", *r.orders().Leader) }},
	{pattern: "Restart broker #, which is not in the ISR", holds: func(r reading) bool { return r.restartable() && !r.inSync(r.n(0)) }},
	{pattern: "orders-0 is still offline, because electing broker # would lose # records?", holds: func(r reading) bool {
		return r.offline() && r.is(r.n(0), Up) && r.orders().missing[r.n(0)] == int64(r.n(1))
	}},
	{pattern: "orders-0 is still offline, because the controller cannot know that broker # has every record", holds: func(r reading) bool {
		return r.offline() && r.is(r.n(0), Up) && r.orders().missing[r.n(0)] == 0
	}},
	{pattern: "Start broker #, its last known leader, or allow an unclean election", holds: func(r reading) bool { return !r.is(r.n(0), Up) && !r.Unclean }},
	{pattern: "An unclean election made broker # the leader of orders-0", holds: func(r reading) bool { return r.elected(predict.RuleUnclean) }},
	{pattern: "It had every record, so none is lost", holds: func(r reading) bool { return r.orders().election.lost == 0 }},
	{pattern: "The partition lost # records? that this replica never received", holds: func(r reading) bool { return r.orders().election.lost == int64(r.n(0)) }},
	{pattern: "The emulation keeps every record, so its offsets do not go back as Kafka's would", holds: always},

	// Coordinators.
	{pattern: "Broker # is the coordinator of @, because it leads partition # of __consumer_offsets", holds: func(r reading) bool {
		return r.serves(r.group(1).Coordinator, r.n(0)) && r.group(1).Partition == r.n(2)
	}},
	{pattern: "The group id hashes to partition # of __consumer_offsets, so that partition's new leader, broker #, became the coordinator", holds: func(r reading) bool {
		return r.Groups[0].Partition == r.n(0) && r.serves(r.Groups[0].Coordinator, r.n(1))
	}},
	{pattern: "@ has no coordinator, because partition # of __consumer_offsets has no leader", holds: func(r reading) bool { return r.uncoordinated() && r.group(0).Partition == r.n(1) }},
	{pattern: "@ cannot rebalance without a coordinator", holds: reading.uncoordinated},
	{pattern: "This step cannot continue, because @ has no coordinator", holds: reading.uncoordinated},

	// Members.
	{pattern: "@ is the leader of @, and runs Lead with fencing token #", holds: func(r reading) bool {
		return leads(r.member(0)) && fmt.Sprint(r.member(0).token) == r.values[2] && r.values[1] == r.Groups[0].Name
	}},
	{pattern: "After the session timeout the coordinator picked @, which ran the assignor and started Lead with a higher fencing token", holds: func(r reading) bool { return leads(r.member(0)) }},
	{pattern: "A database in which each leader claims its job can reject a former leader's writes", holds: always},
	{pattern: "@ is the only running member, so no other member could take over", holds: func(r reading) bool { return where(r.Groups[0], runs) == r.values[0] }},
	{pattern: "@ is @, but stays in @ until its session times out", holds: func(r reading) bool {
		return r.member(0).Condition == Condition(r.values[1]) && !runs(r.member(0)) && r.member(0).joined
	}},
	{pattern: "No member of @ is running", holds: reading.empty},
	{pattern: "This step cannot continue, because @ has no running member", holds: reading.empty},
	{pattern: "No member of @ runs Lead yet", holds: func(r reading) bool { return where(r.group(0), leads) == "" }},
	// A rebalance that never ends makes the tour say that it is overdue, which is no claim.
	{pattern: "@ is rebalancing", holds: func(r reading) bool { return !r.uncoordinated() && !r.empty() }},
	{pattern: "In @, the 4 partitions belong to *", holds: func(r reading) bool {
		return where(r.group(0), consumes) == r.values[1] && owned(r.group(0)) == "[0 1 2 3]"
	}},
	{pattern: "The group has # running members? for 4 partitions", holds: func(r reading) bool {
		return len(slices.DeleteFunc(slices.Clone(r.Groups[0].Members), func(m Member) bool { return !runs(m) })) == int(r.n(0))
	}},
	{pattern: "Add members until one is idle", holds: func(r reading) bool { return where(r.Groups[0], idles) == "" }},
	{pattern: "That leaves * idle", holds: func(r reading) bool { return where(r.Groups[0], idles) == r.values[0] }},
	{pattern: "Stop a member that owns a partition", holds: func(r reading) bool { return strings.HasPrefix(r.Tour.Next, "Stop ") }},
	{pattern: "A partition has one owner per group, so @ was idle until another member left", holds: func(r reading) bool { return consumes(r.member(0)) }},
	{pattern: "Now @ owns partitions? *", holds: func(r reading) bool { return enumerate(r.member(0).Partitions) == r.values[1] }},
	{pattern: "@ was assigned every partition and has its own offsets: publish/subscribe across groups, load balancing within a group", holds: func(r reading) bool {
		return owned(r.group(0)) == "[0 1 2 3]" && r.values[0] != r.Groups[0].Name
	}},
	{pattern: "The demo has no room for more: it runs at most 3 groups", holds: func(r reading) bool { return len(r.Groups) == maxGroups }},
	{pattern: "The demo has no room for more: it runs at most 12 members", holds: func(r reading) bool { return len(r.everyone()) == len(names) }},
	{pattern: "Restarting removes those that were added", holds: func(r reading) bool { return r.Tour.Next == StartAll }},

	// Buttons.
	{pattern: "Kill broker #", holds: reading.worthKilling},
	{pattern: "Restart broker #", holds: reading.restartable},
	{pattern: "Restart everything", holds: func(r reading) bool { return !r.Tour.Waits && !r.Tour.Ended }},
	{pattern: "Kill @", holds: func(r reading) bool { return leads(r.member(0)) && where(r.Groups[0], runs) != r.values[0] }},
	{pattern: "Restart @", holds: func(r reading) bool { return r.member(0).Name != "" && !runs(r.member(0)) }},
	{pattern: "Stop @ gracefully", holds: func(r reading) bool { return consumes(r.member(0)) }},
	{pattern: "Add a member", holds: func(r reading) bool { return len(r.everyone()) < len(names) }},
	{pattern: "Start group @", holds: func(r reading) bool { return r.group(0).Name == "" && len(r.Groups) < maxGroups }},
	{pattern: "Enable unclean leader election", holds: func(r reading) bool { return r.offline() && !r.Unclean }},
	{pattern: "Waiting…", holds: func(r reading) bool { return r.Tour.Waits }},
	{pattern: "Next step", holds: func(r reading) bool { return r.Tour.Ended }},
	{pattern: "Restart the tour", holds: func(r reading) bool { return r.Tour.Ended && r.Tour.Step == "unclean" }},
}

var expressions = func() (all []*regexp.Regexp) {
	placeholders := strings.NewReplacer("#", `(\d+)`, "@", `([\w-]+)`, "*", `(.+)`)
	for _, c := range claims {
		all = append(all, regexp.MustCompile("^"+placeholders.Replace(c.pattern)+"$"))
	}
	return all
}()

// verify finds the first claim that matches a sentence, and evaluates it. An unknown sentence does not hold.
func verify(s State, sentence string) (pattern string, holds bool) {
	for i, c := range claims {
		if match := expressions[i].FindStringSubmatch(sentence); match != nil {
			return c.pattern, c.holds(reading{s, match[1:]})
		}
	}
	return "", false
}

func always(reading) bool { return true }

func (r reading) n(value int) int32 {
	n, _ := strconv.Atoi(r.values[value]) // the pattern admits only digits
	return int32(n)
}

func (r reading) is(id int32, condition Condition) bool {
	return r.Brokers[id-1].Condition == condition
}
func (r reading) controls(id int32) bool {
	return r.Brokers[id-1].Controller && r.is(id, Up) && r.voting() >= 3
}
func (r reading) serves(holder *int32, id int32) bool {
	return holder != nil && *holder == id && r.is(id, Up)
}
func (r reading) orders() Partition     { return r.Partitions[0] }
func (r reading) offline() bool         { return r.orders().Leader == nil }
func (r reading) inSync(id int32) bool  { return r.is(id, Up) && slices.Contains(r.orders().InSync, id) }
func (r reading) follows(id int32) bool { return *r.orders().Leader == 3-id } // the replicas are 1 and 2
func (r reading) uncoordinated() bool   { return r.group(0).Name != "" && r.group(0).Coordinator == nil }
func (r reading) empty() bool           { return r.group(0).Name != "" && where(r.group(0), runs) == "" }

func (r reading) voting() (n int32) {
	for _, b := range r.Brokers {
		if b.Condition == Up || b.Condition == Starting {
			n++
		}
	}
	return n
}

func (r reading) leaderless() bool {
	return r.voting() < 3 && !slices.ContainsFunc(r.Brokers, func(b Broker) bool { return b.Controller })
}

func (r reading) elected(rule predict.Rule) bool {
	last := r.orders().election
	return r.serves(r.orders().Leader, r.n(0)) && *last.To == r.n(0) && last.Reason == rule
}

func (r reading) restartable() bool {
	down := r.is(r.n(0), Killed) || r.is(r.n(0), CutOff)
	return down && r.Tour.Next == "Restart broker "+r.values[0]
}

// worthKilling reports whether the broker has the step's role, and an election can follow.
func (r reading) worthKilling() bool {
	id := r.n(0)
	if r.voting() < 4 {
		return false
	}
	switch r.Tour.Step {
	case "controller":
		return r.controls(id)
	case "partition":
		return r.serves(r.orders().Leader, id) && r.inSync(3-id)
	case "coordinator":
		successor := func(other int32) bool { return other != id && r.is(other, Up) }
		return r.serves(r.Groups[0].Coordinator, id) && slices.ContainsFunc(r.Groups[0].InSync, successor)
	}
	return r.inSync(id)
}

// replicas returns the partition that a value names. It panics if the tour is not about that partition.
func (r reading) replicas(value int) ReplicaSet {
	g := r.Groups[0]
	switch r.values[value] {
	case "orders-0":
		return r.orders().ReplicaSet
	case fmt.Sprint("__consumer_offsets-", g.Partition):
		return ReplicaSet{Leader: g.Coordinator, InSync: g.InSync}
	}
	panic("unexpected partition " + r.values[value])
}

// group returns the group that a value names, or the zero Group.
func (r reading) group(value int) Group {
	for _, g := range r.Groups {
		if g.Name == r.values[value] {
			return g
		}
	}
	return Group{}
}

func (r reading) everyone() (all []Member) {
	for _, g := range r.Groups {
		all = append(all, g.Members...)
	}
	return all
}

// member returns the member that a value names, or the zero Member.
func (r reading) member(value int) Member {
	for _, m := range r.everyone() {
		if m.Name == r.values[value] {
			return m
		}
	}
	return Member{}
}

func runs(m Member) bool     { return m.Condition == Up }
func leads(m Member) bool    { return runs(m) && m.Leader && m.Leading }
func consumes(m Member) bool { return runs(m) && len(m.Partitions) > 0 }
func idles(m Member) bool    { return runs(m) && m.Idle }

// where lists the members that meet a condition, as in a sentence.
func where(g Group, condition func(Member) bool) string {
	var found []string
	for _, m := range g.Members {
		if condition(m) {
			found = append(found, m.Name)
		}
	}
	return enumerate(found)
}

// owned lists the partitions of a group's running members.
func owned(g Group) string {
	var all []int32
	for _, m := range g.Members {
		if runs(m) {
			all = append(all, m.Partitions...)
		}
	}
	slices.Sort(all)
	return fmt.Sprint(all)
}
