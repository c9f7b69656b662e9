package inspect

import (
	"context"
	"iter"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/inspect/internal/poll"
	"github.com/groupkit/groupkit/inspect/watch"
)

// Watched configures [Inspector.Watch]. The zero value watches everything.
type Watched struct {
	// Elections watches the controller, the brokers, and the leaders and ISR of partitions.
	// Groups watches groups. If neither is set, both are watched.
	Elections, Groups bool
	// Topics are the topics whose partitions are watched. None means all, including internal
	// ones.
	Topics []string
	// GroupNames are the groups to watch, whether or not they exist. None means all. Naming a group
	// implies Watched.Groups.
	GroupNames []string
	// Rate is the maximum number of requests per second to each broker. 0 means 2. If that is too
	// low to poll everything once a second, polls are less frequent.
	Rate float64
	// Controllers is an optional client whose seeds are the controller listeners
	// (bootstrap.controllers, KIP-919), which are often unreachable for clients. Watch then polls
	// every seed once a second for the active controller. While no controller responds, it falls
	// back to the brokers and emits a watch.KindSight event. Nil uses only the brokers. It requires
	// DESCRIBE on the cluster, and is ignored unless the controller is watched; see
	// Watched.Elections.
	Controllers *kgo.Client
	// StallAfter is how long records may wait in an assigned partition, without a change of its
	// committed offset, before a stall is reported. 0 means one minute. See [watch.Differ.Offsets].
	StallAfter time.Duration
}

// Watch polls a cluster and yields a snapshot of its state, followed by one event for each change.
// Package watch documents the events.
//
//	for event, err := range in.Watch(ctx, inspect.Watched{GroupNames: []string{"orders"}}) {
//		if err != nil {
//			return err
//		}
//		…
//	}
//
// Watch runs until ctx is done or the loop exits. It tolerates unresponsive brokers: one event
// reports that data has been unavailable for more than two seconds, another reports the recovery,
// and the changes in between follow. The only error is a [Problem] for an invalid name in the
// arguments, which ends the sequence.
//
// # Latency and load
//
// Watch polls partitions and groups about once a second, and reports a change at the next poll.
// Each broker gets at most [Watched.Rate] requests per second, regardless of the number of groups;
// one request covers up to 1,000 groups of a coordinator. The limit excludes the client's own
// requests to connect, to negotiate API versions, and to find a broker while none serves metadata.
// Metadata is read from one broker for as long as it responds and the others consider it live.
//
// Metadata changes are reported within two seconds of becoming visible on the brokers. A new
// controller takes longer, because brokers forward DescribeQuorum to the controller and hold it
// until their connection to the dead one fails. If its host died too, that takes 10 seconds
// (socket.connection.setup.timeout.ms), and up to 30 on brokers that had a request in flight
// (request.timeout.ms). To avoid this delay, set [Watched.Controllers].
//
// # ACLs and __consumer_offsets
//
// Watch requires the same ACLs as [Inspector.Groups], [Inspector.Partitions] and
// [Inspector.Controller]: DESCRIBE on each group, on each topic and on the cluster. A missing ACL
// is reported by a watch.KindSight event. If no groups or topics are named, brokers silently omit
// unauthorized ones.
//
// With READ on __consumer_offsets, Watch also tails that log. It shows every generation of a
// classic group with its leader, including rebalances that are too fast for polling
// (watch.SourceLog). A group is first reported once the log has been read before and after a poll
// of the group, with no record for it in between. This ensures that no later event is missed or
// duplicated.
//
// Watch falls back to polling (watch.SourcePoll) in these cases:
//
//   - The log cannot be read, which a watch.KindSight event reports.
//   - Part of the log was skipped, because Watch was more than 100,000 records behind or some
//     records could not be decoded. The fallback lasts until the log is read again.
//   - A group's partition grows faster than Watch reads it, which is 4 MiB about once a second.
//   - Every poll for 12 seconds found new records for a group.
//   - The log was read to its end twice and lacks a change that polling shows, as on servers that
//     do not write it.
//
// Without READ on the log, generations are inferred from the coordinators' responses: which members
// joined and left, and which partitions moved. The generation and leader of a classic group are
// then nil. The winner of a member.Elect election, which is distinct from the group leader, is
// still reported.
//
// Lag is read every 10 seconds, or up to once a second if StallAfter is under 30 seconds. Share
// groups are skipped, because their partitions have no owners. If access to one of a group's topics
// is denied, an event reports that its lag is unknown.
//
// Watch creates no topic. If __consumer_offsets does not exist, every group is reported as absent.
// If the topic is hidden, Watch polls each group on the broker that lists it, and a watch.KindSight
// event reports that the log is not read. FindCoordinator is sent only if the topic is visible and
// the leader of a group's partition denies being the coordinator.
//
// Give Watch a dedicated client. If the client also consumes, its fetches can wait up to five
// seconds for records, and block the fetches of Watch.
//
// # Goroutines
//
// The loop body runs on the calling goroutine. Watch polls on background goroutines, which exit
// with the loop, except for requests that the client cannot cancel. A slow loop body causes no
// backlog: polling waits for it, and all changes between two polls are merged into one event.
func (in *Inspector) Watch(ctx context.Context, what Watched) iter.Seq2[watch.Event, error] {
	return func(yield func(watch.Event, error) bool) {
		groups, invalid := uniqueNames("group", what.GroupNames)
		if invalid == nil {
			what.Topics, invalid = uniqueNames("topic", what.Topics)
		}
		if invalid != nil {
			yield(watch.Event{}, *invalid)
			return
		}
		what.GroupNames = groups
		what.Groups = what.Groups || len(groups) > 0
		if !what.Elections && !what.Groups {
			what.Elections, what.Groups = true, true
		}
		if !(what.Rate > 0) { // NaN too
			what.Rate = poll.DefaultWatchRate
		}
		config := watch.Config{OnlyCoordinators: !what.Elections, StallAfter: what.StallAfter}
		if len(what.Topics) > 0 {
			config.Topics = what.Topics
		}
		differ := watch.NewDiffer(config)
		for update := range poll.Updates(ctx, in.source(), poll.Options(what)) {
			for _, event := range update(differ) {
				event.At, event.After = event.At.UTC(), event.After.UTC()
				if !yield(event, nil) {
					return
				}
			}
		}
	}
}

func (in *Inspector) source() poll.Source {
	return poll.Source{
		Client: in.client, Cluster: in.cluster, Inflater: in.inflater, Oldest: in.oldest,
		Descriptions: watchedGroups, CreateInternalTopics: in.createInternalTopics,
	}
}
