package webpage

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/groupkit/groupkit/inspect/explain"
	"github.com/groupkit/groupkit/inspect/watch"
)

var noon = time.Date(2026, 3, 4, 12, 0, 0, 0, time.UTC)

// incident builds a synthetic group log, with commits every five seconds
// between generations.
type incident struct {
	now        time.Time
	generation int32
	partitions int32
	members    []watch.Member
	silent     map[string]bool
	seen       []explain.Observation
}

func newIncident(partitions int32, members ...watch.Member) *incident {
	i := &incident{now: noon, partitions: partitions, members: members, silent: map[string]bool{}}
	i.rebalance()
	return i
}

func memberOf(client string, life int) watch.Member {
	return watch.Member{
		MemberRef: watch.MemberRef{ID: fmt.Sprintf("%s-%08x-0000-4000-8000-000000000000", client, life), ClientID: client, Host: "/10.0.0.1"},
		Topics:    []string{"orders"}, SessionTimeout: watch.Millis(45 * time.Second), RebalanceTimeout: watch.Millis(5 * time.Minute),
	}
}

// rebalance assigns the partitions round-robin and logs a generation.
func (i *incident) rebalance() {
	i.generation++
	assignor := "cooperative-sticky"
	i.members = slices.Clone(i.members)
	for n := range i.members {
		i.members[n].Assigned = []watch.TopicPartitions{}
		var has []int32
		for p := int32(n); p < i.partitions; p += int32(len(i.members)) {
			has = append(has, p)
		}
		if len(has) > 0 {
			i.members[n].Assigned = []watch.TopicPartitions{{Topic: "orders", Partitions: has}}
		}
	}
	i.seen = append(i.seen, explain.Observation{At: i.now, Source: explain.SourceLog, Record: &watch.GroupRecord{
		Group: "orders", Written: i.now, Generation: i.generation, Protocol: &assignor, Members: i.members,
	}})
}

func (i *incident) wait(d time.Duration) {
	for until := i.now.Add(d); i.now.Before(until); i.now = i.now.Add(5 * time.Second) {
		for _, m := range i.members {
			if len(m.Assigned) > 0 && !i.silent[m.ID] {
				i.seen = append(i.seen, explain.Observation{At: i.now, Source: explain.SourceLog, Commit: &explain.Commit{
					Topic: "orders", Partition: m.Assigned[0].Partitions[0], Offset: i.now.Unix(),
				}})
			}
		}
	}
}

func (i *incident) remove(n int) {
	i.members = slices.Delete(slices.Clone(i.members), n, n+1)
	i.rebalance()
}
func (i *incident) add(m watch.Member) {
	i.members = append(slices.Clone(i.members), m)
	i.rebalance()
}

func (i *incident) say(s explain.MemberEvent) {
	i.seen = append(i.seen, explain.Observation{At: i.now, Source: explain.SourceMember, Said: &s})
}

func (i *incident) content(group string) Content {
	return Content{Diagnosis: explain.Replay(group, i.seen, explain.Limits{}, explain.Period{}), ClusterID: "4L6g3nShT-eMCtK--X86sw"}
}

// crowd is a group of 200 members, of which one is killed and another
// crash-loops.
func crowd() Content {
	var members []watch.Member
	for n := range 200 {
		members = append(members, memberOf(fmt.Sprintf("orders-%d", n), 1))
	}
	i := newIncident(400, members...)
	i.wait(20 * time.Minute)
	i.silent[members[17].ID] = true
	i.wait(45 * time.Second)
	i.remove(17)
	i.wait(10 * time.Second)
	for life := range 4 {
		i.remove(slices.IndexFunc(i.members, func(m watch.Member) bool { return m.ClientID == "orders-42" }))
		i.wait(5 * time.Second)
		i.add(memberOf("orders-42", life+2))
		i.wait(20 * time.Second)
	}
	i.wait(15 * time.Minute)
	return i.content("orders")
}

// hostileNames are client IDs that try to break the page.
var hostileNames = []string{
	`<script>alert(1)</script>`, `"><img src=x onerror=alert(1)>`, `it's "quoted" & </bdi></summary>`,
	"\u202egnp.exe\u200f", "שלום-1", strings.Repeat("x", 249), `{{.Group}}`, " ", "", "</style><!--", "a\x00b\xff",
}

// hostile is a group with hostileNames, whose members restart in turn.
func hostile() Content {
	var members []watch.Member
	for n, name := range hostileNames {
		m := memberOf(name, n)
		m.Host = "/" + name
		members = append(members, m)
	}
	i := newIncident(30, members...)
	for n, name := range hostileNames {
		i.wait(10 * time.Second)
		i.remove(0)
		i.wait(5 * time.Second)
		i.say(explain.MemberEvent{ClientID: "new " + name, Kind: "lost", Error: "INCONSISTENT_GROUP_PROTOCOL " + name})
		again := memberOf(name, 100+n)
		again.Host = "/" + name
		i.add(again)
	}
	c := i.content(hostileNames[0])
	c.Missing = hostileNames
	c.ClusterID = hostileNames[1]
	return c
}

// groupIn converts a record to a polled group.
func groupIn(record *watch.GroupRecord) *watch.Group {
	return &watch.Group{Group: record.Group, Type: "classic", State: "Stable", Assignor: record.Protocol, Members: record.Members}
}

// emptiedGroup is a group whose only member has left.
func emptiedGroup() Content {
	i := newIncident(6, memberOf("orders-0", 1))
	i.wait(time.Minute)
	i.remove(0)
	i.wait(10 * time.Minute)
	i.seen = append(i.seen, explain.Observation{At: i.now, Source: explain.SourcePoll, Look: &watch.Group{Group: "orders", Type: "classic", State: "Empty"}})
	return i.content("orders")
}
