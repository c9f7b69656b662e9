package metrics

import (
	"strings"
	"testing"
	"time"

	"github.com/groupkit/groupkit/inspect"
)

func TestUtilizationAndWarmUpAge(t *testing.T) {
	began := time.Now()
	loaded := func(id string, utilization float64) inspect.Member {
		return inspect.Member{ID: id, Load: &inspect.MemberLoad{Utilization: &utilization}}
	}
	warming := func(id string, instance *string, partitions ...int32) inspect.Member {
		wrongClock := began.Add(-time.Hour)
		return inspect.Member{ID: id, Instance: instance, WarmUps: []inspect.WarmUp{{Since: &wrongClock, Failing: id == "e", Partitions: []inspect.TopicPartitions{{Topic: "t", Partitions: partitions}}}}}
	}
	type members = []inspect.Member
	e := New(nil, Options{})
	for minute, step := range []struct {
		name, state               string
		members                   members
		noLag                     bool
		utilization, age, failing string
	}{
		{"no reports", "Stable", members{{ID: "a"}}, false, "", "", ""},
		{"first reports", "Stable", members{loaded("a", 0.5), loaded("b", 2), loaded("c", 1), warming("d", new("d"), 0)}, false, "2", "0", "0"},
		{"a rebalance", "PreparingRebalance", members{{ID: "a"}}, false, "2", "0", "0"},
		{"a failed poll", "Stable", nil, true, "2", "0", "0"},
		{"a static restart, and unread commits", "Stable", members{warming("e", new("d"), 0, 1)}, true, "2", "180", "1"},
		{"the older warm-up ends", "Stable", members{loaded("a", 0.5), warming("e", new("d"), 1)}, false, "0.5", "60", "1"},
		{"another next owner", "Stable", members{loaded("a", 0.5), warming("f", nil, 1)}, false, "0.5", "0", "0"},
		{"an overloaded partition", "Stable", members{{ID: "hot"}}, false, "1.6", "", ""},
		{"no members", "Empty", members{}, false, "", "", ""},
	} {
		found := inspect.Group{Group: "g", State: &step.state, Members: step.members}
		if !step.noLag {
			found.Lag = &inspect.GroupLag{}
			if len(step.members) > 0 && step.members[0].ID == "hot" {
				found.Lag.Partitions = []inspect.PartitionLag{
					{Topic: "t", Member: new("hot"), Committed: new(int64(1)), Load: &inspect.PartitionLoad{Demand: 1.6}},
					{Topic: "t", Partition: 1, Member: new("hot"), Committed: new(int64(1)), Load: &inspect.PartitionLoad{Demand: 3, Keyed: true}},
				}
			}
		}
		e.applyPoll(began.Add(time.Duration(minute)*time.Minute), inspect.Answer[[]inspect.Group]{Data: []inspect.Group{found}})
		for name, want := range map[string]string{"groupkit_group_max_member_utilization": step.utilization, "groupkit_group_warm_up_seconds": step.age, "groupkit_group_failing_warm_ups": step.failing} {
			_, rest, _ := strings.Cut(string(e.Text()), name+`{group="g"} `)
			if got, _, _ := strings.Cut(rest, "\n"); got != want {
				t.Errorf("%s: got %s %q, want %q", step.name, name, got, want)
			}
		}
	}
}
