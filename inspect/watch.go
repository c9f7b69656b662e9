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
	// Elections selects events about the cluster: the controller, the brokers, and the leaders and
	// ISR of partitions. Groups selects events about groups. If neither is set, Watch reports both.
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
	// Controllers is an optional second client, whose seeds are the KRaft controllers' own
	// listeners (bootstrap.controllers, KIP-919). It lets Watch report a new controller sooner than
	// the brokers can. Watch polls every seed once a second, which requires DESCRIBE on the
	// cluster.
	//
	// If no controller responds, Watch reports the failure with a [watch.KindSight] event and polls
	// the brokers instead. It does the same, with [CodeMigrating], until a migration from ZooKeeper
	// is finalized, because the quorum leader may not be the controller yet. This field is ignored
	// if only groups are watched.
	Controllers *kgo.Client
	// StallAfter is how long an assigned partition may have waiting records but no new commit
	// before Watch reports it as stalled. 0 or less means one minute. See [watch.Differ.Offsets].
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
// Watch runs until ctx is done or the loop exits. Unresponsive brokers do not end it. If polls fail
// for more than two seconds, Watch reports the outage with a [watch.KindSight] event. It yields
// another such event when polls succeed again, followed by the changes that it missed. The only
// error is a [Problem] for an invalid name in the arguments, which ends the sequence.
//
// # Latency and load
//
// Watch polls partitions and groups about once a second, and reports a change at the next poll.
// Each broker gets at most [Watched.Rate] requests per second, regardless of the number of groups.
// One request covers up to 1,000 groups. Requests that the client sends on its own, for example to
// connect, do not count toward the limit.
//
// Metadata changes are reported within two seconds of becoming visible on the brokers. A new
// controller can take longer, because brokers first keep trying to reach the old controller. If its
// host died, the delay is about 10 seconds, and can be up to 30. To avoid it, set
// [Watched.Controllers].
//
// # ACLs and __consumer_offsets
//
// Watch requires the same ACLs as [Inspector.Groups], [Inspector.Partitions] and
// [Inspector.Controller]: DESCRIBE on each group, on each topic and on the cluster. A missing ACL
// is reported by a watch.KindSight event, also during an outage ([watch.SightChange.Superseded]). If no
// groups or topics are named, brokers silently omit unauthorized ones.
//
// With READ on __consumer_offsets, Watch also follows that topic, called the log below. The log
// shows every generation of a classic group and its leader, even for rebalances that are too fast
// for polling. These events have the source [watch.SourceLog]. A group's first event can be delayed
// while Watch searches the log for the group's current state.
//
// In these cases, Watch detects rebalances by polling (watch.SourcePoll) instead of from the log:
//
//   - The log cannot be read, which a watch.KindSight event reports.
//   - Part of the log was skipped, because Watch was more than 100,000 records behind or some
//     records could not be decoded. The fallback lasts until the log is read again.
//   - A group's partition of the log grows faster than Watch can read it, about 4 MiB per second.
//   - A group changes so often that Watch cannot find the group's current state in the log within
//     12 seconds.
//   - Polling shows a change that does not appear in the log, as on Kafka-compatible servers that
//     store groups elsewhere.
//
// Without READ on the log, Watch detects rebalances by comparing the coordinator's responses, which
// show who joined or left and which partitions moved. The generation and leader of a classic group
// are then nil. The winner of a leader election run with member.Elect is still reported.
//
// To detect stalls, Watch reads lag every 10 seconds. If [Watched.StallAfter] is under 30 seconds,
// it reads more often, up to once a second. Share groups are skipped, because their partitions have
// no owners. If access to one of a group's topics is denied, an event reports that its lag is
// unknown.
//
// Watch creates no topic. If __consumer_offsets does not exist, every group is reported as absent.
// If the brokers hide that topic, Watch reports this with a watch.KindSight event, and polls each
// group on the broker that lists the group.
//
// Give Watch a dedicated client. If the client also consumes, its fetches can wait up to five
// seconds for records, and block the fetches of Watch.
//
// # Goroutines
//
// The loop body runs on the calling goroutine. Watch polls on background goroutines, which exit
// with the loop, except for requests that the client cannot cancel. If the loop body is slow,
// events do not pile up, because polling waits for it. Several changes to the same object between
// two polls then appear as one event.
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
		for in.watchCluster(ctx, what, watch.NewDiffer(config), yield) {
		}
	}
}

// watchCluster yields the events of one cluster, and reports whether another has replaced it. Epochs, offsets and
// generations cannot be compared across clusters.
func (in *Inspector) watchCluster(ctx context.Context, what Watched, differ *watch.Differ, yield func(watch.Event, error) bool) (isReplaced bool) {
	for update := range poll.Updates(ctx, in.source(), poll.Options(what)) {
		for _, event := range update(differ) {
			event.At, event.After = event.At.UTC(), event.After.UTC()
			if !yield(event, nil) {
				return false
			}
			if event.Snapshot != nil && event.Snapshot.NewClusterID != "" {
				return true
			}
		}
	}
	return false
}

func (in *Inspector) source() poll.Source {
	return poll.Source{
		Client: in.client, Cluster: in.cluster, Inflater: in.inflater, Oldest: in.oldest,
		Descriptions: watchedGroups, CreateInternalTopics: in.createInternalTopics,
	}
}
