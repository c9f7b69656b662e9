package integration

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/groupkit/groupkit/integration/cluster"
	"github.com/groupkit/groupkit/integration/internal/harness"
)

// TestMembersOfOtherClientsShareAGroup has a member of ours and one of another client
// lead each other, under each name that both know.
func TestMembersOfOtherClientsShareAGroup(t *testing.T) {
	cluster.Full(t)
	t.Parallel()
	const partitions, records = 6, 60
	for _, of := range []struct {
		client    string
		start     starts
		protocols []string
	}{
		{"java", startJava, []string{"sticky", "cooperative-sticky"}},
		{"librdkafka", startKcat, []string{"range", "roundrobin", "cooperative-sticky"}},
		{"sarama", startSarama, []string{"range", "roundrobin", "sticky", "cooperative-sticky"}},
	} {
		for _, protocol := range of.protocols {
			for _, weLead := range []bool{true, false} {
				t.Run(fmt.Sprintf("%s/%s/led by us %v", of.client, protocol, weLead), func(t *testing.T) {
					t.Parallel()
					c := cluster.Shared(t)
					topic, group := harness.NewTopic(t, c, partitions), harness.UniqueName(t, "group")
					ours := func() *hooked { return startHooked(t, c, group, []string{topic}, named(protocol)) }
					var us *hooked
					var other peer
					if weLead {
						us = ours()
						us.leads(t)
						other = of.start(t, c, group, topic, protocol)
					} else {
						other = of.start(t, c, group, topic, protocol)
						evenly(t, topic, partitions, nil, other)
						us = ours()
					}
					evenly(t, topic, partitions, []*hooked{us}, other)
					if us.hooks.Leading() != weLead {
						t.Errorf("leading %v", us.hooks.Leading())
					}
					if got := protocolOf(t, kadm.NewClient(harness.NewClient(t, c)), group); got != protocol {
						t.Errorf("the group goes by %q", got)
					}
					handledOnce(t, c, topic, 0, records, []*hooked{us}, other)
					if strings.HasSuffix(protocol, "sticky") {
						keepsWhatTheyHave(t, topic, partitions, us, other, ours)
					}

					// What the one that leads leaves behind is the other's.
					if weLead {
						us.close()
						evenly(t, topic, partitions, nil, other)
					} else {
						other.stop()
						evenly(t, topic, partitions, []*hooked{us})
					}
					harness.ProduceFrom(t, c, topic, records, records)
					handledAll(t, 2*records, []*hooked{us}, other)
					unharmed(t, us)
				})
			}
		}
	}
}

// keepsWhatTheyHave has a third member come and go: the two others give up what it gets and
// nothing else, so the leader knows what both own, whichever of them it is.
func keepsWhatTheyHave(t *testing.T, topic string, partitions int, us *hooked, other peer, start func() *hooked) {
	t.Helper()
	ours, theirs := us.has(topic), other.has()
	third := start()
	evenly(t, topic, partitions, []*hooked{us, third}, other)
	for _, p := range us.has(topic) {
		if !slices.Contains(ours, p) {
			t.Errorf("our member had %v and has %v", ours, us.has(topic))
		}
	}
	for _, p := range other.has() {
		if !slices.Contains(theirs, p) {
			t.Errorf("the other had %v and has %v", theirs, other.has())
		}
	}
	unharmed(t, third)
	third.close()
	evenly(t, topic, partitions, []*hooked{us}, other)
}

// TestMembersOfAllClientsShareAGroup has all of them in one group, led by ours first, and
// then by one of theirs when ours has left and come back.
func TestMembersOfAllClientsShareAGroup(t *testing.T) {
	t.Parallel()
	const partitions, records = 8, 80
	for _, protocol := range []string{"range", "cooperative-sticky"} {
		t.Run(protocol, func(t *testing.T) {
			t.Parallel()
			if protocol == "range" {
				cluster.Full(t)
			}
			c := cluster.Shared(t)
			topic, group := harness.NewTopic(t, c, partitions), harness.UniqueName(t, "group")
			us := startHooked(t, c, group, []string{topic}, named(protocol))
			us.leads(t)
			others := []peer{
				startJava(t, c, group, topic, protocol),
				startKcat(t, c, group, topic, protocol),
				startSarama(t, c, group, topic, protocol),
			}
			evenly(t, topic, partitions, []*hooked{us}, others...)
			handledOnce(t, c, topic, 0, records, []*hooked{us}, others...)
			if !us.hooks.Leading() {
				t.Error("the first member leads no more")
			}
			us.close()
			back := startHooked(t, c, group, []string{topic}, named(protocol))
			evenly(t, topic, partitions, []*hooked{back}, others...)
			handledOnce(t, c, topic, records, records, []*hooked{us, back}, others...)
			if back.hooks.Leading() {
				t.Error("the member that came last leads")
			}
			unharmed(t, us, back)
		})
	}
}
