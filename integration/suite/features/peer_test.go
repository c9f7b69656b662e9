package features

import (
	"fmt"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/integration/cluster"
	"github.com/groupkit/groupkit/integration/internal/harness"
	"github.com/groupkit/groupkit/member"
)

// A peer is a group member that uses another client library.
type peer interface {
	// partitions returns the partitions that it owns.
	partitions() []int32
	// values counts the consumed records by value.
	values() map[string]int
	// stop leaves the group. It may be called repeatedly.
	stop()
}

// A peerStarter function starts a peer that offers the given protocols, in order of preference.
type peerStarter func(t *testing.T, c *cluster.Cluster, group, topic string, protocols ...string) peer

// handledBy counts the records that all members handled, by value.
func handledBy(members []*hooked, peers []peer) map[string]int {
	seen := make(map[string]int)
	for _, k := range members {
		for value, n := range k.handled.Counts() {
			seen[value] += n
		}
	}
	for _, p := range peers {
		for value, n := range p.values() {
			seen[value] += n
		}
	}
	return seen
}

// awaitHandled waits until the records 0 to records-1 have been handled.
func awaitHandled(t *testing.T, records int, members []*hooked, peers ...peer) {
	t.Helper()
	harness.Eventually(t, fmt.Sprintf("all %d records are handled", records), func() (bool, string) {
		seen, missing := handledBy(members, peers), 0
		for i := range records {
			if seen[fmt.Sprint(i)] == 0 {
				missing++
			}
		}
		return missing == 0, fmt.Sprintf("%d are missing", missing)
	})
}

// checkHandledOnce produces records to a stable group, and checks that each is handled exactly once.
func checkHandledOnce(t *testing.T, c *cluster.Cluster, topic string, from, records int, members []*hooked, peers ...peer) {
	t.Helper()
	harness.ProduceFrom(t, c, topic, from, records)
	awaitHandled(t, from+records, members, peers...)
	seen := handledBy(members, peers)
	for i := from; i < from+records; i++ {
		if n := seen[fmt.Sprint(i)]; n != 1 {
			t.Errorf("record %d was handled %d times, want 1", i, n)
		}
	}
}

// awaitEven waits until each partition has exactly one owner, and all members own the same number.
func awaitEven(t *testing.T, topic string, partitions int, members []*hooked, peers ...peer) {
	t.Helper()
	share := partitions / (len(members) + len(peers))
	harness.Eventually(t, fmt.Sprintf("%d members have %d partitions each", len(members)+len(peers), share), func() (bool, string) {
		var each [][]int32
		for _, k := range members {
			each = append(each, k.partitions(topic))
		}
		for _, p := range peers {
			each = append(each, p.partitions())
		}
		even := !slices.ContainsFunc(each, func(has []int32) bool { return len(has) != share })
		all := slices.Concat(each...)
		slices.Sort(all)
		return even && len(slices.Compact(all)) == partitions, fmt.Sprint(each)
	})
}

// checkNoIsolation fails the test if a groupkit leader isolated a member or used its fallback assignor.
func checkNoIsolation(t *testing.T, members ...*hooked) {
	t.Helper()
	for _, k := range members {
		for _, e := range append(k.All(member.EventIsolated), k.All(member.EventFallback)...) {
			t.Errorf("got the event %s for %s, want none: %v", e.Kind, e.Subject, e.Err)
		}
	}
}

// protocolOf returns the protocol that the coordinator chose for a group.
func protocolOf(t *testing.T, admin *kadm.Client, group string) (protocol string) {
	t.Helper()
	harness.Eventually(t, "the group is described with a protocol", func() (bool, string) { // it has none during a rebalance
		groups, err := admin.DescribeGroups(t.Context(), group)
		protocol = groups[group].Protocol
		return protocol != "", fmt.Sprint(groups[group].State, err)
	})
	return protocol
}

// withProtocols returns a config that offers the given protocols, with traits that other clients cannot
// read.
func withProtocols(protocols ...string) member.HooksConfig {
	cfg := member.HooksConfig{Traits: member.Traits{Capacity: 1, Labels: map[string]string{"version": "7"}}}
	for _, name := range protocols {
		cfg.Protocols = append(cfg.Protocols, member.Protocol{Assignor: assign.Balanced{}, Name: name})
	}
	return cfg
}
