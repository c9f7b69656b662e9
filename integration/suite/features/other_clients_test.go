package features

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/groupkit/groupkit/integration/cluster"
	"github.com/groupkit/groupkit/integration/internal/harness"
	"github.com/groupkit/groupkit/member"
)

// A groupkit member and a member of another client lead each other, with every protocol that both
// support.
func TestMembersOfOtherClientsShareAGroup(t *testing.T) {
	cluster.Full(t)
	t.Parallel()
	const partitions, records = 6, 60
	for _, of := range []struct {
		client    string
		start     peerStarter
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
					ours := func() *hooked { return startHooked(t, c, group, []string{topic}, withLead(withProtocols(protocol))) }
					var us *hooked
					var other peer
					if weLead {
						us = ours()
						us.awaitLeading(t)
						other = of.start(t, c, group, topic, protocol)
					} else {
						other = of.start(t, c, group, topic, protocol)
						awaitEven(t, topic, partitions, nil, other)
						us = ours()
					}
					awaitEven(t, topic, partitions, []*hooked{us}, other)
					if us.hooks.Leading() != weLead {
						t.Errorf("got leading=%v, want %v", us.hooks.Leading(), weLead)
					}
					if got := protocolOf(t, kadm.NewClient(harness.NewClient(t, c)), group); got != protocol {
						t.Errorf("got the protocol %q, want %q", got, protocol)
					}
					checkHandledOnce(t, c, topic, 0, records, []*hooked{us}, other)
					if weLead {
						checkStaysClassic(t, c, group, topic)
					}
					if strings.HasSuffix(protocol, "sticky") {
						checkStickiness(t, topic, partitions, us, other, ours)
					}

					// When the leader leaves, the other member gets all partitions.
					if weLead {
						us.close()
						awaitEven(t, topic, partitions, nil, other)
					} else {
						other.stop()
						awaitEven(t, topic, partitions, []*hooked{us})
					}
					harness.ProduceFrom(t, c, topic, records, records)
					awaitHandled(t, 2*records, []*hooked{us}, other)
					checkNoIsolation(t, us)
				})
			}
		}
	}
}

// withLead adds a Lead function, and with it the announcement that the other clients must tolerate.
func withLead(cfg member.HooksConfig) member.HooksConfig {
	cfg.Lead = func(ctx context.Context, _ member.Term) error {
		<-ctx.Done()
		return nil
	}
	return cfg
}

func checkStaysClassic(t *testing.T, c *cluster.Cluster, group, topic string) {
	t.Helper()
	if message, err := joinAs848(t, harness.NewClient(t, c), group, topic); !errors.Is(err, kerr.GroupIDNotFound) {
		t.Errorf("a KIP-848 join returned %v, %q; want GROUP_ID_NOT_FOUND", err, message)
	}
}

// checkStickiness adds and removes a third member. The other two lose only the partitions that it
// gets, which shows that the leader can read the ownership of both.
func checkStickiness(t *testing.T, topic string, partitions int, us *hooked, other peer, start func() *hooked) {
	t.Helper()
	ours, theirs := us.partitions(topic), other.partitions()
	third := start()
	awaitEven(t, topic, partitions, []*hooked{us, third}, other)
	for _, p := range us.partitions(topic) {
		if !slices.Contains(ours, p) {
			t.Errorf("the groupkit member had %v and has %v, want a subset", ours, us.partitions(topic))
		}
	}
	for _, p := range other.partitions() {
		if !slices.Contains(theirs, p) {
			t.Errorf("the other member had %v and has %v, want a subset", theirs, other.partitions())
		}
	}
	checkNoIsolation(t, third)
	third.close()
	awaitEven(t, topic, partitions, []*hooked{us}, other)
}

// All clients share one group. groupkit leads first, and another client leads after the groupkit
// member restarts.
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
			us := startHooked(t, c, group, []string{topic}, withProtocols(protocol))
			us.awaitLeading(t)
			others := []peer{
				startJava(t, c, group, topic, protocol),
				startKcat(t, c, group, topic, protocol),
				startSarama(t, c, group, topic, protocol),
			}
			awaitEven(t, topic, partitions, []*hooked{us}, others...)
			checkHandledOnce(t, c, topic, 0, records, []*hooked{us}, others...)
			if !us.hooks.Leading() {
				t.Error("the first member no longer leads")
			}
			us.close()
			back := startHooked(t, c, group, []string{topic}, withProtocols(protocol))
			awaitEven(t, topic, partitions, []*hooked{back}, others...)
			checkHandledOnce(t, c, topic, records, records, []*hooked{us, back}, others...)
			if back.hooks.Leading() {
				t.Error("the restarted member leads, want one of the other clients")
			}
			checkNoIsolation(t, us, back)
		})
	}
}
