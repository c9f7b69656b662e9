package member

import (
	"context"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/internal/memberbytes"
)

// When the last member that speaks KIP-848 leaves, Kafka stores a stable classic group in which each member
// has what it was to get, and begins a round in memory only (GroupMetadataManager.convertToClassicGroup).
// A coordinator that loads the group before that round has ended knows of none. It answers SyncGroup
// with partitions that others may still have, nobody gets those of who left, and nobody knows that it leads.

// maxDrops is in how many rounds in a row a member drops partitions. A coordinator that cannot be asked
// must not keep them from it for ever.
const maxDrops = 2

// dropLeftovers takes out of an assignment that no kgo client wrote the partitions that are new to the
// member, if it may be left over in this way. It reports whether it did, and a round is needed.
func (h *Hooks) dropLeftovers(assigned map[string][]int32) bool {
	h.mu.Lock()
	client, s, had, trusted := h.client, h.settings, h.hosting.joinedWith, h.membership.trusted
	trusts := !h.owner.drains || h.round != nil || h.hosting.otherClients || h.hosting.drops >= maxDrops
	h.mu.Unlock()
	if client == nil || trusts || !gains(assigned, had) {
		return false
	}
	if id, _ := client.GroupMetadata(); s.instance != "" && id != trusted {
		return false // a static member that comes back gets what it had, see findLeader
	}
	ctx, cancel := context.WithTimeout(h.ctx, s.session/3)
	defer cancel()
	if !h.mayBeLeftOver(ctx, client, s.group) {
		return false
	}
	for topic, partitions := range assigned {
		assigned[topic] = slices.DeleteFunc(partitions, func(n int32) bool { return !contains(had, topic, n) })
		if len(assigned[topic]) == 0 {
			delete(assigned, topic)
		}
	}
	return true
}

func gains(assigned map[string][]int32, had []assign.TopicPartitions) bool {
	for topic, partitions := range assigned {
		if slices.ContainsFunc(partitions, func(n int32) bool { return !contains(had, topic, n) }) {
			return true
		}
	}
	return false
}

// mayBeLeftOver reports false if the broker hosts the group, or another client may have led it. A
// coordinator that refuses to say so holds up no partition.
func (h *Hooks) mayBeLeftOver(ctx context.Context, client *kgo.Client, group string) bool {
	hosts, err := prompt(ctx, func(ctx context.Context) (bool, error) { return hosted(ctx, client, group) })
	var g *kmsg.DescribeGroupsResponseGroup
	if err == nil && !hosts {
		g, err = prompt(ctx, func(ctx context.Context) (*kmsg.DescribeGroupsResponseGroup, error) {
			return describeClassic(ctx, client, group)
		})
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	switch {
	case err != nil:
		return !isRefusal(err)
	case hosts:
		h.hosting.unled = true
		return false
	case g.State != "Stable": // members are not described during a round, and rounds often follow each other
		return h.hosting.unled
	}
	// Who does not say that it can pause the group is not known to be a Member.
	h.hosting.otherClients = slices.ContainsFunc(g.Members, func(m kmsg.DescribeGroupsResponseGroupMember) bool {
		return memberbytes.ReadPauseNote(m.ProtocolMetadata).Able == 0
	})
	return !h.hosting.otherClients
}

func describeClassic(ctx context.Context, client *kgo.Client, group string) (*kmsg.DescribeGroupsResponseGroup, error) {
	req := kmsg.NewPtrDescribeGroupsRequest()
	req.Groups = []string{group}
	resp, err := req.RequestWith(ctx, client)
	if err != nil {
		return nil, err
	}
	if len(resp.Groups) != 1 {
		return nil, fmt.Errorf("the coordinator described %d groups instead of group %q alone", len(resp.Groups), group)
	}
	return &resp.Groups[0], kerr.ErrorForCode(resp.Groups[0].ErrorCode)
}
